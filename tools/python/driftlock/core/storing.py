"""The operations on kept locks and values, and the list of locks: docs/protocol.md, "Kept locks and values"."""

from .. import protocol
from ..wire import Op, Reply, Status
from .call import PAGE_RECORDS, Fields, local_reply, named
from .context import Context
from .operation import Operation
from .operations import Operations


def fields(operation: Operation, context: Context) -> Fields:
    argument = operation.argument
    if operation.op == Op.KEEP_FOR:
        passed_ns = int((context.now_ns - operation.wait_until_ns) * (1 - context.settings.drift))
        argument = max(argument - passed_ns, 1)
    return {**named(operation.claims[0].name), "token": operation.token, "argument": argument,
            "text": operation.text, "text_bytes": len(operation.text),
            "more_count": PAGE_RECORDS if operation.op in (Op.GET_VALUE, Op.LIST) else 0}


def outcome(operation: Operation, reply: Reply) -> Reply | None:
    """None if the operation is to be asked again."""
    if reply.status == Status.NOT_STORED:
        operation.reply = reply
        operation.unstored = protocol.StoreReply.unpack(reply.pack())
        return None
    if operation.op == Op.END_KEPT and reply.status == Status.NOT_HELD and operation.unstored:
        return local_reply(Status.OK)
    if reply.status == Status.OK:
        operation.unstored = None
    return reply


class UnstoredValues:
    """A node that cannot store anything accepts a value all the same. The client then sends the value again until it
    is stored or its hold has ended, so that a restart or a new owner does not lose it."""

    def __init__(self, operations: Operations) -> None:
        self._operations = operations
        self._repeats: dict[tuple[object, int], Operation] = {}  # by lock and token

    def goes_on(self, operation: Operation, reply: Reply) -> bool:
        """Takes the answer to any text request. True if that is a repeat, and is to be sent again."""
        hold = operation.claims[0].name, operation.token
        repeat = self._repeats.get(hold)
        if operation.op == Op.KEEP_FOR and repeat and repeat.attempt is None:
            self._operations.send_again(repeat)  # the program may release its lock as soon as that is kept
        if operation.op != Op.SET_VALUE or reply.status != Status.OK:
            return repeat is operation and reply.status in (Status.FULL, Status.QUOTA)
        is_unstored = protocol.StoreReply.unpack(reply.pack()).obstacle != protocol.Obstacle.NONE
        if repeat and repeat.argument >= operation.argument:
            return repeat is operation and is_unstored
        if repeat:
            self._operations.finish(repeat, None)
        if is_unstored:
            self._repeats[hold] = Operation(Op.SET_VALUE, operation.claims, token=operation.token, text=operation.text,
                                            argument=operation.argument, on_done=self._forget)
            self._operations.submit(self._repeats[hold])
        return False

    def _forget(self, repeat: Operation) -> None:
        del self._repeats[repeat.claims[0].name, repeat.token]


def undo(ended: Operation) -> Operation | None:
    """If the program is told that its lock is not kept, nobody would have its handle."""
    if ended.op != Op.KEEP_FOR or ended.unstored is None:
        return None
    return Operation(Op.END_KEPT, ended.claims, token=ended.token, argument=ended.unstored.secret,
                     patience_ns=ended.patience_ns)
