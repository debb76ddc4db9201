client_blocking_sources = files(
  'answer_pages.cpp',
  'client.cpp',
  'client_calls.cpp',
  'client_hold_min.cpp',
  'client_io.cpp',
  'client_lists.cpp',
  'client_services.cpp',
  'client_thread.cpp',
  'client_work.cpp',
  'kept.cpp',
  'lock.cpp',
  'thread_holds.cpp',
  'work.cpp')
