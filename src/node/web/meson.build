node_web_sources = files(
  'clock_metrics.cpp',
  'cluster_metrics.cpp',
  'gossip_metrics.cpp',
  'health_metrics.cpp',
  'history.cpp',
  'metrics.cpp',
  'page_files.cpp',
  'process_metrics.cpp',
  'status_page.cpp',
  'web_server.cpp')
