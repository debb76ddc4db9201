node_log_lib = static_library('driftlock_node_log',
  'audit_log.cpp',
  'background_log.cpp',
  'log.cpp',
  'log_budget.cpp',
  dependencies: [lock_dep, spdlog_dep, systemd_dep, json_dep],
  override_options: wiring)
