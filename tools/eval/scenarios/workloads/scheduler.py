"""A scheduler that runs five jobs a second, and prints `done TIME` or `failed TIME` for each.

usage: scheduler.py none|leak|jump|descriptors MEMORY_LIMIT

It survives its fault: at the memory limit the kernel kills its jobs, and without descriptors they do not start."""

import os
import resource
import subprocess
import sys
import time

FAULT, LIMIT = sys.argv[1], int(sys.argv[2])
JOB = ["choom", "-n", "1000", "--", "dd", "if=/dev/zero", "of=/dev/null", "bs=2M", "count=1", "status=none"]
JOB_S = 0.2
JUMP_AFTER_S = 60
DESCRIPTORS_MAX = 1024


def run_job() -> bool:
    try:
        return subprocess.run(JOB, check=False).returncode == 0
    except OSError:
        return False


def main() -> None:
    # With all memory in one process, the kernel might kill that process instead of a job.
    cache = subprocess.Popen([sys.executable, "-Sc", f"import sys; x = b'x' * {LIMIT // 3}; sys.stdin.read()"],
                             stdin=subprocess.PIPE)
    kept = [b"x" * (LIMIT // 3)]
    resource.setrlimit(resource.RLIMIT_NOFILE, (DESCRIPTORS_MAX, DESCRIPTORS_MAX))
    for _ in range(DESCRIPTORS_MAX * 2 // 3):
        os.dup(1)
    jumps_at_s = time.monotonic() + JUMP_AFTER_S
    while cache.poll() is None:
        began_s = time.monotonic()
        is_done = run_job()
        print("done" if is_done else "failed", began_s, flush=True)
        if is_done and FAULT == "leak":
            kept.append(b"x" * (LIMIT // 1000))
        if is_done and FAULT == "descriptors":
            os.dup(1)
        while FAULT == "jump" and began_s > jumps_at_s and is_done and run_job():
            kept.append(b"x" * (1 << 20))
        time.sleep(max(0.0, began_s + JOB_S - time.monotonic()))


if __name__ == "__main__":
    main()
