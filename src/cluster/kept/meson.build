cluster_kept_sources = files(
  'kept_copies.cpp',
  'kept_deadlines.cpp',
  'kept_file.cpp',
  'kept_loader.cpp',
  'kept_record.cpp',
  'kept_writer.cpp')
