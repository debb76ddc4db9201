"""How long the Python client stays with a node that does not answer what it asks for its locks. The node is a
socket on loopback."""

import socket
import threading
import unittest
from unittest import mock

from driftlock import clocks, session, wire
from driftlock.opening import Opened, Wishes
from driftlock.wire import Kind, Op, Status

HOUR_NS = 3_600_000_000_000
SESSION_ID, SLOTS, KEY = 7, 16, bytes(32)


class UnansweredCalls(unittest.TestCase):
    def setUp(self):
        self.node = self.enterContext(socket.socket(type=socket.SOCK_DGRAM))
        self.node.bind(("127.0.0.1", 0))
        self.node.settimeout(30)
        opened = Opened(wire.Header(Kind.REPLY, SESSION_ID, 1, HOUR_NS, 0, 0, 1, Status.OK, 1),
                        wire.OpenReply(Status.OK, SLOTS, SESSION_ID, b"", b"", HOUR_NS, 2 * HOUR_NS, 0),
                        KEY, clocks.local_ns())
        self.enterContext(mock.patch.object(session, "open_session", return_value=opened))
        self.session = session.Session(self.node.getsockname(), Wishes(None, b"", 0, 0), patience_s=1, open_within_s=1,
                                       on_change=lambda _: None, next_address=lambda one: one.address)
        self.addCleanup(self.session.forget)
        self.requests = [{"key": b"lock %d" % i, "argument": i + 1} for i in range(100)]

    def say_that_it_is_unknown(self):
        datagram, client = self.node.recvfrom(2048)
        nonce = wire.HEADER.unpack_from(datagram)[5]
        self.node.sendto(wire.HEADER.pack(b"DLK1", 1, Kind.ERROR, wire.HEADER.size, SESSION_ID, nonce, 0, 0, 0, 0, 0, 0,
                                          Status.NO_SESSION, 0), client)

    def test_no_more_are_begun_after_the_first_ones(self):
        with mock.patch.object(session, "Call", wraps=session.Call) as begun:
            self.assertEqual(self.session.call_all(Op.RECLAIM, self.requests, 0.01), [None] * 100)
        self.assertEqual(begun.call_args_list.count(mock.call(Op.RECLAIM)), SLOTS - 2)

    def test_a_node_that_has_restarted_is_not_waited_for(self):
        node = threading.Thread(target=self.say_that_it_is_unknown)
        node.start()
        self.assertEqual(self.session.call_all(Op.RECLAIM, self.requests, timeout_s=3600), [None] * 100)
        node.join()
        self.assertTrue(self.session.held())
        self.assertFalse(self.session.is_usable())


if __name__ == "__main__":
    unittest.main()
