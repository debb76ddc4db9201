"""A UDP relay that drops, duplicates and reorders datagrams in both directions. Each client gets its own socket
towards the node, so that the node can tell the clients apart. At SIGTERM the relay prints its counts as JSON."""

import collections
import contextlib
import json
import random
import selectors
import signal
import socket
import sys
import time

from netns import Process

HARMS = "dropped", "duplicated", "reordered"
# A reordered datagram is held back until this many others have passed it, or this time is over.
OVERTAKEN_BY, HELD_MAX_S = 4, 0.002


@contextlib.contextmanager
def relay(node, percents, seed=1, namespace=None):
    """Clients send to the `server` of the process that this yields. `percents` has a share for each of HARMS."""
    with Process([sys.executable, __file__, *node.split(":"), seed, *percents], namespace) as process:
        process.server = process.wait_for(r"^ready (\S+)")[1]
        yield process


class Direction:
    def __init__(self, seed, percents):
        self.counts, self.held, self._passed = collections.Counter(), collections.deque(), 0
        self._random, self._deck = random.Random(seed), []
        self._per_mille = [10 * each for each in (*percents, 100 - sum(percents))]

    def forward(self, sender, data, address):
        # Fates are dealt from a shuffled deck, so that even a short run has the wanted shares.
        self._deck = self._deck or self._random.sample([*HARMS, "unharmed"], 1000, counts=self._per_mille)
        fate = self._deck.pop()
        self.counts[fate] += 1
        if fate == "reordered":
            self.held.append((self._passed + OVERTAKEN_BY, time.monotonic() + HELD_MAX_S, sender, data, address))
            return
        self._passed += 1
        for _ in range({"dropped": 0, "unharmed": 1, "duplicated": 2}[fate]):
            sender.sendto(data, address)

    def send_held(self):
        while self.held and (self.held[0][0] <= self._passed or self.held[0][1] <= time.monotonic()):
            _, _, sender, data, address = self.held.popleft()
            sender.sendto(data, address)


def serve(node, to_node, to_client):
    selector, upstreams = selectors.DefaultSelector(), {}

    def new_socket(client):
        made = socket.socket(type=socket.SOCK_DGRAM)
        made.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4 << 20)
        selector.register(made, selectors.EVENT_READ, client)
        return made

    front = new_socket(None)
    front.bind(("127.0.0.1", 0))
    print("ready {}:{}".format(*front.getsockname()), flush=True)
    while True:
        for key, _ in selector.select(HELD_MAX_S / 2 if to_node.held or to_client.held else None):
            data, source = key.fileobj.recvfrom(2048)
            if key.fileobj is front:
                upstreams[source] = upstreams.get(source) or new_socket(source)
                to_node.forward(upstreams[source], data, node)
            else:
                to_client.forward(front, data, key.data)
        to_node.send_held()
        to_client.send_held()


def main(host, port, seed, *percents):
    directions = Direction(seed, percents), Direction(seed + 1, percents)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with contextlib.suppress(KeyboardInterrupt):
        serve((host, port), *directions)
    print(json.dumps([each.counts for each in directions]))


if __name__ == "__main__":
    main(sys.argv[1], *map(int, sys.argv[2:]))
