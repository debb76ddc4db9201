subdir('session')
subdir('routing')
subdir('blocking')

client_lib = static_library('driftlock_client', client_session_sources, client_routing_sources, client_blocking_sources,
  # By default GCC stops inlining early in a unit of this size, which costs a lock 2% more instructions.
  cpp_args: cpp.get_id() == 'gcc' ? '--param=inline-unit-growth=100' : [],
  dependencies: wire_dep)
client_dep = declare_dependency(link_with: client_lib, dependencies: [wire_dep, threads_dep])
