"""The packages of the first release are installed, serve, and are upgraded.

They can be made on Debian 12 alone. Elsewhere FIRST_PACKAGES names a folder that has them.
"""
import os
import pathlib
import shutil

from fresh_root import SUITE, Root, Service, find_mirror, run

FIRST_RELEASE = "80076e9"
FIRST_TARGETS = ["src/node/driftlockd", "tools/driftlock/driftlock", "hw/libdriftlock.so.1.0.0",
                 "hw/libdriftlock_clock.so.1.0.0"]


def first_packages(top: pathlib.Path, folder: pathlib.Path) -> pathlib.Path:
    if "FIRST_PACKAGES" in os.environ:
        return pathlib.Path(os.environ["FIRST_PACKAGES"])
    assert SUITE == "bookworm", f"set FIRST_PACKAGES to a folder with the packages of {FIRST_RELEASE} for Debian 12"
    if not list(folder.glob("packages/*.deb")):
        folder.mkdir(exist_ok=True)
        run("sh", "-ec", 'git -C "$0" archive "$1" | tar -x -C "$2"', top, FIRST_RELEASE, folder)
        # Its tools/package asks for targets that Meson 1.0 does not have. Unoptimized is soon built.
        if not (folder / "build/build.ninja").exists():
            run("env", "CC=/usr/bin/gcc", "CXX=/usr/bin/g++",
                "meson", "setup", "--buildtype=plain", "-Dwerror=false", folder / "build", folder)
        run("ninja", "-C", folder / "build", *FIRST_TARGETS)
        # dpkg-shlibdeps must find Debian's C++ runtime, even if the loader prefers another compiler's.
        multiarch = run("/usr/bin/gcc", "-print-multiarch").strip()
        run("env", f"LD_LIBRARY_PATH=/lib/{multiarch}:/usr/lib/{multiarch}",
            folder / "tools/package", "--build", folder / "build", "--output", folder / "packages")
    return folder / "packages"


def token_of_a_run(root: Root) -> int:
    service = Service(root)
    service.hears("READY=1")
    token = run(*root.inside("driftlock", "run", "job", "--", "printenv", "DRIFTLOCK_TOKEN")).split()[-1]
    assert "released: ok" in run(*root.inside("/packages/hold", "127.0.0.1:4780", "/etc/driftlock/client.key", "c"))
    service.stop()
    return int(token)


def check_first_release(root: Root, first: pathlib.Path, newer: list[str]) -> None:
    if SUITE != "bookworm":  # its libraries, as on a machine that was upgraded from there
        (root.path / "etc/apt/sources.list.d/first.list").write_text(f"deb {find_mirror()} bookworm main\n")
        root.call("apt-get", "update")
    shutil.copytree(first, root.path / "packages/first", ignore=shutil.ignore_patterns("*dbgsym*"))
    root.install(*(f"/packages/first/{name}" for name in os.listdir(root.path / "packages/first")))
    keys = root.read("/etc/driftlock/keys.toml")
    root.call("cc", "/packages/source/docs/examples/hold.c", "-ldriftlock", "-o", "/packages/hold")
    before = token_of_a_run(root)
    root.install(*newer)
    after = token_of_a_run(root)
    assert root.read("/etc/driftlock/keys.toml") == keys and after > before
    print(f"upgraded from {FIRST_RELEASE}: token {before}, then {after}", flush=True)
