"""One program in five languages, built outside the checkout: each takes a lock that the others wait for."""
import contextlib
import json

from fresh_root import Root, Service, lend_micromamba, run
from netns import Talker
from harness import until

LANGUAGES = ["c", "cpp", "python", "go", "rust"]
TOOLS = ["git", "cargo", "python3-pip", "python3-setuptools", "python3-wheel", "golang-go",
         "golang-golang-x-crypto-dev", "golang-github-minio-highwayhash-dev", "golang-github-burntsushi-toml-dev"]


def claimants(root: Root) -> int:
    locks = json.loads(run(*root.inside("driftlock", "--json", "holders")))["locks"]
    return sum(len(lock["holders"]) + lock["waiters"] for lock in locks)


def check_programs(root: Root, origin: str, units: str = "/lib") -> None:
    lend_micromamba(root.path)
    root.call("/packages/source/tools/install", "client")
    root.call("/packages/source/tools/dependencies/install-toolchain", "cmake", *(["go"] if origin == "git" else []))
    root.install(*TOOLS)
    root.call("/packages/source/tests/package/build_programs.sh", origin, "/packages/source", f"/packages/{origin}")
    service = Service(root, units=units)
    service.hears("READY=1")
    with contextlib.ExitStack() as stack:
        programs, tokens = [], []
        for language in LANGUAGES:
            programs.append(stack.enter_context(Talker(root.inside(f"/packages/{origin}/bin/{language}"))))
            until(f"{language} holds or waits", lambda: claimants(root) == len(programs))
        while programs:
            holder = programs.pop(0)
            tokens.append(int(holder.wait_for(r"token (\d+)")[1]))
            assert not any(waiter.output for waiter in programs), "two hold it"
            holder.say("")
        until("the last has released it", lambda: claimants(root) == 0)
    assert tokens == sorted(set(tokens)), tokens
    print(f"from {origin}, in turn:", dict(zip(LANGUAGES, tokens)), flush=True)
    service.stop()
