# The clients in C++, Go and Rust, and the driver for tooz, against real nodes.
test_api = executable('test_api', 'api_test.cpp', override_options: ['optimization=0'],
  dependencies: [libdriftlock_dep, gtest_dep, gtest_main_dep])
client_environment = {
  'WORK': meson.current_build_dir(),
  'PKG_CONFIG_PATH': meson.project_build_root() / 'meson-uninstalled',
  'LD_LIBRARY_PATH': meson.project_build_root() / 'hw',
  'PROGRAM': test_api.full_path(),
  'SCALE_C': scale_c.full_path(),
}
foreach client, script : {'cpp': 'api_test.py', 'tooz': 'tooz_test.py'}
  test('client_' + client, python, args: [files(script), driftlockd, driftlock_exe], depends: test_api,
    env: client_environment + {'CLIENT': client}, kwargs: long_test, timeout: 600)
endforeach
# Go has a core of its own, so it meets a restart and a failover at every change. Suite runtimes has all faults.
faults_test = [files('faults_test.py'), driftlockd, driftlock_exe]
foreach client, cases : {'go': ['own_tests', 'restart_with_a_new_key', 'cluster'], 'rust': ['own_tests']}
  test('client_' + client, python, args: faults_test + cases, depends: libdriftlock,
    env: client_environment + {'CLIENT': client}, kwargs: long_test, timeout: 600)
  test(client + '_faults', python, args: faults_test, depends: libdriftlock,
    env: client_environment + {'CLIENT': client, 'GOFLAGS': '-race'}, suite: 'runtimes', timeout: 900)
endforeach
workers = portable + [
  executable('worker_c', 'worker/worker.c', c_args: '-D_GNU_SOURCE', dependencies: libdriftlock_dep),
  executable('worker_cpp', 'worker/worker.cpp', override_options: ['optimization=0'], dependencies: libdriftlock_dep)]
scenarios_test = [files('scenarios_test.py'), driftlockd, driftlock_exe]
usual_scenarios = scenarios_test + ['table', 'resuming', 'restart']
test('scenarios', python, args: usual_scenarios, depends: workers,
  env: client_environment, kwargs: long_test, timeout: 900)
copied_random = shared_module('copied_random', 'worker/copied_random.c')
foreach name : ['old_node', 'ordinary', 'precedence']
  test(name, python, args: [files(name + '_test.py'), driftlockd, driftlock_exe], depends: [workers, copied_random],
    env: client_environment, kwargs: long_test, timeout: 900)
endforeach
test('scenarios_when_busy', python, args: scenarios_test + 'busy', depends: workers, env: client_environment,
  suite: 'runtimes', is_parallel: false, timeout: 900)
# The command has no client before it asks for its lock, so there is nothing to copy.
test('scenarios_of_copies', python, args: scenarios_test + 'copies', suite: 'runtimes', timeout: 900,
  depends: [workers, shared_module('without_io_uring', 'worker/without_io_uring.c')],
  env: client_environment + {'CLIENTS': 'c,cpp,python,pure-python,asyncio,go,rust,java,node'})
test('other_systems', python, args: usual_scenarios, depends: libdriftlock,
  env: client_environment + {'CLIENTS': 'python-darwin,python-win32,go-wine'}, suite: 'systems', timeout: 900)
test('election_storm', python, args: [files('election_storm_test.py'), driftlockd, driftlock_exe], depends: workers,
  env: client_environment, suite: 'chaos', kwargs: alone, timeout: 1200)
test('cut_off_database', python, suite: 'chaos', timeout: 300,
  args: [files('../integration/command/cut_off_database_test.py'), driftlockd, driftlock_exe])
test('patient_command', python, kwargs: long_test, timeout: 300,
  args: [files('../integration/command/patient_test.py'), driftlockd, driftlock_exe])
# Node.js and the JVM: one run at every change, and the rest in suite runtimes.
runtime_cases = ['on_another_system', 'pause_of_twice_the_lease', 'step_down', 'leak']
foreach client, cases : {'node': ['from_git'], 'java': []}
  runtime = {'env': client_environment + {'CLIENT': client}, 'depends': portable + libdriftlock, 'timeout': 900}
  runtimes_test = [files('runtimes_test.py'), driftlockd, driftlock_exe]
  test('client_' + client, python, args: runtimes_test + ['first_program', 'own_tests'], kwargs: long_test + runtime)
  test(client + '_runtime', python, args: runtimes_test + cases + runtime_cases,
    suite: 'runtimes', is_parallel: false, kwargs: runtime)
  test(client + '_faults', python, args: faults_test, suite: 'runtimes', kwargs: runtime)
endforeach
test('java_virtual_threads', python, args: runtimes_test + ['virtual_threads'], suite: 'runtimes', kwargs: runtime,
  is_parallel: false)
test('node_and_java', python, args: files('lint_runtimes.py'), suite: 'lint', timeout: 300)
scale = [files('scale_test.py'), driftlockd, driftlock_exe]
test('many_waits', python, args: scale + ['waits'], depends: scale_c, env: client_environment + {'WAITS': '100'},
  kwargs: long_test, timeout: 300)
# Meson lets malloc fill all memory. A node would then stall on the large list that it only reserves for a hand-over.
test('scale', python, args: scale, depends: scale_c, env: client_environment + {'MALLOC_PERTURB_': '0'}, suite: 'scale',
  kwargs: alone, timeout: 1800)
test('recovery', python, args: [files('recovery_test.py'), driftlockd, driftlock_exe], depends: scale_c,
  env: client_environment + {'MALLOC_PERTURB_': '0'}, suite: 'scale', kwargs: alone, timeout: 1800)
actors = [executable('actor_c', 'actor/actor.c', dependencies: libdriftlock_dep),
          executable('restless', 'actor/restless.c', dependencies: libdriftlock_dep)]
test('first_hour', python, args: [files('first_hour_test.py'), driftlockd, driftlock_exe], depends: actors,
  env: client_environment + {'ACTOR_C': actors[0].full_path(), 'LIBRARY': libdriftlock.full_path()},
  kwargs: long_test, timeout: 600)
test('settings', python, args: [files('settings_test.py'), driftlockd, driftlock_exe], depends: actors,
  env: client_environment + {'ACTOR_C': actors[0].full_path()}, kwargs: long_test, timeout: 600)
agent_test = [files('agent_test.py'), driftlockd, driftlock_exe]
test('agent', python, args: agent_test, depends: actors, env: client_environment, kwargs: long_test, timeout: 900)
test('reports', python, args: [files('reports_test.py'), driftlockd, driftlock_exe], depends: actors,
  env: client_environment, kwargs: long_test, timeout: 900)
test('agent_with_many', python, args: agent_test + ['restless'], depends: actors,
  env: client_environment + {'PROCESSES': '10000'}, suite: 'scale', kwargs: alone, timeout: 1800)
foreach name, plan : {'go_and_rust': ['lint', ['darwin/arm64', 'windows/amd64']],
                      'go_other_processors': ['systems', ['darwin/amd64', 'windows/arm64']]}
  test(name, python, args: [files('lint.py'), meson.current_build_dir(), plan[1]], env: client_environment,
    depends: libdriftlock, suite: plan[0], timeout: 900)
endforeach
