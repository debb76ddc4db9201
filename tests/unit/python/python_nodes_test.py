"""Whom the Python client asks while nodes restart one after the other. Sessions and maps are stand-ins."""

import types
import unittest
from unittest import mock

from driftlock import NodeSilent, nodes

FIRST, SECOND = ("127.0.0.1", 4780), ("127.0.0.2", 4780)


class AvoidedNode(unittest.TestCase):
    def setUp(self):
        self.addCleanup(mock.patch.stopall)
        mock.patch.object(nodes.clocks, "local_ns", return_value=1).start()
        self.open = mock.patch.object(nodes, "Session").start()
        self.open.return_value.is_silent.return_value = False
        self.nodes = nodes.Nodes("127.0.0.1:4780", patience_s=1.0)
        self.first = self.nodes.session_at(FIRST)
        self.tell_map(1, [FIRST, SECOND])
        self.open.side_effect = NodeSilent("it restarts")
        self.assertRaises(NodeSilent, self.nodes.session_at, SECOND)

    def tell_map(self, version, owners):
        self.first.map_version = version
        told = types.SimpleNamespace(version=version, endpoints=owners, serving=lambda: set(owners),
                                     owner_of=owners.__getitem__)
        with mock.patch.object(self.nodes, "_fetch_map", return_value=told):
            self.nodes.refresh_map()

    def test_is_asked_as_soon_as_it_has_slots_again(self):
        self.tell_map(2, [FIRST, FIRST])
        self.tell_map(3, [FIRST, SECOND])
        self.assertTrue(self.nodes.owner_answers(1))

    def test_stays_avoided_where_it_has_had_them_all_along(self):
        self.tell_map(2, [FIRST, SECOND])
        self.assertFalse(self.nodes.owner_answers(1))

    def test_a_map_that_is_not_told_ends_no_session(self):
        self.tell_map(2, [SECOND, SECOND])
        self.first.map_version = 3  # by which it may have slots again
        self.first.is_silent.return_value = True
        self.first.call_all.return_value = [None]
        self.open.side_effect = None
        self.nodes.refresh_map()
        self.first.call_all.assert_called_once()
        self.first.forget.assert_not_called()


if __name__ == "__main__":
    unittest.main()
