#!/usr/bin/env python3
"""Runs the commands of the documentation, as a reader would type them: page by page, each in a shell of its
own, against real programs.

usage: commands_test.py TOP BUILD [PAGE...]

All of it happens in a copy of this machine that is thrown away: the root's files under an overlay in memory, a
network namespace, and processes that end with the shell. A command counts as good if it exits 0; `doctor`
and `setup` may also find something. Two comments mean something here:

    command    # ... until Ctrl-C      goes on beside the commands that follow, and is interrupted at the end
    <!-- untested 1 3: REASON -->      before a block: these commands of it are listed, and not run
"""

import pathlib
import re
import shlex
import signal
import subprocess
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "integration/support"))

from netns import Namespace, need_namespaces, run, skip  # noqa: E402

FENCE = re.compile(r"^( *)```(\S*)\n(.*?)^\1```$", re.M | re.S)
UNTESTED = re.compile(r"<!-- untested ([\d ]+): (.*) -->")
LANGUAGES = {"sh", "text", "toml", "python", "cpp", "c", "sql", "json", "js", "java"}
# On these the daemon is not installed yet.
FROM_SOURCE = {"README.md", "CONTRIBUTING.md", "docs/tutorial.md"}
PAGE_SECONDS = 900
FINDS_SOMETHING = re.compile(r"driftlock (doctor|setup)")

ROOT = """
set -e
mount --make-rprivate /
mount -t tmpfs none "$SANDBOX"
mkdir "$SANDBOX"/{upper,work,root}
mount -t overlay none -o "lowerdir=/,upperdir=$SANDBOX/upper,workdir=$SANDBOX/work" "$SANDBOX/root"
for each in proc sys dev; do mount --rbind "/$each" "$SANDBOX/root/$each"; done
mount -t proc none "$SANDBOX/root/proc"
mount -t tracefs none "$SANDBOX/root/sys/kernel/tracing" || true  # a newer bpftrace detaches through it
mount -t tmpfs none "$SANDBOX/root/run"
mkdir -p "$SANDBOX/root$TOP/build"
[ "$BUILD" = "$TOP/build" ] || mount --bind "$BUILD" "$SANDBOX/root$TOP/build"
exec chroot "$SANDBOX/root" bash "$SCRIPT"
"""

SHELL = r"""
set -m
GOES_ON='ready:|locked|Ctrl-C|watching|is free|listening on'   # what programs say that do not end by themselves
cd "$TOP"
export HOME=/reader
mkdir -p "$HOME"
cat >/usr/local/bin/sudo <<'END'
#!/bin/sh
exec "$@"
END
chmod +x /usr/local/bin/sudo
install_driftlock() {
  ln -s "$TOP"/build/src/node/driftlockd /usr/sbin/
  ln -s "$TOP"/build/tools/{driftlock/driftlock,sim/driftlock-sim} /usr/bin/
}
configure_driftlock() {
  mkdir -p /etc/driftlock /run/driftlock
  cp tools/packaging/etc/* /etc/driftlock
  printf '[clock]\nsource = "simulated"\n' >>/etc/driftlock/driftlockd.toml
  (umask 077 && driftlock keygen --name local 2>&1 >/etc/driftlock/keys.toml | grep -v 'add this')
  cp -p /etc/driftlock/keys.toml /etc/driftlock/client.key
}
fail() { printf 'FAILED: %s\n' "$*"; exit 1; }
running=()
good() { # LINE COMMAND MOST: run here, so that `cd` and `export` last
  printf '\n%s$ %s\n' "$1" "$2"
  eval "$2" </dev/null
  local code=$?
  [ $code -le "$3" ] || fail "line $1 exited $code"
}
beside() { # LINE COMMAND
  printf '\n%s$ %s &\n' "$1" "$2"
  local said=/tmp/said.$1
  eval "$2" </dev/null >"$said" 2>&1 &
  running+=("$! $1")
  until grep -Eqs "$GOES_ON" "$said"; do
    sleep 0.05
    kill -0 $! 2>/dev/null || { cat "$said"; fail "line $1 ended"; }
  done
}
interrupt_all() {
  local i
  for ((i = ${#running[@]} - 1; i >= 0; --i)); do
    set -- ${running[i]}
    until ! kill -INT -- "-$1" 2>/dev/null; do  # who is still starting may not hear the first
      for _ in {1..40}; do kill -0 "$1" 2>/dev/null || break; sleep 0.05; done
    done
    wait "$1"
    local code=$?
    [ $code = 0 ] || [ $code = 130 ] || { cat "/tmp/said.$2"; fail "line $2 exited $code at Ctrl-C"; }
  done
}
"""


def commands(text):
    """The commands of a block with their lines' offsets; those that go on over several lines in one piece."""
    pending, since = "", 0
    for number, line in enumerate(text.splitlines()):
        since = since if pending else number
        pending += line
        if pending.endswith("\\"):
            pending += "\n"
            continue
        try:
            shlex.split(pending, comments=True)
        except ValueError:  # a quotation goes on
            pending += "\n"
            continue
        if pending.strip():
            yield since, pending.strip()
        pending = ""
    assert not pending, f"a command without an end: {pending}"


def read_page(path):
    """What the page's shell is to do, and which commands are left out."""
    text = path.read_text(encoding="utf-8")
    steps, untested = [], []
    for indent, language, body in ((m[1], m[2], m) for m in FENCE.finditer(text)):
        first = text.count("\n", 0, body.start(3)) + 1
        assert language in LANGUAGES, f"{path}:{first - 1}: say what it is: one of {sorted(LANGUAGES)}"
        if language != "sh":
            continue
        before = text[:body.start()].rstrip().rpartition("\n\n")[2]
        reasons = {int(number): why for numbers, why in UNTESTED.findall(before) for number in numbers.split()}
        for number, (offset, command) in enumerate(commands(re.sub("^" + indent, "", body[3], flags=re.M)), 1):
            line = first + offset
            reason = reasons.get(number)
            if reason:
                untested.append(f"{path.name}:{line}: {command.split('#')[0].strip()}: {reason}")
            elif "until Ctrl-C" in command:
                steps.append(f"beside {line} {shlex.quote(command)}")
            else:
                most = 2 if FINDS_SOMETHING.search(command) else 0
                steps.append(f"good {line} {shlex.quote(command)} {most}")
    return steps, untested


def run_page(top, build, page, steps):
    with tempfile.TemporaryDirectory() as sandbox, tempfile.NamedTemporaryFile("w", suffix=".sh") as script, \
            Namespace("docs") as namespace:
        run(["ip", "link", "add", "eth0", "type", "veth", "peer", "name", "eth1"], namespace)
        for interface in "eth0", "eth1":
            run(["ip", "link", "set", interface, "up"], namespace)
        prepare = [] if page in FROM_SOURCE else ["install_driftlock", "configure_driftlock"]
        script.write("\n".join([SHELL, *prepare, *steps, "interrupt_all", ""]))
        script.flush()
        # A page that hangs is ended from within, so that it can still be read.
        ended = subprocess.run(
            ["ip", "netns", "exec", namespace.name, "unshare", "--mount", "--pid", "--fork", "--kill-child",
             "timeout", "--foreground", "--signal=KILL", str(PAGE_SECONDS), "bash", "-c", ROOT], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            text=True, errors="replace", check=False,
            env={"PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "TOP": str(top),
                 "BUILD": str(build), "SANDBOX": sandbox, "SCRIPT": script.name, "LANG": "C.UTF-8"})
    return ended.returncode, ended.stdout


def main():
    if signal.getsignal(signal.SIGINT) == signal.SIG_IGN:  # started in the background: the pages' programs need it
        signal.signal(signal.SIGINT, signal.default_int_handler)
    top, build = (pathlib.Path(path).resolve() for path in sys.argv[1:3])
    chosen = sys.argv[3:] or ["README.md", "CONTRIBUTING.md", "tools/python/README.md", *sorted(
        str(path.relative_to(top)) for path in (top / "docs").glob("*.md"))]
    pages = {page: read_page(top / page) for page in chosen}
    need_namespaces()
    if subprocess.run(["unshare", "--mount", "--pid", "--fork", "true"], check=False).returncode != 0:
        skip("no namespaces for files and processes here")
    failed = 0
    for page, (steps, _) in pages.items():
        if not steps:
            continue
        code, said = run_page(top, build, page, steps)
        print(f"== {page}: {len(steps)} commands, {'good' if code == 0 else 'FAILED'}\n{said}", flush=True)
        failed += code != 0
    untested = [each for _, left_out in pages.values() for each in left_out]
    print(f"{sum(len(steps) for steps, _ in pages.values())} commands run, {len(untested)} are marked as untested:")
    print("\n".join(untested))
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
