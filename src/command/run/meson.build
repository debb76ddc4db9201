command_run_lib = static_library('driftlock_command_run',
  'detached.cpp',
  'extension.cpp',
  'hold.cpp',
  'process_tree.cpp',
  'run.cpp',
  'supervisor.cpp',
  dependencies: [hw_client_dep, json_dep, tomlplusplus_dep],
  override_options: wiring)
