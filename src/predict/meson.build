predict_lib = static_library('driftlock_predict',
  'adaptive_liveness.cpp',
  'contention.cpp',
  'features.cpp',
  'isolation_forest.cpp',
  'learnt_detector.cpp',
  'memory_trend.cpp',
  'one_class_svm.cpp',
  'predictor.cpp',
  'profile.cpp',
  'renewal_policy.cpp',
  'speculator.cpp',
  'tail_guard.cpp',
  'tail_calibrator.cpp',
  include_directories: root_include,
  override_options: ['optimization=3'],  # vector instructions in the detectors' loops
  dependencies: [base_dep, lock_dep],
  pic: true)
predict_dep = declare_dependency(link_with: predict_lib, dependencies: [base_dep, lock_dep])
