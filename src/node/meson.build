subdir('findings')
subdir('config')
subdir('etcd')
subdir('log')
subdir('state')
subdir('settings')
subdir('lcore')
subdir('threads')
subdir('history')
subdir('admin')
subdir('web')

node_threads_lib = static_library('driftlock_node_threads',
  node_threads_sources,
  node_history_sources,
  findings_loop_sources,
  dependencies: [answers_dep, etcd_dep, predict_dep, hw_dep, bpf_dep, json_dep, prometheus_dep])

node_lib = static_library('driftlock_node',
  'engine_setup.cpp',
  'node.cpp',
  'node_holds.cpp',
  'node_kept.cpp',
  'node_peers.cpp',
  'node_tenants.cpp',
  'service_manager.cpp',
  'start_check.cpp',
  findings_answer_sources,
  node_admin_sources,
  node_log_sources,
  node_settings_sources,
  node_state_sources,
  node_web_sources,
  link_with: [node_lcore_lib, node_threads_lib],
  dependencies: [answers_dep, node_options_dep, etcd_dep, predict_dep, hw_dpdk_dep, hw_http_dep, hw_tls_dep, bpf_dep,
                 systemd_dep, gnutls_dep, microhttpd_dep, prometheus_dep, spdlog_dep],
  cpp_args: [version_arg, cpp.get_supported_arguments('-Wno-c++26-extensions', '-Wno-c23-extensions')],  # #embed
  override_options: wiring)
node_dep = declare_dependency(link_with: node_lib, dependencies: [node_options_dep, etcd_dep, predict_dep, hw_dpdk_dep])

# Of an inline function's copies the linker keeps the first, so optimized objects go before the wiring.
optimized = []
foreach each : [node_lcore_lib, datapath_lib, lock_lib, lock_ops_lib, lock_tables_lib, lock_failover_lib, predict_lib,
                cluster_lib, gossip_lib, node_threads_lib, etcd_lib, answers_lib]
  optimized += each.extract_all_objects(recursive: false)
endforeach
driftlockd = executable('driftlockd',
  objects: optimized,
  link_whole: static_library('driftlock_node_main', 'main.cpp',
    cpp_args: version_arg, dependencies: [node_dep, cli11_dep], override_options: wiring),
  install: true,
  install_dir: get_option('sbindir'))
