client_routing_lib = static_library('driftlock_client_routing',
  'cluster_core.cpp',
  'cluster_early_grants.cpp',
  'cluster_map.cpp',
  'cluster_moves.cpp',
  'cluster_outcomes.cpp',
  'cluster_reclaims.cpp',
  'cluster_servers.cpp',
  dependencies: wire_dep)
