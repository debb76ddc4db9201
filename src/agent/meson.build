agent_lib = static_library('driftlock_agent', 'self_reports.cpp', 'witness.cpp', dependencies: wire_dep)
agent_dep = declare_dependency(link_with: agent_lib, dependencies: wire_dep)
