# The sources are in tests/sim/history. Scripts find the program under this folder of the build.
driftlock_check = executable('driftlock-check', check_main, override_options: wiring, dependencies: [check_dep, cli11_dep])
