lock_kept_sources = files(
  'kept_locks.cpp',
  'kept_requests.cpp',
  'kept_sizes.cpp',
  'kept_table.cpp',
  'suspensions.cpp')
