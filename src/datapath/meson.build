datapath_lib = static_library('driftlock_datapath',
  'frame.cpp',
  'ip_host.cpp',
  'neighbours.cpp',
  dependencies: lock_dep)
datapath_dep = declare_dependency(link_with: datapath_lib, dependencies: lock_dep)
