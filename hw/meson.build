# Interfaces, addresses and UDP sockets: for clients, the node and its options alike.
hw_address_lib = static_library('driftlock_hw_address', 'interface.cpp', 'socket_address.cpp',
  include_directories: root_include, dependencies: lock_dep, pic: true)
hw_address_dep = declare_dependency(link_with: hw_address_lib, dependencies: lock_dep)

# What the client library needs of the machine, apart from what needs DPDK or a device.
hw_client_lib = static_library('driftlock_hw_client',
  'connect.cpp',
  'election.cpp',
  'key_file.cpp',
  'node_path.cpp',
  'process_description.cpp',
  'server_names.cpp',
  'system_transport.cpp',
  'this_process.cpp',
  'udp_transport.cpp',
  include_directories: root_include,
  dependencies: [base_dep, lock_dep, client_dep, hw_address_dep, tomlplusplus_dep],
  pic: true)
hw_client_dep = declare_dependency(link_with: hw_client_lib,
  dependencies: [base_dep, lock_dep, client_dep, hw_address_dep])

if with_client
  # libdriftlock.so: the C interface and nothing else of ours in its symbol table.
  libdriftlock_map = meson.project_source_root() / 'src/api/libdriftlock.map'
  libdriftlock = shared_library('driftlock', 'c_api.cpp', 'c_api_modes.cpp', 'c_api_pipelined.cpp',
    'python_binding.cpp',
    cpp_args: ['-DDRIFTLOCK_VERSION="' + meson.project_version() + '"'],
    include_directories: root_include,
    dependencies: [client_dep, hw_client_dep],
    link_args: ['-Wl,--version-script,' + libdriftlock_map, '-Wl,--exclude-libs,ALL'],
    link_depends: libdriftlock_map,
    version: '1.1.0',
    install: true)
  # The clock for any local program, in C: shared memory, no system call.
  driftlock_clock_lib = shared_library('driftlock_clock',
    'driftlock_clock.cpp',
    'tick_counter.cpp',
    include_directories: root_include,
    dependencies: [base_dep],
    version: '1.0.0',
    gnu_symbol_visibility: 'hidden',
    install: true)
  install_headers('driftlock_clock.h')
  driftlock_clock_dep = declare_dependency(link_with: driftlock_clock_lib)
endif

if not with_daemon
  subdir_done()
endif

hw_lib = static_library('driftlock_hw',
  'chrony_client.cpp',
  'chrony_message.cpp',
  'chrony_source.cpp',
  'clock_keeper.cpp',
  'clock_recorder.cpp',
  'clock_segment.cpp',
  'clockbound_source.cpp',
  'clockbound_writer.cpp',
  'cpu_quota.cpp',
  'device_clock.cpp',
  'flow_rules.cpp',
  'gossip_socket.cpp',
  'hardware_stamps.cpp',
  'keeper_search.cpp',
  'kept_clock_source.cpp',
  'kept_phc_source.cpp',
  'ntpd_source.cpp',
  'peer_socket.cpp',
  'phc_conversion.cpp',
  'phc_source.cpp',
  'pmc_client.cpp',
  'pmc_message.cpp',
  'ptp4l_events.cpp',
  'ptp4l_source.cpp',
  'reference_bound.cpp',
  'socket_port.cpp',
  'stamp_clock.cpp',
  'system_clock_source.cpp',
  'table_memory.cpp',
  'tick_counter.cpp',
  'vmclock_source.cpp',
  include_directories: root_include,
  dependencies: [base_dep, lock_dep, clock_dep, hw_address_dep],
  pic: true)
hw_dep = declare_dependency(link_with: hw_lib, dependencies: [base_dep, lock_dep, clock_dep, hw_address_dep])

if not with_dpdk
  hw_dpdk_dep = hw_dep
  subdir_done()
endif

# Apart from the rest of hw: libdpdk's pkg-config forces -include rte_config.h and -march upon what
# is compiled with it. Its users get the libraries, not the flags.
hw_dpdk_lib = static_library('driftlock_hw_dpdk',
  'dpdk_device.cpp',
  'dpdk_exchange.cpp',
  'dpdk_port.cpp',
  'dpdk_runtime.cpp',
  include_directories: root_include,
  cpp_args: '-DALLOW_EXPERIMENTAL_API',  # rte_eth_read_clock, rte_mbuf_dyn_rx_timestamp_register
  dependencies: [hw_dep, dpdk_dep],
  pic: true)
hw_dpdk_dep = declare_dependency(link_with: hw_dpdk_lib,
  dependencies: [hw_dep, dpdk_dep.partial_dependency(link_args: true, links: true)])

if not with_tests and not with_bench
  subdir_done()
endif

# For programs that have both ends in one process.
hw_rings_lib = static_library('driftlock_hw_rings', 'ring_devices.cpp',
  include_directories: root_include, dependencies: [base_dep, dpdk_dep])
hw_rings_dep = declare_dependency(link_with: hw_rings_lib,
  dependencies: [hw_dpdk_dep, cpp.find_library('rte_net_ring')])
