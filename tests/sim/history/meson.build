# Linearizability of recorded histories: the simulator's, and those of real clients over UDP.
check_lib = static_library('driftlock_check', 'linearizability.cpp', 'lock_model.cpp', dependencies: base_dep,
  link_with: static_library('driftlock_history', 'history.cpp', override_options: wiring,
    dependencies: [base_dep, json_dep]))
check_dep = declare_dependency(link_with: check_lib, dependencies: [base_dep],
  include_directories: root_include)
check_main = files('main.cpp')
