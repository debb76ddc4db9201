#!/usr/bin/env python3
"""The status page in a real Chromium: it shows clock, traffic, holders and a queue that are there,
follows them as they change, says so when the node ends, loads nothing from elsewhere, and cannot be
written to.

usage: page_test.py DRIFTLOCKD DRIFTLOCK [SCREENSHOTS]   (a folder for light.png)
"""

import contextlib
import pathlib
import re
import socket
import sys
import tempfile

from netns import Namespace, need_namespaces, run
from harness import Site, key_entry, until
from webdriver import Browser, need_chromium

URL = "http://127.0.0.1:9478"


def text_of(browser, selector):
    return browser.script(f"return document.querySelector({selector!r}).innerText")


def check_shows(browser, site, screenshots):
    held = site.client("lock", "orders")
    waiter = site.client("lock", "orders")
    with held, waiter:
        until("a holder is shown", lambda: "0:orders" in text_of(browser, "#holders"))
        until("a waiter is shown", lambda: "0:orders" in text_of(browser, "#hot"))
        assert "test (" in text_of(browser, "#hot"), text_of(browser, "#hot")
        until("the client is shown", lambda: "\ntest\t" in text_of(browser, "#clients"))
        assert "no problem" in text_of(browser, "#badges") and "hard bound" not in text_of(browser, "main")
        browser.script("document.querySelector('summary').click()")
        until("the clocks are shown", lambda: "1 (this)" in text_of(browser, "#clocks"))
        assert "SYNC" in text_of(browser, "#badges")
        assert "test-node" in text_of(browser, "h1")
        assert "hard bound" in text_of(browser, "#clock-facts")
        until("the plots have lines", lambda: browser.script(
            "return document.querySelectorAll('#traffic-plot path').length") == 4)
        bands = browser.script(
            "return [...document.querySelectorAll('#clock-plot path')].map(p => p.getAttribute('d'))")
        assert len(bands) == 2 and all(band.endswith("Z") for band in bands), bands
        if screenshots:
            browser.screenshot(pathlib.Path(screenshots) / "light.png")
        check_phone(browser, screenshots)
    until("the queue is seen to end", lambda: "Nobody waits" in text_of(browser, "#hot"))
    until("the holds are counted", lambda: re.search(r"\n0\t.*\t[12]\t≤ .*\t≤ ", text_of(browser, "#times")))


def check_prediction(browser, site):
    with contextlib.ExitStack() as crowd:
        for _ in range(8):
            crowd.enter_context(site.client("lock", "crowded"))
        until("rising contention", lambda: "contention is rising" in site.call("holders", "crowded"))
        until("the page shows it", lambda: re.search(r"0:crowded.*rising", text_of(browser, "#hot")))
        opinion = r"([-+\d.e]+|learning)"
        until("each detector", lambda: re.search(f"forest {opinion}, svm {opinion}, trend ", site.call("clients")))
        until("the page shows them", lambda: re.search(f"(\t{opinion}){{4}}", text_of(browser, "#scores")))


def type_into(browser, field, text):
    browser.script(f"const field = document.getElementById({field!r}); field.value = {text!r};"
                   "field.dispatchEvent(new Event('input', {bubbles: true}))")


def check_search_and_history(browser, site):
    with site.client("lock", "gpj.\u202eexe\t") as disguised:
        disguised.wait_for("token")
        until("a name shows its escapes", lambda: r"0:gpj.\u202eexe\x09" in text_of(browser, "#holders"))
    markup = "<img src=x>&q=#"
    with site.client("--description", "<b>nightly</b>", "lock", markup) as odd, site.client("lock", "plain") as plain:
        token = odd.wait_for(r"token (\d+)")[1]
        plain.wait_for("token")
        for word, found in (("<b>night", (True, False)), (socket.gethostname(), (True, True)), ("lain", (False, True)),
                            ("test", (True, True)), ("no such word", (False, False))):
            type_into(browser, "word", word)
            for table in "#holders", "#history":
                until(f"{table} has {found} for {word}", lambda table=table, found=found: (
                    markup in (text := text_of(browser, table)), "0:plain" in text) == found)
        site.call("force-release", "--now", markup)
        type_into(browser, "word", "")
        until("the end is shown", lambda: re.search(token + r".*\tforced", text_of(browser, "#history")))
        assert browser.script("return document.querySelectorAll('main img, main b').length") == 0
        browser.script("[...document.querySelectorAll('#history a')].find(a => a.text.includes('img')).click()")
        until("a link opens the lock", lambda: "0:plain" not in (text := text_of(browser, "#history")) and token in text)
        began = re.search(r"(\S+) (\S+)\.\d+\t0:<img", text_of(browser, "#history"))
        type_into(browser, "at", "2020-01-01T03:12")
        until("only a gap", lambda: token not in (text := text_of(browser, "#history")) and "\tgap" in text)
        type_into(browser, "at", f"{began[1]}T{began[2]}")
        until("the hold of that second", lambda: token in text_of(browser, "#history"))


def check_teams(browser, site):
    """One namespace can be chosen, a long name leaves room for its holder, and a refused client gets a banner."""
    with site.client("-n", 10, "lock", "x" * 64) as long_name, site.client("lock", "short") as short:
        long_name.wait_for("token")
        short.wait_for("token")
        type_into(browser, "at", "")
        type_into(browser, "word", "")
        type_into(browser, "namespace", "10")
        until("one namespace", lambda: "10:xxx" in (text := text_of(browser, "#holders")) and "short" not in text)
        for width in 390, 1280:
            browser.resize(width, 1500)
            until("the holder has room", lambda: browser.script(
                "return document.querySelector('#holders td.who').offsetWidth / innerWidth") > 0.2)
    until("its holds have a row", lambda: re.search(r"\n10\t0\t\t\t1\t≤ ", text_of(browser, "#times")))
    (wrong := site.folder / "wrong.toml").write_text(key_entry(key="5a" * 32))
    wrong.chmod(0o600)
    site.call("--key-file", wrong, "--timeout", "500ms", "ping", code=3)
    until("a banner", lambda: "test (id 1) at 127.0.0.1" in text_of(browser, "#problems"))
    assert "1 warning" in text_of(browser, "#badges")


def check_phone(browser, screenshots):
    """390 pixels wide: who holds the lock that somebody waits for is on the screen."""
    browser.resize(390, 844)
    until("the window is narrow", lambda: browser.script("return innerWidth") <= 500)
    place = browser.script("const box = document.querySelector('#hot td.who').getBoundingClientRect();"
                           "return [box.left, box.right, innerWidth, box.bottom, innerHeight]")
    if screenshots:
        browser.screenshot(pathlib.Path(screenshots) / "phone.png")
    assert 0 <= place[0] and place[1] <= place[2] and place[3] <= place[4], place
    browser.resize(1280, 1500)


def check_proxy(site):
    """Under any path: one that a proxy passes on, and one that it takes away and names."""
    for path, part in (("/ops/locks/", "driftlock"), ("/ops/locks/page/page.js", "fetch"),
                       ("/ops/locks/api/state", "unix_ms"), ("/ops/locks/readyz", "ready")):
        assert part in run(["curl", "-s", URL + path], site.namespace), path
    page = run(["curl", "-s", "-H", "X-Forwarded-Prefix: /ops", URL + "/"], site.namespace)
    assert '<base href="/ops/">' in page, page
    page = run(["curl", "-s", "-H", 'X-Forwarded-Prefix: "><script>', URL + "/"], site.namespace)
    assert "<base" not in page, page


def check_clock_loss(browser, site):
    site.ask("rehearse", unreadable=True)
    until("HOLDOVER is shown", lambda: "HOLDOVER" in text_of(browser, "#badges"), 60)
    until("the remedy is shown", lambda: "time daemon" in text_of(browser, "#problems"))
    site.ask("rehearse", unreadable=False)
    until("SYNC is shown again", lambda: "SYNC" in text_of(browser, "#badges"), 60)


def check_reads_only(site):
    for path, method in (("/", "POST"), ("/api/state", "DELETE"), ("/../etc/passwd", "GET"),
                         ("/page/none.js", "GET")):
        code = run(["curl", "--path-as-is", "-s", "-o", "/dev/null", "-w", "%{http_code}", "-X", method,
                    URL + path], site.namespace)
        assert code in ("400", "404"), (path, method, code)
    headers = run(["curl", "-s", "-D", "-", "-o", "/dev/null", URL + "/"], site.namespace)
    assert "default-src 'self'" in headers, headers


def main():
    driftlockd, driftlock = sys.argv[1:3]
    screenshots = sys.argv[3] if len(sys.argv) > 3 else None
    need_namespaces()
    need_chromium()
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="driftlock-page."))
        namespace = stack.enter_context(Namespace("page"))
        site = Site(folder, namespace, driftlockd, driftlock)
        key = pathlib.Path(folder) / "gossip.key"
        key.touch(mode=0o600)
        key.write_text("c3" * 32)
        site.configure('[clock]\nsource = "simulated"\nholdover_after_ms = 1000\n'
                       '[gossip]\naddress = "127.0.0.1:4781"\npeers = "2@127.0.0.1:4791"\n'
                       f'key_file = "{key}"\n')
        daemon = stack.enter_context(site.daemon())
        daemon.wait_for("driftlockd ready")
        browser = stack.enter_context(Browser(namespace))
        browser.open(URL + "/")
        check_shows(browser, site, screenshots)
        check_prediction(browser, site)
        check_search_and_history(browser, site)
        check_teams(browser, site)
        check_clock_loss(browser, site)
        check_reads_only(site)
        check_proxy(site)
        complaints = browser.complaints()
        assert complaints == [], complaints
        outside = browser.script("return performance.getEntriesByType('resource')"
                                 f".map(e => e.name).filter(n => !n.startsWith('{URL}/'))")
        assert outside == [], outside
        daemon.stop()
        until("the page says that the node is silent",
              lambda: browser.script("return !document.getElementById('silence').hidden"))


if __name__ == "__main__":
    main()
