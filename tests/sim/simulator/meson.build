# The same engine, fast path and client core as the daemon and the library, in a simulated world.
sim_sources = files(
  'client.cpp',
  'client_availability.cpp',
  'client_ranks.cpp',
  'client_tasks.cpp',
  'cluster.cpp',
  'cluster_clocks.cpp',
  'cluster_member.cpp',
  'cluster_ownership.cpp',
  'cluster_store.cpp',
  'copies/copied_program.cpp',
  'copies/copy_world.cpp',
  'faults.cpp',
  'kept/client_kept.cpp',
  'kept/kept_oracle.cpp',
  'machine.cpp',
  'mix.cpp',
  'monitor.cpp',
  'monitor_checks.cpp',
  'monitor_ranks.cpp',
  'network.cpp',
  'node.cpp',
  'oracle.cpp',
  'piped_core.cpp',
  'predictor.cpp',
  'run/job_model.cpp',
  'run/run_world.cpp',
  'runner.cpp',
  'single.cpp',
  'survived_faults.cpp',
  'world.cpp',
  'world_faults.cpp')
sim_main_lib = static_library('driftlock_sim_main', 'main.cpp', override_options: wiring,
  dependencies: [base_dep, cli11_dep])
sim_deps = [agent_dep, client_dep, cluster_dep, job_dep, predict_dep, check_dep, threads_dep]
sim_lib = static_library('driftlock_sim', sim_sources, 'no_mutations.cpp',
  pic: false, dependencies: sim_deps)

# The deliberate bugs of mutations.py: a second simulator, from a changed copy of these folders.
if get_option('mutants')
  mutant_folders = ['src/agent', 'src/client/blocking', 'src/client/routing', 'src/client/session', 'src/cluster',
    'src/gossip', 'src/job', 'src/lock', 'tests/sim/simulator']
  mutant_outputs = ['mutant_table.cpp']
  foreach folder : mutant_folders
    mutant_outputs += 'mutant_' + folder.split('/')[-1] + '.cpp'
  endforeach
  mutant_sources = custom_target('mutants',
    command: [find_program('python3'), files('mutate.py'), meson.project_source_root(), '@OUTDIR@', mutant_folders],
    output: mutant_outputs,
    build_always_stale: true)
  mutants_lib = static_library('driftlock_mutants', mutant_sources,
    pic: false, cpp_args: ['-iquote', meson.current_build_dir() / 'mutants'], override_options: ['unity=off'],
    dependencies: sim_deps)
  mutant_tests = files('../mutant_tests_main.cpp')
  foreach name : ['client/client_cluster', 'client/client_errors', 'client/client_moving_conversions',
                  'client/client_moving_locks',
                  'cluster/cluster_absence', 'cluster/cluster_hand_over', 'cluster/cluster_parts',
                  'cluster/cluster_standby', 'cluster/cluster_succession', 'cluster/cluster_two_stores',
                  'cluster/cluster_vouching', 'cluster/single_node', 'cluster/start',
                  'cluster/steady_time', 'gossip/clock_ensemble', 'lock/engine_cluster', 'lock/engine_resume']
    mutant_tests += files('../../unit' / name + '_test.cpp')
  endforeach
endif
