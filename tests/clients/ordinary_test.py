"""The scenarios of work under a lock for programs that take a lock by themselves. See stage.py.

usage: WORK=DIR [CLIENTS=a,b] ordinary_test.py DRIFTLOCKD DRIFTLOCK
"""
import os
import shutil
import time

from harness import until
from service import driftlock, run_cases
from stage import LONG, only, play_rounds
from workers import on_host

PYTHON = "python", "asyncio"
LIBRARIES = *PYTHON, "c", "cpp", "go", "rust", "java", "node"
CLIENT_NONCE = slice(56, 72)  # in an open
STEP = 900  # a step of a second, less the time that a worker takes to notice


def host_file_names_the_namespace(cell):
    etc = cell.service.folder / cell.lock
    (etc / "driftlock").mkdir(parents=True)
    (etc / "driftlock/client.toml").write_text(f'namespace = 7\nkey_file = "{cell.service.folder}/client"\n')
    cell.use_own_process(*on_host(etc))
    cell.open(term=LONG, servers="-")
    cell.hold(step=0)
    assert cell.service.client(namespace=7).query(cell.lock).holders == 1, "it locks in another namespace"


@only(*PYTHON, "c", "go", "java", "node")
def dropped_lock_stays_held(cell):
    cell.open(term=LONG)
    cell.worker.say("drop", cell.who, cell.lock)
    cell.expect("granted")
    time.sleep(1)
    assert cell.rival.query(cell.lock).holders == 1, "it was released"


@only(*PYTHON, "node")
def wrapper_covers_later_work(cell):
    cell.open(term=LONG)
    cell.worker.say("wrap", cell.who, cell.lock, 2000, 0, 0, 0)
    cell.expect("begin")
    cell.succeed()
    cell.expect("over")


@only(*PYTHON)
def busy_passes_between_processes(cell):
    cell.open(term=LONG)
    with cell.rival.lock(cell.lock):
        cell.worker.say("pool", cell.who, cell.lock)
        until("the pool answers", lambda: cell.said("busy") or cell.said("over"))
    assert cell.said("busy")


def close_waits_for_a_block(cell):
    cell.open(term=LONG)
    cell.hold(step=2000, grace=LONG)
    cell.close()
    cell.succeed()
    cell.expect("closed")
    assert cell.said("told")


@only(*LIBRARIES)
def block_outlasts_the_close(cell):
    """Its step is longer than the client's timeout, and than its term."""
    cell.open(term=4000, timeout=2000)
    cell.hold(step=7000)
    cell.close()
    cell.succeed()
    cell.expect("closed")


@only(*PYTHON, "c", "cpp", "go", "rust", "node", "command")
def block_closes_its_client(cell):
    """The JVM cannot tell that a `try` statement has a lease, so there a thread's close ends its own leases."""
    cell.open(term=LONG, timeout=2000)
    cell.hold(step=1000, closes=1, grace=LONG)
    cell.succeed()


@only(*LIBRARIES)
def abandon_releases_at_once(cell):
    cell.open(term=LONG)
    cell.hold(step=LONG)
    cell.worker.say("abandon", cell.who)
    cell.expect("closed")
    cell.expect("told")
    cell.rival.lock(cell.lock, wait=60).release()


def cut_off_block_ends_its_step(cell):
    cell.open()
    cell.hold(step=STEP)
    cell.path.is_cut = True
    cell.succeed()


def block_outlasts_an_outage(cell):
    """It begins just before a renewal is due, and takes half the term."""
    cell.open(term=12_000)
    cell.hold(step=0)
    latest = time.monotonic() + 6
    until("a renewal is near", lambda: time.monotonic() > min(cell.path.asked_at + 2.8, latest))
    cell.path.is_cut = True
    time.sleep(6)
    cell.path.is_cut = False
    time.sleep(2)
    assert not cell.said("told"), "it was told to stop"


def two_services_are_refused(cell):
    cell.use_own_process()
    cell.worker.say("open", cell.who, "127.0.0.1:4780,127.0.0.2:4780", 0, 60_000, 0)
    if cell.worker.client == "command":
        cell.worker.say("wait", cell.who, cell.lock, 60_000, 0)
    cell.expect("over" if cell.worker.client == "command" else "refused")
    said = cell.worker.log.read_text()
    assert "127.0.0.1:4780" in said and "127.0.0.2:4780" in said and "two services" in said, said


def two_addresses_are_one_service(cell):
    cell.open(term=LONG, servers=f"127.0.0.9:4780,{cell.path.address},127.0.0.1:4780")
    cell.hold(step=0)


@only(*PYTHON, "c", "cpp", "rust", "java", "node", "command")
def copies_draw_different_nonces(cell):
    """Go does not call the C library, and has a test of its own."""
    nonces = set()
    for copy in "one", "two":
        cell.lock, cell.who = f"{cell.lock}.{copy}", f"{cell.who}.{copy}"
        cell.use_own_process("env", f"LD_PRELOAD={os.environ['WORK']}/libcopied_random.so")
        cell.open(term=LONG)
        cell.hold(step=0)
        nonces.add(cell.path.first_requests[-1][CLIENT_NONCE])
        cell.worker.kill()
    assert len(nonces) == 2


def rebuilt_service_tells_its_holders(cell):
    """Other clients open sessions at the new node before the holder reaches it. It then uses that node."""
    cell.open(term=30_000, servers=f"{cell.path.address},127.0.0.9:4780")
    cell.hold(step=0)
    cell.path.is_cut, cut_at = True, time.monotonic()
    cell.meeting.wait(120)
    cell.path.is_cut = False
    until("it is told, or killed", lambda: cell.said("told") or cell.said("over"), cut_at + 24 - time.monotonic())
    cell.worker.say("wait", cell.who, f"{cell.lock}.next", 60_000, 0)
    cell.expect("granted")


def holder_has_no_descriptor_in_a_drain(cell):
    """Its lock moves to a node at which it has no session."""
    cell.lock = driftlock.name_beside(cell.lock, name_at(cell.service, 1))
    cell.use_own_process()
    cell.open(term=6000, servers="127.0.0.1:4780")
    cell.hold(step=0)
    token = cell.rival.query(cell.lock).token
    cell.worker.fill_descriptors()
    cell.meeting.wait(120)
    time.sleep(8)
    assert cell.rival.query(cell.lock).token == token, "it has lost its lock"
    assert not cell.said("told"), "it was told to stop"


def name_at(service, node):
    return next(name for i in range(99) if service.ask(1, "cluster", "where", name := f"k{i}")["node"] == node)


def case_table(service):
    service.start(2)
    play_rounds(service, [
        (host_file_names_the_namespace, two_services_are_refused, busy_passes_between_processes,
         copies_draw_different_nonces),
        (dropped_lock_stays_held, wrapper_covers_later_work, two_addresses_are_one_service, abandon_releases_at_once,
         block_closes_its_client, close_waits_for_a_block),
        (block_outlasts_the_close, cut_off_block_ends_its_step, block_outlasts_an_outage)])


def case_rebuilt(service):
    def rebuild():
        service.kill()
        shutil.rmtree(service.folder / "n1")
        service.start()
        for _ in range(40):
            service.client(term=60)
    play_rounds(service, [(rebuilt_service_tells_its_holders,)], fault=rebuild)


def case_drain(service):
    def drain():
        for number in (1, 2):
            service.ask(number, "cluster", "drain")
    play_rounds(service, [(holder_has_no_descriptor_in_a_drain,)], fault=drain, nodes=3)


if __name__ == "__main__":
    run_cases(globals())
