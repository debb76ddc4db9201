"""`cluster init` without --etcd, on machines with the package."""

import signal
import threading
import tomllib

from harness import until
from machines import COMMAND, DAEMON, HOME, TRUSTING, Machine, found, settle
from netns import run
from service import Service, run_cases


def keep_locks(machine: Machine) -> None:
    for number in range(12):
        machine.run("driftlock", "lock", f"kept{number}", "--detach", "--term", "1h", "--wait", "100s")


def tokens(machine: Machine) -> dict[str, list[int]]:
    answer = until("all nodes answer", lambda: "incomplete" not in (said := machine.ask("holders")) and said)
    return {lock["key"]: [each["token"] for each in lock["holders"]] for lock in answer["locks"]}


def case_the_leaders_machine_is_replaced(service: Service) -> None:
    machines = found(service)
    client = service.client(",".join(f"{each.address}:4780" for each in machines), key="made/client/client.key")
    held = [client.lock(f"held{number}", wait=60) for number in range(60)]
    keep_locks(machines[0])
    before = tokens(machines[0])
    [dead] = [each for each in machines if each.leads()]
    machines.remove(dead)
    run(["ip", "link", "set", f"to{dead.number}", "down"])
    dead.kill()
    until("status names the member", lambda: f"node{dead.number}" in machines[0].problems().get("etcd_member", ""))
    assert f"{dead.address}:4790 does not answer" in machines[0].run("driftlock", "doctor", "--only=etcd", check=False)
    machines.append(Machine(service, 4))
    machines[0].add(machines[2], "--id", dead.number)
    settle(machines)
    assert all(each.still_held() for each in held)
    assert tokens(machines[2]).keys() == before.keys() and len(before) == 72, machines[2].ask("holders")
    said = machines[0].run("driftlock", "doctor", "--only=etcd")
    assert "10.78.0.4:4790 is healthy" in said and "expires in 3649 days" in said, said
    print(f"etcd's leader, node {dead.number}, was replaced: 60 held and 12 kept locks, none lost\n{said}")


def case_certificates(service: Service) -> None:
    [machine] = found(service, 1)
    run([COMMAND, "cluster", "init", "10.78.0.1", "-o", service.folder / "other"])
    for port in (4790, 4791):
        curl = ["curl", "-sS", "--http1.1", "--cacert", f"{HOME}/ca.pem", f"https://10.78.0.1:{port}/version"]
        assert "etcdserver" in machine.run(*curl, "--cert", f"{HOME}/node.pem")
        for words in ([], ["--cert", service.folder / "other/node1/etcd-authority.pem"]):
            said = machine.run(*curl, *words, check=False)
            assert said.startswith("curl: (") and "etcdserver" not in said, said
            print(port, "another certificate:" if words else "no certificate:", said, end="")
    assert "another user" in machine.run("driftlock", "cluster", "etcd", check=False)
    for days, text in ((10, "expires in 9 days"), (-1, "has expired")):
        machine.run("sh", "-ec", f"""cd {HOME}
            openssl req -new -key node.pem -subj /O=x | openssl x509 -req -days {days} \
            -CA /etc/driftlock/etcd-authority.pem >short; openssl pkey -in node.pem >>short; cat short >node.pem""")
        until(text, lambda text=text: text in machine.problems().get("etcd_certificate", ""))
        assert text in machine.run("driftlock", "doctor", "--only=etcd", check=False)
    machine.etcd.stop()
    machine.start_etcd()
    until("the restart has renewed it", lambda: not {"etcd", "etcd_certificate"} & set(machine.problems()))


def case_a_full_etcd_is_freed_as_the_node_says(service: Service) -> None:
    """The test raises the alarm that etcd raises at its quota."""
    machines = found(service)
    keep_locks(machines[0])
    before = tokens(machines[0])
    member = machines[0].etcdctl("endpoint", "status")[0]["Status"]["header"]["member_id"]
    machines[0].run("curl", "-sSf", "--http1.1", "--cacert", f"{HOME}/ca.pem", "--cert", f"{HOME}/node.pem", "-d",
                    f'{{"action": "ACTIVATE", "alarm": "NOSPACE", "memberID": "{member}"}}',
                    f"https://{machines[0].address}:4790/v3/maintenance/alarm")
    until("the node names the remedy", lambda: "`driftlock cluster compact`" in machines[1].run(
        "driftlock", "status", check=False))
    for _ in range(2):
        assert "accepts writes" in machines[1].run("driftlock", "cluster", "compact")
    settle(machines)
    machines[2].run("driftlock", "lock", "later", "--detach", "--term", "1h", "--wait", "100s")
    assert tokens(machines[0]).items() > before.items()


def case_an_idle_member_logs_nothing(service: Service) -> None:
    [machine] = found(service, 1)
    logged, renewals = machine.etcd.output, machine.ask("cluster")["renewals"]
    until("the node has renewed", lambda: machine.ask("cluster")["renewals"] >= renewals + 5)
    later = machine.etcd.output.removeprefix(logged).splitlines()
    assert all("too long" in line or "slow" in line for line in later), later  # a busy disk is worth a warning


def case_a_slow_member_gets_the_configured_time(service: Service) -> None:
    [machine] = found(service, 1, "--set=cluster.etcd_timeout_ms=20000")
    machine.etcd.send_signal(signal.SIGSTOP)
    threading.Timer(3, machine.etcd.send_signal, [signal.SIGCONT]).start()
    said = machine.run("driftlock", "doctor", "--only=etcd", check=False)
    assert f"{machine.address}:4790 is healthy" in said, said


def case_nodes_come_and_go(service: Service) -> None:
    machines = found(service, 1)
    for number in (2, 3):
        machines.append(Machine(service, number))
        machines[0].add(machines[-1])
        settle(machines)
    first, second, third = machines
    assert "stop it first" in second.run("driftlock", "cluster", "remove", 1, check=False)
    first.node.stop(30)
    until("it is removed", lambda: "fewer than three" in second.run("driftlock", "cluster", "remove", 1, check=False))
    assert first.etcd.wait() == 0, "systemd would start the member again"
    settle([second, third])
    first.start()
    settle([second, third, first])


def case_a_founder_that_lost_its_disk_gets_a_new_id(service: Service) -> None:
    machines = found(service)
    before = set(machines[0].voters().values())
    machines[2].kill()
    machines[2].wipe()
    machines[2].install(service.folder / "made/node3")
    until("a new member votes", lambda: set(machines[0].voters().values()) - before)
    settle(machines)


def case_each_release_of_etcd_gets_a_flag_that_it_knows(service: Service) -> None:
    """A stand-in tells its version, and prints its arguments."""
    [machine] = found(service, 1)
    machine.kill()
    for version, prefix in (("3.4.23", "--experimental-"), ("3.5.16", "--experimental-"), ("3.7.0", "--")):
        script = f'#!/bin/sh\necho "etcd Version: {version}"; echo "$@"\n'
        machine.run("sh", "-ec", 'rm /run/bin/etcd; printf %s "$0" >/run/bin/etcd; chmod 755 /run/bin/etcd', script)
        said = machine.run("setpriv", "--reuid=driftlock", "--regid=driftlock", "--init-groups",
                           "driftlock", "cluster", "etcd")
        assert [word for word in said.split() if "san-verification" in word] == [
            prefix + "peer-skip-client-san-verification"], said


def case_an_older_etcd_is_named(service: Service) -> None:
    """A stand-in tells an old version, and ends as an etcd does that cannot join."""
    [first] = found(service, 1)
    release = first.run("etcd", "--version").split()[2].rpartition(".")[0]
    late = Machine(service, 2)
    late.run("sh", "-ec", 'mv /run/bin/etcd /run/bin/newer; printf %s "$0" >/run/bin/etcd; chmod 755 /run/bin/etcd',
             '#!/bin/sh\necho "etcd Version: 3.3.27"; [ "$1" = --version ]\n')
    first.add(late)
    assert late.etcd.wait() != 0
    until("status tells the release", lambda: f"needs etcd {release} or" in first.problems().get("etcd_member", ""))
    said = late.run("driftlock", "doctor", "--only=etcd", check=False)
    assert f"this machine has etcd 3.3, but the cluster runs etcd {release}" in said, said
    late.run("mv", "/run/bin/newer", "/run/bin/etcd")
    late.start_etcd()
    settle([first, late])
    assert "this machine has etcd" not in late.run("driftlock", "doctor", "--only=etcd")


def case_two_founders_start_late_together(service: Service) -> None:
    made = service.folder / "made"
    run([COMMAND, "cluster", "init", "--in-place", "-o", made, *(f"127.0.0.{number}" for number in range(1, 6))])

    def is_healthy(number: int) -> bool:
        return any('"true"' in run(["curl", "-sk", "-m", "1", "--cert", pem, f"https://127.0.0.{number}:4790/health"],
                                   check=False) for pem in made.glob(f"node{number}/*/node.pem"))

    for together in ((1, 2, 3), (4, 5)):
        for number in together:
            config = made / f"node{number}/driftlockd.toml"
            service.nodes[number] = service.spawn([COMMAND, "cluster", "etcd", "--node-config", config])
        until(f"members {together} are healthy", lambda together=together: all(map(is_healthy, together)))


def lose_the_majority(service: Service) -> list[Machine]:
    """Returns the survivor first. It is the last node, so the lost members come first in its configuration."""
    *dead, survivor = found(service)
    keep_locks(survivor)
    before = tokens(survivor)
    for each in dead:
        each.kill()
    survivor.run("touch", f"{HOME}/alone")
    survivor.etcd.stop(30)
    survivor.start_etcd()
    for each in dead:
        survivor.run("driftlock", "cluster", "remove", each.number)
    settle([survivor])
    assert [each["node"] for each in survivor.ask("cluster")["nodes"]] == [survivor.number]
    assert tokens(survivor) == before
    return [survivor, *dead]


def case_lost_machines_return(service: Service) -> None:
    machines = lose_the_majority(service)
    before = tokens(machines[0])
    for each in machines[1:]:
        each.start()
    settle(machines)
    assert tokens(machines[1]) == before


def case_lost_machines_return_while_the_survivor_is_cut_off(service: Service) -> None:
    survivor, *returned = lose_the_majority(service)
    before = tokens(survivor)
    run(["ip", "link", "set", f"to{survivor.number}", "nomaster"])
    for each in returned:
        each.start()
    until("they serve by their own majority", lambda: all(each.ask("status")["ready"] for each in returned))
    run(["ip", "link", "set", f"to{survivor.number}", "master", "br0"])
    for each in returned:
        until("it waits, or has found the survivor's etcd", lambda each=each: "another etcd" in str(each.problems())
              or each.address in str(survivor.ask("cluster")["nodes"]))
    survivor.run("driftlock", "run", "job", "--wait", "100s", "--", "true")
    for each in returned:
        each.etcd.stop(30)
        each.start_etcd()
    settle([survivor, *returned])
    assert tokens(returned[0]) == before


def restore(machine: Machine, node: int, *words: str) -> str:
    return machine.run("driftlockd", "--restore", machine.service.folder / "backup", "--as-node", node, *words,
                       check=False)


def case_everything_is_restored(service: Service) -> None:
    """One machine has a new address."""
    machines = found(service)
    keep_locks(machines[0])
    before = tokens(machines[0])
    machines[0].run("driftlock", "backup", service.folder / "backup")
    for each in machines:
        each.kill()
        each.wipe()
    move = f"--address={machines[2].address}=10.78.0.13"
    machines[2] = Machine(service, 13)
    assert "no interface of this machine has the address 10.78.0.1." in restore(machines[2], 1, move)
    assert not machines[2].run("find", "/etc/driftlock", "/var/lib", "-type", "f"), "it has changed something"
    for node, each in enumerate(machines, 1):
        assert "restored a node" in restore(each, node, move)
        each.start()
    settle(machines)
    assert tokens(machines[1]) == before


def case_a_drill_cannot_reach_the_original(service: Service) -> None:
    originals = found(service)
    keep_locks(originals[0])
    before, members = tokens(originals[0]), originals[0].voters()
    originals[0].run("driftlock", "backup", service.folder / "backup")
    copies = [Machine(service, each.number + 10) for each in originals]
    moves = [f"--address={old.address}={new.address}" for old, new in zip(originals, copies, strict=True)]
    assert "add --address 10.78.0.3=NEW" in restore(copies[0], 1, "--copy", *moves[:2])
    assert "has the original's address" in restore(originals[0], 1, "--copy", *moves)
    for node, each in enumerate(copies, 1):
        assert "cluster copy-of-main" in restore(each, node, "--copy", *moves)
        each.start()
    settle(copies)
    assert tokens(copies[0]) == before
    copies[0].run("driftlock", "force-release", "kept0")
    said = copies[0].run("curl", "-sSk", "--http1.1", "--cert", f"{HOME}/node.pem", "https://10.78.0.1:4790/version",
                         check=False)
    assert "etcdserver" not in said, "the original's etcd accepts the copy's certificate"
    assert (tokens(originals[0]), originals[0].voters()) == (before, members)


def case_a_restored_copy_leaves_the_original_alone(service: Service) -> None:
    [original] = found(service, 1)
    original.run("driftlock", "key", "add", "billing", "--write", "*")
    original.run("driftlock", "backup", service.folder / "backup")
    copy = Machine(service, 11)
    copy.run("driftlockd", "--restore", service.folder / "backup", "--as-node", 1)
    moved = rf"s/{original.address}\b/{copy.address}/g"
    copy.run("sed", "-i", f"/^etcd_endpoints/!{moved}", "/etc/driftlock/driftlockd.toml")
    assert "correct the addresses in that file" in copy.run("driftlockd", check=False)
    copy.run("sed", "-i", moved, f"{HOME}/data/founders")
    copy.start()
    settle([copy])
    copy.run("driftlock", "key", "revoke", "billing")
    copy.node.stop(30)
    copy.start_node()
    settle([copy])
    assert "REVOKED" in copy.run("driftlock", "key", "list")
    assert "REVOKED" not in original.run("driftlock", "key", "list")
    assert set(original.voters()) == {f"https://{original.address}:4791"}


def case_all_machines_move_to_another_subnet(service: Service) -> None:
    machines = found(service)
    keep_locks(machines[0])
    before = tokens(machines[0])
    for each in machines:
        each.run("ip", "address", "add", f"10.77.0.{each.number}/24", "dev", "eth0")
    for each in machines:
        each.node.stop(30)
        each.etcd.stop(30)
        each.run("sed", "-i", r"/^etcd_endpoints/!s/10\.78\./10.77./g", "/etc/driftlock/driftlockd.toml")
        each.address = f"10.77.0.{each.number}"
        each.start()
        each.run("driftlock", "cluster", "settled", "--wait", "120s")
        assert set(each.voters()) == {f"https://{other.address}:4791" for other in machines}
    for each in machines:
        each.run("ip", "address", "delete", f"10.78.0.{each.number}/24", "dev", "eth0")
    settle(machines)
    assert tokens(machines[0]) == before


def case_a_node_is_removed_right_after_its_crash(service: Service) -> None:
    machines = found(service)
    client = service.client(",".join(f"{each.address}:4780" for each in machines), key="made/client/client.key")
    held = [client.lock(f"held{number}", wait=60) for number in range(60)]
    dead = next(each for each in machines if not each.leads())
    machines.remove(dead)
    run(["ip", "link", "set", f"to{dead.number}", "down"])
    dead.kill()
    until("its slots are taken over", lambda: any(not each["alive"] and not each["slots"]
                                                  for each in machines[0].ask("cluster")["nodes"]))
    assert "is being removed" in machines[0].run("driftlock", "cluster", "remove", dead.number)
    settle(machines)
    assert all(each.still_held() for each in held)


def case_a_cluster_is_founded_over_a_single_node(service: Service) -> None:
    def token(machine: Machine, name: str) -> int:
        return int(machine.run("driftlock", "run", name, "--wait", "100s", "--", "printenv", "DRIFTLOCK_TOKEN"))

    def as_packaged(machines: list[Machine]) -> None:
        for each in machines:
            each.run("install", "-o", "driftlock", "/dev/null", "/var/lib/driftlock/new")
        machines[2].run("sh", "-c", "cd /var/lib/driftlock; echo epoch 900 horizon_tai_ns 0 >life; chmod 666 life")

    machines = found(service, before=as_packaged)
    assert all(token(machines[0], f"lock{number}") >> 40 > 900 for number in range(20))


def case_install_checks_before_it_changes(service: Service) -> None:
    [machine] = found(service, 1)
    before = machine.run("sh", "-c", "ls /etc/driftlock; cat /etc/driftlock/*")
    run([COMMAND, "cluster", "init", "10.78.0.77", "-o", service.folder / "other"])
    said = machine.run(service.folder / "other/node1/install", "--no-start", check=False)
    assert "10.78.0.77" in said and "nothing was installed" in said, said
    assert machine.run("sh", "-c", "ls /etc/driftlock; cat /etc/driftlock/*") == before


def case_six_nodes_in_place_beside_another_etcd(service: Service) -> None:
    service.start_etcd()
    before, made = service.etcd_status(), service.folder / "made"
    said = run([COMMAND, "cluster", "init", "--in-place", "-o", made, *TRUSTING,
                *(f"127.0.0.{number}" for number in range(1, 7))])
    programs = {"driftlock": COMMAND, "driftlockd": DAEMON}
    steps = [line.split() for line in said.splitlines() if line.startswith("  ")]
    started = [service.spawn(["env", f"ETCD_DATA_DIR={service.folder}/etcd", programs[name], *words])
               for name, *words in steps]
    service.nodes.update(zip(map(" ".join, steps), started, strict=True))  # a failure prints their logs
    started[-2].wait_for("only needs its certificate", 120)
    assert started[-2].wait() == 0
    run([COMMAND, "--admin", made / "node6/admin.sock", "cluster", "settled", "--wait", "120s"], timeout_s=150)
    assert tomllib.loads((made / "node6/driftlockd.toml").read_text())["cluster"]["etcd_endpoints"].count(":4790") == 5
    assert service.etcd_status() == before


if __name__ == "__main__":
    run_cases(globals())
