"""The first CIB: the reference cluster's, with what the driver has to preserve or restore."""

from xml.etree.ElementTree import SubElement

from lab.cluster.cib import Cib, add_pairs, add_primitive
from lab.driver import applications
from lab.driver.plan import Layout

ANONYMOUS_BASE = 10 << 24 | 83 << 16
"""corosync makes the id of a node from its address, which is this plus its number."""


def _add_promotable(cib: Cib) -> None:
    clone = cib.add_promotable_clone("database", {})
    monitors = [{"interval": f"{10 + index}s", "role": role} for index, role in enumerate(cib.roles)]
    add_primitive(clone, "stateful", "ocf:pacemaker:Stateful", {}, *monitors)


def _add_remote_nodes(cib: Cib, remote: int, guest: int) -> None:
    cib.add_fence_device(remote)
    add_primitive(cib.resources, f"node{remote}", "ocf:pacemaker:remote", {}, {"interval": "30s"})
    machine = add_primitive(cib.resources, "machine", "ocf:lab:guest", {}, {"interval": "10s"})
    add_pairs(machine, "meta_attributes", "machine", {"remote-node": f"node{guest}"})
    add_primitive(cib.resources, "errand", "ocf:pacemaker:Dummy", {})
    locations = [("writer", remote, "-INFINITY"), ("writer", guest, "-INFINITY"), ("errand", remote, "50")]
    for resource, node, score in locations:
        SubElement(
            cib.constraints, "rsc_location", id=f"{resource}-{node}", rsc=resource, node=f"node{node}", score=score
        )


def _add_idle_resources(cib: Cib, layout: Layout) -> None:
    """Each may run on two nodes. Probing all of them everywhere would take a large cluster longer than its test."""
    for index in range(layout.idle_resources):
        name = f"idle{index}"
        add_primitive(cib.resources, name, "ocf:lab:idle", {})
        for rank in range(2):
            node = f"node{1 + (index + rank) % layout.nodes}"
            location = {"rsc": name, "node": node, "score": str(2 - rank), "resource-discovery": "exclusive"}
            SubElement(cib.constraints, "rsc_location", location, id=f"{name}-{node}")


def first_cib(layout: Layout) -> str:
    """Every node has an attribute. The writer never runs on a remote or guest node."""
    cib = Cib(layout, layout.pacemaker1)
    if application := applications.of(layout):
        application.add_resources(cib)
    _add_idle_resources(cib, layout)
    for node in layout.members:
        cib.add_fence_device(node, **({"pcmk_delay_max": "30s"} if layout.delays else {}))
        entry = SubElement(cib.nodes, "node", id=str(node + ANONYMOUS_BASE * layout.anonymous), uname=f"node{node}")
        attributes = application.node_attributes(node) if application else {}
        add_pairs(entry, "instance_attributes", f"rack{node}", {"rack": f"r{node}", **attributes})
    if layout.delays:
        # Before 2.1.6 the delays count against stonith-timeout, and a request that has timed out is still carried
        # out (db32a9c434).
        cib.set_properties({"priority-fencing-delay": 60, "stonith-timeout": 150})
        cib.set_resource_defaults({"priority": 1})
    if layout.promotable:
        _add_promotable(cib)
    if layout.remote:
        _add_remote_nodes(cib, remote=layout.nodes + 1, guest=layout.nodes + 2)
    return str(cib)
