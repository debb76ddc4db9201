# Python over the programs they run, in network namespaces of their own (netns.py); 77 skips. One at
# a time: two cores carry both sides of every test. Those that mostly wait run side by side, first.
python = find_program('python3')
mostly_waits = {'suite': 'integration', 'priority': 1}

port_echo = executable('port_echo', 'port_echo.cpp',
  include_directories: root_include, dependencies: [hw_dep, hw_dpdk_dep])
foreach kind : ['socket', 'af_packet', 'af_xdp']
  test('port_smoke_' + kind, python,
    args: [files('port_smoke.py'), port_echo, kind],
    suite: 'integration', is_parallel: false, timeout: 180)
endforeach

relay = executable('relay', 'relay.cpp')
lock_storm = executable('lock_storm', 'lock_storm.cpp', include_directories: root_include,
  dependencies: [check_dep, hw_client_dep, client_dep, threads_dep])
foreach kind : ['socket', 'af_xdp']
  test('lossy_network_' + kind, python,
    args: [files('lossy_network.py'), driftlockd, relay, lock_storm, driftlock_check, kind, '20000'],
    suite: 'integration', is_parallel: false, timeout: 600)
endforeach

flooder = executable('flooder', 'flooder.cpp', include_directories: root_include, dependencies: [lock_dep])
foreach kind : ['socket', 'af_xdp']
  test('flood_' + kind, python,
    args: [files('flood_test.py'), driftlockd, lock_storm, flooder, driftlock_exe, kind],
    suite: 'integration', is_parallel: false, timeout: 300)
endforeach

probe_watch = executable('probe_watch', 'probe_watch.cpp',
  include_directories: root_include, dependencies: [bpf_dep])
probe_client = executable('probe_client', 'probe_client.cpp',
  include_directories: root_include, dependencies: [lock_dep])
test('probe', python, args: [files('probe_test.py'), probe_watch, probe_client],
  suite: 'integration', is_parallel: false, timeout: 120)

test('probe_report', python,
  args: [files('probe_report_test.py'), driftlockd, driftlock_exe],
  suite: 'integration', is_parallel: false, timeout: 180)

test('doctor', python, args: [files('doctor_test.py'), driftlock_exe],
  suite: 'integration', is_parallel: false, timeout: 120)

# What the README promises a newcomer, to the letter.
test('quickstart', find_program('bash'),
  args: [files('quickstart.sh'), meson.project_source_root(), meson.project_build_root()],
  suite: 'integration', is_parallel: false, timeout: 600)

crossed_clients = executable('crossed_clients', 'crossed_clients.cpp',
  include_directories: root_include, dependencies: [hw_client_dep, client_dep, threads_dep])

turn_client = executable('turn_client', 'turn_client.cpp',
  include_directories: root_include, dependencies: [hw_client_dep, client_dep, threads_dep])
test('advance', python, args: [files('advance_test.py'), driftlockd, driftlock_exe, turn_client],
  suite: 'integration', is_parallel: false, timeout: 180)

restart_storm = executable('restart_storm', 'restart_storm.cpp',
  include_directories: root_include, dependencies: [hw_client_dep, client_dep, threads_dep])

soak_clients = executable('soak_clients', 'soak_clients.cpp',  # for tools/soak
  include_directories: root_include, dependencies: [hw_client_dep, client_dep, threads_dep])

cluster_storm = executable('cluster_storm', 'cluster_storm.cpp',
  include_directories: root_include,
  dependencies: [hw_client_dep, client_dep, lock_dep, threads_dep])
test('cluster', python, args: [files('cluster_test.py'), driftlockd, driftlock_exe, cluster_storm,
    '--cases', 'killed,frozen,no_clients'],
  suite: 'integration', is_parallel: false, timeout: 300)

test('cluster_lcores', python, args: [files('cluster_test.py'), driftlockd, driftlock_exe, cluster_storm,
    '--cases', 'killed,frozen', '--lcores', '2'],
  suite: 'integration', is_parallel: false, timeout: 300)

# For ThreadSanitizer, under which all takes longer, and no figure counts.
test('cluster_threads', python, args: [files('cluster_test.py'), driftlockd, driftlock_exe, cluster_storm,
    '--cases', 'killed,frozen', '--sessions', '8', '--locks', '10', '--term-ms', '5000', '--ownership-ms', '500'],
  suite: 'threads', is_parallel: false, timeout: 600)

test('cluster_moves', python, args: [files('cluster_moves.py'), driftlockd, driftlock_exe, cluster_storm],
  suite: 'integration', is_parallel: false, timeout: 300)

# The daemon as an operator meets it. Suite `threads` is run under ThreadSanitizer, too (tools/test).
foreach case : ['config', 'prometheus', 'clock', 'predict', 'manage', 'keys', 'restart', 'waiting', 'deadlock', 'killed', 'end', 'dpdk', 'woken', 'steered']
  test('node_' + case, python,
    args: [files('node_test.py'), case, driftlockd, driftlock_exe, crossed_clients, restart_storm],
    suite: case in ['prometheus', 'predict', 'keys', 'restart'] ? ['integration', 'threads'] : ['integration'], is_parallel: false, timeout: 300)
endforeach

# A node of several lcores.
foreach case : ['locks', 'deadlock', 'storm', 'restart', 'af_xdp', 'af_packet', 'tap']
  test('lcores_' + case, python,
    args: [files('lcores_test.py'), case, driftlockd, driftlock_exe, crossed_clients, restart_storm, lock_storm],
    suite: 'integration', is_parallel: false, timeout: 400)
endforeach

test('cluster_moves_lcores', python,
  args: [files('cluster_moves.py'), driftlockd, driftlock_exe, cluster_storm, '--lcores', '2'],
  suite: 'integration', is_parallel: false, timeout: 300)

test('journal', python, args: [files('journal_test.py'), driftlockd],
  suite: 'integration', is_parallel: false, timeout: 120)

test('page', python, args: [files('page_test.py'), driftlockd, driftlock_exe],
  suite: 'integration', is_parallel: false, timeout: 240)

test('trace_points', python,
  args: [files('trace_points_test.py'), driftlockd, meson.project_source_root()],
  suite: 'integration', timeout: 60)

test('monitoring', python,
  args: [files('monitoring_test.py'), meson.project_source_root(), driftlockd, driftlock_exe],
  suite: 'integration', is_parallel: false, timeout: 60)

test('run', python, args: [files('run_test.py'), driftlockd, driftlock_exe],
  suite: 'integration', is_parallel: false, timeout: 300)
test('full_disk', python, args: [files('full_disk_test.py'), driftlockd, driftlock_exe],
  kwargs: mostly_waits, timeout: 300)
test('leader', python,
  args: [files('leader_test.py'), driftlockd, driftlock_exe, short_examples[2], short_examples[3],
         files('../../docs/examples/short/leader.py')],
  kwargs: mostly_waits, timeout: 600)
test('driftlock_command', python,
  args: [files('driftlock_command.py'), driftlockd, driftlock_exe],
  kwargs: mostly_waits, timeout: 180)
hold_many = executable('hold_many', 'hold_many.c', include_directories: root_include,
  dependencies: [libdriftlock_dep])
test('many_locks', python, args: [files('many_locks_test.py'), driftlockd, driftlock_exe, hold_many],
  suite: 'integration', is_parallel: false, timeout: 180)
test('long_lease', python, args: [files('long_lease_test.py'), driftlockd, driftlock_exe],
  kwargs: mostly_waits, timeout: 180)
interrupted = executable('interrupted', 'interrupted.c', include_directories: root_include,
  dependencies: [libdriftlock_dep])
test('interrupted', python, args: [files('interrupted_test.py'), driftlockd, driftlock_exe, interrupted],
  suite: 'integration', is_parallel: false, timeout: 60)
thread_turns = executable('thread_turns', 'thread_turns.c', include_directories: root_include,
  dependencies: [libdriftlock_dep, threads_dep])
test('one_lock', python, args: [files('one_lock_test.py'), driftlockd, driftlock_exe, relay, thread_turns],
  suite: ['integration', 'threads'], is_parallel: false, timeout: 300)
test('examples', python,
  args: [files('examples_test.py'), driftlockd, driftlock_exe, example_hold, example_poll, example_guard, short_examples],
  kwargs: mostly_waits, timeout: 60)
test('python_client', python,
  args: [files('python_client_test.py'), driftlockd, driftlock_exe, relay,
         meson.project_source_root() / 'docs/protocol-vectors.json'],
  kwargs: mostly_waits, timeout: 300)
test('python_programs', python, args: [files('python_programs_test.py'), driftlockd, driftlock_exe],
  suite: 'integration', is_parallel: false, timeout: 180)
# The Python that Debian's driver for PostgreSQL is for.
test('fenced_database', find_program('/usr/bin/python3'),
  args: [files('fenced_database_test.py'), driftlockd, driftlock_exe],
  kwargs: mostly_waits, timeout: 240)
clock_watch = executable('clock_watch', 'clock_watch.cpp',
  include_directories: root_include, dependencies: [hw_dep, clock_dep])
test('linuxptp_config', python,
  args: [files('linuxptp_config.py'), meson.project_source_root() / 'hw/linuxptp'],
  suite: 'integration', is_parallel: false, timeout: 120)
test('chrony', python, args: [files('chrony_test.py'), clock_watch],
  suite: 'integration', is_parallel: false, timeout: 180)
test('ptp4l', python, args: [files('ptp4l_test.py'), clock_watch, driftlock_exe],
  suite: 'integration', is_parallel: false, timeout: 180)
test('clock_files', python, args: [files('clock_files_test.py'), driftlock_exe],
  suite: 'integration', timeout: 180)
test('clock_live', python, args: [files('clock_live_test.py'), driftlockd, driftlock_exe],
  suite: 'integration', is_parallel: false, timeout: 180)
clock_truth = executable('clock_truth', 'clock_truth.cpp', include_directories: root_include,
  dependencies: [driftlock_clock_dep])
test('cluster_clocks', python,
  args: [files('cluster_clocks.py'), driftlockd, driftlock_exe, clock_truth],
  suite: 'integration', is_parallel: false, timeout: 300)

test('python_cluster', python,
  args: [files('python_cluster_test.py'), driftlockd, driftlock_exe, cluster_storm],
  suite: 'integration', is_parallel: false, timeout: 300)

# That an lcore neither allocates nor makes system calls.
quiet_lcore = executable('quiet_lcore', 'quiet_lcore.cpp', include_directories: root_include,
  dependencies: [bench_load_dep, bench_rig_deps])
test('quiet_lcore', quiet_lcore, suite: 'integration', is_parallel: false, timeout: 120)

# Networks as people have them.
foreach name : ['addresses', 'ip_host', 'shared_interface', 'probe_neighbours']
  test(name, python, args: [files(name + '_test.py'), driftlockd, driftlock_exe],
    kwargs: mostly_waits, timeout: 300)
endforeach
test('cluster_ipv6', python,
  args: [files('cluster_test.py'), driftlockd, driftlock_exe, cluster_storm, '--cases', 'killed'],
  env: {'CLUSTER_FAMILY': 'ipv6'}, suite: 'integration', is_parallel: false, timeout: 300)
test('python_cluster_ipv6', python,
  args: [files('python_cluster_test.py'), driftlockd, driftlock_exe, cluster_storm],
  env: {'CLUSTER_FAMILY': 'ipv6'}, suite: 'integration', is_parallel: false, timeout: 300)

# A whole service on a loopback of its own. Debian's Python has the package for encryption.
foreach name : ['client_clock', 'cluster_locks', 'etcd', 'second_day', 'trust']
  test(name, find_program('/usr/bin/python3'), args: [files(name + '_test.py'), driftlockd, driftlock_exe],
    env: {'STORM': cluster_storm.full_path()}, depends: cluster_storm, kwargs: mostly_waits, timeout: 600)
endforeach

test('upgrade', python,
  args: [files('upgrade_test.py'), driftlockd, driftlock_exe, cluster_storm,
         '--source', meson.project_source_root(), '--first', meson.project_build_root() + '-first'],
  suite: 'upgrade', is_parallel: false, timeout: 3600)
