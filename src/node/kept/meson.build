kept_state_sources = files('kept_file_io.cpp')
kept_loop_sources = files('kept_thread.cpp')
