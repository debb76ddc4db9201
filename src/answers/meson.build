answers_lib = static_library('driftlock_answers', 'fields.cpp', 'reader.cpp', 'writer.cpp',
  dependencies: [base_dep, json_dep])
answers_dep = declare_dependency(link_with: answers_lib, dependencies: base_dep)
