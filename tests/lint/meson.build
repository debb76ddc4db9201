# Suite lint runs at every change: clang-tidy there checks new files alone, and all of the pure modules in suite tidy.
python3 = find_program('python3')
bash = find_program('bash')

test('dependencies', python3,
  args: [files('check_dependencies.py'), meson.project_source_root(), meson.project_build_root()],
  depends: [driftlockd, client_lib], suite: 'lint', timeout: 300)
test('steady_waits', bash, args: [files('check_steady_waits.sh'), driftlockd, driftlock_exe, libdriftlock], suite: 'lint')
test('style', python3, args: [files('check_style.py'), meson.project_source_root()], suite: 'lint', timeout: 300)
test('structure', python3, args: [files('check_structure.py'), meson.project_source_root()], suite: 'lint', timeout: 300)
test('format', bash, args: [files('check_format.sh'), meson.project_source_root()], suite: 'lint', timeout: 300)
test('new_python', python3, args: [files('check_new_python.py'), meson.project_source_root()], suite: 'lint', timeout: 300)
test('new_shell', bash, args: [files('check_shell.sh'), meson.project_source_root()], suite: 'lint', timeout: 300)
test('protocol', python3, args: ['-B', files('../../tools/protocol/generate.py'), '--check'], suite: 'lint', timeout: 300)
test('version', find_program('../../tools/release'), args: '--check', suite: 'lint', timeout: 300)
test('new_cpp', python3,
  args: [files('check_tidy.py'), meson.project_source_root(), meson.project_build_root(), '--new'],
  depends: bpf_lib, suite: 'lint', priority: 1, timeout: 2400)
test('new_cpp_deep', python3,
  args: [files('check_tidy.py'), meson.project_source_root(), meson.project_build_root(), '--new-deep'],
  depends: bpf_lib, suite: 'tidy', is_parallel: false, timeout: 7200)
test('clang_tidy', python3,
  args: [files('check_tidy.py'), meson.project_source_root(), meson.project_build_root()],
  depends: bpf_lib, suite: 'tidy', is_parallel: false, timeout: 7200)
