base_lib = static_library('driftlock_base', 'formatted.cpp', 'printable.cpp', 'text_lists.cpp', 'time_text.cpp',
  include_directories: root_include)
# std::format converts 16-bit floats by functions that the libgcc_s of Debian 12 lacks.
base_dep = declare_dependency(link_with: base_lib, include_directories: root_include,
  link_args: cpp.get_id() == 'gcc' ? ['-lgcc'] : [])
