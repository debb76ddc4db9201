"""Adds libdriftlock to the package, if pip installs it from a whole checkout and the library builds on this machine.

The library renews leases while a long call keeps the interpreter's lock. Without it, the package is pure Python."""
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

import setuptools  # type: ignore[import]
from setuptools.command.build_py import build_py  # type: ignore[import]

TOP = pathlib.Path(__file__).resolve().parent.parent.parent
MAY_BUILD = (sys.platform == "linux" and os.environ.get("DRIFTLOCK_LIBRARY") != "none" and
             (TOP / "src/client/driftlock.h").exists() and all(map(shutil.which, ("meson", "ninja"))))


def build_library(target: pathlib.Path) -> None:
    # Meson is a Python program, and pip's isolation would hide its modules.
    environment = {name: value for name, value in os.environ.items() if name not in ("PYTHONPATH", "PYTHONNOUSERSITE")}
    with tempfile.TemporaryDirectory() as folder:
        parts = ["-Ddaemon=disabled", "-Dtests=disabled", "-Dbench=disabled"]
        subprocess.run(["meson", "setup", "--buildtype=release", *parts, folder, str(TOP)], check=True, env=environment)
        subprocess.run(["meson", "compile", "-C", folder, "hw/driftlock:shared_library"], check=True, env=environment)
        target.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(pathlib.Path(folder, "hw/libdriftlock.so"), target)


class BuildWithLibrary(build_py):
    def run(self) -> None:
        super().run()
        target = pathlib.Path(self.build_lib, "driftlock/lib/libdriftlock.so.1")
        target.unlink(missing_ok=True)
        if not MAY_BUILD:
            return
        try:
            build_library(target)
        except subprocess.CalledProcessError as error:
            print(f"libdriftlock did not build, so the client is pure Python: {error}", file=sys.stderr)


class Package(setuptools.Distribution):
    def has_ext_modules(self) -> bool:
        return MAY_BUILD


setuptools.setup(cmdclass={"build_py": BuildWithLibrary}, distclass=Package)
