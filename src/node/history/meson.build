node_history_sources = files(
  '../admin/holder_answers.cpp',  # not `wiring`: it handles each row of a long answer
  'history_answers.cpp',
  'hold_book.cpp',
  'hold_history.cpp',
  'hold_journal.cpp',
  'hold_lines.cpp',
  'hold_record.cpp',
  'hold_story.cpp',
  'trail_reader.cpp')
