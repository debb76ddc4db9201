# A target is one file with LLVMFuzzerTestOneInput. Linked with replay.cpp it is a test of suite fuzz
# (any compiler); linked with libFuzzer, where -Dfuzz=true under clang, it searches;
# tools/fuzz runs that.
replay_lib = static_library('replay', 'replay.cpp', dependencies: base_dep)
foreach name, spec : {
    'backup': [node_dep, 3000],
    'client': [client_dep, 5000],
    'cluster': [cluster_dep, 20000],
    'config': [node_options_dep, 5000],
    'etcd': [etcd_dep, 5000],
    'frame': [datapath_dep, 50000],
    'gossip': [cluster_dep, 5000],
    'keys': [hw_client_dep, 5000],
    'node': [datapath_dep, 2000],
    'operators': [[node_dep, hw_tls_dep], 3000],
    'peers': [cluster_dep, 100],
    'time_daemons': [hw_dep, 50000],
    'wire': [datapath_dep, 100000],
  }
  test('replay_' + name,
    executable('replay_' + name, 'fuzz_' + name + '.cpp', link_whole: replay_lib,
      override_options: wiring, dependencies: spec[0]),
    args: ['--runs', spec[1].to_string(), meson.current_source_dir() / 'corpus' / name + '.hex'],
    suite: 'fuzz', timeout: 300)
  if get_option('fuzz')
    executable('fuzz_' + name, 'fuzz_' + name + '.cpp',
      include_directories: root_include, dependencies: spec[0], link_args: '-fsanitize=fuzzer')
  endif
endforeach
