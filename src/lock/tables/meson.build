lock_tables_lib = static_library('driftlock_lock_tables',
  'claim_reserve.cpp',
  'descriptions.cpp',
  'lock_table.cpp',
  'session_table.cpp',
  dependencies: wire_dep)
