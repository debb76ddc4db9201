# One executable per room: a failing room does not hide another, and each links only what it tests.
foreach room, spec : {
    'base': [['base_test.cpp', 'containers_test.cpp'], [base_dep]],
    'mac': [['mac_portable_test.cpp'], [lock_dep]],
    'frame': [['frame_test.cpp'], [lock_dep]],
    'lock': [['deadlock_test.cpp', 'engine_held_test.cpp', 'engine_parts_test.cpp', 'lock_table_test.cpp', 'engine_access_test.cpp', 'engine_advance_test.cpp',
              'engine_cluster_test.cpp', 'engine_roles_test.cpp', 'engine_roster_test.cpp',
              'engine_comeback_test.cpp', 'engine_sticky_test.cpp',
              'engine_ended_requests_test.cpp', 'engine_modes_test.cpp',
              'engine_orders_test.cpp', 'engine_reports_test.cpp', 'engine_restart_test.cpp', 'engine_test.cpp',
              'backlog_test.cpp', 'fast_path_test.cpp', 'keyring_test.cpp',
              'lease_horizon_test.cpp', 'map_runs_test.cpp', 'open_gate_test.cpp', 'timer_wheel_test.cpp', 'wire_test.cpp'], [lock_dep]],
    'predict': [['predict_contention_test.cpp', 'predict_detector_test.cpp', 'predict_liveness_test.cpp',
                 'predict_profile_test.cpp', 'predict_renewal_test.cpp', 'predict_score_test.cpp',
                 'predict_speculator_test.cpp'], [methods_dep, threads_dep]],
    'probe_layout': [['probe_layout_test.cpp'], [lock_dep]],
    'clock': [
      ['clock_chrony_test.cpp', 'clock_cloud_test.cpp', 'clock_foreign_steps_test.cpp', 'clock_kalman_test.cpp', 'clock_keeper_search_test.cpp', 'clock_keeper_test.cpp', 'clock_ntpd_test.cpp', 'clock_model_test.cpp',
       'clock_ptp4l_test.cpp', 'clock_ptp4l_events_test.cpp', 'clock_segment_test.cpp', 'clock_source_test.cpp', 'clock_told_error_test.cpp',
       'clock_stability_test.cpp', 'clock_sync_offsets_test.cpp', discipline_source],
      [clock_replay_dep, hw_dep, driftlock_clock_dep, eigen_dep],
    ],
    # Apart, because it is the slowest: thousands of samples through hundreds of filters.
    'clock_estimator': [['clock_estimator_test.cpp', 'clock_slewed_test.cpp'], [clock_replay_dep]],
    'recording': [['clock_recording_test.cpp'], [clock_workbench_dep, hw_dep]],
    'tables': [['eval_tables_test.cpp', '../../tools/eval/csv.cpp'], [text_dep, methods_dep]],
    'hardware_stamps': [['hardware_stamps_test.cpp'], [hw_dep]],
    'polling': [['polling_test.cpp'], [hw_dep]],
    'key_file': [['key_file_test.cpp'], [hw_client_dep]],
    'port': [['flow_rules_test.cpp', 'network_test.cpp', 'port_test.cpp'], [hw_dep]],
    'node': [
      ['key_file_test.cpp', 'log_budget_test.cpp', 'node_audit_test.cpp', 'node_life_test.cpp', 'node_lock_look_test.cpp', 'node_options_test.cpp',
       'state_file_test.cpp'],
      [node_dep, declare_dependency(
        compile_args: '-DDRIFTLOCK_SOURCE_ROOT="' + meson.project_source_root() + '"')],
    ],
    'who': [['engine_who_test.cpp'], [client_dep]],
    'client': [['client_advance_test.cpp', 'client_moving_locks_test.cpp', 'client_cluster_test.cpp',
       'client_lost_answers_test.cpp', 'client_opening_test.cpp', 'client_flights_test.cpp', 'client_parts_test.cpp', 'client_passes_test.cpp',
       'client_outbox_test.cpp', 'client_renewal_test.cpp', 'client_session_test.cpp'], [client_dep]],
    'check': [['check_history_test.cpp'], [check_dep]],
    'cluster': [['cluster_absence_test.cpp', 'cluster_hand_over_test.cpp', 'cluster_member_test.cpp', 'cluster_owner_test.cpp',
       'cluster_parts_test.cpp', 'cluster_peers_test.cpp', 'cluster_requests_test.cpp', 'cluster_standby_test.cpp', 'cluster_values_test.cpp'], [cluster_dep]],
    'gossip': [['clock_ensemble_test.cpp', 'fusion_test.cpp', 'gossip_test.cpp'], [cluster_dep]],
  }
  # What is tested is optimized; the tests themselves are compiled once and run once. Those of clocks have
  # Eigen's templates in them.
  test(room,
    executable('test_' + room, spec[0], include_directories: root_include,
      override_options: room.startswith('clock') ? [] : ['optimization=0'],
      dependencies: spec[1] + [gtest_dep, gtest_main_dep]),
    suite: room in ['base', 'predict'] ? ['unit', 'threads'] : ['unit'], timeout: 600)
endforeach

# The protocol's test vectors: the code makes them, and a decoder written from docs/protocol.md alone
# understands them.
protocol_vectors = meson.project_source_root() / 'docs/protocol-vectors.json'
test('protocol_vectors',
  executable('test_protocol_vectors', 'protocol_vectors_test.cpp',
    include_directories: root_include,
    dependencies: [lock_dep, json_dep, gtest_dep, gtest_main_dep]),
  env: {'DRIFTLOCK_VECTORS': protocol_vectors},
  suite: 'unit')
test('protocol_decoder', find_program('python3'),
  args: [files('../protocol/check_vectors.py'), protocol_vectors],
  suite: 'unit')

# When a lease is over: the same for the libraries of every language.
lease_vectors = meson.project_source_root() / 'docs/lease-vectors.json'
test('lease_vectors',
  executable('test_lease_vectors', 'lease_vectors_test.cpp',
    include_directories: root_include,
    dependencies: [client_dep, json_dep, gtest_dep, gtest_main_dep]),
  env: {'DRIFTLOCK_LEASE_VECTORS': lease_vectors},
  suite: 'unit')
test('lease_vectors_python', find_program('python3'),
  args: [files('../protocol/check_leases.py'), lease_vectors],
  env: {'PYTHONPATH': meson.project_source_root() / 'tools/python'},
  suite: 'unit')

encryption_vectors = meson.project_source_root() / 'docs/encryption-vectors.json'
test('encryption_vectors',
  executable('test_seal', 'seal_test.cpp', include_directories: root_include, override_options: ['optimization=0'],
    dependencies: [lock_dep, hw_client_dep, json_dep, gtest_dep, gtest_main_dep]),
  env: {'DRIFTLOCK_VECTORS': encryption_vectors},
  suite: 'unit')
test('encryption_vectors_python', find_program('/usr/bin/python3'),
  args: [files('../protocol/check_encryption.py'), encryption_vectors],
  env: {'PYTHONPATH': meson.project_source_root() / 'tools/python'},
  suite: 'unit')

foreach name : ['python_nodes', 'python_outbox', 'python_session']
  test(name, find_program('python3'), args: files(name + '_test.py'),
    env: {'PYTHONPATH': meson.project_source_root() / 'tools/python'},
    suite: 'unit')
endforeach
