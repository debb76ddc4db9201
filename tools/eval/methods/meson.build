# What the node's predictors are measured with, and against. The daemon links none of it.
methods_lib = static_library('driftlock_methods',
  'batch_detectors.cpp',
  'combined_score.cpp',
  'contention_replay.cpp',
  'contention_trace.cpp',
  'evaluation.cpp',
  'liveness.cpp',
  'tail_calibrator.cpp',
  include_directories: root_include,
  dependencies: [predict_dep, svm_dep])
methods_dep = declare_dependency(link_with: methods_lib, dependencies: predict_dep)
