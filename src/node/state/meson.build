node_state_sources = files(
  'former_peers.cpp',
  'kept_file_io.cpp',
  'kept_seal.cpp',
  'keys.cpp',
  'left_holds.cpp',
  'left_kept.cpp',
  'life.cpp',
  'past.cpp',
  'roster_file.cpp',
  'state_file.cpp')
