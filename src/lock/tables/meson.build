lock_tables_lib = static_library('driftlock_lock_tables',
  'change_log.cpp',
  'claim_reserve.cpp',
  'descriptions.cpp',
  'ledger.cpp',
  'lock_table.cpp',
  'session_table.cpp',
  dependencies: wire_dep)
