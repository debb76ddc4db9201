node_state_lib = static_library('driftlock_node_state',
  'former_peers.cpp',
  'keys.cpp',
  'left_holds.cpp',
  'life.cpp',
  'past.cpp',
  'state_file.cpp',
  dependencies: [cluster_dep, hw_client_dep],
  override_options: wiring)
