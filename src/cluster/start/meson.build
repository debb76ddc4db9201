start_sources = files('life_record.cpp', 'start.cpp')
