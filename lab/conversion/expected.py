"""What rgmanager and fenced do with a cluster.conf, according to their sources."""

import re
import xml.etree.ElementTree as ET
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

CHILD_ORDER = {
    "service": ["lvm", "fs", "clusterfs", "netfs", "nfsexport", "nfsclient", "ip", "smb", "script"],
    "fs": ["fs", "clusterfs", "nfsexport"],
    "clusterfs": ["fs", "clusterfs", "nfsexport"],
    "nfsserver": ["nfsclient", "ip"],
}
AGENTS = {"apache": "apache", "mysql": "mysql", "postgres-8": "pgsql", "vm": "VirtualDomain", "nfsserver": "nfsserver"}
FABRIC_AGENTS = ("fence_scsi", "fence_brocade", "fence_sanbox2", "fence_cisco_mds", "fence_ifmib", "fence_kdump")
PLUGS = ("uuid", "domain", "port", "blade", "modulename", "module_name", "partition")
GONE_AGENTS = ("manual", "gnbd", "egenera", "rib", "rps10", "baytech", "bullpap", "cpint", "mcdata", "vixel", "xcat")
LOCK_SCRIPTS = ("clvmd", "cmirrord", "gfs", "gfs2")
WITHOUT_WRAPPER = ("ip", "fs", "lvm", "nfsserver", "nfsclient")
"""Their old agents need cman, or can reboot the node."""
SHARED_BY = {"script": "file", "netfs": "mountpoint"}
OUTSIDE_DOMAIN = 101


@dataclass(frozen=True)
class Resource:
    agent: str | None
    """The type of Pacemaker's agent, if one behaves like rgmanager's."""
    values: dict[str, str]
    """The parameters that this agent must have."""
    tag: str
    attributes: dict[str, str]
    """What rgmanager's own agent gets."""
    is_independent: bool = False
    """Whether it is in a subtree whose failure does not fail the service."""

    @property
    def is_gfs2(self) -> bool:
        return self.tag == "clusterfs" or self.attributes.get("fstype") == "gfs2"

    @property
    def needs_link(self) -> bool:
        return self.tag == "ip" and self.attributes.get("monitor_link") not in ("0", "no", "off", "false")

    @property
    def needs_quotaon(self) -> bool:
        """XFS turns its quotas on by itself."""
        has_option = re.search(r"\b(usrj?|grpj?|)quota", self.attributes.get("options", ""))
        return self.tag == "fs" and self.attributes.get("fstype") != "xfs" and bool(has_option)


@dataclass(frozen=True)
class Service:
    name: str
    resources: list[Resource]
    """In start order, without `storage`."""
    storage: list[Resource]
    """The GFS2 mounts and DRBD resources that must be ready on its node first."""
    dropped: list[Resource]
    """The scripts that only rgmanager runs."""
    ranks: dict[str, int]
    """The nodes that may run it. The lowest rank wins."""
    fails_back: bool
    autostart: bool
    exclusive: bool
    recovery: str
    max_restarts: int
    depend: str | None
    soft: bool
    order: list[Resource]
    """Everything that rgmanager starts."""

    def count_before(self, storage: Resource) -> int:
        """How many of `resources` start before it."""
        return sum(each in self.resources for each in self.order[: self.order.index(storage)])


@dataclass(frozen=True)
class Cut:
    """What one device of a fencing level does to a node."""

    agent: str
    address: str | None
    password: str | None
    plug: str | None
    delay: int
    stays_off: bool


def atoi(text: str | None) -> int:
    match = re.match(r"\s*[-+]?\d+", text or "")
    return int(match[0]) if match else 0


class Cluster:
    def __init__(self, path: Path) -> None:
        self.root = ET.fromstring(path.read_bytes().lstrip())
        self.nodes = {node.attrib["name"]: node for node in self.root.iterfind("clusternodes/clusternode")}
        self.services = [self._service(use) for use in self.root.iterfind("rm/*") if use.tag in ("service", "vm")]
        disks = [disk for disk in self.root.iterfind("quorumd") if disk.get("label") or disk.get("device")]
        self.has_quorum_disk = bool(disks)
        self.heuristics = [each.get("program", "") for disk in disks for each in disk.iterfind("heuristic")]

    def is_shared(self, service: Service, resource: Resource) -> bool:
        """Whether another service can run the same script or share on one of the nodes of `service`."""
        key = SHARED_BY.get(resource.tag)
        return key is not None and any(
            (each.tag, each.attributes.get(key)) == (resource.tag, resource.attributes.get(key))
            for other in self.services
            if other is not service and other.ranks.keys() & service.ranks.keys()
            for each in other.resources
        )

    def levels(self, node: str) -> list[list[Cut]]:
        devices = {device.get("name"): device for device in self.root.iterfind(".//*[@agent]")}
        levels = []
        for method in self.nodes[node].iterfind("fence/method"):
            outlets: dict[tuple[str, str | None], list[dict[str, str]]] = {}
            agents = [devices[call.get("name")].attrib["agent"] for call in method if call.get("name") in devices]
            if len(agents) < len(method) or any(Path(agent).name[6:] in GONE_AGENTS for agent in agents):
                continue
            for call in method:
                values = {key: value for key, value in (*call.items(), *devices[call.get("name")].items()) if value}
                plug = next((values[key] for key in PLUGS if key in values), None)
                outlets.setdefault((values["name"], plug), []).append(values)
            levels.append([_cut(plug, calls[0], calls[-1]) for (_, plug), calls in outlets.items()])
        return [level for level in levels if level]

    def _attributes(self, use: ET.Element) -> dict[str, str]:
        if "ref" in use.attrib:
            entries = self.root.iterfind(f"rm/resources/{use.tag}")
            use = next(entry for entry in entries if use.get("ref") in entry.attrib.values())
        return {key: value for key, value in use.items() if value}

    def _service(self, use: ET.Element) -> Service:
        values = self._attributes(use)
        domains = {d.get("name", "").lower(): d for d in self.root.iterfind("rm/failoverdomains/failoverdomain")}
        domain = domains.get(values.get("domain", "").lower(), ET.Element("failoverdomain"))
        ranks = {} if atoi(domain.get("restricted")) else dict.fromkeys(self.nodes, OUTSIDE_DOMAIN)
        for member in domain:
            priority = atoi(member.get("priority")) if atoi(domain.get("ordered")) else 0
            if member.get("name") in self.nodes:
                ranks[member.attrib["name"]] = priority if 0 < priority < OUTSIDE_DOMAIN else 0
        resources = list(self._resources(use, {}))
        storage = [each for each in resources if each.is_gfs2 or each.tag == "drbd"]
        if use.tag == "vm":
            mounts = self.root.iterfind("rm/service//clusterfs")
            storage += [next(self._resources(mount, {})) for mount in mounts]
        gone = self._dropped_scripts()
        dropped = [each for each in resources if each.tag == "script" and each.agent in gone]
        own = [each for each in resources if each not in storage and each not in dropped]
        return Service(
            name=f"{use.tag}:{values['name']}",
            resources=own or [Resource("Dummy", {}, "service", {})],
            storage=storage,
            dropped=dropped,
            order=resources,
            ranks=ranks,
            fails_back=not atoi(domain.get("nofailback")),
            autostart=atoi(values.get("autostart", "1")) != 0,
            exclusive=values.get("exclusive") == "yes" or atoi(values.get("exclusive")) > 0,
            recovery=values.get("recovery", "restart").lower(),
            max_restarts=atoi(values.get("max_restarts")),
            depend=values.get("depend"),
            soft=values.get("depend_mode") == "soft" and self.root.find("rm[@central_processing='1']") is not None,
        )

    def _dropped_scripts(self) -> set[str]:
        """Clones do their work, or for libvirtd the node."""
        scripts = {Path(script.get("file", "")).name for script in self.root.iter("script")}
        dropped = set(LOCK_SCRIPTS)
        if self.root.findall(".//drbd") or self.root.findall(".//clusterfs") or scripts & dropped:
            dropped.add("drbd")
        if self.root.findall(".//vm"):
            dropped.add("libvirtd")
        return dropped

    def _resources(
        self, use: ET.Element, inherited: dict[str, str], is_independent: bool = False
    ) -> Iterator[Resource]:
        is_independent |= use.get("__independent_subtree") in ("1", "yes", "2", "non-critical")
        values = self._attributes(use)
        names = {"mountpoint": "directory", "path": "directory", "fsid": "fsid"}
        export = inherited | {new: values[old] for old, new in names.items() if old in values}
        options = {"options": values["options"]} if "options" in values else {}
        native: tuple[str | None, dict[str, str]] = AGENTS.get(use.tag), {}
        if use.tag == "ip":
            native = "IPaddr2", dict(zip(("ip", "cidr_netmask"), values["address"].split("/"), strict=False))
        elif use.tag in ("fs", "clusterfs", "netfs"):
            device = f"{values['host']}:{values['export']}" if use.tag == "netfs" else values["device"]
            mount = {"directory": values["mountpoint"]} | ({"fstype": values["fstype"]} if "fstype" in values else {})
            native = "Filesystem", mount | options | {"device": device.replace("LABEL=", "-L ").replace("UUID=", "-U ")}
        elif use.tag == "lvm":
            native = "LVM-activate", {"vgname": values["vg_name"]}
        elif use.tag == "script" and (match := re.fullmatch(r"/etc/(?:rc\.d/)?init\.d/(.*)", values["file"])):
            native = match[1], {}
        elif use.tag == "nfsclient":
            own_id = dict(re.findall(r"(fsid)=([^,]*)", values.get("options", "")))
            native = "exportfs", export | own_id | options | {"clientspec": values["target"]}
        elif use.tag == "mysql":
            # The native agent overrides my.cnf with its own default.
            datadir = dict(re.findall(r"--(datadir)=(\S+)", values.get("mysqld_options", "")))
            native = "mysql" if datadir else None, datadir
        elif use.tag == "postgres-8" and (match := re.search(r"-p *(\d+)", values.get("postmaster_options", ""))):
            native = "pgsql", {"pgport": match[1]}
        if use.tag not in ("service", "nfsexport", "action"):
            passed = {key: value for key, value in values.items() if key != "self_fence" and not key.startswith("__")}
            yield Resource(*native, use.tag, passed, is_independent)
        if use.tag == "nfsserver":
            export.pop("fsid", None)
        order = CHILD_ORDER.get(use.tag, [])
        for child in sorted(use, key=lambda child: order.index(child.tag) if child.tag in order else len(order)):
            yield from self._resources(child, export, is_independent)


def _cut(plug: str | None, first: dict[str, str], last: dict[str, str]) -> Cut:
    agent = Path(first["agent"]).name
    if agent == "fence_drac" and plug:
        agent = "fence_drac5"
    action = last.get("action") or last.get("option") or ("off" if agent in FABRIC_AGENTS else "reboot")
    address = first.get("ipaddr") or first.get("hostname")
    return Cut(agent, address, first.get("passwd"), plug, atoi(first.get("delay")), action.lower() == "off")
