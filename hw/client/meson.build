hw_client_sources = files(
  'agent_link.cpp',
  'connect.cpp',
  'election.cpp',
  'key_file.cpp',
  'node_path.cpp',
  'process_description.cpp',
  'program_reports.cpp',
  'server_names.cpp',
  'settings_file.cpp',
  'spare_socket.cpp',
  'system_transport.cpp',
  'udp_transport.cpp',
)
