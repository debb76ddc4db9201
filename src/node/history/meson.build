node_history_lib = static_library('driftlock_node_history',
  'hold_book.cpp',
  'hold_history.cpp',
  'hold_journal.cpp',
  'hold_lines.cpp',
  'hold_record.cpp',
  'hold_story.cpp',
  'trail_reader.cpp',
  dependencies: [etcd_dep, predict_dep, hw_dep, json_dep])
