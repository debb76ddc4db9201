"""The clients for Node.js and the JVM as their tests run them. `work` is the folder tests/clients of a build."""
import functools
import os
import pathlib
import shutil
import sys

from toolchains import TOP, call

JAVA = TOP / "tools/java"
NODE = TOP / "tools/node"
NODE_LINTERS = pathlib.Path("/usr/local/lib/driftlock-test/node/node_modules")
JUNIT = ":".join(f"/usr/share/java/{name}.jar" for name in (
    "junit-jupiter-api", "junit-jupiter-engine", "junit-platform-commons", "junit-platform-console",
    "junit-platform-engine", "junit-platform-launcher", "junit-platform-reporting", "apiguardian-api", "opentest4j",
    "open-test-reporting-events", "open-test-reporting-schema", "picocli"))
QUICK_START = "-XX:TieredStopAtLevel=1"


def node(work: pathlib.Path) -> list[object]:
    return ["env", f"DRIFTLOCK_NATIVE={work.parents[1]}/tools/portable", "node"]


@functools.cache
def packed(work: pathlib.Path, kind: str) -> pathlib.Path:
    """The jar or the npm tarball, in a folder of this test's own."""
    folder = work / f"{kind}_{pathlib.Path(sys.argv[0]).stem}"
    shutil.rmtree(folder, ignore_errors=True)
    call(TOP / f"tools/portable/pack-{kind}", work.parents[1], folder)
    return next(folder.glob("*.jar" if kind == "jar" else "*.tgz"))


@functools.cache
def java(work: pathlib.Path) -> list[object]:
    """JAVA names another runtime than the one on the PATH."""
    jar = packed(work, "jar")
    call("javac", f"-J{QUICK_START}", "--release", 17, "-encoding", "UTF-8", "-cp", f"{jar}:{JUNIT}",
         "-d", jar.parent / "tests", *JAVA.glob("src/test/java/driftlock/*.java"))
    return [os.environ.get("JAVA", "java"), QUICK_START, "-cp", f"{jar}:{jar.parent}/tests:{JUNIT}"]


def holder(work: pathlib.Path, client: str, *options: str) -> list[object]:
    if client == "node":
        return [*node(work), *options, NODE / "test/holder.mjs"]
    return [*java(work), *options, "driftlock.Holder"]


OWN_TESTS_RULES = "60: hold_max_ms=3600000"  # the node of own_tests() needs these


def own_tests(work: pathlib.Path, client: str, *options: str) -> str:
    os.environ["PATH"] += f":{work.parents[1]}/tools/driftlock"  # the tests of a private node run the command
    if client == "node":
        return call("timeout", 400, *node(work), NODE / "test/locks.test.mjs")
    said = call(*java(work), "-Xcheck:jni", *options, "org.junit.platform.console.ConsoleLauncher",
                "--fail-if-no-tests", "--disable-ansi-colors", "--select-package", "driftlock")
    assert "in native method" not in said, said
    return said
