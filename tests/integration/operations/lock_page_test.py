"""The status page's view of one lock, and what an operator needs of the other tables. In a real Chromium, at a cluster.

usage: lock_page_test.py DRIFTLOCKD DRIFTLOCK     (PICTURES=FOLDER keeps pictures of the view)
"""

import os
import pathlib
import signal
import threading
import types

from harness import until
from service import Service, driftlock, run_cases
from webdriver import Browser, need_chromium

URL = "http://127.0.0.1:9478/"
SERVERS = "127.0.0.1:4780,127.0.0.2:4780,127.0.0.3:4780"
TAB, ENTER = "\ue004", "\ue007"


def text_of(browser, selector):
    return browser.script(f"return document.querySelector({selector!r}).innerText")


def shows(browser, selector, *parts):
    until(lambda: (parts, text_of(browser, selector)),
          lambda: all(part in text_of(browser, selector) for part in parts))


def open_page(service: Service, address=""):
    need_chromium()
    browser = service.enter_context(Browser(None))
    browser.open(URL + address)
    return browser


def wait_in_background(client, name):
    def wait():
        try:
            client.lock(name, wait=300)
        except driftlock.DriftlockError:
            pass  # the case has closed its client
    threading.Thread(target=wait, daemon=True).start()


def waiters_of(service: Service, name):
    return sum(lock["waiters"] for lock in service.ask(1, "holders", name)["locks"])


def a_lock_with_a_queue(service: Service):
    service.start_etcd()
    service.three_nodes()
    holder = service.client(SERVERS, description="release 41")
    holder.lock("deploy", wait=60).release()
    made = types.SimpleNamespace(lock=holder.lock("deploy", wait=60), holder=holder)
    holder.lock("deploy/docs", wait=60)
    assert service.command(1, "--description", "impatient", "run", "deploy", "--wait", "300ms", "--", "true")[0] == 124
    for place, name in enumerate(("hotfix", "release 42"), 1):
        wait_in_background(service.client(SERVERS, description=name), "deploy")
        until("it waits", lambda place=place: waiters_of(service, "deploy") == place)
    return made


def case_the_view_of_one_lock(service: Service) -> None:
    made = a_lock_with_a_queue(service)
    token = str(made.lock.token)
    browser = open_page(service)
    shows(browser, "#hot", "0:deploy", "hotfix")
    for _ in range(30):
        if browser.script("return document.activeElement.text") != "0:deploy":
            browser.press(TAB)
    browser.press(ENTER)
    shows(browser, "#lock-holders", "release 41", token)
    shows(browser, "#history", "released", "impatient", "timed out")
    queue = text_of(browser, "#lock-queue")
    assert queue.index("hotfix") < queue.index("release 42") and "docs" not in text_of(browser, "#history")
    assert browser.script("return document.activeElement.id") == "lock-name"

    browser.press(TAB)
    browser.script("getSelection().selectAllChildren(document.querySelector('#lock-holders td.token'))")
    before = text_of(browser, "#lock-queue")
    until("the page is updated", lambda: text_of(browser, "#lock-queue") != before)
    assert browser.script("return [String(getSelection()), document.activeElement.id]") == [token, "back"]
    browser.script("getSelection().removeAllRanges()")

    address = browser.script("return location.href")
    browser.open("about:blank")
    browser.open(address)
    for name, width, height in ("lock-view", 1280, 900), ("lock-view-phone", 390, 1100):
        browser.emulate(width, height, "light")
        shows(browser, "#lock-holders", token)
        shows(browser, "#history", token, "released")
        assert browser.script("return [...document.querySelectorAll('#lock td, #history td')].every("
                              "cell => cell.getBoundingClientRect().right <= innerWidth)")
        if "PICTURES" in os.environ:
            browser.screenshot(pathlib.Path(os.environ["PICTURES"]) / f"{name}.png")
    assert browser.complaints() == []


def case_the_address_has_the_whole_search(service: Service) -> None:
    service.start()
    locks = [service.client(namespace=space).lock("deploy", wait=60) for space in (0, 7)]
    browser = open_page(service, "#q=7:deploy")
    shows(browser, "#holders", str(locks[1].token))
    assert str(locks[0].token) not in text_of(browser, "#holders")
    browser.open(URL + "#namespace=7&at=2020-01-01T03:12Z")
    until("the history is of that minute", lambda: "deploy" not in text_of(browser, "#history"))
    browser.script("document.getElementById('word').dispatchEvent(new Event('input', {bubbles: true}))")
    assert browser.script("return location.hash") == "#namespace=7&at=2020-01-01T03%3A12Z"


def case_nothing_is_left_out_silently(service: Service) -> None:
    service.start()
    holder, waiter = service.client(), service.client()
    for name in [*(f"warm/{number}" for number in range(70)), "hottest"]:
        holder.lock(name, wait=60)
        wait_in_background(waiter, name)
    wait_in_background(service.client(), "hottest")
    for _ in range(60):
        service.client().lock("schema", mode="shared")
    until("all wait", lambda: service.ask(1, "status")["waiters"] == 72)
    with service.site(1).crossed_clients():
        browser = open_page(service, "#q=schema")
        shows(browser, "#deadlocks", "Deadlock")
        assert "no problem" not in text_of(browser, "#badges")
    shows(browser, "#hot", "0:hottest", "Other locks have waiters too")
    shows(browser, "#holders", "There are more holds")


def case_a_frozen_node_is_not_called_healthy(service: Service) -> None:
    node = service.start()
    browser = open_page(service)
    shows(browser, "#badges", "ready")
    node.send_signal(signal.SIGSTOP)
    until("the page says so", lambda: text_of(browser, "#badges").strip() == "no answer")
    node.send_signal(signal.SIGCONT)
    shows(browser, "#badges", "ready")


if __name__ == "__main__":
    run_cases(globals())
