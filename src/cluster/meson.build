subdir('records')
subdir('member')
subdir('kept')
subdir('single')
subdir('start')

cluster_lib = static_library('driftlock_cluster',
  'client_reach.cpp',
  'cluster_node.cpp',
  'deadlines.cpp',
  'duties.cpp',
  'engines.cpp',
  'hand_over.cpp',
  'inquiries.cpp',
  'move_pace.cpp',
  'peer_channel.cpp',
  'placement.cpp',
  'recorded_roster.cpp', 'roster_sender.cpp',
  'standby.cpp',
  'steady_time.cpp',
  member_sources,
  cluster_kept_sources,
  single_sources,
  start_sources,
  link_whole: [cluster_records_lib],
  dependencies: [datapath_dep, gossip_dep])
cluster_dep = declare_dependency(link_with: cluster_lib, dependencies: [datapath_dep, gossip_dep])
