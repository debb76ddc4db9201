hw_os_lib = static_library('driftlock_hw_os',
  'control_group.cpp',
  'interface.cpp',
  'small_file.cpp',
  'socket_address.cpp',
  'table_memory.cpp',
  'this_process.cpp',
  'tick_counter.cpp',
  'to_utf8.cpp',
  'whole_file.cpp',
  dependencies: wire_dep)
hw_os_dep = declare_dependency(link_with: hw_os_lib, dependencies: wire_dep)
