# libmicrohttpd is loaded by LazyLibrary, so that it slows no other command down.
hw_http_dep = declare_dependency(link_with: static_library('driftlock_hw_http', 'http_server.cpp',
  dependencies: [hw_client_dep, microhttpd_dep.partial_dependency(compile_args: true, includes: true)],
  override_options: wiring))
