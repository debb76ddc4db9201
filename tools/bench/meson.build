bench_load_lib = static_library('driftlock_bench_load', 'lock_load.cpp',
  include_directories: root_include, dependencies: [datapath_dep])
bench_load_dep = declare_dependency(link_with: bench_load_lib, dependencies: [datapath_dep])

bench_rig_deps = [hw_dep, hw_dpdk_dep, hw_rings_dep, methods_dep, threads_dep, cli11_dep, json_dep]

# 1M sessions and 16M locks: 1.6 GB. A sixteenth of it at every test run.
bench_capacity = executable('bench_capacity', 'capacity.cpp',
  include_directories: root_include, dependencies: [datapath_dep, hw_dep])
test('capacity', bench_capacity, args: ['65536', '1048576'], suite: 'sim', timeout: 120)

if not with_bench
  subdir_done()
endif

# `report` runs them; docs/performance.md says what the figures mean.
bench_in_memory = executable('bench_in_memory', 'in_memory.cpp', 'other_servers.cpp',
  # GCC 16 guesses a wrong class for the memory resource, and takes that class's fields for uninitialized.
  cpp_args: cpp.get_id() == 'gcc' ? '-Wno-maybe-uninitialized' : [],
  include_directories: root_include, dependencies: [bench_load_dep, hw_dep, methods_dep, benchmark_dep, xxhash_dep])

bench_clock_read = executable('bench_clock_read', 'clock_read.cpp',
  include_directories: root_include, dependencies: [clock_dep, hw_dep, benchmark_dep])

bench_over_port = executable('bench_over_port', 'over_port.cpp',
  include_directories: root_include,
  dependencies: [bench_load_dep, bench_rig_deps])

# Two lcores' ports; that every datagram finds its own is tested on the way.
bench_hop = executable('bench_hop', 'hop.cpp', include_directories: root_include,
  dependencies: bench_rig_deps)
test('bench_hop', bench_hop, suite: 'bench', is_parallel: false, timeout: 120)

bench_population_lib = static_library('driftlock_bench_population', 'population.cpp',
  include_directories: root_include, dependencies: [datapath_dep])
bench_population_dep = declare_dependency(link_with: bench_population_lib, dependencies: [datapath_dep])
bench_hot_lock = executable('bench_hot_lock', 'hot_lock.cpp',
  include_directories: root_include, dependencies: [bench_population_dep, bench_rig_deps])

bench_pool_grants = executable('bench_pool_grants', 'pool_grants.cpp',
  include_directories: root_include, dependencies: lock_dep)
test('bench_pool_grants', bench_pool_grants, suite: 'bench', is_parallel: false, timeout: 120)

bench_open_loop = executable('bench_open_loop', 'open_loop.cpp', 'workload.cpp',
  include_directories: root_include, dependencies: [bench_population_dep, bench_rig_deps])

bench_overload = executable('bench_overload', 'overload.cpp',
  include_directories: root_include, dependencies: [bench_population_dep, bench_rig_deps])

# Beside other lock services: peers.py.
bench_peers_lib = static_library('driftlock_bench_peers',
  'peers/etcd_peer.cpp', 'peers/grpc_connection.cpp', 'peers/loopback.cpp', 'peers/scripted_peer.cpp',
  dependencies: [bench_load_dep, bench_rig_deps, nghttp2_dep])
bench_pairs = executable('bench_pairs', 'peers/library_peer.cpp', 'peers/main.cpp', 'peers/node_peer.cpp',
  link_with: bench_peers_lib, dependencies: [bench_load_dep, bench_rig_deps, hw_client_dep])
bench_turns = executable('bench_turns', 'peers/turns.cpp',
  link_with: bench_peers_lib, dependencies: [bench_rig_deps, libdriftlock_dep, libpq_dep])
foreach name : ['turns', 'python_turns', 'headline', 'command_start']
  test('bench_' + name, find_program(name + '.py'), args: [driftlockd, driftlock_exe],
    env: {'ROUNDS': '1'}, depends: bench_turns, suite: 'bench', is_parallel: false, timeout: 300)
endforeach
bench_interface = executable('bench_interface', 'interfaces/pairs.cpp',
  include_directories: root_include, dependencies: [libdriftlock_dep, hiredis_dep, threads_dep])
test('bench_interfaces', find_program('interfaces.py'), args: [driftlockd, driftlock_exe], env: {'ROUNDS': '1'},
  depends: [bench_interface, portable], suite: 'bench', is_parallel: false, timeout: 900)

# That they run; what they say of a busy machine is of no interest.
foreach transport : ['rings', 'af_xdp', 'socket']
  test('bench_over_' + transport, find_program('python3'),
    args: [files('over_port.py'), bench_over_port, transport, '--slices', '2', '--batch', '3',
           '--outstanding', '1', '4'],
    suite: 'bench', is_parallel: false, timeout: 300)
endforeach

foreach transport : ['rings', 'af_xdp']
  test('bench_hot_lock_' + transport, find_program('python3'),
    args: [files('over_port.py'), bench_hot_lock, transport, '--waiters', '500', '--seconds', '0.2'],
    suite: 'bench', is_parallel: false, timeout: 300)
endforeach
foreach transport : ['rings', 'socket']
  test('bench_open_loop_' + transport, find_program('python3'),
    args: [files('over_port.py'), bench_open_loop, transport, '--rates', '1000', '--seconds', '0.1'],
    suite: 'bench', is_parallel: false, timeout: 300)
endforeach
test('bench_overload', find_program('python3'),
  args: [files('over_port.py'), bench_overload, 'rings', '--clients', '2000', '--seconds', '0.1'],
  suite: 'bench', is_parallel: false, timeout: 300)
test('bench_peers', find_program('python3'),
  args: [files('peers.py'), driftlockd, bench_pairs, '--rounds', '1', '--seconds', '0.1'],
  suite: 'bench', is_parallel: false, timeout: 300)

# Needs root: skips without.
bench_probe_cost = executable('bench_probe_cost', 'probe_cost.cpp', bpf_skeletons['probe_cost'],
  include_directories: [root_include, skeleton_include], implicit_include_directories: false,
  dependencies: [datapath_dep, libbpf_dep])

bench_cut_off_cost = executable('bench_cut_off_cost', 'cut_off_cost.cpp', '../../src/command/run/job_group.cpp',
  include_directories: root_include, dependencies: [bpf_dep, hw_dep])
test('bench_cut_off_cost', bench_cut_off_cost, suite: 'bench', is_parallel: false, timeout: 120)

test('bench_plot', find_program('../../tests/integration/run'),
  args: [files('../../tests/integration/pictures/bench_plot_test.py'), bench_open_loop, files('plot_open_loop.py')],
  suite: 'bench', is_parallel: false, timeout: 120)
