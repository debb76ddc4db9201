hw_ntp_lib = static_library('driftlock_hw_ntp',
  'chrony_client.cpp',
  'chrony_message.cpp',
  'chrony_source.cpp',
  'ntpd_source.cpp',
  dependencies: clock_dep)
