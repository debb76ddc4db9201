hw_net_lib = static_library('driftlock_hw_net',
  'flow_rules.cpp',
  'gossip_socket.cpp',
  'peer_socket.cpp',
  'socket_port.cpp',
  dependencies: [datapath_dep, hw_clock_dep])
