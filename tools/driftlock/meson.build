# The sources are in src/command. Scripts find the program under this folder of the build.
# Of an inline function's copies the linker keeps the first, so optimized objects go first.
driftlock_exe = executable('driftlock', link_whole: [command_lib, command_common_lib], install: true)
driftlock_clock_exe = executable('driftlock-clock', link_whole: clock_commands_lib, install: true)

# The man page gets its list of commands and options from the program. A cross build has no such list.
if meson.can_run_host_binaries()
  custom_target('driftlock.1', output: 'driftlock.1', input: command_man_page, capture: true,
    command: ['bash', '-c', 'set -o pipefail; "$0" --manual --config /dev/null | sed "/^.SH COMMANDS/r /dev/stdin" "$1"',
              driftlock_exe, '@INPUT@'],
    install: true, install_dir: get_option('mandir') / 'man1', install_tag: 'man')
else
  install_man(command_man_page)
endif
