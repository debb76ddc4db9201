#!/usr/bin/env python3
"""Takes the pictures of the status page that the docs show: a node under load, the same with its clock in
holdover, and a node of a cluster that takes over from one that was killed. Two minutes.

usage: sudo page_pictures.py DRIFTLOCKD DRIFTLOCK LOCK_STORM CLUSTER_STORM FOLDER
"""

import contextlib
import pathlib
import signal
import sys
import tempfile
import time

from cluster_world import Cluster, argument_parser, need_etcd
from netns import Namespace, Process, need_namespaces
from harness import Site, until
from webdriver import Browser, need_chromium

URL = "http://127.0.0.1:9478/"
HELD = ("orders/2041", "invoices/close", "reports/nightly", "search/reindex")


def one_node(driftlockd, driftlock, lock_storm, folder):
    with contextlib.ExitStack() as stack:
        scratch = stack.enter_context(tempfile.TemporaryDirectory(prefix="driftlock-pictures."))
        namespace = stack.enter_context(Namespace("pictures"))
        site = Site(scratch, namespace, driftlockd, driftlock)
        site.configure('[clock]\nsource = "simulated"\nholdover_after_ms = 2000\n')
        stack.enter_context(site.daemon()).wait_for("driftlockd ready")
        for key in HELD:
            stack.enter_context(site.client("lock", key)).wait_for("token|held")
        for key in HELD[:2] * 2:
            stack.enter_context(site.client("lock", key))
        browser = stack.enter_context(Browser(namespace))
        browser.open(URL)
        time.sleep(5)
        storm = [lock_storm, site.server, pathlib.Path(scratch) / "keys.toml", 20, 10_000_000, 12, 1]
        with Process(storm, namespace) as load:
            time.sleep(20)
            assert load.running(), load.output
            browser.screenshot(folder / "status-page.png")
        browser.script("document.querySelector('summary').click()")
        site.ask("rehearse", unreadable=True)
        until("HOLDOVER", lambda: "HOLDOVER" in browser.script("return document.body.innerText"))
        time.sleep(20)
        browser.show_whole_page()
        browser.screenshot(folder / "status-page-holdover.png")


def failover(driftlockd, driftlock, cluster_storm, folder):
    arguments = argument_parser(sessions=4, locks=2).parse_args([driftlockd, driftlock, cluster_storm])
    with contextlib.ExitStack() as stack:
        # In memory: a disk that is slow to sync slows etcd, and so the failover.
        scratch = stack.enter_context(tempfile.TemporaryDirectory(prefix="driftlock-pictures.", dir="/dev/shm"))
        cluster = stack.enter_context(Cluster(arguments, scratch, settings={"metrics.address": URL[7:-1]}))
        cluster.wait_balanced((1, 2, 3))
        stack.enter_context(cluster.storm(workers=8))
        browser = stack.enter_context(Browser(cluster.namespaces[0]))
        browser.open(URL)
        time.sleep(15)
        cluster.nodes[3].send_signal(signal.SIGKILL)
        time.sleep(3)  # the page asks once a second
        browser.show_whole_page()
        browser.screenshot(folder / "status-page-failover.png")


def main():
    driftlockd, driftlock, lock_storm, cluster_storm, folder = sys.argv[1:6]
    need_namespaces()
    need_etcd()
    need_chromium()
    one_node(driftlockd, driftlock, lock_storm, pathlib.Path(folder))
    failover(driftlockd, driftlock, cluster_storm, pathlib.Path(folder))


if __name__ == "__main__":
    main()
