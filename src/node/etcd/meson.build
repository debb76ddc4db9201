etcd_lib = static_library('driftlock_etcd',
  'etcd_coordinator.cpp',
  'etcd_grpc.cpp',
  'etcd_members.cpp',
  'http_client.cpp',
  'own_etcd.cpp',
  dependencies: [cluster_dep, hw_client_dep, hw_tls_dep, json_dep, curl_dep, node_options_dep])
etcd_dep = declare_dependency(link_with: etcd_lib, dependencies: [cluster_dep, hw_client_dep, json_dep, curl_dep])
