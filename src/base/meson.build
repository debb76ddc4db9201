base_lib = static_library('driftlock_base', 'formatted.cpp', 'printable.cpp', 'text_lists.cpp', 'time_text.cpp',
  include_directories: root_include)
base_dep = declare_dependency(link_with: base_lib, include_directories: root_include)
