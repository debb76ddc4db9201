# What each part needs, and whether it is built: with_NAME. packages.txt has the same by package.
system = {'include_type': 'system'}

threads_dep = dependency('threads')
sodium_dep = dependency('libsodium', kwargs: system)
xxhash_dep = dependency('libxxhash', version: '>=0.8', kwargs: system)
# If toml++ or prometheus-cpp is not installed, Meson fetches it by its file in wraps/.
tomlplusplus_dep = dependency('tomlplusplus', version: '>=3', default_options: ['default_library=static', 'build_lib=true'],
  kwargs: system)
toml_lib = static_library('driftlock_toml', 'toml.cpp', override_options: wiring,
  dependencies: tomlplusplus_dep.partial_dependency(compile_args: true, includes: true))
highwayhash_dep = cpp.find_library('highwayhash', required: get_option('highwayhash'))
aes_gcm = get_option('aes_gcm').require(cpp.has_header_symbol('intel-ipsec-mb.h', 'init_mb_mgr_auto'),
  error_message: 'AES-GCM needs intel-ipsec-mb 1.0 or later')
ipsec_mb_dep = cpp.find_library('IPSec_MB', required: aes_gcm)
with_client = get_option('client').allowed()

wanted = get_option('daemon').disable_auto_if(meson.is_subproject())
cli11_dep = dependency('CLI11', required: wanted, kwargs: system)
spdlog_dep = dependency('spdlog', required: wanted, kwargs: system)
systemd_dep = dependency('libsystemd', required: wanted)
curl_dep = dependency('libcurl', required: wanted, kwargs: system)
json_dep = dependency('nlohmann_json', required: wanted, kwargs: system)
microhttpd_dep = dependency('libmicrohttpd', required: wanted, kwargs: system)
gnutls_dep = dependency('gnutls', version: '>=3.6.5', required: wanted, kwargs: system)
eigen_dep = dependency('eigen3', version: '>=3.4', required: wanted, kwargs: system)
zlib_dep = dependency('zlib', required: wanted)
stb_dep = dependency('stb', required: false, kwargs: system)
if not stb_dep.found() and cpp.has_header('stb_truetype.h', required: wanted)  # headers alone, outside Debian
  stb_dep = declare_dependency(sources: files('stb.c'))
endif
with_daemon = (cpp.has_header('protozero/pbf_reader.hpp', required: wanted)
  and cpp.has_header('sys/sdt.h', required: wanted))
foreach each : [cli11_dep, spdlog_dep, systemd_dep, curl_dep, json_dep, microhttpd_dep,
                gnutls_dep, zlib_dep, stb_dep, eigen_dep]
  with_daemon = with_daemon and each.found()
endforeach
prometheus_dep = dependency('prometheus-cpp-core', required: wanted, allow_fallback: with_daemon, kwargs: system)
with_daemon = with_daemon and prometheus_dep.found()

# DPDK's pkg-config forces -include rte_config.h and -march on every consumer: hw alone sees it.
wanted = get_option('dpdk').require(with_daemon, error_message: 'it needs -Ddaemon=enabled')
dpdk_dep = dependency('libdpdk', version: '>=22.11', required: wanted, kwargs: system)
with_dpdk = dpdk_dep.found()

wanted = get_option('bpf').require(with_daemon, error_message: 'it needs -Ddaemon=enabled')
libbpf_dep = dependency('libbpf', version: '>=1.0', required: wanted, kwargs: system)
mnl_dep = dependency('libmnl', required: wanted, kwargs: system)
clang = find_program('clang', native: true, required: wanted)
bpftool = find_program('bpftool', '/usr/sbin/bpftool', native: true, required: wanted)
with_bpf = libbpf_dep.found() and mnl_dep.found() and clang.found() and bpftool.found()

wanted = get_option('tests').disable_auto_if(meson.is_subproject()).require(with_client and with_daemon,
  error_message: 'it needs -Dclient=enabled -Ddaemon=enabled')
gtest_dep = dependency('gtest', required: wanted, kwargs: system)
gtest_main_dep = dependency('gtest_main', required: wanted, kwargs: system)
svm_dep = cpp.find_library('svm', has_headers: 'libsvm/svm.h', required: wanted)
with_tests = svm_dep.found() and gtest_dep.found() and gtest_main_dep.found()

wanted = get_option('bench').disable_auto_if(meson.is_subproject() or not get_option('studies')).require(
  with_dpdk and with_bpf, error_message: 'it needs -Ddpdk=enabled -Dbpf=enabled')
nghttp2_dep = dependency('libnghttp2', required: wanted, kwargs: system)
hiredis_dep = dependency('hiredis', required: wanted, kwargs: system)
libpq_dep = dependency('libpq', required: wanted, kwargs: system)
benchmark_dep = dependency('benchmark', required: wanted, kwargs: system)
if not with_tests
  svm_dep = cpp.find_library('svm', has_headers: 'libsvm/svm.h', required: wanted)
endif
with_bench = svm_dep.found() and nghttp2_dep.found() and libpq_dep.found() and benchmark_dep.found()
with_bench = with_bench and hiredis_dep.found()
