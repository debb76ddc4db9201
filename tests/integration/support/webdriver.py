"""A small WebDriver client (W3C WebDriver, JSON over HTTP) for Debian's chromedriver and Chromium.
Both run in the namespace that is given, so that nothing they ask for leaves it.
"""

import base64
import json
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile

from netns import curl, skip

CHROMIUM = "/usr/bin/chromium"
CHROMEDRIVER = "/usr/bin/chromedriver"
PORT = 9515
FLAGS = ["--headless", "--no-sandbox", "--disable-gpu", "--disable-quic", "--no-first-run",
         "--disable-background-networking", "--disable-component-update", "--disable-sync",
         "--disable-dev-shm-usage", "--hide-scrollbars", "--window-size=1280,1500"]


def need_chromium():
    for program in (CHROMIUM, CHROMEDRIVER):
        if not pathlib.Path(program).exists():
            skip(f"no {program}: apt-get install chromium chromium-driver")


class Browser:
    """Chromium in `namespace`, which has its loopback interface up. None: in the test's own network namespace."""

    def __init__(self, namespace):
        self._namespace = namespace
        self._driver = None
        self._session = None

    def __enter__(self):
        self._folder = tempfile.mkdtemp(prefix="driftlock-chromium.")
        # A group of its own: chromedriver's children are ended with it.
        inside = ["ip", "netns", "exec", self._namespace.name] if self._namespace else []
        self._driver = subprocess.Popen(
            [*inside, CHROMEDRIVER, f"--port={PORT}", "--allowed-ips=127.0.0.1"],
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, start_new_session=True)
        try:
            return self._begin()
        except BaseException:
            self.__exit__()
            raise

    def _begin(self):
        curl(f"http://127.0.0.1:{PORT}/status", self._namespace, "--retry-connrefused", "--retry", "5", timeout_s=40)
        options = {"binary": CHROMIUM, "args": [*FLAGS, f"--user-data-dir={self._folder}"]}
        self._session = self._ask("POST", "/session", {
            "capabilities": {"alwaysMatch": {"browserName": "chrome",
                                             "goog:chromeOptions": options,
                                             "goog:loggingPrefs": {"browser": "ALL"}}}})["sessionId"]
        return self

    def __exit__(self, *_):
        try:
            if self._session:
                self._ask("DELETE", f"/session/{self._session}")
        finally:
            os.killpg(self._driver.pid, signal.SIGKILL)
            self._driver.wait()
            shutil.rmtree(self._folder, ignore_errors=True)

    def _ask(self, method, path, body=None):
        content = [] if body is None else ["-H", "Content-Type: application/json", "-d", json.dumps(body)]
        answer = curl(f"http://127.0.0.1:{PORT}{path}", self._namespace, "-X", method, *content, timeout_s=120)
        return json.loads(answer)["value"]

    def open(self, url):
        self._ask("POST", f"/session/{self._session}/url", {"url": url})

    def script(self, text):
        """The value that the body of a function, run in the page, returns."""
        return self._ask("POST", f"/session/{self._session}/execute/sync",
                         {"script": text, "args": []})

    def press(self, key: str) -> None:
        """A character, or one of WebDriver's codes for other keys."""
        strokes = [{"type": "keyDown", "value": key}, {"type": "keyUp", "value": key}]
        self._ask("POST", f"/session/{self._session}/actions",
                  {"actions": [{"type": "key", "id": "keyboard", "actions": strokes}]})

    def resize(self, width, height):
        self._ask("POST", f"/session/{self._session}/window/rect", {"width": width, "height": height})

    def emulate(self, width: int, height: int, scheme: str) -> None:
        """A screen of that size, which may be narrower than a window can be, `light` or `dark`."""
        screen = {"width": width, "height": height, "deviceScaleFactor": 1, "mobile": False}
        media = {"features": [{"name": "prefers-color-scheme", "value": scheme}]}
        for command, values in (("setDeviceMetricsOverride", screen), ("setEmulatedMedia", media)):
            self._ask("POST", f"/session/{self._session}/goog/cdp/execute",
                      {"cmd": f"Emulation.{command}", "params": values})

    def show_whole_page(self):
        """Makes the window as high as the page is."""
        missing = self.script("return document.documentElement.scrollHeight - window.innerHeight")
        window = self._ask("GET", f"/session/{self._session}/window/rect")
        self._ask("POST", f"/session/{self._session}/window/rect",
                  {**window, "height": window["height"] + max(0, missing)})

    def complaints(self):
        """What the page wrote to its console, warnings and errors."""
        lines = self._ask("POST", f"/session/{self._session}/se/log", {"type": "browser"})
        return [line["message"] for line in lines if line["level"] in ("WARNING", "SEVERE")]

    def screenshot(self, path):
        image = self._ask("GET", f"/session/{self._session}/screenshot")
        pathlib.Path(path).write_bytes(base64.b64decode(image))
