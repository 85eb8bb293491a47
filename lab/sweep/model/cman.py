"""cman, ccsd, fenced and rgmanager, in the words of lab/legacy/transcripts."""

import re
from collections import defaultdict

from lab.legacy.cman_tool import DAEMON_STATUS, KERNEL_MEMBER, KERNEL_STATUS, PROTOCOLS
from lab.legacy.system import CLUSTER_CONF, Generation
from lab.sweep.calls import DONE, Reply, failure
from lab.sweep.model.state import Cluster, Node, Part

TOOLS = ("cman_tool", "clustat", "clusvcadm", "chkconfig", "fence_tool")
SCRIPTS = ("cman", "rgmanager", "ccsd", "fenced", "qdiskd")
BRIDGE = "ringbridge-bridge@upgrade"


def answer(cluster: Cluster, node: Node, words: list[str]) -> Reply | None:
    state = cluster.state
    match words:
        case ["cman_tool", *_] if "cman" not in node.daemons:
            if state.generation is Generation.RHEL4:
                return failure(f"cman_tool: can't open /proc/cluster/{words[1]}, cman not running")
            return failure("cman_tool: Cannot open connection to cman, is it running ?")
        case ["clustat" | "fence_tool" | "clusvcadm", *_] if "cman" not in node.daemons:
            return failure("Could not connect to CMAN: No such file or directory")
        case ["cman_tool", "status"]:
            return Reply(_status(cluster, node))
        case ["cman_tool", "nodes"] if state.generation is Generation.RHEL4:
            rows = [f"   {each.number}    {each.votes}    3   M   {each.name}\n" for each in _members(cluster, node)]
            return Reply("Node  Votes Exp Sts  Name\n" + "".join(rows))
        case ["cman_tool", "votes", "-v", votes]:
            node.votes = int(votes)
        case ["cman_tool", "nodes"]:
            rows = [
                f"   {each.number}   M      4   2012-01-01 00:00:00  {each.name}\n" for each in _members(cluster, node)
            ]
            return Reply("Node  Sts   Inc   Joined               Name\n" + "".join(rows))
        case ["cman_tool", "version", *_]:
            _reload(cluster, node, int(words[-1]) if words[-1].isdigit() else _version_on_disk(cluster, node))
        case ["cman_tool", "expected" | "leave", *_]:
            pass
        case ["clustat", *_]:
            return Reply(_services(cluster, node))
        case ["clusvcadm", "-d" | "-e" as action, _]:
            state.owner = node.name if action == "-e" else None
            for part in state.service:
                node.switch(part, action == "-e")
        case ["fence_tool", "ls"]:
            return Reply(f"fence domain\nmember count  2\nvictim count  {state.has_victim:d}\nvictim now    0\n")
        case ["cat", "/proc/cluster/services"]:
            phase = "recover 2" if state.has_victim else "run"
            return Reply(
                f'Service          Name       GID LID State     Code\nFence Domain:    "default"    1   2 {phase} -\n'
            )
        case ["chkconfig", script]:
            return Reply(status=script not in node.enabled)
        case ["chkconfig", script, "on" | "off" as setting]:
            (node.enabled.add if setting == "on" else node.enabled.discard)(script)
        case ["clvmd", "start" | "stop" as action]:
            node.switch(Part.CLVMD, action == "start")
        case [script, "start" | "stop" as action, *_] if script in SCRIPTS:
            node.run(script, action == "start")
            if script == "cman":
                node.run("fenced", "cman" in node.daemons)
            if script == "ccsd" and "version" not in node.stuck:
                node.ccsd_version = _version_on_disk(cluster, node)
        case _:
            return _ccsd(cluster, node, words)
    return DONE


def _ccsd(cluster: Cluster, node: Node, words: list[str]) -> Reply | None:
    match words:
        case ["ccs_test", action, *_] if "ccsd" not in node.daemons:
            return failure(f"ccs_{action} failed: Connection refused")
        case ["ccs_test", "connect", *_]:
            return Reply("Force is set.\nConnect successful.\n Connection descriptor = 600\n")
        case ["ccs_test", "get", *_]:
            return Reply(f"Get successful.\n Value = <{node.ccsd_version}>\n")
        case ["ccs_test", "disconnect", *_]:
            return Reply("Disconnect successful.\n")
        case ["ccs_tool", "update", path]:
            text = cluster.machines.read(node.name, path)
            for member in cluster.running("cman"):
                cluster.machines.write(member.name, CLUSTER_CONF, text)
                member.ccsd_version = _version_on_disk(cluster, node)
            return Reply("Update complete.\n")
    return None


def _version_on_disk(cluster: Cluster, node: Node) -> int:
    return int(re.findall(r'config_version="(\d+)"', cluster.machines.read(node.name, CLUSTER_CONF))[0])


def _reload(cluster: Cluster, node: Node, version: int) -> None:
    if "version" not in node.stuck:
        cluster.state.version = version
    if cluster.state.version == cluster.state.proxy_version:
        cluster.state.proxy_version = None
    if "rgmanager" not in node.stuck:
        cluster.state.is_listed = "<service " in cluster.machines.read(node.name, CLUSTER_CONF)


def _members(cluster: Cluster, node: Node) -> list[Node]:
    are_admitted = cluster.running(BRIDGE) and cluster.state.proxy_version is None
    proxies = cluster.running("corosync") if are_admitted else []
    return [node] if cluster.state.is_split else cluster.running("cman") + proxies


def _status(cluster: Cluster, node: Node) -> str:
    state = cluster.state
    assert state.generation
    count = len(_members(cluster, node))
    votes = sum(each.votes for each in _members(cluster, node)) + bool(cluster.running("qdiskd"))
    values: dict[str, object] = {
        "protocol": PROTOCOLS[state.generation],
        "version": state.version,
        "cluster": "shop",
        "count": count,
        "expected": 2 * state.quorum - 1,
        "votes": votes,
        "needed": state.quorum,
        "blocked": "Activity blocked" * (votes < state.quorum),
        "name": node.name,
        "id": node.number,
        "address": f"192.0.2.{node.number}",
    }
    form = KERNEL_STATUS + KERNEL_MEMBER if state.generation is Generation.RHEL4 else DAEMON_STATUS
    return form.format_map(defaultdict(str, values))


def _services(cluster: Cluster, node: Node) -> str:
    state = cluster.state
    phase = f'state_str="started" owner="{state.owner}"' if state.owner else 'state_str="disabled" owner="none"'
    groups = f'<groups>\n<group name="service:shop" {phase} flags_str="" last_transition="1"/>\n</groups>\n'
    is_shown = state.is_listed and len(_members(cluster, node)) >= state.quorum
    return f'<?xml version="1.0"?>\n<clustat version="4.1.1">\n{groups * is_shown}</clustat>\n'
