# The `driftlock` command. tools/driftlock links it.
subdir('text')
subdir('clock')
subdir('doctor')
subdir('run')
subdir('admin')

command_lib = static_library('driftlock_command',
  'arguments.cpp',
  'keygen.cpp',
  'main.cpp',
  'probe.cpp',
  'report.cpp',
  'settings.cpp',
  'signals.cpp',
  link_with: [command_run_lib, command_admin_lib],
  dependencies: [bpf_dep, clock_commands_dep, doctor_dep, hw_client_dep, cli11_dep, json_dep, tomlplusplus_dep],
  cpp_args: version_arg,
  override_options: wiring)
install_man('driftlock.1')
