# driftlock: a distributed lock manager that knows what time it is.
project('driftlock', ['c', 'cpp'],
  version: '1.0.0',
  license: 'Apache-2.0',
  meson_version: '>=0.63.0',
  subproject_dir: 'tools/dependencies/wraps',
  default_options: [
    'warning_level=3',
    'buildtype=debugoptimized',
    'b_ndebug=false',
    'unity=on',  # one translation unit for each library: headers and their templates are most of the work
    'unity_size=100',
  ])

cpp = meson.get_compiler('cpp')
if cpp.version().version_compare(cpp.get_id() == 'gcc' ? '<16' : '<20')
  error('driftlock needs GCC 16 or Clang 20, and this is @0@ @1@: see "Compilers" in docs/building.md'.format(
    cpp.get_id(), cpp.version()))
endif
# Not by cpp_std and c_std: Debian 12's Meson does not know these names.
add_project_arguments('-std=c++23', language: 'cpp')
add_project_arguments('-std=c23', language: 'c')
add_project_arguments(
  cpp.get_supported_arguments([
    '-fno-semantic-interposition',  # lets position-independent code inline its own functions
    '-Wshadow',
    '-Wconversion',
    '-Wno-sign-conversion',
    '-Wnon-virtual-dtor',
    '-Wold-style-cast',
    '-Wimplicit-fallthrough',
    '-Wno-subobject-linkage',  # GCC takes the sources of a unity build for headers
    '-Wno-psabi',  # keys and seeds are aligned for AVX2; nobody links with what GCC 4.5 built
  ]),
  language: 'cpp')
# A libstdc++ that was built for an old glibc, as conda-forge's is, times a condition variable by the time of day.
# A step back of the clock would then stop every thread that waits. Suite lint checks the result.
if cpp.has_header_symbol('pthread.h', 'pthread_cond_clockwait')
  add_project_arguments('-D_GLIBCXX_USE_PTHREAD_COND_CLOCKWAIT=1', language: 'cpp')
endif
# Later versions of Meson turn libstdc++'s assertions on together with ours. They add 15% to a node's instructions.
if get_option('optimization') in ['2', '3'] and get_option('b_sanitize') == 'none'
  add_project_arguments('-U_GLIBCXX_ASSERTIONS', language: 'cpp')
endif
# Lines and functions are named in a backtrace. What only a debugger reads took a quarter of the
# build's time; who wants it: meson configure -Dcpp_args=-g
if get_option('debug')
  add_project_arguments('-g1', language: 'cpp')
endif

# See tools/build-release. Code that the training does not reach is optimized as without a profile.
if get_option('b_pgo') == 'use'
  add_project_arguments('-fprofile-partial-training', '-Wno-missing-profile', language: ['c', 'cpp'])
endif

if get_option('fuzz')
  # Coverage for libFuzzer in every object; its main is linked to the targets alone.
  if cpp.get_id() != 'clang' or get_option('b_sanitize') == 'none'
    error('-Dfuzz=true wants CC=clang-22 CXX=clang++-22 and -Db_sanitize=address,undefined')
  endif
  add_project_arguments('-fsanitize=fuzzer-no-link', language: ['c', 'cpp'])
endif

# Headers are named from the top of the tree: "src/base/result.hpp", "hw/dpdk/dpdk_port.hpp".
root_include = include_directories('.')

version_arg = '-DDRIFTLOCK_VERSION="' + meson.project_version() + '"'

# For targets that serve no request and start no job. Release builds optimize them like the rest.
wiring = get_option('optimization') in ['1', '2'] ? ['optimization=0'] : []

subdir('tools/dependencies')

subdir('src')
subdir('hw')
if with_client
  subdir('src/api')
  subdir('tools/portable')
endif
if with_daemon
  subdir('bpf')
  subdir('src/node')
  subdir('src/command')
  if with_tests
    subdir('docs/examples')
    subdir('tests/sim/history')
    subdir('tests/sim/simulator')
  endif
  subdir('tools')
endif
if with_tests
  subdir('tests')
elif get_option('b_pgo') == 'generate'
  subdir('tests/budget')
endif

summary({'client': with_client, 'daemon': with_daemon, 'dpdk': with_dpdk, 'bpf': with_bpf,
         'tests': with_tests, 'bench': with_bench},
  section: 'Parts (-DNAME=enabled tells what one lacks)', bool_yn: true)
