hw_ptp_lib = static_library('driftlock_hw_ptp',
  'kept_phc_source.cpp',
  'phc_conversion.cpp',
  'phc_source.cpp',
  'pmc_client.cpp',
  'pmc_message.cpp',
  'ptp4l_events.cpp',
  'ptp4l_source.cpp',
  dependencies: clock_dep)
