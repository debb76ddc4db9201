"""The models of ptp4l and chronyd, on which the generated incidents rest, beside the real daemons: after each
incident, both must look the same to the clock's adapters. No daemon steers the machine's clock.

usage: daemon_models_test.py DAEMON_VIEW ptp4l|ptp4l-fixed|chronyd
"""

import contextlib
import os
import shutil
import subprocess
import sys
import tempfile

import chrony_test
import ptp4l_test
from harness import until
from netns import Namespace, Process, VethPair, need_namespaces, run, skip

DROP_SYNCS = "table ip syncs { chain in { type filter hook input priority 0; udp dport 319 drop; }; }"


@contextlib.contextmanager
def without_syncs(follower):
    run(["nft", DROP_SYNCS], namespace=follower)
    yield
    run(["nft", "delete table ip syncs"], namespace=follower)


def compare(model, watch, switches, steps):
    """`switches`: what each step enters, or leaves if it has been entered."""
    expected = subprocess.check_output([*model, *steps], text=True).splitlines()
    entered = {}
    with contextlib.ExitStack() as everything:
        for step, view in zip(["daemon", *steps[1:]], expected, strict=True):
            if step in entered:
                entered.pop(step).close()
            else:
                entered[step] = everything.enter_context(contextlib.ExitStack())
                entered[step].enter_context(switches[step]())
            start = len(watch.output.splitlines())
            until(lambda step=step, view=view: f"after {step}, the model says: {view}\n{watch.output}",
                  lambda start=start, view=view: watch.output.splitlines()[start:][-2:] == [view] * 2, 40)
            print(f"{step}: {view}")


def main():
    viewer, daemon = sys.argv[1:]
    need_namespaces()
    program = shutil.which(daemon.removesuffix("-fixed"), path=f"/usr/sbin:/sbin:/usr/bin:{chrony_test.UNPACKED}")
    if program is None:
        skip(f"{daemon} is not installed")
    with tempfile.TemporaryDirectory() as folder, Namespace("dmo") as origin, Namespace("dmf") as follower, \
            VethPair(origin, "10.97.0.1/24", follower, "10.97.0.2/24") as veth:
        os.chmod(folder, 0o700)
        if daemon == "chronyd":
            leads = chrony_test.configure(program, folder, "server", chrony_test.SERVER)
            follows = chrony_test.configure(program, folder, "client", chrony_test.CLIENT)
            view, steps = ["chronyd"], ["-", "origin", "origin", "daemon", "daemon", "origin"]
        else:
            roles = "BMCA noop" if daemon.endswith("fixed") else ""
            leads = ptp4l_test.configure(folder, "master", veth.left, 100, 0, roles + "\nmasterOnly 1")
            follows = ptp4l_test.configure(folder, "slave", veth.right, 200, 1, roles)
            view = ["ptp4l", f"{folder}/slave.sock"]
            steps = ["-", "origin", "syncs", "syncs", "origin", "origin", "daemon", "daemon"]
        switches = {"origin": lambda: Process(leads, namespace=origin),
                    "daemon": lambda: Process(follows, namespace=follower),
                    "syncs": lambda: without_syncs(follower)}
        with Process([viewer, *view], namespace=follower) as watch:
            compare([viewer, f"model-{daemon}"], watch, switches, steps)


if __name__ == "__main__":
    main()
