# The sources are in tests/sim/simulator. Scripts find the program under this folder of the build.
driftlock_sim = executable('driftlock-sim', link_whole: sim_lib, link_with: sim_main_lib)
if get_option('mutants')
  driftlock_sim_mutants = executable('driftlock-sim-mutants', link_whole: mutants_lib, link_with: sim_main_lib)
  # Unit tests against the same mutants.
  test_mutants = executable('test_mutants', mutant_tests, link_whole: mutants_lib, include_directories: root_include,
    override_options: ['optimization=0', 'unity=off'], dependencies: [client_dep, cluster_dep, gtest_dep])
endif
