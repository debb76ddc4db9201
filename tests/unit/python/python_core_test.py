"""The Python client's core against scripted nodes: the order of its requests, and whom it asks."""

import itertools
import random
import struct
import unittest

from driftlock import highway, protocol, wire
from driftlock.core.context import MS, NEVER, Context, Settings
from driftlock.core.core import Core
from driftlock.core.hold import Claim
from driftlock.core.lease import Lease
from driftlock.core.opening import REQUIRED_FEATURES, Opened
from driftlock.core.operation import Operation
from driftlock.core.slot_map import SlotMap
from driftlock.keys import ClientKey
from driftlock.wire import Kind, Mode, Op, Status

FIRST, SECOND = ("127.0.0.1", 1), ("127.0.0.2", 2)  # a session's id is its node's port
KEY, SLOTS, TERM_NS, TOKEN = bytes(32), 16, 9000 * MS, (1 << 40) + 1


class Scripted(unittest.TestCase):
    def setUp(self):
        self.core = Core(Context(Settings(), [FIRST], lambda: ClientKey(1, KEY), random.Random(1).randbytes, bytes(8)))
        self.now_ns, self.nonces, self.places = 0, {}, itertools.count(1)
        self.open(FIRST)
        self.open(SECOND)
        self.move(FIRST)

    def open(self, node, epoch=1):
        lease = Lease(0, wire.Header(Kind.REPLY, 0, 0, self.now_ns, 0, 0, 1, 0, epoch), self.now_ns, self.now_ns)
        lease.extend(self.now_ns + TERM_NS)
        reply = wire.OpenReply(Status.OK, SLOTS, node[1], b"", b"", TERM_NS, 0, REQUIRED_FEATURES)
        self.core.router.link_to(node)._take_opening(Opened(reply, KEY, epoch, lease, self.core.context.key(), 1))

    def move(self, owner):
        version, self.core.router.wants_map = self.core.router.map.version + 1, False
        self.core.router._take_map(SlotMap(version, [owner] * 1024, [version] * 1024))

    def ask(self, key=b"a", wait_ns=0, op=Op.ACQUIRE):
        operation = Operation(op, (Claim((0, key), 0),), wait_ns=wait_ns, on_done=lambda _: None)
        self.core.submit(operation)
        return operation

    def sent(self, node=FIRST, after_ns=0):
        """The new requests to a node."""
        self.now_ns += after_ns
        self.core.set_time(self.now_ns, 0)
        self.core.step()
        new = []
        for to, data in self.core.context.datagrams:
            for record, more in wire.replies(data[48:-16]):
                request = wire.parse_request(record)
                if request.op == Op.ACQUIRE_GROUP:
                    request = request._replace(key=wire.parse_group(record + more)[0]["key"])
                if to == node and request.op not in (Op.OPEN, Op.SLOT_MAP) and (node, request) not in self.nonces:
                    self.nonces[node, request] = wire.HEADER.unpack_from(data)[5]
                    new.append(request)
        return new

    def answer(self, request, status=Status.OK, node=FIRST, token=TOKEN, version=None, holders=0, is_confirmed=True):
        if is_confirmed:  # a reply would have done this
            for call in filter(None, self.core.router.links[node].session.slots[request.slot:request.slot + 1]):
                call.is_confirmed = True
        signed = wire.HEADER.pack(b"DLK1", 1, Kind.PUSH, 256, node[1], 0, self.now_ns, 0, 0, 1, 0, 2, 0, 1)
        signed += struct.pack("<BBBxIQqqI56xI", request.op, status, request.slot, request.sequence, token,
                              self.now_ns + TERM_NS, TERM_NS, holders, version or self.core.router.map.version)
        signed += struct.pack("<BQ87x", Op.MORE, token)
        self.core.receive(signed + highway.mac(KEY, signed))

    def hold(self, key=b"a", token=TOKEN):
        operation = self.ask(key)
        self.answer(*self.sent(), token=token)
        return operation

    def release(self, acquire):
        self.core.release(acquire, Operation(Op.RELEASE, hold=acquire.holds[0]))

    def queue_all(self):
        """The keys of the waits that have reached the node."""
        keys = []
        while requests := self.sent(after_ns=1):
            for request in requests:
                if request.flags & protocol.MAY_PARK:
                    self.answer(request, Status.PARKED, token=next(self.places))
                else:
                    self.answer(request, Status.QUEUED if request.argument else Status.BUSY)
            keys += [request.key for request in requests if request.argument]
        return keys


class Waits(Scripted):
    def test_releases_go_first_and_a_wait_has_what_is_left_of_it(self):
        held = self.hold(b"held")
        self.ask(b"timed", 100)
        self.ask(b"endless", NEVER)
        self.ask(b"try")
        self.release(held)
        self.assertEqual([(each.key, each.argument) for each in self.sent(after_ns=30)],
                         [(b"held", TOKEN), (b"try", 0), (b"timed", 70), (b"endless", NEVER)])

    def test_a_renewal_leads_its_datagram(self):
        self.ask(wait_ns=NEVER)
        self.assertEqual([each.op for each in self.sent(after_ns=TERM_NS // 2)], [Op.RENEW, Op.ACQUIRE])

    def test_a_crowd_at_one_lock_holds_up_no_other(self):
        for _ in range(1000):
            self.ask(b"hot", NEVER)
        self.assertEqual(self.queue_all(), [b"hot"] * 1000)
        self.assertEqual(len(self.core.router.links[FIRST].session.calls), SLOTS // 2)  # the others are parked
        self.ask(b"other", NEVER)
        self.assertEqual(self.queue_all(), [b"other"])

    def test_a_crowd_of_groups_holds_up_no_other_lock(self):
        for _ in range(1000):
            self.ask(b"hot", NEVER, Op.ACQUIRE_GROUP)
        self.assertEqual(self.queue_all(), [b"hot"] * (SLOTS // 2))
        self.ask(b"other", NEVER, Op.ACQUIRE_GROUP)
        self.assertEqual(self.queue_all(), [b"other"])

    def test_groups_without_a_request_slot_take_turns_to_poll(self):
        keys = [b"%d" % number for number in range(40)]
        for key in keys:
            self.ask(key, NEVER, Op.ACQUIRE_GROUP)
        polled = set(self.queue_all())
        self.assertEqual(len(polled), SLOTS - 2)
        for _ in keys:
            request, = self.sent(after_ns=25 * MS)
            polled.add(request.key)
            self.answer(request, Status.BUSY)
        self.assertEqual(polled, set(keys))

    def test_a_group_that_ends_without_a_request_slot_gets_a_try(self):
        for _ in range(SLOTS):
            self.ask(b"hot", NEVER, Op.ACQUIRE_GROUP)
        self.core.cancel(self.ask(b"hot", MS, Op.ACQUIRE_GROUP))
        timed = self.ask(b"hot", MS, Op.ACQUIRE_GROUP)
        self.queue_all()
        request, = self.sent(after_ns=MS)
        self.answer(request, Status.BUSY)
        self.assertEqual((request.argument, timed.reply.status), (0, Status.TIMEOUT))

    def test_ten_thousand_are_served_in_order(self):
        for number, operation in enumerate([self.ask(b"hot", NEVER) for _ in range(10_000)]):
            self.answer(*self.sent(), token=TOKEN + number)
            self.core.context.datagrams.clear()
            self.assertEqual(operation.holds[0].token, TOKEN + number)


class Signatures(unittest.TestCase):
    def test_no_changed_byte_passes(self):
        key = bytes(range(32))
        body = bytearray(wire.datagram(key, bytes(wire.RECORD_BYTES), session_id=1, nonce=2, time_ns=3)[:-16])
        body[5] = wire.Kind.REPLY
        signed = bytes(body) + wire.mac(key, bytes(body))
        self.assertIsNotNone(wire.parse(signed, key))
        for at, byte in enumerate(signed):
            self.assertIsNone(wire.parse(signed[:at] + bytes([byte ^ 4]) + signed[at + 1:], key))


class Moves(Scripted):
    def recall(self):
        self.core._locking.early.recalled(self.core.router.links[FIRST], TOKEN, (0, b"a"))

    def test_a_missed_early_grant_is_released_at_the_next_owner(self):
        self.recall()
        self.recall()
        request, = self.sent()
        self.assertEqual(request.op, Op.RECALL)
        self.answer(request, Status.MOVING)
        self.move(SECOND)
        self.assertIn((Op.RELEASE, TOKEN), [(each.op, each.argument) for each in self.sent(SECOND, 10 * MS)])

    def test_a_recalled_grant_that_answers_an_acquire_is_not_released(self):
        operation = self.ask()
        request, = self.sent()
        self.recall()
        self.answer(request)
        self.assertEqual(len(operation.holds), 1)
        self.move(SECOND)
        self.assertEqual([each.op for each in self.sent(SECOND, 10 * MS)], [Op.RECLAIM])

    def test_no_more_reclaims_are_sent_than_there_are_request_slots(self):
        for number in range(400):  # a reclaim has room for 14 such names
            self.hold(b"%064d" % number, TOKEN + number)
            self.core.context.datagrams.clear()
        self.move(SECOND)
        self.assertEqual([each.op for each in self.sent(SECOND)], [Op.RECLAIM] * (SLOTS - 1))

    def test_a_silent_owner_is_asked_as_soon_as_it_has_the_slot_again(self):
        self.hold()
        self.ask(b"unanswered")
        self.sent()
        self.sent(after_ns=1000 * MS)
        self.move(SECOND)
        self.move(FIRST)
        self.assertIn(Op.RECLAIM, [each.op for each in self.sent()])

    def test_an_unsigned_error_ends_a_session_only_if_the_node_has_restarted(self):
        hold, = self.hold().holds
        self.core.receive(wire.HEADER.pack(b"DLK1", 1, Kind.ERROR, 48, 1, *self.nonces.values(), *[0] * 6, 6, 0))
        self.assertFalse(self.core.router.links[FIRST].answers())
        self.open(FIRST)
        self.assertEqual(self.sent(), [])
        self.open(FIRST, epoch=2)
        self.assertEqual([each.op for each in self.sent()], [Op.RECLAIM])
        self.assertFalse(hold.has_ended)

    def test_a_late_grant_of_a_former_owner_is_released(self):
        acquire = self.ask()
        request, = self.sent()
        self.move(FIRST)  # the slot has been away
        self.answer(request, version=1)
        self.assertEqual(acquire.holds, [])
        self.assertEqual([(each.op, each.argument) for each in self.sent()], [(Op.RELEASE, TOKEN)])

    def test_a_late_conversion_does_not_change_a_hold_that_has_moved(self):
        hold, = self.hold().holds
        self.core.submit(Operation(Op.CONVERT, (hold.claim,), hold))
        request, = self.sent()
        self.move(FIRST)
        self.answer(request, token=TOKEN + 1, version=1)
        self.assertEqual(hold.token, TOKEN)

    def test_the_late_grant_of_a_divided_group_is_not_believed(self):
        self.core.submit(group := Operation(Op.ACQUIRE_GROUP, (Claim((0, b"a"), 0),)))
        request, = self.sent()
        self.answer(request, Status.WRONG_OWNER, holders=1)
        self.answer(*self.sent())
        self.answer(request)
        self.assertEqual(group.holds, [])

    def test_a_renewal_under_an_unknown_map_extends_no_hold(self):
        hold, = self.hold().holds
        self.answer(*self.sent(after_ns=TERM_NS // 2), token=0, version=2)
        self.assertLess(hold.deadline.until_ns, TERM_NS)
        self.move(SECOND)
        self.sent()
        self.assertLess(hold.deadline.until_ns, TERM_NS)

    def test_a_release_waits_for_the_reclaim(self):
        acquire = self.hold()
        self.move(FIRST)
        reclaim, = self.sent()
        self.release(acquire)
        self.assertEqual(self.sent(), [])
        self.answer(reclaim)
        self.assertEqual([each.op for each in self.sent()], [Op.RELEASE])

    def test_a_successor_is_told_after_the_last_reclaim(self):
        self.hold()
        self.move(SECOND)
        self.answer(*self.sent(SECOND), node=SECOND)
        self.assertEqual([each.op for each in self.sent(SECOND)], [Op.RECLAIM_COMPLETE])


class Copies(Scripted):
    def test_the_same_request_of_two_copies_differs(self):
        plain, permit = Claim((0, b"a"), 0, Mode.EXCLUSIVE), Claim((0, b"a"), 0, Mode.SEMAPHORE, 1, 1)
        for op, claims in (Op.ACQUIRE, (plain,)), (Op.ACQUIRE, (permit,)), (Op.ACQUIRE_GROUP, (plain,)), (Op.RENEW, ()):
            records = set()
            for seed in 1, 2:
                self.setUp()
                self.core.context.random = random.Random(seed).randbytes
                if claims:
                    self.core.submit(Operation(op, claims, on_done=lambda _: None))
                self.sent(after_ns=0 if claims else TERM_NS // 2)
                records |= {call.records for call in self.core.router.links[FIRST].session.calls if call.op == op}
            self.assertEqual(len(records), 2, (op, claims))

    def test_a_pushed_grant_counts_only_after_a_reply(self):
        wait = self.ask(wait_ns=NEVER)
        self.answer(*self.sent(), is_confirmed=False)
        self.assertFalse(wait.holds)

    def test_the_locks_of_a_shared_session_are_neither_resumed_nor_released(self):
        self.core.context.settings = Settings(resume_within_ns=30_000 * MS)
        hold, = self.hold().holds
        self.answer(*self.sent(after_ns=TERM_NS // 2), Status.FALSE_REPEAT)
        self.open(FIRST)
        self.assertTrue(hold.has_ended)
        self.assertEqual(self.sent(after_ns=100 * MS), [])

    def test_a_close_takes_the_request_slot_of_the_next_acquire(self):
        self.core.close()
        self.assertEqual([(each.op, each.slot) for each in self.sent()], [(Op.CLOSE, 1)])

    def test_a_client_without_sessions_becomes_another_incarnation(self):
        before = self.core.context.identity
        self.sent()
        self.assertEqual(self.core.context.identity, before)
        self.sent(after_ns=2 * TERM_NS)
        self.assertNotEqual(self.core.context.identity, before)


if __name__ == "__main__":
    unittest.main()
