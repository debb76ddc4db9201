client_blocking_lib = static_library('driftlock_client_blocking',
  'answer_pages.cpp',
  'client.cpp',
  'client_calls.cpp',
  'client_io.cpp',
  'client_thread.cpp',
  'lock.cpp',
  'thread_holds.cpp',
  dependencies: wire_dep)
