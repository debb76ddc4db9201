# Wiring. Each heavy header (toml++, spdlog, nlohmann, prometheus, CLI11) is seen by one file or two.
node_options_lib = static_library('driftlock_node_options',
  'clock_options.cpp',
  'namespace_rules.cpp',
  'option_reader.cpp',
  'option_table.cpp',
  'option_text.cpp',
  'options.cpp',
  'port_device.cpp',
  'port_options.cpp',
  include_directories: root_include,
  dependencies: [base_dep, hw_address_dep, tomlplusplus_dep])
node_options_dep = declare_dependency(link_with: node_options_lib, dependencies: [base_dep, hw_address_dep])

# Apart, for its fuzzer.
etcd_json_lib = static_library('driftlock_etcd_json', 'etcd_grpc.cpp', 'etcd_json.cpp',
  include_directories: root_include, dependencies: [cluster_dep, json_dep, sodium_dep])
etcd_json_dep = declare_dependency(link_with: etcd_json_lib, dependencies: [cluster_dep, json_dep, sodium_dep])

# Apart, for `driftlock doctor`.
etcd_lib = static_library('driftlock_etcd', 'etcd_coordinator.cpp', 'http_client.cpp',
  include_directories: root_include, dependencies: [etcd_json_dep, curl_dep, hw_client_dep])
etcd_dep = declare_dependency(link_with: etcd_lib, dependencies: [etcd_json_dep, curl_dep, hw_client_dep])

# The status page is part of the daemon: a file beside it could be of another version.
page_files = custom_target('page_files',
  input: ['page/index.html', 'page/page.css', 'page/page.js', 'page/plot.js', 'page/icon.svg'],
  output: 'page_files.cpp',
  depend_files: 'page/embed.py',
  command: [find_program('python3'), files('page/embed.py'), '@INPUT@', '@OUTPUT@'])

node_lib = static_library('driftlock_node',
  page_files,
  with_dpdk ? ['dpdk_shard.cpp', 'dpdk_watch.cpp', 'shared_interface.cpp'] : 'without_dpdk.cpp',
  'admin.cpp',
  'admin_answers.cpp',
  'admin_orders.cpp',
  'audit_log.cpp',
  'client_answers.cpp',
  'clock_answers.cpp',
  'clock_sources.cpp',
  'clock_thread.cpp',
  'cluster_answers.cpp',
  'cluster_metrics.cpp',
  'cluster_problems.cpp',
  'cluster_setup.cpp',
  'cluster_thread.cpp',
  'engine_setup.cpp',
  'finding_log.cpp',
  'findings.cpp',
  'former_peers.cpp',
  'gossip_metrics.cpp',
  'gossip_news.cpp',
  'gossip_thread.cpp',
  'history.cpp',
  'horizon_thread.cpp',
  'http_server.cpp',
  'keys.cpp',
  'life.cpp',
  'lock_look.cpp',
  'log.cpp',
  'log_budget.cpp',
  'metrics.cpp',
  'node.cpp',
  'past.cpp',
  'port_check.cpp',
  'predictor_thread.cpp',
  'process_metrics.cpp',
  'readiness.cpp',
  'rehearsal_source.cpp',
  'sample_recorder.cpp',
  'service_manager.cpp',
  'session_survey.cpp',
  'shard.cpp',
  'socket_shard.cpp',
  'socket_stamps.cpp',
  'state_file.cpp',
  'status_page.cpp',
  'wait_watch.cpp',
  'web_server.cpp',
  include_directories: root_include,
  cpp_args: '-DDRIFTLOCK_VERSION="' + meson.project_version() + '"',
  dependencies: [
    node_options_dep, base_dep, clock_dep, cluster_dep, lock_dep, predict_dep, hw_dep, hw_dpdk_dep,
    hw_client_dep, bpf_dep, spdlog_dep, systemd_dep, json_dep, prometheus_dep, microhttpd_dep, threads_dep,
    etcd_dep, sodium_dep,
  ])
node_dep = declare_dependency(link_with: node_lib,
  dependencies: [
    node_options_dep, lock_dep, clock_dep, cluster_dep, predict_dep, hw_dep, hw_dpdk_dep, hw_client_dep, bpf_dep,
    spdlog_dep, prometheus_dep, microhttpd_dep, threads_dep,
  ])

driftlockd = executable('driftlockd', 'main.cpp',
  include_directories: root_include,
  cpp_args: '-DDRIFTLOCK_VERSION="' + meson.project_version() + '"',
  dependencies: [node_dep, cli11_dep],
  install: true,
  install_dir: get_option('sbindir'))
