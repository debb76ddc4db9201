# Built with everything else, so that they stay true. They see what an installed program sees:
# the installed headers and libdriftlock.so.
example_hold = executable('hold', 'hold.c', dependencies: [libdriftlock_dep])
example_poll = executable('poll', 'poll.c', dependencies: [libdriftlock_dep])
# Each in fewer than 15 lines, in every language; the test runs them all.
short_examples = []
foreach name : ['job', 'leader', 'workers', 'deadline']
  short_examples += [
    executable(name + '_c', 'short' / name + '.c', dependencies: [libdriftlock_dep],
      c_args: '-std=gnu11'),  # users' programs may be older than the library
    executable(name + '_cpp', 'short' / name + '.cpp',
      override_options: wiring, dependencies: libdriftlock_dep),
  ]
endforeach
example_guard = executable('guard', 'guard.cpp',
  override_options: wiring, dependencies: libdriftlock_dep)
foreach language : ['c', 'cpp']
  executable('turn_' + language, 'turn/turn.' + language, override_options: wiring, dependencies: libdriftlock_dep)
endforeach
