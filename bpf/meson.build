if not with_bpf
  bpf_dep = declare_dependency(dependencies: base_dep,
    link_with: static_library('driftlock_bpf', 'probe_counts.cpp', 'without_bpf.cpp', dependencies: base_dep))
  subdir_done()
endif

# The kernel side is compiled by clang, linked by bpftool into one object, and turned into a C header
# that carries it (skeleton). Nothing of the build machine's kernel goes in.

# -mcpu=v3: atomic exchange, which kernels have since 5.12.
bpf_skeletons = {}
foreach name : ['cut_off', 'lock_probe', 'lock_stub', 'probe_cost', 'run_queue']
  raw = custom_target(name + '_raw',
    input: name + '.bpf.c',
    output: name + '.raw.o',
    depend_files: ['kernel_types.h', 'lock_packet.bpf.h', 'lock_probe.h', 'lock_record.bpf.h',
                   'port_steer.bpf.h', 'wire_layout.h'],
    command: [clang, '-g', '-O2', '-Wall', get_option('werror') ? '-Werror' : [],
      '-ffreestanding', '-target', 'bpf',
      '-mcpu=v3', '-I', meson.project_source_root(), '-c', '@INPUT@', '-o', '@OUTPUT@'])
  object = custom_target(name + '_object',
    input: raw,
    output: name + '.bpf.o',
    command: [bpftool, 'gen', 'object', '@OUTPUT@', '@INPUT@'])
  bpf_skeletons += {name: custom_target(name + '_skeleton',
    input: object,
    output: name + '.skel.h',
    capture: true,
    command: [bpftool, 'gen', 'skeleton', '@INPUT@', 'name', name + '_bpf'])}
endforeach

# The skeletons are generated C: their warnings are not ours.
skeleton_include = include_directories('.', is_system: true)
skeleton_dep = declare_dependency(
  sources: [bpf_skeletons['cut_off'], bpf_skeletons['lock_probe'], bpf_skeletons['lock_stub'],
            bpf_skeletons['run_queue']],
  include_directories: skeleton_include)
bpf_lib = static_library('driftlock_bpf',
  'cut_off.cpp',
  'port_steering.cpp',
  'probe.cpp',
  'probe_counts.cpp',
  'probe_maps.cpp',
  'run_queue.cpp',
  'tc_filters.cpp',
  'tc_hook.cpp',
  include_directories: root_include,
  implicit_include_directories: false,
  dependencies: [base_dep, libbpf_dep, mnl_dep, skeleton_dep])
bpf_dep = declare_dependency(link_with: bpf_lib, dependencies: [base_dep, libbpf_dep])
