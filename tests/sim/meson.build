# Seeds are the simulator's; a failing one prints the line that replays it. Every bug found is a
# unit test, or a scenario (scenarios.txt).
#
# Suite sim runs the first seeds of each search, and suite sweeps all of them: [first, all, options].
searches = {
  'all_faults': [50, 1000, '--faults all'],
  'predict': [50, 1000, '--faults all --predict act --advances'],
  'mixes': [100, 4000, '--mix'],
  'copies': [100, 2000, '--copies --faults all'],
  'run': [2000, 50000, '--run'],
  'run_often': [1000, 20000, '--run --often 4'],
  'no_faults': [10, 50, '--faults none'],
  'cluster': [5, 60, '--nodes 5 --faults all'],
  'large_cluster': [2, 40, '--nodes 9 --faults all'],
  'large_cluster_survives': [10, 77, '--nodes 9 --survive'],
  'three_nodes': [15, 200, '--nodes 3 --faults all'],
  'availability': [77, 154, '--nodes 3 --survive'],
  'confinement_1': [8, 300, '--nodes 1 --confine'],
  'confinement_3': [4, 200, '--nodes 3 --confine'],
  'safeguards': [18, 72, '--nodes 3 --compare'],
  'wrong_reboots': [15, 300, '--nodes 3 --faults all --wrong-reboots --kept-locks'],
  'wrong_reboots_of_one': [50, 1000, '--nodes 1 --faults all --wrong-reboots'],
  'wrong_reboots_of_two': [20, 400, '--nodes 2 --faults all --wrong-reboots'],
  'wrong_reboot_survived': [12, 100, '--nodes 3 --survive --wrong-reboots'],
  'lost_state_1': [30, 500, '--nodes 1 --faults all --lose-state --advances'],
  'lost_state_3': [15, 500, '--nodes 3 --faults all --lose-state --kept-locks'],
  'map_at_open': [10, 200, '--nodes 3 --faults all --map-at-open'],
  'early_stamps_1': [30, 500, '--nodes 1 --faults all --early-stamps --resume --advances'],
  'early_stamps_3': [10, 150, '--nodes 3 --faults all --early-stamps'],
  'wide_bounds_and_crashes': [100, 4000, '--faults node-crash,node-suspect,client-pause --often 6'],
  'many_moves': [10, 150, '--nodes 2 --faults move,reorder --often 20'],
  'moved_grants': [20, 100, '--nodes 2 --faults grant-moved --often 5 --keys 3'],
  'ranks_1': [30, 1000, '--nodes 1 --faults all --ranks --advances --predict act'],
  'ranks_3': [8, 200, '--nodes 3 --faults all --ranks --kept-locks'],
  'ranks_mix': [30, 2000, '--mix --ranks'],
  'resume_1': [30, 300, '--nodes 1 --faults all --resume --predict act'],
  'resume_3': [10, 200, '--nodes 3 --faults all --resume --kept-locks'],
  'kept_locks_1': [40, 300, '--nodes 1 --faults all --kept-locks --advances'],
  'kept_locks_3': [12, 100, '--nodes 3 --faults all --kept-locks --advances'],
}
sizes = {'sim': 0, 'sweeps': 1}
foreach name, search : searches
  foreach suite, size : sizes
    test(suite + '_' + name, driftlock_sim, args: [search[2].split(), '--seeds', search[size].to_string(), '-j', '2'],
      suite: suite, timeout: 900)
  endforeach
endforeach
# Seeds that have failed, with the faults that sufficed.
foreach name, options : {
  'wait_begins_under_a_doubted_step': '--seed 58396442 --faults node-crash,node-set-back,node-suspect,source-step --duration 8 --often 10 --advances',
  'reader_enters_a_cancelled_write': '--seed 1106855 --faults replay,partition,clock-drift --duration 4 --often 2 --wrong-reboots',
  'pushes_take_several_bursts': '--seed 334 --faults reorder,replay,etcd-slow,leap-second --duration 2 --often 4 --clients 100 --nodes 5 --keys 300',
  'session_id_repeats_after_a_lost_state': '--seed 73001972 --faults all --duration 20 --lose-state',
  'chosen_wait_is_parked': '--seed 90022041 --faults all --ranks',
  'item_waits_for_the_disk': '--seed 17 --faults all --ranks',
  'short_wait_over_a_step_back_under_a_wide_bound': '--seed 85202604 --faults all --ranks --advances --predict act --kept-locks',
  'early_grant_with_a_value_is_revoked': '--seed 85200051 --faults all --ranks --advances --predict act --kept-locks',
  'reclaim_overtakes_a_keep': '--seed 60708180 --faults node-crash,reorder,replay --duration 4 --often 6 --advances',
  'bound_narrows_over_a_crash': '--seed 127003 --faults all --resume --early-stamps --advances --predict act',
  'lease_from_a_wide_bound_is_reclaimed': '--seed 590 --faults node-crash,node-suspect,client-pause --often 6',
  'crash_before_the_first_tokens_are_recorded': '--seed 501403 --faults node-crash,node-holdover,node-lost,client-pause --often 6',
  'waiter_returns_under_a_wide_bound': '--seed 505602 --faults node-crash,node-suspect,client-pause,loss --often 6 --resume --advances --predict act',
  'waiter_returns_while_the_bound_wanders': '--seed 614 --faults node-crash,node-suspect,client-pause --often 6',
  'early_grant_is_reclaimed_at_the_second_try': '--seed 905 --faults all --advances --predict act',
  'overlong_hold_is_converted_unheard': '--seed 82126898 --faults delay,node-crash,replay --duration 8 --often 4',
  'cancelled_group_is_replayed': '--seed 86377196 --faults client-pause,node-freeze,node-suspect,replay --duration 8 --often 10',
  'source_returns_to_its_peers': '--seed 20270104479 --nodes 5 --faults all --keep 35,45,47',
  'repeated_grant_from_a_lost_clock': '--seed 9200324 --faults all',
  'roster_despite_a_small_lead': '--seed 9500238 --nodes 3 --survive',
  'take_over_with_a_stalled_disk': '--seed 770104031 --nodes 3 --survive',
  'crash_just_after_a_close': '--seed 1328 --faults node-crash,client-pause --often 2',
  'conversion_before_the_first_map': '--seed 9100329 --nodes 3 --faults none',
  'late_grant_from_a_lane': '--seed 4 --nodes 2 --faults move,reorder --often 20',
  'clock_set_back_with_a_failing_disk': '--seed 34 --faults all --often 3 --advances --predict act',
  'early_grant_from_a_lane': '--seed 9200442 --nodes 2 --faults grant-moved --often 5 --keys 3 --advances',
  'grant_repeated_after_its_move': '--seed 9300001 --nodes 3 --faults all --advances --kept-locks',
  'second_take_over_after_a_step': '--seed 5100028 --nodes 3 --survive',
  'survivor_is_replaced_in_turn': '--seed 233 --nodes 3 --survive',
  'suspect_node_is_cut_off': '--seed 27030834 --nodes 3 --survive',
  'client_closes_as_its_node_dies': '--seed 27030008 --nodes 3 --survive',
  'stalled_successor_hands_over': '--seed 27030057 --nodes 3 --compare',
  'receiver_fails_after_a_hand_over': '--seed 27030036 --nodes 3 --compare',
  'release_crosses_a_restart': '--seed 27031163 --nodes 3 --compare',
  'clock_goes_wrong_after_a_death': '--seed 27031416 --nodes 3 --compare',
  'slot_comes_back_unseen': '--seed 27033744 --nodes 3 --compare',
  'kept_longer_after_a_wide_bound': '--seed 27040144 --nodes 3 --faults all --kept-locks --advances',
  'late_reclaim_of_an_older_session': '--seed 27040344 --nodes 3 --faults all --kept-locks --advances',
  'restart_just_after_the_take_over': '--seed 27103625 --nodes 3 --compare',
  'accuser_was_wrong_itself': '--seed 27103656 --nodes 3 --compare',
  'overlong_hold_seems_to_move': '--seed 104 --nodes 2 --faults move,reorder --often 20',
  'bound_narrows_before_a_hand_over': '--seed 27300898 --nodes 3 --faults all --lose-state --kept-locks',
  'reclaim_at_an_owner_with_an_older_map': '--seed 29704707 --nodes 5 --faults all',
  'slots_for_a_node_that_has_left': '--seed 30101944 --nodes 7 --faults all',
  'counters_of_a_forgotten_link': '--seed 32012061 --nodes 3 --faults all',
  'restart_after_a_release_was_given_up': '--seed 32110830 --nodes 3 --faults all',
  'accused_without_a_comparison': '--seed 30104115 --nodes 7 --faults all --keep 1,13,15,21,25,29',
  'outvoted_and_then_cut_off': '--seed 30102192 --nodes 7 --faults all',
  'two_improbable_estimates_apart': '--seed 33140631 --nodes 3 --survive',
  'dead_holder_and_four_steps': '--seed 34011430 --nodes 3 --faults all',
  'rumours_of_a_cut_off_node': '--seed 770104073 --nodes 7 --faults all --kept-locks --keep 1,5,7,13,17',
  'front_kills_left_children': '--seed 37997 --faults all --duration 20 --run',
  'try_outlasts_an_early_grant': '--seed 224 --faults all --kept-locks --advances',
  'audit_between_two_reclaims': '--seed 111 --nodes 3 --faults all --resume --kept-locks',
}
  test('sim_' + name, driftlock_sim, args: options.split(), suite: 'sim')
endforeach
foreach language, seeds : {'python': ['2', '10'], 'go': ['4', '30']}
  cores = [files('cores.py'), driftlock_sim, language]
  foreach nodes : ['1', '3']
    foreach suite, size : sizes
      test('_'.join(suite, language, nodes), find_program('python3'),
        args: cores + ['--nodes', nodes, '--seeds', seeds[size], '--faults', 'all', '--advances', '--kept-locks'],
        suite: suite, timeout: 900)
    endforeach
  endforeach
  foreach suite, size : sizes
    test('_'.join(suite, language, 'ranks'), find_program('python3'),
      args: cores + ['--mix', '--ranks', '--seeds', seeds[size]], suite: suite, timeout: 900)
  endforeach
  # With Python's core, the chosen wait is one for any item of a pool, and it times out.
  test('sim_@0@_chosen_item_wait_ends'.format(language), find_program('python3'),
    args: cores + ['--ranks', '--seed', '89014001', '--faults', 'all'], suite: 'sim', timeout: 900)
  # The snapshot is taken while the node is down, so both copies open a session afterwards.
  test('sim_@0@_copies_without_a_session'.format(language), find_program('python3'),
    args: cores + ['--copies', '--seed', '761', '--faults', 'all'], suite: 'sim', timeout: 900)
  foreach suite, size : sizes
    test('_'.join(suite, language, 'resume'), find_program('python3'),
      args: cores + ['--nodes', '3', '--seeds', seeds[size], '--faults', 'all', '--resume'], suite: suite, timeout: 900)
    test('_'.join(suite, language, 'copies'), find_program('python3'),
      args: cores + ['--copies', '--seeds', ['20', '1000'][size], '--faults', 'all'], suite: suite, timeout: 900)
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
    depends: test_mutants, suite: 'mutations', timeout: 1200)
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
