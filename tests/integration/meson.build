# Python over the programs they run, in network namespaces of their own (netns.py); 77 skips. Most of them
# wait for leases and run side by side, the long ones first. Floods, short leases and tests that list
# the machine's processes or BPF programs run alone, last.
python = find_program('run')
long_test = {'suite': 'integration', 'priority': 1}
alone = {'is_parallel': false, 'priority': -1}

port_echo = executable('port_echo', 'programs/port_echo.cpp',
  include_directories: root_include, dependencies: [hw_dep, hw_dpdk_dep])
foreach kind : ['socket', 'af_packet', 'af_xdp']
  test('port_smoke_' + kind, python,
    args: [files('ports/port_smoke.py'), port_echo, kind],
    suite: 'integration', timeout: 180)
endforeach

idle_bond = executable('idle_bond', 'programs/idle_bond.cpp', override_options: wiring,
  dependencies: [hw_rings_dep, dpdk_dep])
test('idle_bond', idle_bond, suite: 'integration', timeout: 120)
test('bond_answers_arp', idle_bond, args: 'arp', suite: 'integration', timeout: 120)

lock_storm = executable('lock_storm', 'programs/lock_storm.cpp', dependencies: [check_dep, hw_client_dep, client_dep, threads_dep])
foreach name, plan : {'socket': ['variants', 'socket', '20000'], 'af_xdp': ['variants', 'af_xdp', '20000'],
                      'short': ['integration', 'af_xdp', '5000']}
  test('lossy_network_' + name, python,
    args: [files('locking/lossy_network.py'), driftlockd, lock_storm, driftlock_check, plan[1], plan[2]],
    suite: plan[0], kwargs: alone, timeout: 600)
endforeach

flooder = executable('flooder', 'programs/flooder.cpp', include_directories: root_include, dependencies: [datapath_dep])
foreach kind : ['socket', 'af_xdp']
  test('flood_' + kind, python,
    args: [files('security/flood_test.py'), driftlockd, lock_storm, flooder, driftlock_exe, kind],
    suite: 'variants', kwargs: alone, timeout: 300)
endforeach

probe_watch = executable('probe_watch', 'programs/probe_watch.cpp',
  override_options: wiring, dependencies: [bpf_dep])
test('probe', python, args: [files('prediction/probe_test.py'), probe_watch],
  suite: 'integration', kwargs: alone, timeout: 120)

test('probe_report', python,
  args: [files('prediction/probe_report_test.py'), driftlockd, driftlock_exe],
  suite: 'integration', timeout: 180)

test('doctor', python, args: [files('command/doctor_test.py'), driftlock_exe],
  suite: 'integration', kwargs: alone, timeout: 120)

# What the README promises a newcomer, to the letter.
test('quickstart', find_program('bash'),
  args: [files('operations/quickstart.sh'), meson.project_source_root(), meson.project_build_root()],
  suite: 'integration', timeout: 600)

test('appliance', python,
  args: [files('operations/appliance_test.py'), meson.project_source_root(), meson.project_build_root()],
  kwargs: long_test, timeout: 900)

turn_client = executable('turn_client', 'programs/turn_client.cpp',
  override_options: wiring, dependencies: [hw_client_dep, client_dep, threads_dep])
test('advance', python, args: [files('prediction/advance_test.py'), driftlockd, driftlock_exe, turn_client],
  suite: 'integration', timeout: 180)

cluster_storm = executable('cluster_storm', 'programs/cluster_storm.cpp',
  dependencies: [hw_client_dep, client_dep, datapath_dep, threads_dep])
test('cluster', python, args: [files('failover/cluster_test.py'), driftlockd, driftlock_exe, cluster_storm,
    '--cases', 'killed,frozen,no_clients'],
  suite: 'integration', kwargs: alone, timeout: 300)

test('cluster_lcores', python, args: [files('failover/cluster_test.py'), driftlockd, driftlock_exe, cluster_storm,
    '--cases', 'killed,frozen', '--lcores', '2'],
  suite: 'variants', kwargs: alone, timeout: 300)

# For ThreadSanitizer, under which all takes longer, and no figure counts.
test('cluster_threads', python, args: [files('failover/cluster_test.py'), driftlockd, driftlock_exe, cluster_storm,
    '--cases', 'killed,frozen', '--sessions', '8', '--locks', '10', '--term-ms', '5000', '--ownership-ms', '500'],
  suite: 'threads', kwargs: alone, timeout: 600)

# Half a minute with a fixed seed in every run; ten minutes with a fresh one on demand.
slow_disk = shared_module('slow_disk', 'chaos/slow_disk.c')
foreach name, plan : {'chaos': ['integration', ['--seed', '1', '--seconds', '30']],
                      'chaos_long': ['chaos', ['--seconds', '600']], 'chaos_safeguards': ['chaos', ['--compare']]}
  test(name, python, args: [files('chaos/chaos_test.py'), driftlockd, driftlock_exe, slow_disk, plan[1]],
    env: {'DRIFTLOCK_LIBRARY': libdriftlock.full_path()}, depends: libdriftlock,
    suite: plan[0], kwargs: alone, timeout: 900)
endforeach

foreach name, plan : {'chaos_together': ['--seconds', '180'],
                      'chaos_failing_link': ['--seconds', '10', '--incidents', 'slow_then_mute']}
  test(name, python, args: [files('chaos/together_test.py'), driftlockd, driftlock_exe, slow_disk, plan],
    env: {'DRIFTLOCK_LIBRARY': libdriftlock.full_path()}, depends: libdriftlock,
    suite: 'chaos', kwargs: alone, timeout: 900)
endforeach

test('slow_disk', python, args: [files('restart/slow_disk_test.py'), driftlockd, driftlock_exe],
  env: {'SLOW_DISK': slow_disk.full_path()}, depends: slow_disk, kwargs: long_test, timeout: 300)

test('python_loops', python, args: [files('libraries/python_loops_test.py'), driftlockd, driftlock_exe],
  env: {'DRIFTLOCK_LIBRARY': libdriftlock.full_path()}, depends: libdriftlock, suite: 'integration', timeout: 300)

test('resume', python, args: [files('failover/resume_test.py'), driftlockd, driftlock_exe],
  env: {'DRIFTLOCK_LIBRARY': libdriftlock.full_path()}, depends: libdriftlock,
  suite: 'integration', priority: 1, timeout: 600)

test('kept_tenants', python, args: [files('restart/kept_tenants_test.py'), driftlockd, driftlock_exe],
  suite: 'integration', priority: 1, timeout: 600)

foreach name, plan : {'scheduled_job': ['integration', '6'], 'scheduled_job_long': ['chaos', '30']}
  test(name, python, args: [files('chaos/scheduled_job_test.py'), driftlockd, driftlock_exe],
    env: {'TURNS': plan[1]}, suite: plan[0], priority: 1, timeout: 600)
endforeach

foreach name, options : {'cluster_moves': [], 'cluster_moves_lcores': ['--lcores', '2']}
  test(name, python, args: [files('cluster/cluster_moves.py'), driftlockd, driftlock_exe, cluster_storm, options],
    suite: 'variants', kwargs: alone, timeout: 300)
endforeach

# The daemon as an operator meets it. Suite `threads` is run under ThreadSanitizer, too (tools/test).
foreach script, cases : {
    'operations/node_test.py': ['config', 'prometheus', 'clock', 'predict', 'manage', 'keys', 'deadlock', 'end'],
    'restart/crash_test.py': ['restart', 'waiting', 'killed'],
    'ports/dpdk_node_test.py': ['dpdk', 'woken', 'steered'],
  }
  foreach case : cases
    suites = [case == 'killed' ? 'scale' : 'integration']
    test('node_' + case, python,
      args: [files(script), case, driftlockd, driftlock_exe, cluster_storm],
      suite: suites + (case in ['prometheus', 'predict', 'keys', 'restart'] ? ['threads'] : []),
      kwargs: case in ['end', 'restart', 'killed'] ? alone : {}, timeout: 300)
  endforeach
endforeach

# A node of several lcores.
foreach case : ['locks', 'deadlock', 'storm', 'restart', 'af_xdp', 'af_packet', 'tap']
  test('lcores_' + case, python,
    args: [files('ports/lcores_test.py'), case, driftlockd, driftlock_exe, cluster_storm, lock_storm],
    suite: case == 'locks' ? 'integration' : 'variants', timeout: 400)
endforeach

test('on_call', python, args: [files('operations/on_call_test.py'), driftlockd, driftlock_exe],
  kwargs: long_test, timeout: 300)

foreach name, plan : {'key_model': ['integration', {'SEED': '1', 'ROUNDS': '4'}], 'key_model_long': ['chaos', {}],
                      'key_model_old_records': ['chaos', {'SEED': '3703294865', 'ROUNDS': '4'}]}
  test(name, python, args: [files('security/key_model_test.py'), driftlockd, driftlock_exe],
    env: plan[1], suite: plan[0], priority: 1, timeout: 1800)
endforeach

# [test, suite, seeds, seeds on installed machines, procedures of each].
foreach each : [['procedures', 'integration', '2', '0', '3'], ['procedures_long', 'chaos', '40', '0', '6'],
                ['procedures_installed', 'chaos', '0', '12', '6']]
  test(each[0], python, args: [files('procedures/procedures_test.py'), driftlockd, driftlock_exe],
    env: {'SEEDS': each[2], 'INSTALLED': each[3], 'STEPS': each[4]}, suite: each[1], priority: 1, timeout: 3600)
endforeach

foreach name : ['backup', 'common_options', 'remote_operation', 'rights', 'take_back', 'tenants',
                'lock_page', 'whole_answers']
  test(name, python, args: [files('operations' / name + '_test.py'), driftlockd, driftlock_exe],
    kwargs: long_test, timeout: 600)
endforeach

test('succession', python, args: [files('failover/succession_test.py'), driftlockd, driftlock_exe],
  kwargs: long_test, timeout: 600)
foreach suffix, library : {'': 'none', '_native': libdriftlock.full_path()}
  test('pools' + suffix, python, args: [files('locking/pools_test.py'), driftlockd, driftlock_exe],
    env: {'DRIFTLOCK_LIBRARY': library}, depends: libdriftlock, kwargs: long_test, timeout: 600)
endforeach

foreach name, plan : {'true_answers': ['integration', {'SEED': '1', 'ROUNDS': '1'}], 'true_answers_long': ['chaos', {}]}
  test(name, python, args: [files('operations/true_answers_test.py'), driftlockd, driftlock_exe],
    env: plan[1], suite: plan[0], priority: 1, timeout: 1800)
endforeach

test('journal', python, args: [files('operations/journal_test.py'), driftlockd],
  suite: 'integration', timeout: 120)

test('page', python, args: [files('operations/page_test.py'), driftlockd, driftlock_exe],
  suite: 'integration', timeout: 240)

test('trace_points', python,
  args: [files('operations/trace_points_test.py'), driftlockd, meson.project_source_root()],
  suite: 'integration', timeout: 60)

test('monitoring', python,
  args: [files('operations/monitoring_test.py'), meson.project_source_root(), driftlockd, driftlock_exe],
  suite: 'integration', timeout: 60)

test('run', python, args: [files('command/run_test.py'), driftlockd, driftlock_exe],
  suite: 'integration', timeout: 300)
unruly_job = executable('unruly_job', 'programs/unruly_job.c', dependencies: threads_dep)
test('jobs', python, args: [files('command/jobs_test.py'), driftlockd, driftlock_exe, unruly_job],
  suite: 'integration', timeout: 600)
test('memory', python, args: [files('restart/memory_test.py'), driftlockd, driftlock_exe],
  suite: 'integration', timeout: 120)
test('full_disk', python, args: [files('restart/full_disk_test.py'), driftlockd, driftlock_exe],
  kwargs: long_test, timeout: 300)
test('leader', python,
  args: [files('failover/leader_test.py'), driftlockd, driftlock_exe, short_examples[2], short_examples[3],
         files('../../docs/examples/short/leader.py')],
  kwargs: long_test, timeout: 600)
test('driftlock_command', python,
  args: [files('command/driftlock_command.py'), driftlockd, driftlock_exe],
  kwargs: long_test, timeout: 180)
test('long_lease', python, args: [files('restart/long_lease_test.py'), driftlockd, driftlock_exe],
  kwargs: long_test, timeout: 180)
interrupted = executable('interrupted', 'programs/interrupted.c', include_directories: root_include,
  dependencies: [libdriftlock_dep])
test('interrupted', python, args: [files('libraries/interrupted_test.py'), driftlockd, driftlock_exe, interrupted],
  suite: 'integration', timeout: 60)
thread_turns = executable('thread_turns', 'programs/thread_turns.c', include_directories: root_include,
  dependencies: [libdriftlock_dep, threads_dep])
test('one_lock', python, args: [files('locking/one_lock_test.py'), driftlockd, driftlock_exe, thread_turns],
  suite: ['integration', 'threads'], timeout: 300)
blocking_calls = executable('blocking_calls', 'programs/blocking_calls.cpp', include_directories: root_include,
  override_options: ['optimization=0'],
  cpp_args: get_option('b_sanitize') == 'none' ? ['-DCOUNTS_ALLOCATIONS'] : [],  # a sanitizer has its own malloc
  dependencies: [hw_client_dep, hw_dep, gtest_dep, gtest_main_dep])
test('blocking_calls', python,
  args: [files('libraries/blocking_calls_test.py'), driftlockd, driftlock_exe, blocking_calls],
  suite: ['integration', 'threads'], priority: 1, timeout: 400)
test('examples', python,
  args: [files('libraries/examples_test.py'), driftlockd, driftlock_exe, example_hold, example_poll, example_guard,
         short_examples],
  kwargs: long_test, timeout: 60)
# The Python package behaves alike by itself and over the C library.
foreach suffix, library : {'': 'none', '_native': libdriftlock.full_path()}
  over = {'env': {'DRIFTLOCK_LIBRARY': library}, 'depends': libdriftlock, 'suite': 'integration', 'timeout': 300}
  test('python_client' + suffix, python,
    args: [files('libraries/python_client_test.py'), driftlockd, driftlock_exe,
           meson.project_source_root() / 'docs/protocol-vectors.json'],
    kwargs: over, priority: 1)
  test('python_ordinary' + suffix, python,
    args: [files('libraries/python_ordinary_test.py'), driftlockd, driftlock_exe], kwargs: over)
  over += {'suite': suffix == '' ? 'integration' : 'variants'}
  test('few_slots' + suffix, python, args: [files('libraries/few_slots_test.py'), driftlockd, driftlock_exe],
    kwargs: over, priority: 1)
  test('python_programs' + suffix, python,
    args: [files('libraries/python_programs_test.py'), driftlockd, driftlock_exe], kwargs: over)
  test('python_holders' + suffix, python,
    args: [files('libraries/python_holders_test.py'), driftlockd, driftlock_exe], kwargs: over, priority: 1)
  test('kept' + suffix, python, args: [files('restart/kept_test.py'), driftlockd, driftlock_exe] +
    (suffix == '' ? [] : ['handles', 'values', 'locks_are_listed_by_prefix', 'moves',
                          'a_release_whose_answer_is_lost', 'a_call_follows_a_failover',
                          'an_unstored_value_outlives_its_node', 'an_unstored_value_waits_for_room']),
    kwargs: over + {'timeout': 600}, priority: 1)
  test('resized' + suffix, python, args: [files('restart/resized_test.py'), driftlockd, driftlock_exe], kwargs: over)
  test('watch' + suffix, python, args: [files('libraries/watch_test.py'), driftlockd, driftlock_exe], kwargs: over)
  test('standby' + suffix, python, args: [files('failover/standby_test.py'), driftlockd, driftlock_exe],
    kwargs: over, priority: 1)
  test('python_cluster' + suffix, python,
    args: [files('failover/python_cluster_test.py'), driftlockd, driftlock_exe, cluster_storm],
    kwargs: over)
endforeach
test('fenced_database', python,
  args: [files('locking/fenced_database_test.py'), driftlockd, driftlock_exe],
  kwargs: long_test, timeout: 240)
test('moving', python, args: [files('locking/moving_test.py'), driftlockd, driftlock_exe], kwargs: long_test, timeout: 300)
clock_watch = executable('clock_watch', 'programs/clock_watch.cpp', discipline_source,
  override_options: wiring, dependencies: [hw_dep, clock_dep])
test('linuxptp_config', python,
  args: [files('clocks/linuxptp_config.py'), meson.project_source_root() / 'hw/linuxptp'],
  suite: 'integration', timeout: 120)
test('chrony', python, args: [files('clocks/chrony_test.py'), clock_watch],
  suite: 'integration', timeout: 180)
test('ptp4l', python, args: [files('clocks/ptp4l_test.py'), clock_watch, driftlock_exe],
  depends: driftlock_clock_exe,
  suite: 'integration', timeout: 180)
daemon_view = executable('daemon_view', 'programs/daemon_view.cpp',
  override_options: wiring, dependencies: [hw_dep, clock_dep])
foreach daemon : ['ptp4l', 'ptp4l-fixed', 'chronyd']
  test('model_of_' + daemon.underscorify(), python, args: [files('clocks/daemon_models_test.py'), daemon_view, daemon],
    suite: 'integration', timeout: 300)
endforeach
test('clock_files', python, args: [files('clocks/clock_files_test.py'), driftlock_exe],
  depends: driftlock_clock_exe,
  suite: 'variants', timeout: 180)
test('clock_live', python, args: [files('clocks/clock_live_test.py'), driftlockd, driftlock_exe],
  depends: driftlock_clock_exe,
  suite: 'integration', timeout: 180)
clock_truth = executable('clock_truth', 'programs/clock_truth.cpp', override_options: wiring,
  dependencies: [base_dep, driftlock_clock_dep])
test('cluster_clocks', python,
  args: [files('clocks/cluster_clocks.py'), driftlockd, driftlock_exe, clock_truth],
  suite: 'integration', timeout: 300)

# That an lcore neither allocates nor makes system calls.
quiet_lcore = executable('quiet_lcore', 'programs/quiet_lcore.cpp', include_directories: root_include,
  override_options: wiring, dependencies: [bench_load_dep, bench_rig_deps])
test('quiet_lcore', quiet_lcore, suite: 'integration', kwargs: alone, timeout: 120)

# Networks as people have them.
foreach name, folder : {'accept_nic': 'ports', 'addresses': 'ports', 'ip_host': 'ports', 'shared_interface': 'ports',
                        'probe_neighbours': 'prediction'}
  test(name, python, args: [files(folder / name + '_test.py'), driftlockd, driftlock_exe],
    kwargs: long_test, timeout: 300)
endforeach
shared_mtu_nic = shared_module('shared_mtu_nic', 'programs/shared_mtu_nic.c', c_args: '-D_GNU_SOURCE',
  dependencies: dpdk_dep.partial_dependency(compile_args: true))
test('connectx', python, args: [files('ports/connectx_test.py'), driftlockd, driftlock_exe],
  env: {'SHARED_MTU_LIBRARY': shared_mtu_nic.full_path()}, depends: shared_mtu_nic, suite: 'integration', timeout: 300)
kept_kernel = shared_module('kept_kernel', 'clocks/kept_kernel.c')
test('unknown_keeper', python, args: [files('clocks/unknown_keeper_test.py'), driftlockd, driftlock_exe],
  env: {'KEPT_KERNEL': kept_kernel.full_path()}, depends: kept_kernel, suite: 'integration', timeout: 120)
test('cluster_ipv6', python,
  args: [files('failover/cluster_test.py'), driftlockd, driftlock_exe, cluster_storm, '--cases', 'killed'],
  env: {'CLUSTER_FAMILY': 'ipv6'}, suite: 'variants', kwargs: alone, timeout: 300)
test('python_cluster_ipv6', python,
  args: [files('failover/python_cluster_test.py'), driftlockd, driftlock_exe, cluster_storm],
  env: {'CLUSTER_FAMILY': 'ipv6'}, suite: 'variants', timeout: 300)

# A whole service on a loopback of its own.
slow_log = shared_module('slow_log', 'programs/slow_log.c')
scale_c = executable('scale_c', '../clients/scale/scale.c', dependencies: libdriftlock_dep)
foreach name, folder : {'client_clock': 'clocks', 'cluster_locks': 'cluster', 'cut_off': 'command',
                        'absences': 'cluster', 'etcd': 'cluster', 'restores': 'cluster',
                        'left_holds': 'restart', 'reboot': 'restart',
                        'grandmasters': 'clocks', 'set_clocks': 'clocks',
                        'history': 'cluster', 'incident': 'cluster', 'init': 'cluster',
                        'trust': 'security', 'privacy': 'security', 'findings': 'prediction',
                        'detached': 'command', 'job_safety': 'command'}
  test(name, python, args: [files(folder / name + '_test.py'), driftlockd, driftlock_exe],
    env: {'SCALE_C': scale_c.full_path(), 'SLOW_LOG': slow_log.full_path()},
    depends: [scale_c, slow_log], kwargs: long_test, timeout: 600)
endforeach
# Another test's daemon could pass for a holder's orphan.
test('descendants', python, args: [files('command/descendants_test.py'), driftlockd, driftlock_exe],
  suite: 'integration', kwargs: alone, timeout: 600)
test('kept_thousand', python, env: {'DRIFTLOCK_LIBRARY': 'none', 'KEPT': '1000'}, suite: 'scale', timeout: 600,
  args: [files('restart/kept_test.py'), driftlockd, driftlock_exe, 'all_survive_a_power_cut'])

foreach name, plan : {'second_day_all': ['variants', []], 'second_day': ['integration',
    ['one_to_three_and_back', 'former_peer_starts_first', 'leaving_a_cluster_that_runs', 'etcd',
     'a_lock_that_was_released_after_a_stop_stays_free']]}
  test(name, python, args: [files('cluster/second_day_test.py'), driftlockd, driftlock_exe, plan[1]],
    env: {'STORM': cluster_storm.full_path()}, depends: cluster_storm, suite: plan[0], priority: 1, timeout: 600)
endforeach

foreach name : ['paths', 'shared_disk']
  test(name, python, args: [files('prediction' / name + '_test.py'), driftlockd, driftlock_exe], suite: 'variants', timeout: 600)
endforeach
test('own_etcd', python, args: [files('cluster/own_etcd_test.py'), driftlockd, driftlock_exe],
  suite: 'variants', timeout: 1200)

foreach name, library : {'sticky': 'none', 'sticky_native': libdriftlock.full_path()}
  test(name, python, args: [files('prediction/sticky_test.py'), driftlockd, driftlock_exe],
    env: {'DRIFTLOCK_LIBRARY': library}, depends: libdriftlock, kwargs: long_test, timeout: 300)
endforeach

test('upgrade_from_32c143c0', python,
  args: [files('cluster/upgrade_test.py'), driftlockd, driftlock_exe, cluster_storm, '--release', '32c143c0',
         '--source', meson.project_source_root(), '--folder', meson.project_build_root() + '-32c143c0'],
  suite: 'upgrade', kwargs: alone, timeout: 3600)
test('too_old_node', python, args: [files('cluster/too_old_test.py'), driftlockd, driftlock_exe],
  env: {'SOURCE': meson.project_source_root(), 'FOLDER': meson.project_build_root() + '-2869bf79'},
  suite: 'upgrade', kwargs: alone, timeout: 3600)
shifted_clock = shared_module('shifted_clock', 'stored/shifted_clock.c')
test('stored_data', python, args: [files('stored/stored_test.py'), driftlockd, driftlock_exe], depends: shifted_clock,
  env: {'SHIFTED_CLOCK': shifted_clock.full_path()}, kwargs: long_test, timeout: 900)
