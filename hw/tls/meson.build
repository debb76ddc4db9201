hw_tls_dep = declare_dependency(link_with: static_library('driftlock_hw_tls', 'certificates.cpp', 'tls_link.cpp',
  dependencies: [hw_client_dep, gnutls_dep], override_options: wiring))
