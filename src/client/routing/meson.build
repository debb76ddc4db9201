client_routing_sources = files(
  'admission.cpp',
  'cluster_core.cpp',
  'hold_limits.cpp',
  'map_fetch.cpp',
  'operations.cpp',
  'owner_map.cpp',
  'reclaims.cpp',
  'router.cpp',
  'service_check.cpp')
