cluster_records_lib = static_library('driftlock_cluster_records',
  'identity.cpp',
  'node_record.cpp',
  'peer_message.cpp',
  'roster_message.cpp',
  'slot_map.cpp',
  'table_message.cpp',
  'wait_list.cpp',
  dependencies: lock_dep)
