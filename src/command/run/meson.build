# Not `wiring`: these run before and after every job.
command_run_sources = files(
  'detached.cpp',
  'enclosing.cpp',
  'extension.cpp',
  'hold.cpp',
  'hold_settings.cpp',
  'job_group.cpp',
  'job_sockets.cpp',
  'kept_commands.cpp',
  'lapsed_holds.cpp',
  'leader_check.cpp',
  'left_lease.cpp',
  'process_tree.cpp',
  'readiness.cpp',
  'run.cpp',
  'supervisor.cpp',
  'value.cpp',
  'watchdog.cpp')
