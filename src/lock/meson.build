mac_args = highwayhash_dep.found() ? [] : ['-DDRIFTLOCK_PORTABLE_MAC']

# The only translation units with AVX2 and AVX-512, and with -O3, which is what keeps four hash states in
# registers. Called only where the processor has them.
mac_lanes_512_lib = static_library('driftlock_mac_lanes_512', 'mac_lanes_avx512.cpp',
  include_directories: root_include,
  dependencies: [base_dep],
  cpp_args: host_machine.cpu_family() == 'x86_64' ?
    ['-mavx2', '-mavx512f', '-mavx512bw', '-mavx512vl', '-mavx512dq', '-O3'] : [],
  pic: true)
mac_lanes_lib = static_library('driftlock_mac_lanes', 'mac_lanes_avx2.cpp',
  include_directories: root_include,
  dependencies: [base_dep],
  cpp_args: mac_args + (host_machine.cpu_family() == 'x86_64' ? ['-mavx2', '-O3'] : []),
  pic: true)

# What clients need of this module.
wire_lib = static_library('driftlock_wire',
  'endpoint.cpp',
  'long_name.cpp',
  'mac.cpp',
  'mac_portable.cpp',
  'map_runs.cpp',
  'seal.cpp',
  'slots.cpp',
  'wire.cpp',
  include_directories: root_include,
  dependencies: [base_dep, sodium_dep, xxhash_dep, highwayhash_dep],
  cpp_args: mac_args + '-fno-semantic-interposition',
  link_with: [mac_lanes_lib, mac_lanes_512_lib],
  pic: true)
wire_dep = declare_dependency(link_with: wire_lib,
  dependencies: [base_dep, sodium_dep, xxhash_dep, highwayhash_dep])
if not with_daemon
  lock_dep = wire_dep
  subdir_done()
endif

lock_lib = static_library('driftlock_lock',
  'acquire.cpp',
  'answers.cpp',
  'cancel.cpp',
  'claim_reserve.cpp',
  'claimants.cpp',
  'convert.cpp',
  'deadlock.cpp',
  'descriptions.cpp',
  'early_grants.cpp',
  'engine.cpp',
  'frame.cpp',
  'grant_again.cpp',
  'groups.cpp',
  'holds.cpp',
  'horizon_plan.cpp',
  'ip_host.cpp',
  'lease_horizon.cpp',
  'leases.cpp',
  'lock_table.cpp',
  'neighbours.cpp',
  'open_gate.cpp',
  'path_reports.cpp',
  'queues.cpp',
  'reclaim.cpp',
  'reclaim_window.cpp',
  'release.cpp',
  'rights.cpp',
  'roster.cpp',
  'session_table.cpp',
  'sessions.cpp',
  'slot_ownership.cpp',
  'suspects.cpp',
  'transfers.cpp',
  'waits.cpp',
  include_directories: root_include,
  dependencies: wire_dep,
  objects: wire_lib.extract_all_objects(recursive: false),  # for who links this archive by its path
  # Else position-independent code inlines no function that another library could replace.
  cpp_args: '-fno-semantic-interposition',
  pic: true)
lock_dep = declare_dependency(link_with: lock_lib, dependencies: wire_dep)
