"""The cores of the Python client, for `driftlock-sim --core`. tests/sim/simulator/piped_core.hpp has the protocol."""
import random
import sys

from driftlock import wire
from driftlock.core.context import Context, Settings
from driftlock.core.core import Core
from driftlock.core.hold import Claim
from driftlock.core.operation import Operation
from driftlock.keys import ClientKey
from driftlock.slots import slot_of


def claim_of(text):
    key, *numbers = text.split(",")
    namespace, mode, permits, permits_max = map(int, numbers)
    name = namespace, bytes.fromhex(key)
    return Claim(name, slot_of(*name), wire.Mode(mode), permits, permits_max)


class Program:
    def __init__(self, key, *numbers):
        client_id, seed, slots, term_ns, delay_ms, early, drift_ppm, resume_ns, *servers = map(int, numbers)
        self.kernel = random.Random(seed)
        own, draw = ClientKey(client_id, bytes.fromhex(key)), self.kernel.randbytes
        self.core = Core(Context(Settings(term_ns, delay_ms, bool(early), b"", slots, drift_ppm / 1e6, 0, resume_ns),
                                 [wire.endpoint_of(each) for each in servers], lambda: own, draw, draw(8)))
        self.operations, self.holds, self.lines = {}, {}, []

    def submit(self, *words):
        number, op, wait_ns, patience_ns, handle, standing, asks_to_yield = map(int, words[:7])
        items = b"" if "," in words[-1] else bytes.fromhex(words[-1])
        acquire, hold = self.holds.get(handle, (None, None))
        operation = self.operations[number] = Operation(
            wire.Op(op), tuple(claim_of(word) for word in words if "," in word), hold, wait_ns, patience_ns,
            stands_by=standing % 2 == 1, priority=standing // 2, asks_to_yield=asks_to_yield == 1, items=items,
            on_done=lambda done: self.done(number, done))
        if op == wire.Op.RELEASE or (op == wire.Op.CONVERT and hold is None):
            self.core.release(acquire, operation)
        else:
            self.core.submit(operation)

    def store(self, *words):
        number, op, patience_ns, token, argument = map(int, words[:5])
        self.operations[number] = Operation(
            wire.Op(op), (claim_of(words[5]),), patience_ns=patience_ns, token=token, argument=argument % 2**64,
            text=bytes.fromhex("".join(words[6:])), on_done=lambda done: self.done(number, done))
        self.core.submit(self.operations[number])

    def done(self, number, operation):
        del self.operations[number]
        self.holds.update((hold.token, (operation, hold)) for hold in operation.holds)
        reply = operation.reply
        tokens = " ".join(str(hold.token) for hold in operation.holds or [operation.hold] if hold)
        outcome = f"{reply.status:d} {reply.op == 0:d}" if reply else "-1 1"
        self.lines.append(f"done {number} {outcome} {operation.sendings} {tokens}")
        if operation.items and operation.holds:
            self.lines.append(f"item {operation.holds[0].claim.name[1].decode()}")
        if operation.token and reply and reply.op:
            self.lines.append(f"told {reply.pack().hex()} {wire.bodies(operation.more).hex()}")

    def turn(self, now_ns, tai_ns, verb, words):
        core = self.core
        core.set_time(now_ns, tai_ns)
        if verb == "submit":
            self.submit(*words)
        elif verb == "store":
            self.store(*words)
        elif verb == "receive":
            core.receive(bytes.fromhex("".join(words)))
        elif verb == "cancel" and int(words[0]) in self.operations:
            core.cancel(self.operations[int(words[0])])
        elif verb == "reseed":
            self.kernel.seed(int(words[0]))
        elif verb == "close":
            core.close()
        wake_ns, lines, self.lines = core.step(), self.lines, []
        lines += [f"send {wire.word_of(node)} {data.hex()}" for node, data in core.context.datagrams]
        core.context.datagrams.clear()
        lines += [f"hold {handle} {hold.deadline.until_ns}" for handle, (_, hold) in self.holds.items()]
        self.holds = {handle: each for handle, each in self.holds.items() if not each[1].has_ended}
        return "\n".join([*lines, f"wake {wake_ns} {core.is_open():d} {core.is_closed():d} {core.is_idle():d}\n"])


programs = {}
for line in sys.stdin:
    client, now, tai, command, *rest = line.split()
    if command == "open":
        programs[client] = Program(*rest)
    sys.stdout.write(programs[client].turn(int(now), int(tai), command, rest))
    sys.stdout.flush()
