findings_loop_sources = files(
  'finding_log.cpp',
  'finding_words.cpp',
  'findings.cpp',
  'run_exchange.cpp',
  'wait_watch.cpp')
findings_answer_sources = files('client_problems.cpp', 'refused_clients.cpp')
