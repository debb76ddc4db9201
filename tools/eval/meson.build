driftlock_eval = executable('driftlock-eval',
  'anomaly.cpp',
  'contention.cpp',
  'csv.cpp',
  'fusion.cpp',
  'gossip.cpp',
  'gossip_world.cpp',
  'heartbeats.cpp',
  'leaks.cpp',
  'liveness.cpp',
  'main.cpp',
  'memory.cpp',
  'warnings.cpp',
  'worker.cpp',
  'worker_habits.cpp',
  override_options: ['unity=off'],  # each study has its own Options and run()
  dependencies: [cluster_dep, methods_dep, client_dep, hw_client_dep, text_dep, cli11_dep, json_dep, threads_dep],
  install: true,
  install_tag: 'evaluation')

bench_early_grants = executable('bench_early_grants', 'early_grants_bench.cpp', 'node_process.cpp',
  include_directories: root_include, dependencies: [libdriftlock_dep, methods_dep, hw_client_dep])
