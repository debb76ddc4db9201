"""Which of the Python client's calls without a request slot is offered one, and when its wait ends."""

import unittest

from driftlock.arguments import FOREVER_NS
from driftlock.calls import Call
from driftlock.outbox import Outbox
from driftlock.wire import Op

SLOTS = 16


class OutboxTest(unittest.TestCase):
    def setUp(self):
        self.outbox = Outbox()

    def add(self, op, key=b"a", wait_ns=0):
        call = Call(op, waits=wait_ns > 0)
        call.key = key
        self.outbox.add(call, {"argument": wait_ns}, now_ns=0)
        return call

    def offered(self, takes, now_ns=0):
        """Each call that is offered a slot, with its argument."""
        seen = []

        def put(call, fields):
            seen.append((call, fields["argument"]))
            return takes(call)
        self.outbox.offer(put, SLOTS, now_ns)
        return seen

    def test_releases_go_first_and_a_wait_has_what_is_left_of_it(self):
        tries, waits = self.add(Op.ACQUIRE), self.add(Op.ACQUIRE, wait_ns=100)
        endless, release = self.add(Op.ACQUIRE, wait_ns=FOREVER_NS), self.add(Op.RELEASE)
        self.assertEqual(self.offered(lambda _: True, now_ns=30),
                         [(release, 0), (waits, 70), (endless, FOREVER_NS), (tries, 0)])
        self.assertFalse(self.outbox)

    def test_few_are_looked_at_where_none_can_go(self):
        for i in range(1000):
            self.add(Op.RELEASE)
            self.add(Op.ACQUIRE)
            self.add(Op.ACQUIRE, b"%d" % i, FOREVER_NS)
        self.assertEqual(len(self.offered(lambda _: False)), SLOTS + 2)

    def test_a_crowd_at_one_lock_holds_up_no_other(self):
        crowd = [self.add(Op.ACQUIRE, b"hot", FOREVER_NS) for _ in range(1000)]
        for i in range(3 * SLOTS):
            self.add(Op.ACQUIRE, b"%d" % i, FOREVER_NS)
        self.offered(lambda call: call.key != b"hot")
        self.assertEqual(self.outbox.take_all(), crowd)
        self.assertFalse(self.outbox)

    def test_the_locks_take_turns(self):
        calls = [[self.add(Op.ACQUIRE, b"%d" % lock, FOREVER_NS) for _ in range(3)] for lock in range(2 * SLOTS)]
        self.assertEqual([call for call, _ in self.offered(lambda _: True)],
                         [line[turn] for turn in range(3) for line in calls])

    def test_a_wait_that_ends_here_becomes_a_try_unless_it_has_left(self):
        calls = [self.add(Op.ACQUIRE, wait_ns=1000 - i) for i in range(500)]
        for call in calls[1::2]:
            self.outbox.remove(call)
        self.assertEqual(self.offered(lambda call: not call.waits, now_ns=900),
                         [(calls[0], 100), *((call, 0) for call in calls[498:99:-2])])
        self.assertEqual(self.outbox.next_end_ns(), 901)
        self.assertEqual(self.outbox.take_all(), calls[:100:2])


if __name__ == "__main__":
    unittest.main()
