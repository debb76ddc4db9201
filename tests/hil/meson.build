# Guests under QEMU with emulated NICs and PTP hardware clocks: `./tools/test --hil`, or
# `meson test -C build --suite hil`. Not among the default suites: minutes of two cores.
# These also run in a Debian guest, whose libstdc++ is older than the compiler's.
witness = executable('witness', 'witness.cpp', include_directories: root_include,
  dependencies: [driftlock_clock_dep, hw_dep], link_args: '-static-libstdc++')
igb_latch = executable('igb_latch', 'igb_latch.cpp', link_args: '-static-libstdc++')
lab_environment = {'PYTHONPATH': meson.project_source_root() / 'tests/integration/support'}
foreach name : ['ptp', 'dpdk', 'accept_nic', 'cluster']
  test('hil_' + name, python,
    args: [files(name + '_test.py'), meson.current_build_dir() / 'lab', driftlockd, driftlock_exe,
           witness, igb_latch, lock_storm, cluster_storm, driftlock_clock_exe],
    env: lab_environment, suite: 'hil', is_parallel: false, timeout: 1800)
endforeach
test('hil_groups', python,
  args: [files('groups_test.py'), meson.current_build_dir() / 'lab', driftlockd, driftlock_exe],
  env: lab_environment, suite: 'hil', is_parallel: false, timeout: 1800)
foreach name, program : {'keepers': witness, 'init': witness, 'incidents': witness, 'service': driftlock_exe,
                         'etcd': driftlock_exe}
  test('hil_' + name, python,
    args: [files(name + '_test.py'), meson.current_build_dir() / 'lab', meson.project_source_root(),
           meson.project_build_root(), program, igb_latch],
    depends: [driftlockd, driftlock_exe, driftlock_clock_exe, libdriftlock, driftlock_clock_lib],
    env: lab_environment, suite: 'hil', is_parallel: false, timeout: 3600)
endforeach
