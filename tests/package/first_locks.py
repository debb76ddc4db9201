"""The README's first locks, by a user without root who has only a release's files."""
import re
import shutil

from fresh_root import Root, lend_micromamba, run
from netns import Process

HOME = "/packages/newcomer"
RUNTIMES = ["default-jdk-headless", "golang-go", "golang-golang-x-crypto-dev",
            "golang-github-minio-highwayhash-dev", "golang-github-burntsushi-toml-dev"]
PROGRAMS = {"first.py": ("README.md", "python"), "First.java": ("docs/java.md", "java"),
            "first.mjs": ("docs/node.md", "js")}


def as_newcomer(root: Root, line: str) -> list[str]:
    return root.inside("setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", "env", "-i", f"HOME={HOME}",
                       "PATH=/usr/bin:/bin:/usr/local/lib/driftlock-toolchain/bin", "sh", "-c",
                       f"cd && {line} </dev/null")


def furnish_home(root: Root) -> None:
    source, release, home = (root.path / each for each in ("packages/source", "packages/release", HOME[1:]))
    home.mkdir()
    for name, (page, language) in PROGRAMS.items():
        (home / name).write_text((source / page).read_text().split(f"```{language}\n")[1].split("```")[0])
    shutil.copy(source / "docs/examples/turn/turn.go", home)
    shutil.copy(*release.glob("driftlock-[0-9]*[0-9].jar"), home)
    # The root has no Node.js yet, so this machine's npm unpacks the tarball.
    run("npm", "install", "--offline", "--no-audit", "--prefix", home, *release.glob("*.tgz"))
    run("chown", "-R", "65534:65534", home)


def check_first_locks(root: Root) -> None:
    furnish_home(root)
    lines = re.findall(r"^\| \[?(?:Python|Go|Java|Node\.js)\b.* \| `(.*)` \|$",
                       root.read("/packages/source/docs/install.md"), re.M)
    assert len(lines) == 4, lines
    with Process(as_newcomer(root, "exec driftlock dev")) as dev:
        pasted = dev.wait_for(r"  (\. .*)\n")[1]
        assert run(*as_newcomer(root, pasted)) == "it works\n"
        print(f"driftlock dev; {pasted}: it works", flush=True)
        root.install(*RUNTIMES)
        lend_micromamba(root.path)
        root.call("/packages/source/tools/dependencies/install-toolchain", "nodejs")
        for line in lines:
            said = run(*as_newcomer(root, f". ~/.driftlock-dev/env && {line}"))
            assert re.search(r"\d{13}", said), (line, said)
            print(f"{line}: {said.strip()}", flush=True)
        assert dev.stop() == 0, dev.output
