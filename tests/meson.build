discipline_source = files('support/discipline.cpp')

subdir('unit')
subdir('sim')
subdir('model')
subdir('fuzz')
# The other suites use every kind of port.
if not with_dpdk or not with_bpf
  subdir_done()
endif
subdir('budget')
subdir('integration')
subdir('clients')
subdir('kubernetes')
subdir('hil')
subdir('lint')
subdir('package')
subdir('docs')
