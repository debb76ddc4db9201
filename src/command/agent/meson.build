command_agent_lib = static_library('driftlock_command_agent',
  'agent.cpp',
  'agent_socket.cpp',
  'container_init.cpp',
  'control_groups.cpp',
  'host_reader.cpp',
  'notice_path.cpp',
  'wards.cpp',
  dependencies: [agent_dep, bpf_dep, hw_client_dep, json_dep])
