# `driftlock accept-nic`.
command_nic_lib = static_library('driftlock_command_nic',
  'accept_nic.cpp',
  'acceptance.cpp',
  'nic_identity.cpp',
  'peer.cpp',
  'trial.cpp',
  'verdict.cpp',
  link_with: [command_wiring_lib, command_common_lib],
  dependencies: [node_options_dep, hw_dep, hw_client_dep, json_dep, threads_dep],
  cpp_args: version_arg,
  override_options: wiring)
