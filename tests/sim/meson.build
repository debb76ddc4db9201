# Seeds are the simulator's; a failing one prints the line that replays it. Every bug found is a
# unit test, or a scenario (scenarios.txt).
test('sim_all_faults', driftlock_sim, args: ['--seeds', '1000', '--faults', 'all', '-j', '2'],
  suite: 'sim', timeout: 900)
test('sim_predict', driftlock_sim,
  args: ['--seeds', '1000', '--faults', 'all', '--predict', 'act', '--advances', '-j', '2'],
  suite: 'sim', timeout: 900)
test('sim_no_faults', driftlock_sim, args: ['--seeds', '50', '--faults', 'none', '-j', '2'],
  suite: 'sim', timeout: 900)
test('sim_cluster', driftlock_sim, args: ['--nodes', '5', '--seeds', '60', '--faults', 'all', '-j', '2'],
  suite: 'sim', timeout: 900)
test('sim_three_nodes', driftlock_sim, args: ['--nodes', '3', '--seeds', '200', '--faults', 'all', '-j', '2'],
  suite: 'sim', timeout: 900)
test('sim_availability', driftlock_sim, args: ['--nodes', '3', '--seeds', '154', '--survive', '-j', '2'],
  suite: 'sim', timeout: 900)
test('sim_safeguards', driftlock_sim, args: ['--nodes', '3', '--seeds', '72', '--compare', '-j', '2'],
  suite: 'sim', timeout: 900)
test('sim_many_moves', driftlock_sim,
  args: ['--nodes', '2', '--seeds', '150', '--faults', 'move,reorder', '--often', '20', '-j', '2'],
  suite: 'sim', timeout: 900)
test('sim_moved_grants', driftlock_sim,
  args: ['--nodes', '2', '--seeds', '100', '--faults', 'grant-moved', '--often', '5', '--keys', '3', '-j', '2'],
  suite: 'sim', timeout: 900)
foreach nodes, seeds : {'1': '300', '3': '100'}
  test('sim_kept_locks_' + nodes, driftlock_sim,
    args: ['--nodes', nodes, '--seeds', seeds, '--faults', 'all', '--kept-locks', '--advances', '-j', '2'],
    suite: 'sim', timeout: 900)
endforeach
foreach language, seeds : {'python': '10', 'go': '30'}
  cores = [files('cores.py'), driftlock_sim, language]
  foreach nodes : ['1', '3']
    test('sim_@0@_@1@'.format(language, nodes), find_program('python3'),
      args: cores + ['--nodes', nodes, '--seeds', seeds, '--faults', 'all', '--advances', '--kept-locks'],
      suite: 'sim', timeout: 900)
  endforeach
  test('sim_@0@_mutations'.format(language), find_program('python3'), args: cores + ['--mutations'],
    suite: 'mutations', timeout: 900)
endforeach
test('sim_scenarios', find_program('python3'),
  args: [files('scenarios.py'), driftlock_sim, files('scenarios.txt')],
  suite: 'sim', timeout: 900)
test('sim_mutations_fit', find_program('python3'),
  args: [meson.project_source_root() / 'tests/sim/simulator/mutate.py', meson.project_source_root(), '--check'],
  suite: 'sim')
if get_option('mutants')
  test('sim_mutations', find_program('python3'),
    args: [files('find_mutations.py'), driftlock_sim_mutants, '--one-node'],
    suite: 'mutations', timeout: 1200)
  test('sim_cluster_mutations', find_program('python3'), args: [files('find_mutations.py'), driftlock_sim_mutants],
    depends: test_mutants, suite: 'mutations', timeout: 3600)
endif
if with_bench
  test('prediction_recordings', find_program('python3'),
    args: [files('../integration/prediction/recordings_test.py'), driftlock_eval], suite: 'eval')
  test('memory_traces', find_program('python3'),
    args: [files('../integration/prediction/memory_traces_test.py'), driftlock_eval], suite: 'eval')
  # Gossip and fusion: exits 1 where the fused bound misses the truth.
  test('fusion', driftlock_eval,
    args: ['fusion', '--nodes', '3,4,7,10,30', '--correlation', '0,0.9', '--seeds', '4'],
    suite: 'eval', timeout: 120)
endif
