# prometheus-cpp builds with CMake. driftlock needs only its text format.
project('prometheus-cpp', 'cpp', version: '1.3.0', license: 'MIT')

headers = include_directories('.', 'core/include')
core_dep = declare_dependency(include_directories: headers,
  link_with: static_library('prometheus-cpp-core', 'core/src/serializer.cc', 'core/src/text_serializer.cc',
    include_directories: headers))
