member_sources = files(
  'absence.cpp',
  'epoch_quorum.cpp',
  'joining.cpp',
  'member.cpp',
  'member_join.cpp',
  'member_map.cpp',
  'member_peers.cpp',
  'member_reading.cpp',
  'moves.cpp',
  'ownership_lease.cpp',
  'peers.cpp',
  'pending_requests.cpp',
  'vouching.cpp')
