"""The libraries in a release's jar, npm tarball and wheels, under the loaders of glibc 2.28 and musl.
usage: released_libraries.py TOP BUILD RELEASE PORTABLE"""
import os
import pathlib
import platform
import re
import shutil
import sys
import tempfile

from fresh_root import run

CPU = platform.machine()
NODE_PROGRAM = """import { locks } from "driftlock";
locks.request("job", (lock) => console.log(`token ${lock.token}`));"""


def check_symbols(library: pathlib.Path, name: str) -> None:
    said = run("readelf", "--dynamic", "--version-info", "--wide", library)
    needed = re.findall(r"\(NEEDED\).*\[(.*)\]", said)
    highest = max(map(int, re.findall(r"Name: GLIBC_2\.(\d+)", said)), default=0)
    assert highest <= 28 and (highest == 0) == ("musl" in name), said
    assert not re.search(r"GLIBCXX|CXXABI|GCC_|c\+\+|libgcc", said), said
    print(f"{name}: {f'GLIBC_2.{highest}' if highest else 'no versions'}; needs", *needed)


def loaders(top: pathlib.Path, toolchain: pathlib.Path, work: pathlib.Path) -> dict[str, list[object]]:
    """For each C library, the command that runs hold.c. That loader sees no library of this machine."""
    old = toolchain / f"{CPU}-conda-linux-gnu/sysroot/lib64"
    compilers: dict[str, list[object]] = {
        "glibc": [toolchain / f"bin/{CPU}-conda-linux-gnu-gcc"],
        "musl": ["env", f"ZIG_GLOBAL_CACHE_DIR={toolchain}/cache", toolchain / "bin/zig", "cc", "-dynamic",
                 f"--target={CPU}-linux-musl"]}
    for libc, compiler in compilers.items():
        run(*compiler, "-O2", f"-I{top}/src/api", top / "docs/examples/hold.c", "-o", work / libc,
            toolchain.parent / libc / "tools/portable/libdriftlock.so.1")
    return {"glibc": [old / "ld-2.28.so", "--inhibit-cache", "--inhibit-rpath", "", "--library-path", f".:{old}"],
            "musl": [f"/lib/ld-musl-{CPU}.so.1", "--library-path", "."]}


def check_runtimes(top: pathlib.Path, release: pathlib.Path, work: pathlib.Path, with_node: list[object]) -> None:
    (work / "main.mjs").write_text(NODE_PROGRAM)
    run("npm", "install", "--offline", "--no-audit", "--prefix", work, *release.glob("*.tgz"))
    bundle = ["esbuild", "main.mjs", "--bundle", "--platform=node"]
    run(*bundle, "--outfile=out/whole.cjs", cwd=work)
    assert "--external:driftlock" in run(*with_node, "node", work / "out/whole.cjs", check=False)
    for form, file in (("cjs", "out/main.cjs"), ("esm", "out/main.mjs")):
        run(*bundle, "--external:driftlock", f"--format={form}", f"--outfile={file}", cwd=work)
        assert "token " in run(*with_node, "node", work / file)
    (work / "First.java").write_text((top / "docs/java.md").read_text().split("```java\n")[1].split("```")[0])
    jars = release.glob("driftlock-[0-9]*[0-9].jar")
    print("Java:", run(*with_node, "java", "-cp", *jars, work / "First.java"), end="")


def check_released_libraries(top: pathlib.Path, build: pathlib.Path, release: pathlib.Path,
                             portable: pathlib.Path) -> None:
    with_node: list[object] = ["env", f"PATH={build}/src/node:{os.environ['PATH']}",
                               build / "tools/driftlock/driftlock", "dev", "--"]
    with tempfile.TemporaryDirectory() as folder:
        work = pathlib.Path(folder)
        for ending in ("driftlock-[0-9]*[0-9].jar", "tgz", f"manylinux_2_28_{CPU}.whl", f"musllinux_1_2_{CPU}.whl"):
            [archive] = release.glob(f"*{ending}")
            shutil.unpack_archive(archive, work / archive.name, "gztar" if ending == "tgz" else "zip")
        loader = loaders(top, portable / "toolchain", work)
        places = sorted(each.parent for each in work.rglob("libdriftlock.so.1"))
        assert len(places) == 6, places
        for place in places:
            for library in place.glob("*driftlock*"):
                check_symbols(library, str(library.relative_to(work)))
            libc = "musl" if "musl" in str(place.relative_to(work)) else "glibc"
            jni = " ".join(map(str, place.glob("*_jni.so")))
            said = run(*with_node, "sh", "-c", 'LD_PRELOAD=$0 "$@" "$DRIFTLOCK_SERVER" "$DRIFTLOCK_KEY_FILE" job',
                       jni, *loader[libc], work / libc, cwd=place)
            assert "released: ok" in said and "preload" not in said, said
            print(f"  a lock was taken under {pathlib.Path(str(loader[libc][0])).name}", flush=True)
        check_runtimes(top, release, work, with_node)


if __name__ == "__main__":
    check_released_libraries(*(pathlib.Path(each).resolve() for each in sys.argv[1:]))
