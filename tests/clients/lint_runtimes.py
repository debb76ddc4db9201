"""ESLint and tsc over the Node.js client; Checkstyle and javac's warnings over the JVM's. usage: lint_runtimes.py"""
import tempfile

from runtimes import JAVA, JUNIT, NODE, NODE_LINTERS, QUICK_START
from toolchains import TOP, call

WORKER = TOP / "tests/clients/worker"

call("node", NODE_LINTERS / "eslint/bin/eslint.js", "--config", NODE / "eslint.config.js", "--max-warnings", 0,
     NODE, WORKER, *TOP.glob("tools/bench/interfaces/*.mjs"), cwd=TOP, NODE_PATH=NODE_LINTERS)
call("node", NODE_LINTERS / "typescript/bin/tsc", "--project", NODE, "--typeRoots", NODE_LINTERS / "@types")
call("checkstyle", "-c", JAVA / "checkstyle.xml", *JAVA.rglob("*.java"), WORKER / "Worker.java",
     TOP / "tools/bench/interfaces/Pairs.java", JAVA_ARGS=QUICK_START)
with tempfile.TemporaryDirectory() as classes:
    # JUnit's manifests name jars that Debian lacks: -path.
    call("javac", f"-J{QUICK_START}", "--release", 17, "-encoding", "UTF-8", "-Werror", "-Xlint:all,-path",
         "-Xdoclint:all,-missing", "-cp", JUNIT, "-d", classes, *JAVA.glob("src/**/*.java"))
