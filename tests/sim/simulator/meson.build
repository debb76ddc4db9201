# The same engine, fast path and client core as the daemon and the library, in a simulated world.
sim_sources = files(
  'client.cpp',
  'client_availability.cpp',
  'client_tasks.cpp',
  'cluster.cpp',
  'cluster_clocks.cpp',
  'cluster_member.cpp',
  'cluster_ownership.cpp',
  'cluster_store.cpp',
  'faults.cpp',
  'main.cpp',
  'monitor.cpp',
  'monitor_checks.cpp',
  'network.cpp',
  'node.cpp',
  'oracle.cpp',
  'predictor.cpp',
  'runner.cpp',
  'survived_faults.cpp',
  'world.cpp',
  'world_faults.cpp')
sim_lib = static_library('driftlock_sim', sim_sources, 'no_mutations.cpp',
  include_directories: root_include, pic: false,
  dependencies: [lock_dep, client_dep, clock_dep, cluster_dep, predict_dep, check_dep, cli11_dep, threads_dep])

# The deliberate bugs of mutations.py: a second simulator, from a changed copy of the sources.
python3 = find_program('python3')
if get_option('mutants')
  mutant_files = [
    'src/client/routing/cluster_core.cpp', 'src/client/routing/cluster_map.cpp', 'src/client/routing/cluster_moves.cpp',
    'src/client/routing/cluster_early_grants.cpp', 'src/client/routing/cluster_outcomes.cpp', 'src/client/routing/cluster_reclaims.cpp',
    'src/client/session/early_locks.cpp', 'src/client/session/flights.cpp', 'src/client/session/held_locks.cpp',
    'src/client/session/lock_moves.cpp', 'src/client/session/node_clock.cpp', 'src/client/session/request_records.cpp',
    'src/client/session/session_answers.cpp', 'src/client/session/session_cancelling.cpp',
    'src/client/session/session_core.cpp', 'src/client/session/session_lease.cpp', 'src/client/session/session_opening.cpp',
    'src/client/session/session_sending.cpp',
    'src/gossip/clock_ensemble.cpp', 'src/gossip/clock_margin.cpp', 'src/cluster/duties.cpp',
    'src/gossip/fusion.cpp', 'src/cluster/hand_over.cpp', 'src/cluster/member.cpp',
    'src/cluster/member_join.cpp', 'src/cluster/member_map.cpp', 'src/cluster/moves.cpp',
    'src/cluster/client_reach.cpp', 'src/cluster/cluster_node.cpp', 'src/cluster/joining.cpp',
    'src/cluster/ownership_lease.cpp',
    'src/cluster/member_reading.cpp', 'src/gossip/membership.cpp', 'src/cluster/records/slot_map.cpp',
    'src/cluster/peer_channel.cpp', 'src/cluster/roster_sender.cpp', 'src/cluster/standby.cpp',
    'src/lock/open_gate.cpp', 'src/lock/failover/reclaim_window.cpp', 'src/lock/failover/roster.cpp',
    # All that include a changed header of the engine.
    'src/lock/ops/acquire.cpp', 'src/lock/ops/answers.cpp', 'src/lock/ops/cancel.cpp', 'src/lock/ops/convert.cpp',
    'src/lock/early_grants.cpp', 'src/lock/engine.cpp', 'src/lock/ops/grant_again.cpp',
    'src/lock/groups.cpp', 'src/lock/holds.cpp',
    'src/lock/leases.cpp', 'src/lock/ops/path_reports.cpp', 'src/lock/queues.cpp', 'src/lock/ops/reclaim.cpp',
    'src/lock/ops/release.cpp', 'src/lock/rights.cpp', 'src/lock/sessions.cpp',
    'src/lock/failover/slot_ownership.cpp', 'src/lock/suspects.cpp', 'src/lock/failover/transfers.cpp', 'src/lock/waits.cpp',
    'tests/sim/simulator/client.cpp', 'tests/sim/simulator/cluster_member.cpp', 'tests/sim/simulator/node.cpp', 'tests/sim/simulator/oracle.cpp', 'tests/sim/simulator/world.cpp']
  mutant_outputs = ['mutant_table.cpp']
  mutant_inputs = []
  foreach file : mutant_files
    mutant_outputs += 'mutant_' + file.split('/')[-1]
    mutant_inputs += meson.project_source_root() / file
  endforeach
  mutant_sources = custom_target('mutants',
    command: [python3, files('mutate.py'), meson.project_source_root(), '@OUTDIR@', mutant_files],
    output: mutant_outputs,
    depend_files: files(mutant_inputs) + files('mutations.py', 'cluster_mutations.py',
      '../../../src/client/lease_view.hpp', '../../../src/client/session/node_clock.hpp',
      '../../../src/datapath/fast_path_impl.hpp', '../../../src/lock/leases.hpp',
      '../../../src/lock/failover/slot_ownership.hpp', '../../../src/lock/waits.hpp'))
  mutant_product = [mutant_sources[0]]
  mutant_simulator = []
  foreach index : range(mutant_files.length())
    if mutant_files[index].startswith('src/')
      mutant_product += mutant_sources[index + 1]
    else
      mutant_simulator += mutant_sources[index + 1]
    endif
  endforeach
  mutant_args = ['-iquote', meson.current_build_dir() / 'mutants']
  mutants_lib = static_library('driftlock_mutants', mutant_product,
    include_directories: root_include, pic: false, cpp_args: mutant_args,
    dependencies: [lock_dep, client_dep, clock_dep, cluster_dep])
  mutant_tests = files('mutant_tests_main.cpp', '../../unit/client_cluster_test.cpp',
    '../../unit/client_moving_locks_test.cpp', '../../unit/cluster_hand_over_test.cpp',
    '../../unit/cluster_parts_test.cpp', '../../unit/cluster_standby_test.cpp',
    '../../unit/cluster_absence_test.cpp', '../../unit/clock_ensemble_test.cpp',
    '../../unit/engine_cluster_test.cpp')
  sim_mutants_lib = static_library('driftlock_sim_mutants', mutant_simulator,
    'client_availability.cpp', 'survived_faults.cpp', 'client_tasks.cpp', 'cluster.cpp', 'cluster_clocks.cpp', 'cluster_ownership.cpp', 'cluster_store.cpp',
    'faults.cpp', 'main.cpp', 'monitor.cpp', 'monitor_checks.cpp', 'network.cpp', 'predictor.cpp',
    'runner.cpp', 'world_faults.cpp',
    include_directories: root_include, pic: false,
    cpp_args: mutant_args,
    dependencies: [lock_dep, client_dep, clock_dep, cluster_dep, predict_dep, check_dep, cli11_dep, threads_dep])
endif
