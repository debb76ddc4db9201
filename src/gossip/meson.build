gossip_lib = static_library('driftlock_gossip',
  'adjustment.cpp',
  'clock_ensemble.cpp',
  'clock_link.cpp',
  'clock_margin.cpp',
  'envelope.cpp',
  'fusion.cpp',
  'gossip.cpp',
  'gossip_receive.cpp',
  'gossip_wire.cpp',
  'membership.cpp',
  'statement_table.cpp',
  dependencies: [clock_dep, wire_dep])
gossip_dep = declare_dependency(link_with: gossip_lib, dependencies: [clock_dep, wire_dep])
