client_routing_lib = static_library('driftlock_client_routing',
  'cluster_core.cpp',
  'hold_limits.cpp',
  'map_fetch.cpp',
  'operations.cpp',
  'owner_map.cpp',
  'reclaims.cpp',
  'router.cpp',
  dependencies: wire_dep)
