subdir('tables')
subdir('ops')
subdir('failover')
subdir('kept')

# Its folders are compiled apart: in one unit, the flattened functions take twice as long to optimize.
lock_lib = static_library('driftlock_lock',
  'deadlock.cpp',
  'early_grants.cpp',
  'engine.cpp',
  'engine_orders.cpp',
  'engine_queues.cpp',
  'groups.cpp',
  'holds.cpp',
  'leases.cpp',
  'open_gate.cpp',
  'pools.cpp',
  'queues.cpp',
  'ranks.cpp',
  'rights.cpp',
  'run_report.cpp',
  'sessions.cpp',
  'suspects.cpp',
  'take_backs.cpp',
  'waits.cpp',
  'yields.cpp',
  lock_kept_sources,
  link_whole: [lock_tables_lib, lock_ops_lib, lock_failover_lib],
  dependencies: wire_dep)
lock_dep = declare_dependency(link_with: lock_lib, dependencies: wire_dep)
