# An idle node goes through the slot map many times a second, also in a build without optimization.
cluster_records_lib = static_library('driftlock_cluster_records',
  'announcement.cpp',
  'identity.cpp',
  'node_record.cpp',
  'peer_message.cpp',
  'roster_message.cpp',
  'slot_map.cpp',
  'table_message.cpp',
  'wait_list.cpp',
  cpp_args: get_option('optimization') in ['plain', '0'] ? ['-O1'] : [],
  dependencies: lock_dep)
