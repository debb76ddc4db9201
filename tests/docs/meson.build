# The documentation: its site builds and every link leads somewhere; its commands do what it says.
test('site', find_program('python3'), args: [files('site_test.py'), meson.project_source_root()], suite: 'docs',
  timeout: 300)
test('commands', find_program('python3'),
  args: [files('commands_test.py'), meson.project_source_root(), meson.project_build_root()],
  depends: [driftlockd, driftlock_exe, driftlock_clock_exe, driftlock_sim],
  suite: 'docs', priority: 2, timeout: 1800)
# tools/use knows only this build directory.
if meson.project_build_root() == meson.project_source_root() / 'build'
  test('first_programs', find_program('python3'), args: [files('first_programs_test.py'), meson.project_source_root()],
    depends: [driftlockd, driftlock_exe], suite: 'runtimes', is_parallel: false, timeout: 1800)
endif
