"""The addresses and files of the old cluster, which nobody has prepared for an upgrade."""

from typing import NamedTuple
from xml.etree.ElementTree import Element, SubElement, fromstring, indent, tostring

from lab.bridged.configuration import CLUSTER, PASSWORD
from lab.bridged.plan import BRIDGE, BridgedShape
from lab.cluster.shape import Shape
from lab.driver.site import WORKSTATION

SECOND_LINK = 80
"""A node's number plus this is the host number of its `ring1_addr`."""
SPARE_HOSTS = (71, 72)
"""The host numbers of the addresses for `--spare-address`."""


def public_address(host: int) -> str:
    """An address on the network of ssh and the services."""
    return Shape().address(host, network=1)


class Service(NamedTuple):
    """An address and an init script."""

    name: str
    address: str
    port: int


SERVICES = (Service("orders", public_address(201), 7001), Service("stock", public_address(202), 7002))
DISK = public_address(WORKSTATION)


def hosts_file(shape: BridgedShape) -> str:
    """/etc/hosts. A node's own name has its address in the old cluster."""
    lines = ["127.0.0.1 localhost"]
    for number in (*shape.members, BRIDGE):
        name = shape.name(number)
        lines += [f"{shape.legacy_address(number)} {name}", f"{public_address(number)} {name}-public"]
    return "\n".join(lines) + "\n"


def cluster_conf(shape: BridgedShape, resource_manager: str | None = None) -> str:
    """cluster.conf. Unless the element `rm` is given, it has SERVICES."""
    cluster = Element("cluster", name=CLUSTER, config_version="7")
    SubElement(cluster, "cman", {"two_node": "1", "expected_votes": "1"} if shape.nodes == 2 else {})
    SubElement(cluster, "fence_daemon", post_join_delay="20")
    nodes = SubElement(cluster, "clusternodes")
    for number in shape.members:
        node = SubElement(nodes, "clusternode", name=shape.name(number), nodeid=str(number), votes="1")
        method = SubElement(SubElement(node, "fence"), "method", name="power")
        SubElement(method, "device", name="switch", port=shape.name(number))
    SubElement(SubElement(cluster, "fencedevices"), "fencedevice", name="switch", agent="fence_lab", passwd=PASSWORD)
    cluster.append(fromstring(resource_manager) if resource_manager else _resource_manager())
    indent(cluster)
    return f'<?xml version="1.0"?>\n{tostring(cluster, encoding="unicode")}\n'


def _resource_manager() -> Element:
    manager = Element("rm")
    for name, address, _ in SERVICES:
        service = SubElement(manager, "service", name=name, autostart="1")
        SubElement(service, "ip", address=address)
        SubElement(service, "script", name=f"{name}-daemon", file=f"/etc/init.d/{name}")
    return manager
