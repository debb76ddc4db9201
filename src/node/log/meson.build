node_log_sources = files(
  'audit_log.cpp',
  'log.cpp',
  'log_budget.cpp')
