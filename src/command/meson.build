# The `driftlock` command. tools/driftlock links it.

# Shared with driftlock-clock. Not `wiring`: it parses and prints long answers.
command_common_lib = static_library('driftlock_command_common',
  'admin/admin_link.cpp',
  'admin/admin_socket.cpp',
  'admin/same_service.cpp',
  'report.cpp',
  'words.cpp',
  dependencies: [answers_dep, json_dep, hw_client_dep, hw_tls_dep])

subdir('text')
subdir('clock')
subdir('setup')
subdir('run')
subdir('doctor')
subdir('agent')
subdir('admin')

command_wiring_lib = static_library('driftlock_command_wiring',
  command_admin_sources,
  command_doctor_sources,
  command_setup_sources,
  link_with: command_common_lib,
  dependencies: [node_options_dep, hw_dep, hw_client_dep, hw_http_dep, bpf_dep, etcd_dep, json_dep],
  cpp_args: '-DDRIFTLOCK_DPDK_DRIVERS=' + dpdk_drivers,
  override_options: wiring)

subdir('nic')

# Not `wiring`: unoptimized, the parser of options slows every command down.
command_lib = static_library('driftlock_command',
  'admin/history.cpp',  # these format up to 100,000 rows
  'admin/holders.cpp',
  'admin/phrases.cpp',
  'arguments.cpp',
  'clock_tools.cpp',
  'command_syntax.cpp',
  'common_options.cpp',
  'main.cpp',
  'probe.cpp',
  'settings.cpp',
  'signals.cpp',
  command_agent_sources,
  command_run_sources,
  link_with: [command_nic_lib, command_wiring_lib, command_common_lib],
  dependencies: [agent_dep, bpf_dep, job_dep, hw_client_dep, cli11_dep, json_dep, tomlplusplus_dep],
  cpp_args: version_arg)
install_man('driftlock-clock.1')
command_man_page = files('driftlock.1')
