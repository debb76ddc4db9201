# One program for each folder, from its files NAME_test.cpp. It links only what it tests.
unit_modules = {
    'base': [
      ['base', 'containers'],
      [base_dep]],
    'answers': [
      ['codec'],
      [answers_dep, json_dep]],
    'wire': [
      ['keyring', 'mac_portable', 'map_runs', 'pools', 'probe_layout', 'protocol_vectors', 'seal', 'wire'],
      [lock_dep, hw_client_dep, json_dep]],
    'datapath': [
      ['backlog', 'fast_path', 'frame'],
      [datapath_dep]],
    'lock': [
      ['deadlock', 'engine_access', 'engine_advance', 'engine_cluster', 'engine_comeback', 'engine_ended_requests',
       'engine_held', 'engine_kept', 'engine_modes', 'engine_orders', 'engine_parts', 'engine_reports',
       'engine_sizes', 'engine_restart', 'engine_resume', 'engine_roles', 'engine_roster', 'engine_sticky', 'engine_take_back',
       'engine', 'lease_horizon', 'lock_table', 'namespace_times', 'open_gate', 'tokens',
       'engine_ranks', 'failed_waits', 'queue_place', 'timer_wheel'],
      [datapath_dep]],
    'client': [
      ['client_advance', 'client_audit', 'client_backlog', 'client_parking',
       'client_cluster', 'client_copies', 'client_deferring', 'client_errors', 'client_first_map',
       'client_flights',
       'client_grace', 'client_lost_answers', 'client_moving_conversions', 'client_moving_locks',
       'client_opening', 'client_outbox',
       'client_pacing', 'client_parts', 'client_passes', 'client_renewal', 'client_routes', 'client_sending',
       'client_session', 'client_wide', 'engine_who', 'lease_vectors', 'service_check'],
      [client_dep, datapath_dep, json_dep]],
    'agent': [
      ['control_groups', 'self_reports', 'witness'],
      [agent_dep, datapath_dep, declare_dependency(sources: files('../../src/command/agent/control_groups.cpp',
        '../../src/command/agent/group_mounts.cpp', '../../src/command/agent/kernel_files.cpp'))]],
    'clock': [
      ['clock_chrony', 'clock_cloud', 'clock_estimator', 'clock_foreign_steps', 'clock_kalman',
       'clock_keeper_search', 'clock_keeper', 'clock_model', 'clock_ntpd', 'clock_ptp4l_events', 'clock_ptp4l',
       'clock_recording', 'clock_same_clock', 'clock_segment', 'clock_slewed', 'clock_source', 'clock_stability',
       'clock_sync_offsets', 'clock_told_error', 'daemon_incidents', 'hardware_stamps',
       'published_steps', 'source_incidents', 'source_list',
       'wild_readings'],
      [clock_workbench_dep, hw_dep, driftlock_clock_dep, eigen_dep, declare_dependency(sources: discipline_source)]],
    'predict': [
      ['predict_contention', 'predict_detector', 'predict_liveness', 'predict_profile', 'predict_renewal',
       'predict_peers', 'predict_queue', 'predict_runs', 'predict_score', 'predict_speculator',
       'predict_successors'],
      [methods_dep, threads_dep]],
    'gossip': [
      ['clock_ensemble', 'fusion', 'gossip'],
      [gossip_dep]],
    'cluster': [
      ['cluster_absence', 'cluster_hand_over', 'cluster_member', 'cluster_owner', 'cluster_parts', 'cluster_peers',
       'cluster_inquiries', 'cluster_requests', 'cluster_standby', 'cluster_two_stores', 'cluster_values',
       'cluster_succession', 'local_store', 'move_pace', 'quiet', 'single_node', 'start',
       'cluster_vouching', 'cluster_watchers', 'kept_copies', 'kept_deadlines', 'kept_formats', 'steady_time', 'token_floor'],
      [cluster_dep]],
    'hw': [
      ['flow_rules', 'gossip_socket', 'key_file', 'network', 'numa', 'polling', 'port'],
      [hw_dep, hw_client_dep]],
    'node': [
      ['hold_history', 'log_budget', 'node_audit', 'node_life', 'node_lock_look', 'node_options',
       'shared_settings', 'state_file'],
      [node_dep]],
    'command': [
      ['nic_verdict'],
      [base_dep, json_dep, declare_dependency(link_with: command_common_lib,
        sources: files('../../src/command/nic/verdict.cpp'))]],
    'tools': [
      ['check_history', 'eval_tables'],
      [check_dep, text_dep, methods_dep, declare_dependency(sources: files('../../tools/eval/csv.cpp'))]],
}
foreach module, spec : unit_modules
  sources = []
  foreach name : spec[0]
    sources += module / name + '_test.cpp'
  endforeach
  # Only tests that simulate for long are optimized.
  program = executable('test_' + module, sources,
    cpp_args: '-DDRIFTLOCK_SOURCE_ROOT="' + meson.project_source_root() + '"',
    override_options: [module in ['clock', 'cluster', 'gossip'] ? 'optimization=1' : 'optimization=0'],
    dependencies: spec[1] + [gtest_dep, gtest_main_dep])
  test(module, program, suite: module in ['base', 'predict'] ? ['unit', 'threads'] : ['unit'], timeout: 600)
  if module == 'clock'
    test('sweeps_source_incidents', program, args: '--gtest_filter=SourceIncidents.*',
      env: {'INCIDENT_SEEDS': '20000'}, suite: 'sweeps', timeout: 1800)
  endif
  if module == 'wire' and host_machine.cpu_family() == 'x86_64' and get_option('b_sanitize') == 'none'
    test('wire_without_avx', find_program('wire/without_avx.sh'), args: program, suite: 'unit', timeout: 600)
  endif
endforeach

# The test vectors in docs: the C++ tests make them, and Python reads them by itself.
python_path = {'PYTHONPATH': meson.project_source_root() / 'tools/python'}
test('protocol_decoder', find_program('python3'),
  args: files('../protocol/check_vectors.py', '../../docs/protocol-vectors.json'), suite: 'unit')
test('lease_vectors_python', find_program('python3'),
  args: files('../protocol/check_leases.py', '../../docs/lease-vectors.json'), env: python_path, suite: 'unit')
test('encryption_vectors_python', find_program('/usr/bin/python3'),
  args: files('../protocol/check_encryption.py', '../../docs/encryption-vectors.json'), env: python_path, suite: 'unit')

foreach name : ['python_core', 'python_surface']
  test(name, find_program('python3'), args: files('python' / name + '_test.py'), env: python_path, suite: 'unit',
    timeout: 120)
endforeach
