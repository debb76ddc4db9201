node_lcore_lib = static_library('driftlock_node_lcore',
  'lock_look.cpp',
  'port_check.cpp',
  'session_survey.cpp',
  'shard.cpp',
  'socket_shard.cpp',
  'socket_stamps.cpp',
  with_dpdk ? ['dpdk_shard.cpp', 'dpdk_watch.cpp', 'shared_interface.cpp'] : 'without_dpdk.cpp',
  dependencies: [predict_dep, hw_dpdk_dep, bpf_dep])
