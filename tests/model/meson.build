# Who owns a slot, checked exhaustively with Spin: docs/ownership.md. Exit status 77 where that is missing.
test('model', find_program('python3'), args: [files('check.py'), '--only', 'proofs'], suite: 'model', timeout: 900, priority: 1)
test('model_guards', find_program('python3'), args: [files('check.py'), '--only', 'guards'], suite: 'mutations', timeout: 900)
test('model_variants', find_program('python3'), args: [files('check.py'), '--variants'], suite: 'variants', timeout: 900)
