node_options_lib = static_library('driftlock_node_options',
  'clock_options.cpp',
  'namespace_rules.cpp',
  'nic_needs.cpp',
  'option_reader.cpp',
  'option_table.cpp',
  'option_text.cpp',
  'options.cpp',
  'port_device.cpp',
  'port_options.cpp',
  'private_file.cpp',
  dependencies: [hw_os_dep, hw_client_dep, tomlplusplus_dep],
  override_options: wiring)
node_options_dep = declare_dependency(link_with: node_options_lib, dependencies: hw_os_dep)
