# The instructions of the lock path, counted by callgrind: CONTRIBUTING.md, "The budget of instructions".
trains = get_option('b_pgo') == 'generate'
if not trains and not cpp.has_header('valgrind/callgrind.h', required: get_option('tests').enabled())
  subdir_done()
endif
count_instructions = executable('count_instructions', 'count_instructions.cpp', '../../tools/bench/lock_load.cpp',
  cpp_args: trains ? '-DDRIFTLOCK_TRAINING' : [],
  dependencies: [datapath_dep, client_dep, cluster_dep, hw_dep, predict_dep, threads_dep])
toolchain = '-'.join(host_machine.cpu_family(), cpp.get_id(), cpp.version().split('.')[0],
                     'O' + get_option('optimization'))
test('instructions', find_program('python3'),
  args: [files('check.py'), count_instructions, files('budget.toml'), toolchain], suite: 'budget', timeout: 300)
