lock_failover_lib = static_library('driftlock_lock_failover',
  'horizon_plan.cpp',
  'lease_horizon.cpp',
  'reclaim_window.cpp',
  'roster.cpp',
  'roster_copy.cpp',
  'slot_ownership.cpp',
  'transfers.cpp',
  dependencies: wire_dep)
