# The node's clock model over a record, or over a simulated clock with faults.
clock_replay_lib = static_library('driftlock_clock_replay',
  'replay/fault_run.cpp',
  'replay/record_jumps.cpp',
  'replay/replay.cpp',
  'replay/replay_baseline.cpp',
  'replay/stability.cpp',
  cpp_args: clock_args,
  include_directories: root_include,
  dependencies: clock_dep)
clock_replay_dep = declare_dependency(link_with: clock_replay_lib, dependencies: clock_dep)

# Reading records of clocks, judging them and drawing them.
clock_workbench_lib = static_library('driftlock_clock_workbench',
  'analysis/assessment.cpp',
  'analysis/confidence.cpp',
  'analysis/decisions.cpp',
  'analysis/lease_verdict.cpp',
  'analysis/time_error.cpp',
  'read/clock_record.cpp',
  'read/daemon_log.cpp',
  'read/instrument_file.cpp',
  'read/log_line.cpp',
  'read/own_recording.cpp',
  'read/recording_reader.cpp',
  'read/table_columns.cpp',
  'read/table_file.cpp',
  'read/table_shape.cpp',
  'report/canvas.cpp',
  'report/chart.cpp',
  'report/clock_charts.cpp',
  'report/document.cpp',
  'report/html.cpp',
  'report/png.cpp',
  'series.cpp',
  include_directories: root_include,
  dependencies: [clock_replay_dep, text_dep, stb_dep, json_dep])
clock_workbench_dep = declare_dependency(link_with: [clock_workbench_lib, command_common_lib],
  dependencies: [clock_replay_dep, text_dep])

# The program driftlock-clock. tools/driftlock links it.
clock_commands_lib = static_library('driftlock_clock_commands',
  'analyze.cpp',
  'commands.cpp',
  'record.cpp',
  'replay_command.cpp',
  'report_command.cpp',
  include_directories: root_include,
  override_options: wiring,
  dependencies: [clock_workbench_dep, hw_clock_dep, cli11_dep, json_dep, sodium_dep])
