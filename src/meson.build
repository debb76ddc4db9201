# The pure modules: no DPDK, no libbpf, no device header, no clock read, no system call
# (tests/lint/check_dependencies.py holds them to it). src/node is wiring and comes after hw and bpf.
subdir('base')
subdir('wire')
subdir('client')
if with_daemon
  subdir('agent')
  subdir('answers')
  subdir('job')
  subdir('lock')
  subdir('datapath')
  subdir('clock')
  subdir('predict')
  subdir('gossip')
  subdir('cluster')
endif
