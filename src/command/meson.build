# The `driftlock` command. tools/driftlock links it.

# Shared with driftlock-clock. Not `wiring`: it parses and prints long answers.
command_common_lib = static_library('driftlock_command_common',
  'admin/admin_link.cpp',
  'admin/admin_socket.cpp',
  'admin/same_service.cpp',
  'report.cpp',
  'words.cpp',
  dependencies: [base_dep, json_dep, hw_client_dep, hw_tls_dep])

subdir('text')
subdir('clock')
subdir('setup')
subdir('run')
subdir('doctor')
subdir('agent')
subdir('admin')

# Not `wiring`: unoptimized, the parser of options slows every command down.
command_lib = static_library('driftlock_command',
  'admin/history.cpp',  # it formats up to 10,000 rows
  'arguments.cpp',
  'clock_tools.cpp',
  'command_syntax.cpp',
  'common_options.cpp',
  'main.cpp',
  'probe.cpp',
  'settings.cpp',
  'signals.cpp',
  link_with: [command_agent_lib, command_run_lib, command_admin_lib, command_common_lib],
  dependencies: [bpf_dep, doctor_dep, command_setup_dep, hw_client_dep, cli11_dep, json_dep, tomlplusplus_dep],
  cpp_args: version_arg)
install_man('driftlock-clock.1')
command_man_page = files('driftlock.1')
