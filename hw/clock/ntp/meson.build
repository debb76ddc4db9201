hw_ntp_sources = files(
  'chrony_client.cpp',
  'chrony_message.cpp',
  'chrony_source.cpp',
  'ntpd_source.cpp')
