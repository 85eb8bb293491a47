"""clustat and clusvcadm. Lines are of their files in rgmanager/src/utils."""

import time
from collections.abc import Iterator

from lab.driver.requests import Answer
from lab.legacy.cman import Cman
from lab.legacy.cman_tool import cluster_id
from lab.legacy.node import OldNode
from lab.legacy.rgmanager import Group, Status
from lab.legacy.system import Generation

NO_CMAN = (1, "Could not connect to cluster service\n")
CLUSTAT_WITHOUT_CMAN = {
    Generation.RHEL4: NO_CMAN,
    Generation.RHEL5: (1, "CMAN is not running.\n"),
    Generation.RHEL6: (1, "Could not connect to CMAN: No such file or directory\n"),
}
ACTIONS = {"-d": "disabling", "-e": "trying to enable"}
KERNEL_RESULTS = {
    Status.SUCCESS: "success",
    Status.NO_SERVICE: "failed: Service does not exist",
    Status.ABORTED: "cancelled by resource manager",
    Status.FAILURE: "failed",
}
""":209-230@2006"""
RESULTS = {
    Status.SUCCESS: "Success",
    Status.WARNING: "Warning; see system logs",
    Status.RUNNING: "Service is already running",
    Status.INVALID: "Invalid operation for resource",
    Status.NO_QUORUM: "Operation requires quorum",
    Status.NO_SERVICE: "Service does not exist",
    Status.ABORTED: "Aborted; service failed",
    Status.FAILURE: "Failure",
}
"""rgmanager/src/clulib/rg_strings.c"""


def clustat(node: OldNode) -> Answer:
    """`clustat -x`. It has no services unless the node's rgmanager is active (:745-780@cluster2)."""
    if not node.cman.is_member:
        return CLUSTAT_WITHOUT_CMAN[node.generation]
    return 0, "".join(f"{line}\n" for line in _document(node))


def _document(node: OldNode) -> Iterator[str]:
    cman, manager = node.cman, node.manager
    is_active = cman in manager.active
    is_blocked = not cman.is_quorate and node.generation is not Generation.RHEL4
    if is_blocked and cman in manager.daemons:
        yield "Service states unavailable: Operation requires quorum"
    yield '<?xml version="1.0"?>'
    yield f'<clustat version="{"4.1" if node.generation is Generation.RHEL4 else "4.1.1"}">'
    if node.generation is Generation.RHEL6:
        yield f'  <cluster name="{cman.configuration.get("name")}" id="{cluster_id(cman)}" generation="{cman.ring}"/>'
    yield f'  <quorum quorate="{cman.is_quorate:d}"' + "\n" * is_blocked + f' groupmember="{is_active:d}"/>'
    yield "  <nodes>"
    # Without libccs, it lists only the nodes that cman knows (:504-517@2006).
    file = cman.look_up()
    listed = [] if file is None else [each.attrib["name"] for each in file.iter("clusternode")]
    ids = cman.configured | cman.known
    for name in dict.fromkeys([*listed, *(cman.members if node.generation is Generation.RHEL4 else cman.known)]):
        has_daemon = is_active and any(other.host.name == name for other in manager.active)
        flags = f'state="{name in cman.members:d}" local="{name == cman.host.name:d}"'
        flags += f' estranged="{bool(listed) and name not in listed:d}" rgmanager="{has_daemon:d}"'
        identity = {
            Generation.RHEL4: 'nodeid="{:#018x}"',
            Generation.RHEL5: 'qdisk="0" nodeid="{:#010x}"',
            Generation.RHEL6: 'rgmanager_master="0" qdisk="0" nodeid="{:#010x}"',
        }[node.generation]
        yield f'    <node name="{name}" {flags} {identity.format(ids.get(name, 0))}/>'
    yield "  </nodes>"
    if is_active and (groups := dict(manager.groups)):
        yield "  <groups>"
        yield from (f"    <group {_attributes(node.generation, name, group)}/>" for name, group in groups.items())
        yield "  </groups>"
    yield "</clustat>"


def _name(cman: Cman | None) -> str:
    return cman.host.name if cman else "none"


def _attributes(generation: Generation, name: str, group: Group) -> str:
    state = f'state="{group.state:d}" state_str="{group.state.name.lower()}"'
    owners = f'owner="{_name(group.owner)}" last_owner="{_name(group.last_owner)}" restarts="0"'
    if generation is Generation.RHEL4:
        return f'name="{name}" {state}  {owners}'
    since = f'last_transition="{int(group.since)}" last_transition_str="{time.asctime(time.gmtime(group.since))}"'
    return f'name="service:{name}" {state} flags="0" flags_str="" {owners} {since}'


def clusvcadm(node: OldNode, option: str, name: str, target: str | None) -> Answer:
    """`-d`, `-e` with or without a target, or `-r` with one (:157-233@2006, :348-455@cluster2)"""
    if not node.cman.is_member:
        return NO_CMAN
    if node.generation is Generation.RHEL4:
        return _kernel_clusvcadm(node, option, name, target)
    if target and target not in node.cman.members:
        return 1, f"'{target}' not in membership list\n"
    name = name.removeprefix("service:")
    text = (
        f"Trying to relocate service:{name} to {target}..."
        if option == "-r"
        else f"{f'Member {target}' if target else 'Local machine'} {ACTIONS[option]} service:{name}..."
    )
    if node.cman not in node.manager.daemons:
        return 1, f"{text}Could not connect to resource group manager\n"
    status = _request(node, option, name, target)
    if node.generation is Generation.RHEL5 and option == "-d" and status in (Status.FAILURE, Status.WARNING):
        return 1, f"{text}Yes\n"
    text += f"{RESULTS[status]}\n"
    if status is Status.SUCCESS and option != "-d":
        owner = _name(node.manager.groups[name].owner)
        text += f"{'Warning: ' * (target not in (None, owner))}service:{name} is now running on {owner}\n"
    return (Status.SUCCESS if status is Status.RUNNING else status), text


def _kernel_clusvcadm(node: OldNode, option: str, name: str, target: str | None) -> Answer:
    """It knows only the members that run rgmanager, and no prefix of a service's name."""
    if target and not any(cman.host.name == target for cman in node.manager.active):
        return 1, f"Member {target} not in membership list\n"
    text = (
        f"Trying to relocate {name} to {target}..."
        if option == "-r"
        else f"Member {target or _name(node.cman)} {ACTIONS[option]} {name}..."
    )
    if node.cman not in node.manager.active:
        return 1, f"{text}Could not connect to resource group manager!\n"
    status = _request(node, option, name, target)
    status = Status.SUCCESS if status in (Status.RUNNING, Status.WARNING) else status
    return status, f"{text}{KERNEL_RESULTS.get(status, KERNEL_RESULTS[Status.FAILURE])}\n"


def _request(node: OldNode, option: str, name: str, target: str | None) -> Status:
    manager = node.manager
    if not node.cman.is_quorate:
        return Status.NO_QUORUM
    if node.cman not in manager.active:
        return Status.FAILURE
    if name not in manager.groups:
        return Status.NO_SERVICE
    if option == "-d":
        return manager.disable(name)
    if option == "-r" and target:
        return manager.relocate(name, target)
    chosen = [cman for cman in manager.active if cman.host.name == target] if target else [node.cman]
    return manager.enable(name, chosen[0]) if chosen else Status.FAILURE
