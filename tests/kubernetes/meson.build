# The manifests against a real API server, and their pods in namespaces. It skips without kube-apiserver and kubectl.
test('kubernetes', python, args: [files('manifests_test.py'), driftlockd, driftlock_exe],
  env: {'DRIFTLOCK_LIBRARY': libdriftlock.full_path()}, depends: libdriftlock,
  suite: 'kubernetes', is_parallel: false, timeout: 900)
