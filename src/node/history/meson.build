node_history_lib = static_library('driftlock_node_history',
  '../admin/answer_line.cpp',  # not `wiring`: it handles each row of a long answer
  'history_answers.cpp',
  'hold_book.cpp',
  'hold_history.cpp',
  'hold_journal.cpp',
  'hold_lines.cpp',
  'hold_record.cpp',
  'hold_story.cpp',
  'trail_reader.cpp',
  dependencies: [etcd_dep, predict_dep, hw_dep, json_dep, prometheus_dep])
