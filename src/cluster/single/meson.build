single_sources = files('local_store.cpp', 'single_node.cpp')
