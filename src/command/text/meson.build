# Text files and tables as people save them; for the clock commands and the studies.
text_lib = static_library('driftlock_text', 'cells.cpp', 'dates.cpp', 'text_file.cpp',
  include_directories: root_include, dependencies: [hw_os_dep, zlib_dep])
text_dep = declare_dependency(link_with: text_lib, dependencies: hw_os_dep)
