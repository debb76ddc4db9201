# `ninja portable` builds what the jar, the npm tarball and the wheel contain: a libdriftlock that needs only the
# C library, and the bindings, which find it in their own folder.
portable = []
archives = []
foreach name, used : {'sodium': sodium_dep, 'xxhash': xxhash_dep, 'highwayhash': highwayhash_dep, 'IPSec_MB': ipsec_mb_dep}
  if used.found()
    archives += cpp.find_library(name, static: true, required: false, dirs: meson.get_external_property('archives', []))
  endif
endforeach
foreach archive : archives
  if not archive.found()
    subdir_done()
  endif
endforeach

# Objects, because a static library would bring its shared dependencies along.
objects = []
foreach part : [libdriftlock, hw_client_lib, hw_os_lib, client_lib, wire_lib, base_lib,
                mac_lanes_lib, mac_lanes_512_lib, toml_lib]
  objects += part.extract_all_objects(recursive: false)
endforeach
has_glibc = cpp.has_header('gnu/libc-version.h')
own_runtime = ['-static-libstdc++', '-static-libgcc']
portable_lib = shared_library('driftlock', has_glibc ? [] : 'musl.c', objects: objects,
  dependencies: [archives, threads_dep],
  link_args: ['-Wl,--version-script,' + api / 'libdriftlock.map', own_runtime],
  link_depends: api / 'libdriftlock.map',
  override_options: wiring, soversion: '1', build_by_default: false)
portable += portable_lib

# Their threads may outlive the module that loaded them, so they are never unloaded.
binding = {'link_with': portable_lib, 'include_directories': include_directories('../../src/api'),
           'dependencies': threads_dep, 'gnu_symbol_visibility': 'hidden', 'link_depends': 'binding.map',
           'link_args': ['-Wl,-z,nodelete', '-Wl,--version-script,' + meson.current_source_dir() / 'binding.map', own_runtime],
           'override_options': ['unity=off'], 'build_by_default': false}
portable += shared_module('driftlock_addon', '../node/addon/addon.cpp', name_prefix: '', name_suffix: 'node',
  kwargs: binding)

javac = find_program('javac', native: true, required: false)
if javac.found()
  jdk = run_command('realpath', javac.full_path(), check: true).stdout().strip().split('/bin/javac')[0]
  portable += shared_module('driftlock_jni', '../java/src/main/cpp/driftlock_jni.cpp',
    cpp_args: ['-isystem' + jdk / 'include', '-isystem' + jdk / 'include/linux'], kwargs: binding)
endif
alias_target('portable', portable)
