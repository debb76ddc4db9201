# The status page is part of the daemon: a file beside it could be of another version.
page_files = custom_target('page_files',
  input: ['page/index.html', 'page/page.css', 'page/page.js', 'page/plot.js', 'page/icon.svg'],
  output: 'page_files.cpp',
  depend_files: 'page/embed.py',
  command: [find_program('python3'), files('page/embed.py'), '@INPUT@', '@OUTPUT@'])

node_web_lib = static_library('driftlock_node_web',
  'clock_metrics.cpp',
  'cluster_metrics.cpp',
  'gossip_metrics.cpp',
  'health_metrics.cpp',
  'history.cpp',
  'metrics.cpp',
  'process_metrics.cpp',
  'status_page.cpp',
  'web_server.cpp',
  page_files,
  dependencies: [cluster_dep, predict_dep, json_dep, prometheus_dep, hw_http_dep],
  override_options: wiring)
