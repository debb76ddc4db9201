subdir('os')
subdir('client')

# The next three libraries are declared here because programs find them under hw/ in the build.
hw_client_lib = static_library('driftlock_hw_client', hw_client_sources,
  dependencies: [client_dep, hw_os_dep, tomlplusplus_dep])
hw_client_dep = declare_dependency(link_with: hw_client_lib, dependencies: [client_dep, hw_os_dep])

if with_client
  api = meson.project_source_root() / 'src/api'
  # The libraries contain their C++ runtime, because a program may have loaded an older libstdc++. So they
  # contain toml++ too, whose exceptions they catch. The sanitizers can watch only a shared runtime.
  runtime = get_option('b_sanitize') == 'none' ? ['-static-libstdc++', '-Wl,--exclude-libs,ALL'] : []
  # libdriftlock.so: the C interface and nothing else of ours in its symbol table.
  libdriftlock = shared_library('driftlock',
    api / 'c_api.cpp', api / 'c_api_kept.cpp', api / 'c_api_log.cpp', api / 'c_api_modes.cpp', api / 'c_api_pipelined.cpp',
    api / 'c_api_questions.cpp', api / 'c_api_reports.cpp', api / 'c_api_runtimes.cpp', api / 'python_binding.cpp',
    cpp_args: version_arg,
    dependencies: hw_client_dep,
    link_whole: toml_lib,
    link_args: ['-Wl,--version-script,' + api / 'libdriftlock.map', runtime],
    link_depends: api / 'libdriftlock.map',
    version: '1.1.0',
    install: true)
  # The clock for any local program, in C: shared memory, no system call.
  driftlock_clock_lib = shared_library('driftlock_clock', api / 'driftlock_clock.cpp', 'os/tick_counter.cpp',
    dependencies: base_dep,
    link_args: runtime,
    version: '1.0.0',
    gnu_symbol_visibility: 'hidden',
    install: true)
  driftlock_clock_dep = declare_dependency(link_with: driftlock_clock_lib)
endif

if not with_daemon
  subdir_done()
endif

subdir('clock')
subdir('net')
subdir('tls')
subdir('http')
hw_dep = declare_dependency(link_with: hw_net_lib, dependencies: [datapath_dep, hw_clock_dep])
if with_dpdk
  subdir('dpdk')
else
  hw_dpdk_dep = hw_dep
endif
