# What programs see of libdriftlock, which hw links: by a subproject, by pkg-config and by CMake.
libdriftlock_dep = declare_dependency(link_with: libdriftlock, include_directories: '.',
  dependencies: threads_dep)
meson.override_dependency('driftlock', libdriftlock_dep)
install_headers('driftlock.h', 'driftlock.hpp', 'driftlock_options.hpp', 'driftlock_clock.h')
install_man('libdriftlock.3')

pkgconfig = import('pkgconfig')
pkgconfig.generate(libdriftlock, name: 'driftlock', filebase: 'driftlock',
  description: 'Distributed locks with leases and fencing tokens')
pkgconfig.generate(driftlock_clock_lib, name: 'driftlock_clock',
  description: 'The clock of a local driftlock node, with its error bound')

# Not by Meson's cmake module, which needs CMake to be installed.
foreach name : ['driftlock-config.cmake', 'driftlock-config-version.cmake']
  configure_file(input: name + '.in', output: name,
    configuration: {'version': meson.project_version(),
                    'includedir': get_option('prefix') / get_option('includedir')},
    install_dir: get_option('libdir') / 'cmake/driftlock', install_tag: 'devel')
endforeach
