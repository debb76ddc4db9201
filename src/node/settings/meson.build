node_settings_lib = static_library('driftlock_node_settings',
  'backup.cpp',
  'cluster_keyring.cpp',
  'etcd_settings.cpp',
  'node_settings.cpp',
  'relocation.cpp',
  'restore.cpp',
  'shared_settings.cpp',
  'tenants.cpp',
  link_with: [node_state_lib, node_log_lib, etcd_lib],
  dependencies: [node_options_dep, cluster_dep, hw_client_dep, json_dep],
  override_options: wiring)
node_settings_dep = declare_dependency(link_with: node_settings_lib,
  dependencies: [node_options_dep, cluster_dep, hw_client_dep, json_dep])

settings_answer_sources = files(
  'agreement.cpp',
  'backup_answer.cpp',
  'key_rotation.cpp',
  'settings_spread.cpp',
  'tenant_answers.cpp',
  'ticket_renewal.cpp')
