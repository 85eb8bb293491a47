"""systemd, firewalld, the packages, the agents, and the hooks that replace a node's system."""

import json
import os
import re

from lab.legacy.system import Generation
from lab.sweep.calls import DONE, RUN, WORKSTATION, Call, Reply, failure
from lab.sweep.machines import NETWORKS
from lab.sweep.model import cman, corosync, pacemaker, programs, storage
from lab.sweep.model.state import MOUNT, PROCESSES, Cluster, Node, Part

UNITS = {"corosync", "pacemaker", "corosync-qdevice", "firewalld", "shop", "backup", "pacemaker_remote"}
AGENTS = "/usr/lib/ocf/resource.d"
OTHER_AGENTS = ("drbd", "controld", "lvmlockd", "pgsql", "pgsqlms", "galera", "Stateful")
NEW_TOOLS = ("systemctl", "firewall-cmd", "rpm", "certutil")
RELAY_DROP_IN = "/etc/systemd/system/corosync.service.d/corosync-ringbridge.conf"
USER = 501
LSB_STOPPED = 3
OCF_STOPPED = 7
FIREWALLD_STOPPED = 252
TEST_START = 'ringbridge-test-start {{"verdict": "{}", "summary": "", "details": []}}\n'
METADATA = (
    '<resource-agent name="{}"><parameters><parameter name="port"/></parameters><actions>'
    '<action name="status"/><action name="reboot"/><action name="monitor"/></actions></resource-agent>\n'
)


def answer(cluster: Cluster, call: Call) -> Reply:
    """What a sound tool does. Those that the model lacks are the real ones of Debian."""
    for pattern, fixed in cluster.state.answers.items():
        if re.match(pattern, call.line):
            return fixed
    if call.host == WORKSTATION:
        return _hook(cluster, call)
    if call.cib_file and call.tool in (*pacemaker.TOOLS, "crm_simulate"):
        return pacemaker.answer_on_copy(cluster, call)
    for family in (_system, _agents, cman.answer, storage.answer, corosync.answer, pacemaker.answer):
        if reply := family(cluster, cluster.state.nodes[call.host], [call.tool, *call.words]):
            return reply
    return RUN


def install(cluster: Cluster, node: Node) -> None:
    """What every system has."""
    machines = cluster.machines
    for tool in (*storage.TOOLS, "fence_mock"):
        machines.write(node.name, f"/usr/sbin/{tool}")
    for agent in (*pacemaker.PARTS, *OTHER_AGENTS):
        provider = {"drbd": "linbit", "controld": "pacemaker"}.get(agent, "heartbeat")
        machines.write(node.name, f"{AGENTS}/{provider}/{agent}")
    machines.write(node.name, "/etc/init.d/shop")
    files = {
        "/etc/hosts": "".join(f"192.0.2.{each.number} {each.name}\n" for each in cluster.state.nodes.values()),
        "/etc/fstab": "/dev/sda / ext4 defaults 1 1\n",
        "/etc/passwd": machines.read(node.name, "/etc/passwd") + f"shop:x:{USER}:{USER}::/:/bin/sh\n",
        "/proc/stat": "btime 1\n",
        "/proc/devices": "Character devices:\n  1 mem\n\nBlock devices:\n  8 sd\n253 device-mapper\n",
        "/proc/sys/net/ipv4/conf/eth0/promote_secondaries": "0\n",
        "/usr/sbin/dlm_stonith": "libstonithd.so.26\n",
        "/sys/block/sdb/holders/.none": "",
        f"{MOUNT}/orders/first": "",
    }
    for path, text in files.items():
        machines.write(node.name, path, text)
    machines.remove(node.name, "/etc/systemd/system/multi-user.target.wants")
    os.chown(machines.path(node.name, f"{MOUNT}/orders"), USER, USER)
    machines.path(node.name, f"{MOUNT}/orders").chmod(0o700)


def boot(cluster: Cluster, node: Node, is_upgraded: bool) -> None:
    machines = cluster.machines
    node.is_upgraded = is_upgraded
    node.boots += 1
    generation = cluster.state.generation
    has_cman = generation is not None and not is_upgraded
    old = [f"/usr/sbin/{tool}" for tool in cman.TOOLS] + ["/etc/init.d/cman", "/etc/init.d/rgmanager"]
    if generation is Generation.RHEL4:
        old += ["/usr/sbin/ccs_test", "/usr/sbin/ccs_tool", "/usr/sbin/ccsd", "/etc/init.d/ccsd", "/etc/init.d/fenced"]
    new = [f"/usr/bin/{tool}" for tool in NEW_TOOLS]
    for path in new if has_cman else old:
        machines.remove(node.name, path)
    for path in old if has_cman else new:
        machines.write(node.name, path)
    machines.write(node.name, "/etc/os-release", "" if has_cman else f'ID="rhel"\nVERSION_ID="9.{1 + is_upgraded}"\n')
    if not generation:
        node.package = "1.1" if is_upgraded else "1.0"


def _hook(cluster: Cluster, call: Call) -> Reply:
    if call.tool in ("upgrade-system", "restore-system"):
        boot(cluster, cluster.state.nodes[call.words[0]], is_upgraded=call.tool == "upgrade-system")
    if call.tool == "convert-data" and call.tool not in cluster.state.nodes[call.words[0]].stuck:
        cluster.machines.write(call.words[0], f"{MOUNT}/orders/PG_VERSION", "15\n")
    nodes = cluster.state.nodes.values()
    if call.tool == "serving" and any(node.refuses_clients and Part.PRIMARY in node.parts for node in nodes):
        return failure("no answer")
    return DONE


def _system(cluster: Cluster, node: Node, words: list[str]) -> Reply | None:
    match words:
        case ["systemctl", "show", *options]:
            names = [each for each in options if not each.startswith("-")]
            units = sorted(node.daemons) if names == ["*.service"] else names
            return Reply("\n".join(_properties(node, unit.removesuffix(".service")) for unit in units))
        case ["systemctl", "is-enabled", *_, unit]:
            return Reply("enabled\n") if unit.removesuffix(".service") in node.enabled else Reply("disabled\n", 1)
        case ["systemctl", "enable" | "disable" as verb, unit]:
            (node.enabled.add if verb == "enable" else node.enabled.discard)(unit.removesuffix(".service"))
        case ["systemctl", "start" | "stop" as verb, *_, unit]:
            node.run(unit.removesuffix(".service"), verb == "start")
            if unit == "corosync.service" and verb == "start":
                corosync.read_votes(cluster, node)
            if unit == "corosync.service" and cluster.machines.path(node.name, RELAY_DROP_IN).exists():
                node.run(programs.RELAY, verb == "start")
            pacemaker.settle(cluster)
        case ["systemctl", "daemon-reload" | "mask" | "unmask", *_] | ["certutil", *_]:
            pass
        case ["ip", "addr", "add" | "del" as verb, address, *_]:
            known = node.addresses or frozenset(f"{network}.{node.number}/24" for network in NETWORKS)
            node.addresses = known | {address} if verb == "add" else known - {address}
        case ["ip", "-o", "addr"] if node.addresses:
            return Reply("".join(f"2: eth0    inet {each} scope global eth0\n" for each in sorted(node.addresses)))
        case ["pidof", *_, name]:
            return Reply(f"{PROCESSES[name]}\n") if name in PROCESSES and node.has_process(name) else Reply(status=1)
        case ["python3", *_, "test_start.launch", _]:
            return Reply(TEST_START.format("passed"))
        case ["python3", *arguments] if "postgres_indexes" in arguments:
            return _collations(node, any(each.startswith("directory=") for each in arguments))
        # The daemon of the check at boot would outlive the mock node.
        case ["python3", *_, "detach" | "hear"]:
            pass
        case ["rpm", *_]:
            return Reply(f"bash 5.1-1\nshop {node.package}-1\n")
        case ["firewall-cmd", *options]:
            return _firewalld(node, options[-1])
        case _:
            return None
    return DONE


def _collations(node: Node, has_server: bool) -> Reply:
    login = {"user": "postgres", "psql": "psql", "host": "/tmp", "port": "5432"}
    database = {"name": "orders", "collations": ["libc:en_US"], "files": [1], "limit": -1, "sessions": 0}
    databases = [database | {"login": login, "version": [15], "isSealed": False, "loopholes": []}] * has_server
    report = {"hasServer": has_server, "databases": databases, "orders": {"libc:en_US": node.sort_order}}
    return Reply(f"{json.dumps(report | {'program': '', 'glibc': [2, 36]})}\nringbridge-answer yes\n")


def _properties(node: Node, unit: str) -> str:
    activity = "active\nSubState=running" if unit in node.daemons else "inactive\nSubState=dead"
    # systemd generates a unit for an init script, and keeps it until its next reload.
    source = "/etc/rc.d/init.d/shop" if unit == "shop" else ""
    return (
        f"SourcePath={source}\n"
        f"Id={unit}.service\nLoadState={'loaded' if unit in UNITS | node.daemons else 'not-found'}\n"
        f"ActiveState={activity}\nUnitFileState={'enabled' if unit in node.enabled else 'disabled'}\n"
    )


def _firewalld(node: Node, option: str) -> Reply:
    if "firewalld" not in node.daemons:
        return failure("not running", FIREWALLD_STOPPED)
    services = "high-availability" * node.has_firewall_open
    answers = {
        "--state": "running\n",
        "--get-active-zones": "public\n  interfaces: eth0\n",
        "--get-zone-of-interface": "public\n",
        "--get-default-zone": "public\n",
        "--list-all": f"public (active)\n  target: default\n  services: {services}\n  ports: 22/tcp\n",
        "--info-service": "high-availability\n  ports: 2224/tcp 5404-5412/udp 21064/tcp\n",
    }
    return Reply(answers.get(option.partition("=")[0], "success\n"))


def _agents(cluster: Cluster, node: Node, words: list[str]) -> Reply | None:
    match words:
        case ["fence_mock", *options] if any("metadata" in each for each in options):
            return Reply(METADATA.format("fence_mock"))
        case ["fence_mock", *_]:
            return (
                Reply("Status: ON\n") if node.reaches_switch else failure("Unable to connect/login to fencing device")
            )
        case ["shop", "status"]:
            return Reply("shop is running\n") if Part.DAEMON in node.parts else Reply("shop is stopped\n", LSB_STOPPED)
        case [agent, action] if agent in (*pacemaker.PARTS, *OTHER_AGENTS):
            is_stopped = action == "monitor" and pacemaker.PARTS.get(agent) not in node.parts
            return Reply(METADATA.format(agent) * (action == "meta-data"), OCF_STOPPED * is_stopped)
    return None
