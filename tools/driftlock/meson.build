# The sources are in src/command. Scripts find the program under this folder of the build.
driftlock_exe = executable('driftlock', link_whole: command_lib, install: true)
driftlock_clock_exe = executable('driftlock-clock', link_whole: clock_commands_lib, install: true)
