"""What programs rely on beside the calls' results: the types that their checkers see, and Ctrl-C on Windows."""

import inspect
import unittest
from unittest import mock

import driftlock
from driftlock import system
from driftlock.answered import Answered


class Types(unittest.TestCase):
    def test_every_public_method_has_all_its_types(self):
        for kind in driftlock.Client, driftlock.Lock, driftlock.Locks:
            for name, method in vars(kind).items():
                if inspect.isfunction(method) and (name.endswith("__") or not name.startswith("_")):
                    wanted = {*inspect.signature(method).parameters, "return"} - {"self"}
                    self.assertEqual(set(method.__annotations__), wanted, method)


class Waits(unittest.TestCase):
    def test_a_wait_returns_to_the_interpreter_if_signals_do_not_end_it(self):
        def acquire(timeout):
            self.assertTrue(0 < timeout < 1)
            if gate.acquire.call_count == 3:
                answered.set()

        answered = Answered()
        gate = answered._gate = mock.Mock(acquire=mock.Mock(side_effect=acquire))
        with mock.patch.object(system, "SIGNALS_END_WAITS", False):
            self.assertTrue(answered.wait())
            self.assertFalse(Answered().wait(0.01))


if __name__ == "__main__":
    unittest.main()
