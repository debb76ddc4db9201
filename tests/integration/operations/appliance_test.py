"""tools/quickstart --appliance shows its six faults, serves its page, and leaves nothing behind.

usage: appliance_test.py TOP BUILD
"""

import contextlib
import pathlib
import sys
import tempfile

from netns import Process, need_namespaces, run

SHOWN = (r"port +dpdk +net_af_xdp", r"kept by +ptp4l", r"runs [\d.]+ m?s after the kill", r"died at ",
         r"without --cut-off: [1-9]|--cut-off is not available", r"with --cut-off: 0\.|--cut-off is not available",
         r"alice .*runs out of memory", r"bob leads [\d.]+ s after",
         r"clock of node 3 is .* ms ahead|node 3 widens its bound by itself",
         r"moved from node", r"Locks lost: 0 of 12", r"3 nodes with [1-9]\d+ rules.* [1-9]\d* datagrams", r"^== Done")


def processes_of(folder):
    for environment in pathlib.Path("/proc").glob("[0-9]*/environ"):
        with contextlib.suppress(OSError):
            if folder.encode() in environment.read_bytes():
                yield environment.with_name("cmdline").read_text()


def control_groups():
    return set(run(["find", "/sys/fs/cgroup", "-ignore_readdir_race", "-name", "driftlock-appliance-*"],
                   check=False).split())


def main():
    top, build = sys.argv[1:]
    need_namespaces()
    groups = control_groups()
    with tempfile.TemporaryDirectory() as folder:
        with Process([f"{top}/tools/quickstart", "--appliance", "--once", "--build", build],
                     environment={"TMPDIR": folder}) as quickstart:
            page = quickstart.wait_for(r"Status page: (\S+)", 600)[1]
            assert '"node3"' in run(["curl", "-s", page + "api/state"])
            for line in SHOWN:
                quickstart.wait_for(line, 300)
            assert quickstart.wait() == 0, quickstart.output
        print(quickstart.output)
        left = [*pathlib.Path(folder).iterdir(), *processes_of(folder),
                *(each for each in control_groups() - groups if "appliance" in each)]
        assert not left and "10.213.78." not in run(["ip", "address"]), left


if __name__ == "__main__":
    main()
