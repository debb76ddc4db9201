#!/usr/bin/env python3
"""The daemon's log in a real systemd-journald, with its keys as fields that can be asked for.

usage: journal_test.py DRIFTLOCKD
"""

import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time

from harness import until
from netns import Namespace, Process, need_namespaces, run, skip

JOURNALD = "/lib/systemd/systemd-journald"


def entries(*match):
    lines = run(["journalctl", "--no-pager", "-o", "json", *match], check=False)
    return [json.loads(line) for line in lines.splitlines() if line.startswith("{")]


def main():
    need_namespaces()
    if not pathlib.Path(JOURNALD).exists():
        skip("there is no systemd-journald")
    # A /run of its own: this machine's journal, if it has one, is left alone.
    if os.environ.get("DRIFTLOCK_OWN_MOUNTS") != "1":
        os.environ["DRIFTLOCK_OWN_MOUNTS"] = "1"
        os.execvp("unshare", ["unshare", "--mount", "--propagation", "private", sys.executable, *sys.argv])
    driftlockd = pathlib.Path(sys.argv[1]).resolve()
    subprocess.run(["mount", "-t", "tmpfs", "run", "/run"], check=True)
    for folder in ("/run/systemd/journal", "/run/log/journal", "/run/netns"):
        os.makedirs(folder)
    if shutil.which("journalctl") is None:
        skip("there is no journalctl")
    with tempfile.TemporaryDirectory() as folder, Namespace("log") as namespace, Process([JOURNALD]):
        while not pathlib.Path("/run/systemd/journal/socket").exists():
            time.sleep(0.05)
        keys = pathlib.Path(folder) / "keys.toml"
        keys.touch(mode=0o600)
        keys.write_text('[[client]]\nid = 1\nkey = "' + "5a" * 32 + '"\n')
        settings = {"node.state_directory": f"{folder}/state", "auth.keys_file": keys, "log.format": "journal",
                    "admin.socket": f"{folder}/admin", "clock.source": "simulated", "port.udp_port": 0}
        options = [word for name, value in settings.items() for word in ("--set", f"{name}={value}")]
        with Process([driftlockd, *options], namespace) as daemon:
            daemon.wait_for("^driftlockd ready")
            found = until(lambda: (daemon.output, entries()),
                          lambda: entries("SYSLOG_IDENTIFIER=driftlockd", "DRIFTLOCK_STATE=SYNC"))
            assert daemon.stop() == 0, daemon.output
        assert found[0]["PRIORITY"] == "6" and found[0]["MESSAGE"].startswith("clock state=SYNC"), found
        assert "clock state" not in daemon.output, daemon.output
        print(found[0]["MESSAGE"])


if __name__ == "__main__":
    main()
