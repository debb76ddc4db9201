"""The program of ../workers.py for the `driftlock` command. usage: command.py DRIFTLOCK"""
import os
import subprocess
import sys
import threading

# A script starts the job, and dies of SIGTERM at once. The arguments are ID, STEP in seconds, and CLOSES.
WRAPPER = 'bash -c "$@"; true'
JOB = """
exec 3<> <(:)
trap 'echo "$0 told"; told=1' TERM
echo "$0 begin"
[ "$2" = 0 ] || kill "$FRONT"
until [ "$told" ]; do read -r -t 0.05 -u 3; done
read -r -t "$1" -u 3
echo "$0 end"
"""
options, running = {}, {}


def say(who, word):
    os.write(1, f"{who} {word}\n".encode())


def times(**named):
    return [f"--{name.replace('_', '-')}={value}ms" for name, value in named.items() if value != "0"]


def start(who, verb, *words):
    process = running[who] = subprocess.Popen(
        ["setsid", "setpriv", "--pdeathsig=KILL", "sh", "-c", 'export FRONT=$$; exec "$@"', "sh", sys.argv[1], verb,
         *options[who], *words], stdin=subprocess.DEVNULL)
    threading.Thread(target=lambda: say(who, "over" if process.wait() else "granted")).start()


def close(who):
    running[who].terminate()
    running[who].wait()
    say(who, "closed")


for verb, who, *rest in map(str.split, sys.stdin):
    if verb == "open":
        named = {"server": rest[0].strip("-"), **{name: os.getenv(f"CODE_{name.upper().replace('-', '_')}")
                                                  for name in ("key-file", "client-id", "namespace")}}
        options[who] = [*(f"--{name}={value}" for name, value in named.items() if value),
                        *times(term=rest[1], timeout=rest[2], resume_within=rest[3])]
        say(who, "opened")
    elif verb in ("lead", "hold"):
        lock, step, grace, hold_max, closes = rest
        start(who, *(["lead"] if verb == "lead" else ["run", "--wait=forever"]), lock,
              *times(grace=grace, hold_max=hold_max), "--", "sh", "-c", WRAPPER, "sh", JOB, who, str(int(step) / 1000),
              closes)
    elif verb == "wait":
        start(who, "run", rest[0], *times(wait=rest[1], hold_min=rest[2]), "--", "true")
    elif verb == "busy":
        subprocess.run(["timeout", str(int(rest[1]) / 1000), "sh", "-c", "while :; do :; done"], check=False)
        say(who, "idle")
    else:
        threading.Thread(target=close, args=(who,)).start()
