"""The files of a bridged cluster, as an administrator writes them with the guide."""

from collections.abc import Iterable, Mapping
from dataclasses import replace
from xml.etree.ElementTree import Element, SubElement, indent, tostring

from lab.bridged.plan import BRIDGE, SERVICES, BridgedShape
from lab.cluster import corosync_conf
from lab.cluster.cib import add_pairs, add_primitive

CLUSTER = "lab"
COROSYNC_CONF = "/etc/corosync/corosync.conf"
PASSWORD = "outlet-Secret-7391"
"""Of the power switch. The judge looks for it in what the bridge prints."""
EMPTY_CIB = (
    '<cib validate-with="pacemaker-3.9" admin_epoch="0" epoch="1" num_updates="0"><configuration><crm_config>'
    '<cluster_property_set id="start"><nvpair id="start-deadtime" name="dc-deadtime" value="3s"/>'
    "</cluster_property_set></crm_config><nodes/><resources/><constraints/></configuration><status/></cib>"
)
"""Spares nodes that start together the wait for a DC."""


def hosts_file(shape: BridgedShape) -> str:
    """/etc/hosts"""
    hosts = [*shape.members, BRIDGE]
    return shape.hosts_file(hosts) + "".join(f"{shape.legacy_address(host)} {shape.name(host)}\n" for host in hosts)


def cluster_conf(shape: BridgedShape, services: Iterable[str]) -> str:
    """cluster.conf, in which rgmanager has `services`."""
    cluster = Element("cluster", name=CLUSTER, config_version="1")
    SubElement(cluster, "cman", {name: str(seconds) for name, seconds in shape.timers.items()})
    SubElement(cluster, "fence_daemon", post_join_delay="-1")
    nodes = SubElement(cluster, "clusternodes")
    for number in shape.members:
        node = SubElement(nodes, "clusternode", name=shape.name(number), nodeid=str(number), votes="1")
        method = SubElement(SubElement(node, "fence"), "method", name="power")
        SubElement(method, "device", name="switch", port=shape.name(number))
    SubElement(SubElement(cluster, "fencedevices"), "fencedevice", name="switch", agent="fence_lab", passwd=PASSWORD)
    manager = SubElement(cluster, "rm")
    for name in services:
        SubElement(SubElement(manager, "service", name=name), "script", name=name, file=init_script_path(name))
    indent(cluster)
    return tostring(cluster, encoding="unicode") + "\n"


def init_script_path(service: str) -> str:
    """What rgmanager runs."""
    return f"/etc/init.d/{service}"


def init_script(service: str) -> str:
    """It runs the same writer as Pacemaker's resource does."""
    return f'#!/bin/sh\nOCF_RESKEY_name={service} exec /usr/lib/ocf/resource.d/lab/writer "$@"\n'


def corosync(shape: BridgedShape, votes: Mapping[int, int] | None = None) -> str:
    """corosync.conf. `votes` changes those of some nodes, and leaves the expected votes as they are."""
    reference = corosync_conf.reference(shape, is_knet=not shape.udpu)
    if votes:
        members = [replace(member, votes=votes.get(member.nodeid or 0)) for member in reference.members]
        reference = replace(reference, members=members, quorum={**reference.quorum, "expected_votes": shape.nodes})
    return reference.with_totem(knet_mtu=None if shape.udpu else 1280).text() + corosync_conf.NO_REAL_TIME


def bridge_yaml(shape: BridgedShape, ring_file: str = COROSYNC_CONF) -> str:
    """bridge.yaml"""
    interfaces = "interface: eth0" + ", secondInterface: eth1" * (shape.rings > 1)
    lines = [
        f"cluster: {CLUSTER}",
        "legacy: { clusterConf: /etc/cluster/cluster.conf, interface: eth0 }",
        f"totem: {{ corosyncConf: {ring_file}, {interfaces} }}",
        "manageAddresses: true",
        f"fencing: {{ method: {'manual' if shape.careless else 'agents'} }}",
    ]
    if shape.pair:
        lines.append("standby:")
        for seat, host in zip(("first", "second"), shape.pair, strict=True):
            lines.append(f"  {seat}: {{ name: {shape.name(host)}, address: {shape.spare_address(host)} }}")
    return "\n".join(lines) + "\n"


def cib(shape: BridgedShape) -> str:
    """The configuration that the first upgraded node gets. Pacemaker's timeouts keep their defaults."""
    configuration = Element("configuration")
    options = SubElement(configuration, "crm_config")
    # The laboratory's clusters share a few cores, whose load would make every Pacemaker throttle itself.
    add_pairs(options, "cluster_property_set", "options", {"load-threshold": "10000%"})
    if shape.upgraded < shape.nodes and not shape.careless:
        add_pairs(options, "cluster_property_set", "options", {"no-quorum-policy": "freeze"})
    resources = SubElement(configuration, "resources")
    outlets = {"pcmk_host_list": " ".join(map(shape.name, shape.members))}
    add_primitive(resources, "switch", "stonith:fence_lab", outlets)
    for name in SERVICES:
        service = add_primitive(resources, name, "ocf:lab:writer", {"name": name}, {"interval": "10s"})
        add_pairs(service, "meta_attributes", name, {"resource-stickiness": 1})
        if not shape.careless and not shape.homes:
            add_pairs(service, "meta_attributes", name, {"target-role": "Stopped"})
    constraints = SubElement(configuration, "constraints")
    for name, home in shape.homes.items():
        SubElement(constraints, "rsc_location", id=f"home-{name}", rsc=name, node=shape.name(home), score="100")
    return tostring(configuration, encoding="unicode")
