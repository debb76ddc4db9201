"""Builds libdriftlock into the package on Linux, unless DRIFTLOCK_LIBRARY=none chooses pure Python."""
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

import setuptools  # type: ignore[import]
from setuptools.command.build_py import build_py  # type: ignore[import]

TOP = pathlib.Path(__file__).resolve().parent.parent.parent
NEEDS_LIBRARY = sys.platform == "linux" and os.environ.get("DRIFTLOCK_LIBRARY") != "none"
TOOLCHAIN = "/usr/local/lib/driftlock-toolchain/bin"  # where tools/install puts a compiler that the system lacks
REMEDIES = ("Install a release's wheel for Linux, which contains it, or first run `sudo ./tools/install client` in a "
            "whole checkout. Or choose pure Python: set DRIFTLOCK_LIBRARY=none now, and when the program runs")


def build_library(target: pathlib.Path) -> None:
    # Meson is a Python program, and pip's isolation would hide its modules.
    environment = {name: value for name, value in os.environ.items() if name not in ("PYTHONPATH", "PYTHONNOUSERSITE")}
    environment["PATH"] = f"{TOOLCHAIN}:{environment.get('PATH', os.defpath)}"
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
        if not NEEDS_LIBRARY:
            return
        try:
            build_library(target)
        except (OSError, subprocess.CalledProcessError) as error:
            raise SystemExit(f"libdriftlock does not build: {error}. {REMEDIES}") from None


class Package(setuptools.Distribution):
    def has_ext_modules(self) -> bool:
        return NEEDS_LIBRARY


setuptools.setup(cmdclass={"build_py": BuildWithLibrary}, distclass=Package)
