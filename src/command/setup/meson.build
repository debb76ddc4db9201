# Commands that write keys and configuration.
command_setup_sources = files(
  'cluster_add.cpp',
  'cluster_etcd.cpp',
  'cluster_init.cpp',
  'cluster_plan.cpp',
  'dev.cpp',
  'etcd_release.cpp',
  'keygen.cpp',
  'private_node.cpp')
