"""The first CIB: a campaign's, with what the driver has to preserve or restore."""

from xml.etree import ElementTree

from lab.campaign import configuration
from lab.driver.plan import Layout

ANONYMOUS_BASE = 10 << 24 | 83 << 16
"""corosync makes the id of a node from its address, which is this plus its number."""


def _pairs(kind: str, owner: str, values: dict[str, object]) -> str:
    pairs = "".join(f'<nvpair id="{owner}-{name}" name="{name}" value="{value}"/>' for name, value in values.items())
    return f'<{kind} id="{owner}-{kind}">{pairs}</{kind}>'


def _operations(owner: str, *operations: str) -> str:
    return (
        "<operations>"
        + "".join(f'<op id="{owner}-{index}" {op} timeout="120s"/>' for index, op in enumerate(operations))
        + "</operations>"
    )


def _fence_device(node: int, has_delay: bool) -> str:
    values: dict[str, object] = {"pcmk_host_list": f"node{node}", **({"pcmk_delay_max": "30s"} if has_delay else {})}
    parameters = _pairs("instance_attributes", f"fence{node}", values)
    return f'<primitive id="fence-node{node}" class="stonith" type="fence_lab">{parameters}</primitive>'


def _promotable(is_pacemaker1: bool) -> str:
    roles = ("Master", "Slave") if is_pacemaker1 else ("Promoted", "Unpromoted")
    monitors = _operations(
        "stateful", *(f'name="monitor" interval="{20 + index}s" role="{role}"' for index, role in enumerate(roles))
    )
    primitive = f'<primitive id="stateful" class="ocf" provider="pacemaker" type="Stateful">{monitors}</primitive>'
    if is_pacemaker1:
        return f'<master id="database">{primitive}</master>'
    return f'<clone id="database">{_pairs("meta_attributes", "database", {"promotable": "true"})}{primitive}</clone>'


def _remote_nodes(remote: int, guest: int) -> list[str]:
    monitor = _operations("remote", 'name="monitor" interval="30s"')
    return [
        _fence_device(remote, has_delay=False),
        f'<primitive id="node{remote}" class="ocf" provider="pacemaker" type="remote">{monitor}</primitive>',
        '<primitive id="machine" class="ocf" provider="lab" type="guest">'
        + _pairs("meta_attributes", "machine", {"remote-node": f"node{guest}"})
        + _operations(
            "machine", 'name="monitor" interval="10s"', 'name="start" interval="0"', 'name="stop" interval="0"'
        )
        + "</primitive>",
        '<primitive id="errand" class="ocf" provider="pacemaker" type="Dummy"/>',
    ]


def first_cib(layout: Layout) -> str:
    """Every node has an attribute. The writer stays where it is, and never runs on a remote or guest node."""
    cib = ElementTree.fromstring(configuration.first_cib(layout, survivor=0))
    numbers = range(1, layout.nodes + 1)
    if layout.pacemaker1:
        cib.attrib |= {"crm_feature_set": "3.0.14", "validate-with": "pacemaker-2.10"}

    def add(path: str, *texts: str) -> None:
        next(cib.iterfind(f"configuration/{path}")).extend([ElementTree.fromstring(text) for text in texts])

    resources = next(cib.iter("resources"))
    for device in resources.findall("primitive[@class='stonith']"):
        resources.remove(device)
    add("resources", *(_fence_device(node, layout.delays) for node in numbers))
    for node in numbers:
        attributes = _pairs("instance_attributes", f"rack{node}", {"rack": f"r{node}"})
        add("nodes", f'<node id="{node + ANONYMOUS_BASE * layout.anonymous}" uname="node{node}">{attributes}</node>')
    next(cib.iterfind(".//nvpair[@name='resource-stickiness']")).set("value", "100")
    # A loaded machine must not fail an operation.
    add(".", f"<op_defaults>{_pairs('meta_attributes', 'operations', {'timeout': '120s'})}</op_defaults>")
    if layout.delays:
        add("crm_config/cluster_property_set", '<nvpair id="priority-delay" name="priority-fencing-delay" value="60"/>')
        # Before 2.1.6 the delays count against this timeout, and a request that has timed out is still carried out (db32a9c434).
        add("crm_config/cluster_property_set", '<nvpair id="fence-timeout" name="stonith-timeout" value="150"/>')
        add("rsc_defaults/meta_attributes", '<nvpair id="priority" name="priority" value="1"/>')
    if layout.promotable:
        add("resources", _promotable(layout.pacemaker1))
    if layout.remote:
        remote, guest = layout.nodes + 1, layout.nodes + 2
        add("resources", *_remote_nodes(remote, guest))
        for resource, node, score in (
            ("writer", remote, "-INFINITY"),
            ("writer", guest, "-INFINITY"),
            ("errand", remote, "50"),
        ):
            add(
                "constraints",
                f'<rsc_location id="{resource}-{node}" rsc="{resource}" node="node{node}" score="{score}"/>',
            )
    return ElementTree.tostring(cib, encoding="unicode")
