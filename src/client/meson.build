subdir('session')
subdir('routing')
subdir('blocking')

client_lib = static_library('driftlock_client', link_whole: [client_session_lib, client_routing_lib, client_blocking_lib])
client_dep = declare_dependency(link_with: client_lib, dependencies: [wire_dep, threads_dep])
