"""Runs worker.py without the modules and names that macOS or Windows lacks. usage: as_system.py darwin|win32"""
import importlib
import pathlib
import runpy
import sys

NOT_ON_MACOS = {"time": "CLOCK_BOOTTIME CLOCK_TAI", "os": "pidfd_open eventfd pipe2 sched_getaffinity getrandom",
                "socket": "MSG_NOSIGNAL SOCK_NONBLOCK SOCK_CLOEXEC", "select": "epoll"}
NOT_ON_WINDOWS = {"time": "clock_gettime clock_gettime_ns CLOCK_MONOTONIC CLOCK_MONOTONIC_RAW CLOCK_REALTIME",
                  "os": "geteuid getuid statvfs ST_RDONLY fork register_at_fork uname", "select": "poll",
                  "socket": "AF_UNIX SCM_RIGHTS MSG_DONTWAIT"}

# The standard library must still find the real system.
importlib.import_module("driftlock")
for loaded in [name for name in sys.modules if name.startswith("driftlock")]:
    del sys.modules[loaded]
socket = importlib.import_module("socket")
socket.socketpair.__defaults__ = socket.AF_UNIX, socket.SOCK_STREAM, 0
importlib.import_module("asyncio")

sys.platform = sys.argv[1]
for missing in [NOT_ON_MACOS] + [NOT_ON_WINDOWS] * (sys.platform == "win32"):
    for module, names in missing.items():
        for name in names.split():
            delattr(importlib.import_module(module), name)
if sys.platform == "win32":
    sys.modules.update(dict.fromkeys(["fcntl", "termios", "resource", "pwd", "grp"]))
runpy.run_path(str(pathlib.Path(__file__).with_name("worker.py")), run_name="__main__")
