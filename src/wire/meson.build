mac_args = highwayhash_dep.found() ? [] : ['-DDRIFTLOCK_PORTABLE_MAC']

# The only translation units with AVX2 and AVX-512, and with -O3, which is what keeps four hash states in
# registers. Called only where the processor has them.
mac_lanes_512_lib = static_library('driftlock_mac_lanes_512', 'mac_lanes_avx512.cpp',
  dependencies: [base_dep],
  cpp_args: host_machine.cpu_family() == 'x86_64' ?
    ['-mavx2', '-mavx512f', '-mavx512bw', '-mavx512vl', '-mavx512dq', '-O3'] : [])
mac_lanes_lib = static_library('driftlock_mac_lanes', 'mac_lanes_avx2.cpp',
  dependencies: [base_dep],
  cpp_args: mac_args + (host_machine.cpu_family() == 'x86_64' ? ['-mavx2', '-O3'] : []))

wire_lib = static_library('driftlock_wire',
  'byte_text.cpp',
  'aes_gcm.cpp',
  'endpoint.cpp',
  'long_name.cpp',
  'mac.cpp',
  'mac_portable.cpp',
  'map_runs.cpp',
  'pools.cpp',
  'program_report.cpp',
  'seal.cpp',
  'slots.cpp',
  'wire.cpp',
  'witness.cpp',
  link_with: [mac_lanes_lib, mac_lanes_512_lib],
  dependencies: [base_dep, sodium_dep, xxhash_dep, highwayhash_dep, ipsec_mb_dep],
  cpp_args: mac_args + (ipsec_mb_dep.found() ? ['-DDRIFTLOCK_IPSEC_MB'] : []))
wire_dep = declare_dependency(link_with: wire_lib,
  dependencies: [base_dep, sodium_dep, xxhash_dep, highwayhash_dep, ipsec_mb_dep])
