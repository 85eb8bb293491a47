"""cman_tool. Lines are of cman/cman_tool/main.c."""

import time
from functools import reduce

from lab.cluster.waiting import wait_until
from lab.driver.requests import Answer
from lab.legacy.ccsd import Document
from lab.legacy.cman import Cman
from lab.legacy.node import OldNode
from lab.legacy.system import CLUSTER_CONF, Generation

DONE = (0, "")
LEAVE_TIMEOUT = 60
RELOAD_TIMEOUT = 45
PROTOCOLS = {Generation.RHEL4: "5.0.1", Generation.RHEL5: "6.1.0", Generation.RHEL6: "6.2.0"}
KERNEL_STATUS = """\
Protocol version: {protocol}
Config version: {version}
Cluster name: {cluster}
Cluster ID: {cluster_id}
"""
KERNEL_OUTSIDE = "Cluster Member: No\nMembership state: {state}\n"
KERNEL_MEMBER = """\
Cluster Member: Yes
Membership state: Cluster-Member
Nodes: {count}
Expected_votes: {expected}
Total_votes: {votes}
Quorum: {needed}  {blocked}
Active subsystems: {subsystems}
Node name: {name}
Node addresses: {address}\x20\x20

"""
"""proc.c:112-175@cman-kernel"""
DAEMON_STATUS = """\
Version: {protocol}
Config Version: {version}
Cluster Name: {cluster}
Cluster Id: {cluster_id}
Cluster Member: Yes
Cluster Generation: {ring}
Membership state: Cluster-Member
Nodes: {count}
Expected votes: {expected}
Total votes: {votes}
{node_votes}Quorum: {needed} {blocked}
Active subsystems: {subsystems}
Flags:{flags}\x20
Ports Bound: 0 {ports}\x20
Node name: {name}
Node ID: {id}
Multicast addresses: 239.192.{group}\x20
Node addresses: {address}\x20
"""
""":217-275@cluster2, :243-307@rhel6"""


def run(node: OldNode, words: list[str]) -> Answer | None:
    """None for a form that the laboratory lacks."""
    cman = node.cman
    is_kernel = node.generation is Generation.RHEL4
    match words:
        case ["status" | "nodes" as file] if is_kernel and not node.has_module:  # :113@agents-early
            return _die(f"can't open /proc/cluster/{file}, cman not running")
        case _ if is_kernel and not node.has_module:
            return _die("can't open cluster socket, cman kernel module probably not loaded")
        case _ if not (is_kernel or cman.is_member):
            return _die("Cannot open connection to cman, is it running ?")
        case ["status"]:
            return 0, _status(node)
        case ["nodes"]:
            return 0, _kernel_nodes(cman) if is_kernel else _daemon_nodes(cman)
        case _ if not cman.is_member:
            return _die("Node is not yet a cluster member")
        case ["leave"] | ["leave", "remove"]:
            return leave(node, "remove" in words)
        case ["expected", "-e", votes] if votes.isdigit():
            return _expect(cman, int(votes))
        case ["votes", "-v", votes] if is_kernel and votes.isdigit():
            return _set_votes(cman, int(votes))
        case ["version"]:
            return 0, f"{PROTOCOLS[node.generation]} config {cman.version}\n"
        case ["version", "-r", "-S"] if node.generation is Generation.RHEL6:
            return _reload(cman)
        case ["version", "-r", number] if node.generation is not Generation.RHEL6 and number.isdigit():
            set_version(cman, int(number))
            return DONE
    return None


def cluster_id(cman: Cman) -> int:
    """The hash of the cluster's name."""
    return reduce(lambda value, byte: (value << 1) + byte, cman.configuration.get("name", "").encode(), 0) & 0xFFFF


def leave(node: OldNode, removes: bool) -> Answer:
    """`leave [remove]`"""
    if node.subsystems and node.generation is Generation.RHEL4:
        return _die(f"Can't leave cluster while there are {node.subsystems} active subsystems\n")
    if node.subsystems:  # :470@cluster2
        return _die("Error leaving cluster: Device or resource busy")
    node.cman.tell("leave removed" if removes else "leave")
    return (
        DONE if wait_until(lambda: not node.cman.is_running, LEAVE_TIMEOUT) else (2, "Timed-out waiting for cluster\n")
    )


def set_version(cman: Cman, version: int) -> None:
    """`version -r`, which does nothing if cman has that version (cnxman.c:1239@cman-kernel, commands.c:441@cman2)."""
    if version != cman.version:
        cman.announce(version)
        if cman.generation is Generation.RHEL4:
            wait_until(lambda: cman.version == version or not cman.is_member, RELOAD_TIMEOUT, period=0.01)


def _die(text: str) -> Answer:
    return 1, f"cman_tool: {text}\n"


def _expect(cman: Cman, expected: int) -> Answer:
    """cnxman.c:1412@cman-kernel, commands.c:644@cman2"""
    has_two_node = cman.configuration.find("cman[@two_node='1']") is not None
    if not expected or (expected // 2 + 1 > cman.quorum["votes"] and not has_two_node):
        return _die("can't set expected votes: Invalid argument")
    cman.tell(f"expected {expected}")
    return DONE


def _set_votes(cman: Cman, votes: int) -> Answer:
    """cnxman.c:1604-1631@cman-kernel"""
    own = cman.members[cman.host.name]
    if cman.quorum["expected"] // 2 + 1 > cman.quorum["votes"] - cman.votes[own] + votes:
        return _die("can't set votes: Invalid argument")
    cman.votes = cman.votes | {own: votes}
    cman.tell(f"votes {votes}")
    return DONE


def _reload(cman: Cman) -> Answer:
    """:781-824@rhel6"""
    if not (file := Document.read(cman.host.path(CLUSTER_CONF))):
        return _die("Not reloading, generic error running ccs_config_validate\nTry re-running with -d options")
    if file.version <= cman.version:
        return _die("Not reloading, config version older or equal the running config")
    cman.announce(file.version)
    if not wait_until(lambda: cman.version == file.version, RELOAD_TIMEOUT, period=0.01):
        return _die("Error loading configuration in corosync/cman")
    return DONE


def _status(node: OldNode) -> str:
    cman = node.cman
    kernel = KERNEL_STATUS + (KERNEL_MEMBER if cman.is_member else KERNEL_OUTSIDE)
    return (kernel if node.generation is Generation.RHEL4 else DAEMON_STATUS).format(
        protocol=PROTOCOLS[node.generation],
        version=cman.version,
        cluster=cman.configuration.get("name"),
        cluster_id=cluster_id(cman),
        state="Joining" if cman.is_running else "Not-in-Cluster",
        ring=cman.ring,
        count=len(cman.members),
        node_votes="Node votes: 1\n" * (node.generation is Generation.RHEL6),
        blocked=" " if cman.is_quorate else "Activity blocked",
        subsystems=node.subsystems,
        flags=" 2node" * (cman.configuration.find("cman[@two_node='1']") is not None)
        + " Dirty" * (node.generation is Generation.RHEL5),
        ports="177 " * (cman in node.manager.daemons),
        name=cman.host.name,
        id=cman.members.get(cman.host.name),
        group=f"{cluster_id(cman) >> 8}.{cluster_id(cman) % 255}",
        address=node.address,
        **cman.quorum,
    )


def _kernel_nodes(cman: Cman) -> str:
    """The kernel knows only the nodes that it has met."""
    rows = [
        f"{arrival.id:4}  {cman.votes[arrival.id]:3}  {cman.quorum['expected']:3}"
        f"   {'M' if name in cman.members else 'X'}   {name}\n"
        for name, arrival in sorted(cman.arrivals.items(), key=lambda item: item[1].id)
    ]
    return "Node  Votes Exp Sts  Name\n" + "".join(rows) * cman.is_member


def _daemon_nodes(cman: Cman) -> str:
    """:353-380@cluster2"""
    members, arrivals = cman.members, cman.arrivals
    text = "Node  Sts   Inc   Joined               Name\n"
    for name, number in cman.known.items():
        joined = time.strftime("%F %T", time.gmtime(arrivals[name].time)) if name in members else ""
        ring = arrivals[name].ring if name in arrivals else 0
        text += f"{number:4}   {'M' if name in members else 'X'}  {ring:5}   {joined:19}  {name}\n"
    return text


def kernel_services(node: OldNode) -> Answer:
    """/proc/cluster/services (sm_services.c:304-386@cman-kernel). A group recovers until its victims are fenced."""
    if not node.has_module:
        return 1, "cat: /proc/cluster/services: No such file or directory\n"
    cman = node.cman
    groups = (
        ("Fence Domain:", '"default"', 1, 2, set(node.domain.members)),
        ("DLM Lock Space:", '"Magma"', 3, 4, set(node.manager.lockspace)),
        ("User:", '"usrm::manager"', 2, 3, set(node.manager.daemons)),
    )
    has_victim = any(member.host.name not in cman.members for member in list(node.domain.members))
    state = "recover 2" if has_victim else "run"
    text = "Service          Name                              GID LID State     Code\n"
    for level, name, global_id, local_id, members in groups:
        if cman in members:
            ids = sorted(cman.members[each.host.name] for each in members if each.host.name in cman.members)
            text += f"{level:17}{name:34}{global_id:3} {local_id:3} {state:10}-\n[{' '.join(map(str, ids))}]\n\n"
    return 0, text
