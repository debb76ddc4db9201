# The packages made of this build, in a fresh Debian root: minutes, and a mirror is needed.
test('package', python,
  args: [files('package_test.py'), meson.project_source_root(), meson.project_build_root()],
  suite: 'package', is_parallel: false, timeout: 3600)
# The quick start on the newest Debian that the README names.
test('debian13_quickstart', python, args: [files('quickstart_root_test.py'), meson.project_source_root(), 'trixie'],
  suite: 'debian13', is_parallel: false, timeout: 3600)
# Both commands of the README there: a second build, and all tests that every change must pass.
test('debian13_readme', python, args: [files('readme_root_test.py'), meson.project_source_root(), 'trixie'],
  suite: 'systems', is_parallel: false, timeout: 7200)
