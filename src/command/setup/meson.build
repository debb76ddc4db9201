# Commands that write keys and configuration.
command_setup_dep = declare_dependency(link_with: static_library('driftlock_command_setup',
  'cluster_add.cpp',
  'cluster_etcd.cpp',
  'cluster_init.cpp',
  'cluster_plan.cpp',
  'dev.cpp',
  'keygen.cpp',
  'private_node.cpp',
  link_with: [command_common_lib, etcd_lib],
  dependencies: [node_options_dep, hw_client_dep, json_dep],
  override_options: wiring))
