# No fused operations: a recording is replayed on other processors. -O3 unrolls the filters' loops.
# A build without optimization gets it too, because the filters run ten times a second on an idle node.
clock_args = ['-ffp-contract=off'] + (get_option('optimization') in ['plain', '0', '2'] ? ['-O3'] : [])
clock_lib = static_library('driftlock_clock',
  'clock_model.cpp',
  'estimator.cpp',
  'filter_bank.cpp',
  'hard_bound.cpp',
  'near_forecasts.cpp',
  'pull_in.cpp',
  'recording.cpp',
  'scoreboard.cpp',
  'simulated_source.cpp',
  'source_list.cpp',
  'steady_line.cpp',
  'window_forecasts.cpp',
  cpp_args: clock_args,
  include_directories: root_include,
  dependencies: [base_dep, xxhash_dep, eigen_dep],
  pic: true)
clock_dep = declare_dependency(link_with: clock_lib, dependencies: [base_dep])
