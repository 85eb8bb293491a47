"""The configuration of the old cluster: corosync.conf, SBD and the CIB."""

from xml.etree.ElementTree import Element, SubElement, tostring

from lab.cluster.corosync_conf import CorosyncConf, Member, Transport
from lab.machines.plan import Method, Plan, Sbd

CLUSTER_NAME = "lab"
# Where the only logical volume starts on the data disk, in bytes.
LVM_OFFSET = 1 << 20


def address(node: int, ring: int) -> str:
    return f"10.83.{ring}.{node}"


def corosync_conf(plan: Plan, is_corosync2: bool) -> str:
    is_knet = plan.method is Method.ROLLING
    totem: dict[str, object] = {
        "cluster_name": CLUSTER_NAME,
        "transport": Transport.KNET if is_knet else Transport.UDPU,
        "token": plan.token * 1000,
        "token_coefficient": 0,
        "rrp_mode": "passive" if plan.rings > 1 and not is_knet else None,
    }
    # corosync 3 cannot encrypt udpu.
    totem |= {"crypto_cipher": "aes256", "crypto_hash": "sha1"} if is_corosync2 or is_knet else {"secauth": "off"}
    members = [
        Member([address(node, ring) for ring in range(plan.rings)], f"node{node}", None if plan.no_ids else node)
        for node in range(1, plan.nodes + 1)
    ]
    quorum = {"two_node": 1 if plan.nodes == 2 else None}
    return CorosyncConf(totem, members, quorum, logging={"to_syslog": "yes", "to_stderr": "no"}).text()


def sbd_settings(plan: Plan) -> str:
    """Lines to append to Debian's /etc/default/sbd."""
    device = "SBD_DEVICE=/dev/lab/sbd\n" if plan.sbd is Sbd.DISK else ""
    return f"{device}SBD_WATCHDOG_DEV=/dev/lab/watchdog\nSBD_WATCHDOG_TIMEOUT={plan.watchdog}\n"


def cib(plan: Plan) -> str:
    root = Element("cib", {"validate-with": "pacemaker-3.5", "admin_epoch": "1", "epoch": "1", "num_updates": "0"})
    configuration = SubElement(root, "configuration")

    properties: dict[str, object] = {
        "stonith-enabled": "true",
        "stonith-timeout": 2 * plan.self_fencing + 60,
        "dc-deadtime": "5s",
    }
    # A guest has one CPU that is always busy at first, and Pacemaker would throttle itself.
    properties["load-threshold"] = "10000%"
    if plan.sbd is Sbd.WATCHDOG:
        properties["stonith-watchdog-timeout"] = plan.self_fencing
    _pairs(SubElement(configuration, "crm_config"), "cluster_property_set", "cib-bootstrap-options", properties)
    SubElement(configuration, "nodes")

    resources = SubElement(configuration, "resources")
    if plan.sbd is Sbd.DISK:
        _primitive(
            resources,
            "fence",
            "stonith::fence_sbd",
            {"devices": "/dev/lab/sbd", "power_timeout": 2 * plan.self_fencing},
        )
    clone = SubElement(resources, "clone", id="storage-clone")
    group = SubElement(clone, "group", id="storage")
    _primitive(group, "dlm", "ocf:pacemaker:controld", {})
    _primitive(
        group,
        "records",
        "ocf:lab:records",
        {"cluster": CLUSTER_NAME, "lvm": str(plan.lvm).lower(), "offset": LVM_OFFSET},
    )
    _pairs(clone, "meta_attributes", "storage-options", {"interleave": "true"})

    SubElement(configuration, "constraints")
    _pairs(
        SubElement(configuration, "rsc_defaults"), "meta_attributes", "resource-defaults", {"resource-stickiness": 1}
    )
    # Longer than any step of a scenario: the judge reports a hang, before Pacemaker would turn it into fencing.
    _pairs(SubElement(configuration, "op_defaults"), "meta_attributes", "operation-defaults", {"timeout": 400})
    SubElement(root, "status")
    return tostring(root, encoding="unicode")


def _pairs(parent: Element, tag: str, identifier: str, values: dict[str, object]) -> None:
    element = SubElement(parent, tag, id=identifier)
    for name, value in values.items():
        SubElement(element, "nvpair", id=f"{identifier}-{name}", name=name, value=str(value))


def _primitive(parent: Element, identifier: str, agent: str, parameters: dict[str, object]) -> None:
    attributes = {
        name: part for name, part in zip(("class", "provider", "type"), agent.split(":"), strict=True) if part
    }
    _pairs(
        SubElement(parent, "primitive", attributes, id=identifier),
        "instance_attributes",
        f"{identifier}-parameters",
        parameters,
    )
