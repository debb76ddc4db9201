"""The client for Node.js or the JVM against real nodes. faults_test.py adds restarts and failovers.

usage: CLIENT=node|java WORK=DIR [JAVA=PROGRAM] runtimes_test.py DRIFTLOCKD DRIFTLOCK [CASE...]
"""
import os
import pathlib
import re
import shutil
import tempfile

import runtimes
from agent_test import LONG_TERM, count, findings
from faults_test import CLIENT, WORK, ask, point_at
from harness import until
from netns import Talker, run, skip
from service import Service, run_cases
from toolchains import TOP, call

HOLDS = re.compile(r"^holds nightly with token [1-9]\d*$", re.M)
IS_NODE = CLIENT == "node"


def start(service: Service, **changes: object) -> None:
    service.start(**changes)
    point_at(service)
    os.environ.update(npm_config_cache=str(service.folder / "npm"), npm_config_offline="true")


def start_holder(service: Service, *options: str) -> Talker:
    holder = service.enter_context(Talker([*runtimes.holder(WORK, CLIENT, *options), "job"]))
    assert ask(holder) == 1
    return holder


def first_program() -> str:
    return re.search(r"^```j\w+\n(.*?)^```", (TOP / f"docs/{CLIENT}.md").read_text(), re.M | re.S)[1]


def npm_project(service: Service, package: object) -> pathlib.Path:
    """Outside the checkout, and not in the service's folder, whose file system may be noexec."""
    project = pathlib.Path(service.enter_context(tempfile.TemporaryDirectory()))
    call("npm", "install", "--prefix", project, "--no-audit", package, cwd=project)
    (project / "first.mjs").write_text(first_program())
    return project


def case_first_program(service: Service) -> None:
    start(service)
    if IS_NODE:
        project = npm_project(service, runtimes.packed(WORK, "npm"))
        assert HOLDS.search(call("node", "first.mjs", cwd=project, LD_LIBRARY_PATH=""))
        assert call("node", "-p", 'typeof require("driftlock").locks.request', cwd=project) == "function\n"
        shutil.copy(runtimes.NODE / "test/typed.mts", project)
        call("node", runtimes.NODE_LINTERS / "typescript/bin/tsc", "--strict", "--skipLibCheck", "--target", "es2022",
             "--module", "node16", "typed.mts", cwd=project)
        assert call("node", "typed.mjs", cwd=project) == "true null\nfalse true\n"
    else:
        (service.folder / "First.java").write_text(first_program())
        jar = shutil.copy(runtimes.packed(WORK, "jar"), service.folder)
        assert HOLDS.search(call("java", runtimes.QUICK_START, "-cp", jar, "First.java", cwd=service.folder,
                                 LD_LIBRARY_PATH=""))


def case_on_another_system(service: Service) -> None:
    """The package loads, and its first call says what is supported."""
    if IS_NODE:
        said = run(["node", "-e", 'Object.defineProperty(process, "platform", {value: "darwin"});'
                    f'require("{runtimes.NODE}").locks.request("job", () => {{}}).catch(console.log)'])
    else:
        said = run(["java", runtimes.QUICK_START, "-Dos.name=Mac OS X", "-cp", runtimes.packed(WORK, "jar"),
                    service.write("First.java", first_program())], check=False)
    assert "runs only on Linux" in said, said


def case_own_tests(service: Service) -> None:
    """With these leases, a lock that leaks makes a test hang."""
    start(service, namespaces__rules=runtimes.OWN_TESTS_RULES, **LONG_TERM)
    print(runtimes.own_tests(WORK, CLIENT))


def case_from_git(service: Service) -> None:
    start(service)
    project = npm_project(service, f"git+file://{TOP}")
    assert HOLDS.search(call("node", "first.mjs", cwd=project, LD_LIBRARY_PATH=""))


def case_virtual_threads(service: Service) -> None:
    """On one carrier, which a pinned wait would block for ever."""
    if int(re.search(r"\d+", call(os.environ.get("JAVA", "java"), "--version"))[0]) < 21:
        skip("virtual threads need Java 21: name such a `java` in JAVA")
    start(service, namespaces__rules=runtimes.OWN_TESTS_RULES, **LONG_TERM)
    print(runtimes.own_tests(WORK, CLIENT, "-Dvirtual=true", "-Djdk.virtualThreadScheduler.maxPoolSize=1",
                             "-Djdk.virtualThreadScheduler.parallelism=1"))


def case_pause_of_twice_the_lease(service: Service) -> None:
    start(service, lease__term_default_ms=1500)
    holder = start_holder(service, *([] if IS_NODE else ["-XX:+UseSerialGC", "-Xmx6g"]))
    waiter = service.spawn(service.command_line(1, "lock", "job"))
    service.site(1).wait_for_a_waiter()
    assert ask(holder, "pause 3000") == 1
    print(holder.output)
    assert "locked" not in waiter.output
    assert ask(holder, "unlock") == 1
    waiter.wait_for("locked")


def case_step_down(service: Service) -> None:
    start(service, **LONG_TERM)
    service.start_agent()
    holder = start_holder(service)
    until("it is watched", lambda: count(service, "driftlock_sessions_with_agent") == 1)
    holder.say("lead")
    holder.wait_for("leads")
    service.spawn(service.command_line(1, "lock", "boss")).wait_for("locked", timeout_s=60)
    holder.wait_for("steps down")


def case_leak(service: Service) -> None:
    start(service, **LONG_TERM)
    service.start_agent()
    holder = start_holder(service, *(["--max-old-space-size=128"] if IS_NODE else ["-XX:+UseG1GC", "-Xmx128m"]))
    ask(holder, "leak")
    named = until("the leak is named", timeout_s=300, check=lambda: [
        each for each in findings(service) if each["cause"] == "reported"] or not holder.running())
    assert holder.running(), holder.output
    print(named)
    assert (named[0]["forecast"]["resource"], named[0]["locks"]) == ("heap", ["job"])
    holder.wait_for("heap out of memory|OutOfMemoryError", timeout_s=300)


if __name__ == "__main__":
    run_cases(globals())
