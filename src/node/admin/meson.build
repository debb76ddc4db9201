node_admin_sources = files(
  'admin.cpp',
  'admin_answers.cpp',
  'admin_orders.cpp',
  'client_answers.cpp',
  'clock_answers.cpp',
  'cluster_answers.cpp',
  'cluster_problems.cpp',
  'etcd_answers.cpp',
  'health.cpp',
  'holder_answers.cpp',
  'lock_times.cpp',
  'remote_operators.cpp',
  'whole_cluster.cpp')
