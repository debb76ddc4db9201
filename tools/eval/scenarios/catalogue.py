"""Real programs, healthy and failing, each with its limits. A seed draws how quickly and how far they grow."""

import random
from typing import NamedTuple

MIB = 1 << 20
LIMIT = 256 * MIB
COLLECTORS = ["G1GC", "SerialGC -Xmn20m", "ParallelGC", "ZGC", "ShenandoahGC"]


class Program(NamedTuple):
    name: str
    # Run by sh in an empty folder. It prints `serves` once it has warmed up, and `hangs` if it fails without ending.
    # $GROW, $FEED, $JAVA_HEAP, $NODE_HEAP and $GO_HEAP are the workloads; $DRIFTLOCK is the command.
    script: str
    memory: int = LIMIT
    parent_memory: int = 0
    quota: float = 0.0
    tasks: int = 0
    disk: int = 0  # the folder is a tmpfs of this size
    before: str = ":"  # run by each candidate before it stands, within its limits; $LOCK is its lock


def redis(bound_mib: int, fed_mib: int, seconds: int) -> str:
    return (f"$FEED redis {fed_mib * MIB} {seconds} & exec redis-server --port 0 --unixsocket s --save '' "
            f"--loglevel warning --maxmemory {bound_mib}mb --maxmemory-policy allkeys-lru")


def memcached(bound_mib: int, fed_mib: int, seconds: int) -> str:
    return f"$FEED memcached {fed_mib * MIB} {seconds} & exec memcached -u root -s s -t 2 -m {bound_mib}"


def reports_progress(steps: int, pause: str) -> str:
    return f'i=0; while [ $((i += 1)) -le {steps} ]; do "$DRIFTLOCK" report progress; sleep {pause}; done'


def healthy(chance: random.Random) -> list[Program]:
    def quick() -> int:
        return chance.randint(15, 40)

    def slow() -> int:
        return chance.randint(90, 240)

    def share() -> float:
        return round(chance.uniform(0.75, 0.9), 3)

    def mib() -> int:
        return round(share() * 256) - 12

    jvm = 512 * MIB
    return [
        Program("Redis fills to `maxmemory` quickly", redis(mib(), 300, quick())),
        Program("Redis fills to `maxmemory` slowly", redis(mib(), 300, slow())),
        Program("memcached fills quickly", memcached(mib(), 300, quick())),
        Program("memcached fills slowly", memcached(mib(), 300, slow())),
        Program("`sort -S`, again and again",
                f"while $FEED lines {300 * MIB} {quick() + 30} | sort -T . -S {mib()}M >/dev/null; do "
                "echo serves; done"),
        Program("Go with `GOMEMLIMIT`", f"GOGC=off GOMEMLIMIT={mib()}MiB exec $GO_HEAP 100 {quick()}"),
        Program("Go with its default collector", f"exec $GO_HEAP {mib() // 2 - 4} {slow()}"),
        Program("JVM with G1", f"exec java -XX:+UseG1GC -Xmx360m $JAVA_HEAP 0.6 {quick()}", jvm),
        Program("JVM with the serial collector", f"exec java -XX:+UseSerialGC -Xmx380m $JAVA_HEAP 0.5 {slow()}", jvm),
        *(Program(f"JVM that reports its heap, `{each}`",
                  f"exec java -XX:+Use{each} -Xmx200m $JAVA_HEAP 0.5 {quick()} reports", jvm) for each in COLLECTORS),
        Program("Node with a cache", f"exec node --max-old-space-size=170 $NODE_HEAP 100 {quick()}"),
        Program("Node that reports its heap",
                f'exec node --max-old-space-size=256 $NODE_HEAP 100 {slow()} "$DRIFTLOCK" 256', jvm),
        Program("quick loader", f"exec $GROW memory {LIMIT} {share()} {quick()}"),
        Program("slow loader", f"exec $GROW memory {LIMIT} {share()} {slow()}"),
        Program("loader in steps", f"exec $GROW memory {LIMIT} {share()} {slow()} --step 12"),
        Program("loader that ends at 97%", f"exec $GROW memory {LIMIT} 0.97 {quick()}"),
        Program("batches that free their memory", f"exec $GROW memory {LIMIT} {share()} 9 --tooth 0.3"),
        Program("file in a tmpfs", f"exec $GROW file {LIMIT} {share()} {quick()}", disk=4 * LIMIT),
        Program("writer that fills the page cache",
                "while dd if=/dev/zero of=f bs=1M count=100 2>/dev/null; do echo serves; sleep 60; done", 64 * MIB),
        Program("quota of 30m", "while sleep 20; do timeout 15 sh -c 'while :; do :; done'; echo serves; done",
                quota=0.03),
        Program("pool of connections", f"exec $GROW descriptors 1024 {share()} {quick()}"),
        Program("pool of threads", f"exec $GROW threads 200 {share()} {quick()}", tasks=200),
        Program("reserves address space", f"exec $GROW address_space {4 * LIMIT} {share()} {quick()}"),
        Program("logs that are rotated", f"exec $GROW disk {64 * MIB} {share()} {slow()} --tooth 0.1", disk=64 * MIB),
        Program("script with uneven progress", "echo serves; " + reports_progress(9999, "$((i * i % 7 + 1))")),
        Program("one slow item among quick ones",
                f"echo serves; {reports_progress(20, '1')}; sleep 45; {reports_progress(9999, '1')}"),
        Program("progress within an inner `run`", 'echo serves; "$DRIFTLOCK" report progress --within 9s; '
                f""""$DRIFTLOCK" run inner-$$ -- sh -c '{reports_progress(9999, "2")}'"""),
        Program("mended release after two kills", f"exec $GROW memory {LIMIT} {share()} 20",
                before=f""""$DRIFTLOCK" run $LOCK -- sh -c 'exec $GROW memory {LIMIT} 1.3 30'"""),
        Program("a neighbour fills its disk", "echo serves; exec sleep 9999", disk=64 * MIB,
                before=f"($GROW disk {64 * MIB} 0.995 {slow()} &)"),
    ]


def failing(chance: random.Random) -> list[Program]:
    def seconds() -> int:
        return chance.randint(50, 200)

    def grows(kind: str, limit: int, options: str = "") -> str:
        return f"$GROW {kind} {limit} 1.3 {seconds()} {options}"

    jvm = 512 * MIB
    return [
        Program("Redis without `maxmemory`", redis(0, 330, seconds())),
        Program("memcached with too large a bound", memcached(512, 330, seconds())),
        Program("`sort -S` above its limit", f"$FEED lines {400 * MIB} {seconds()} | sort -T . -S 1G >/dev/null"),
        Program("Go leaks", f"exec $GO_HEAP 330 {seconds()}"),
        *(Program(f"JVM leaks, and reports its heap, `{each}`",
                  f"exec java -XX:+Use{each} -Xmx200m $JAVA_HEAP 1.3 {seconds()} reports", jvm) for each in COLLECTORS),
        Program("JVM with a heap above its limit", f"exec java -XX:+UseG1GC -Xmx1g $JAVA_HEAP 0.6 {seconds()}", jvm),
        Program("Node leaks, and reports its heap",
                f'exec node --max-old-space-size=200 $NODE_HEAP 260 {seconds()} "$DRIFTLOCK" 200', jvm),
        Program("Node leaks to its memory limit", f"exec node --max-old-space-size=1000 $NODE_HEAP 330 {seconds()}"),
        Program("steady leak", "exec " + grows("memory", LIMIT)),
        Program("leak within half a minute", f"exec $GROW memory {LIMIT} 1.3 {chance.randint(25, 40)}"),
        Program("leak in steps", f"exec $GROW memory {LIMIT} 1.3 200 --step {chance.randint(8, 16)}"),
        Program("leak under a sawtooth", f"exec $GROW memory {LIMIT} 1.3 {seconds() + 60} --start 0.3 --tooth 0.2"),
        Program("the end of a leak of 12 hours", f"exec $GROW memory {2 * LIMIT} 1.99 43200 --start 0.99", 2 * LIMIT),
        Program("leak to a parent's limit", "exec " + grows("memory", LIMIT), 4 * LIMIT, parent_memory=LIMIT),
        Program("file in a tmpfs that grows", "exec " + grows("file", LIMIT), disk=4 * LIMIT),
        Program("descriptors leak", "exec " + grows("descriptors", 1024)),
        Program("descriptors leak in steps, below a script", grows("descriptors", 1024, "--step 6") + " || exit"),
        Program("threads leak", "exec " + grows("threads", 200), tasks=200),
        Program("address space leaks, under `ulimit -v`", "exec " + grows("address_space", 4 * LIMIT)),
        Program("the disk fills", "exec " + grows("disk", 64 * MIB), disk=64 * MIB),
        Program("script that hangs", reports_progress(chance.randint(10, 40), "1") + "; echo hangs; exec sleep 9999"),
        Program("command that is stopped", f"sleep {chance.randint(10, 40)}; echo hangs; kill -STOP $$"),
    ]
