subdir('ntp')
subdir('ptp')

hw_clock_lib = static_library('driftlock_hw_clock',
  'clock_keeper.cpp',
  'clock_recorder.cpp',
  'clock_segment.cpp',
  'clockbound_source.cpp',
  'clockbound_writer.cpp',
  'device_clock.cpp',
  'hardware_stamps.cpp',
  'keeper_search.cpp',
  'kept_clock_source.cpp',
  'reference_bound.cpp',
  'stamp_clock.cpp',
  'system_clock_source.cpp',
  'time_host.cpp',
  'vmclock_source.cpp',
  hw_ntp_sources,
  link_whole: hw_ptp_lib,
  dependencies: [clock_dep, hw_os_dep])
hw_clock_dep = declare_dependency(link_with: hw_clock_lib, dependencies: [clock_dep, hw_os_dep])
