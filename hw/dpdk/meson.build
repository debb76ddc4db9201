# Apart from the rest of hw: libdpdk's pkg-config forces -include rte_config.h and -march upon what
# is compiled with it. Its users get the libraries, not the flags.
hw_dpdk_lib = static_library('driftlock_hw_dpdk',
  'dpdk_device.cpp',
  'dpdk_exchange.cpp',
  'dpdk_port.cpp',
  'dpdk_runtime.cpp',
  cpp_args: '-DALLOW_EXPERIMENTAL_API',  # rte_eth_read_clock, rte_mbuf_dyn_rx_timestamp_register
  dependencies: [hw_dep, dpdk_dep])
hw_dpdk_dep = declare_dependency(link_with: hw_dpdk_lib,
  dependencies: [hw_dep, dpdk_dep.partial_dependency(link_args: true, links: true)])

if not with_tests and not with_bench
  subdir_done()
endif

# For programs that have both ends in one process.
hw_rings_lib = static_library('driftlock_hw_rings', 'ring_devices.cpp',
  dependencies: [base_dep, dpdk_dep])
hw_rings_dep = declare_dependency(link_with: hw_rings_lib,
  dependencies: [hw_dpdk_dep, cpp.find_library('rte_net_ring')])
