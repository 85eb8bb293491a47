"""What cman_tool and clustat print in each generation."""

from xml.etree.ElementTree import Element, SubElement, indent, tostring

from lab.migration.cases import Generation
from lab.migration.legacy.cman import Cman
from lab.migration.legacy.rgmanager import ResourceManager

STATUS = {
    Generation.RHEL4: """\
Protocol version: 5.0.1
Config version: {version}
Cluster name: {cluster}
Cluster Member: Yes
Membership state: Cluster-Member
Nodes: {count}
Expected_votes: {expected}
Total_votes: {votes}
Quorum: {needed}  {blocked}
Node name: {name}
Node addresses: {address}\x20\x20

""",
    Generation.RHEL6: """\
Version: 6.2.0
Config Version: {version}
Cluster Name: {cluster}
Cluster Member: Yes
Membership state: Cluster-Member
Nodes: {count}
Expected votes: {expected}
Total votes: {votes}
Node votes: 1
Quorum: {needed} {blocked}
Node name: {name}
Node ID: {id}
Node addresses: {address}\x20
""",
}
KERNEL_OUTSIDE = "Protocol version: 5.0.1\nConfig version: 0\nCluster Member: No\nMembership state: Not-in-Cluster\n"


def status(cman: Cman, address: str) -> str:
    """`cman_tool status` of a member."""
    return STATUS[cman.generation].format(
        version=cman.version,
        cluster=cman.configuration.get("name"),
        count=len(cman.members),
        blocked=" " if cman.is_quorate else "Activity blocked",
        name=cman.host.name,
        id=cman.members.get(cman.host.name),
        address=address,
        **cman.quorum,
    )


def _known_nodes(cman: Cman) -> dict[str, int]:
    configured = cman.configuration.iter("clusternode")
    return {node.attrib["name"]: int(node.attrib["nodeid"]) for node in configured} | cman.members


def nodes(cman: Cman) -> str:
    """`cman_tool nodes`"""
    is_kernel = cman.generation is Generation.RHEL4
    lines = ["Node  Votes Exp Sts  Name" if is_kernel else "Node  Sts   Inc   Joined               Name"]
    for name, number in _known_nodes(cman).items():
        state, joined = ("M", "2016-01-01 00:00:00") if name in cman.members else ("X", "")
        columns = f" 1  {cman.quorum['expected']:3}   {state} " if is_kernel else f"{state}      4   {joined:19}"
        lines.append(f"{number:4}   {columns}  {name}")
    return "\n".join(lines) + "\n"


def clustat(cman: Cman, manager: ResourceManager) -> str:
    """`clustat -x`. It has no services unless the node's rgmanager is active."""
    is_rhel6 = cman.generation is Generation.RHEL6
    is_active = cman in manager.active
    root = Element("clustat", version="4.1.1" if is_rhel6 else "4.0")
    SubElement(root, "quorum", quorate=f"{cman.is_quorate:d}", groupmember=f"{is_active:d}")
    members = SubElement(root, "nodes")
    for name, number in _known_nodes(cman).items():
        node = SubElement(members, "node", name=name, state=f"{name in cman.members:d}", nodeid=f"{number:#010x}")
        if is_rhel6:
            node.set("local", f"{name == cman.host.name:d}")
            node.set("rgmanager", f"{any(other.host.name == name for other in manager.active):d}")
    if is_active and manager.groups:
        groups = SubElement(root, "groups")
        for name, group in list(manager.groups.items()):
            entry = SubElement(groups, "group", name=name, state=str(group.state), state_str=group.state.name.lower())
            entry.set("owner", group.owner.host.name if group.owner else "none")
            if is_rhel6:
                entry.attrib.update(name=f"service:{name}", flags_str="", last_transition=f"{group.since:.0f}")
    indent(root)
    return f'<?xml version="1.0"?>\n{tostring(root, encoding="unicode")}\n'
