job_lib = static_library('driftlock_job', 'job_control.cpp', dependencies: base_dep)
job_dep = declare_dependency(link_with: job_lib, dependencies: base_dep)
