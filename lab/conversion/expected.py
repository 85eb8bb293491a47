"""What rgmanager and fenced do with a cluster.conf, according to their sources."""

import re
import xml.etree.ElementTree as ET
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

CHILD_ORDER = {
    "service": ["lvm", "fs", "clusterfs", "netfs", "nfsexport", "nfsclient", "ip", "smb", "script"],
    "fs": ["fs", "nfsexport"],
    "nfsserver": ["nfsclient", "ip"],
}
AGENTS = {"apache": "apache", "mysql": "mysql", "postgres-8": "pgsql", "vm": "VirtualDomain", "nfsserver": "nfsserver"}
FABRIC_AGENTS = ("fence_scsi", "fence_brocade", "fence_sanbox2", "fence_cisco_mds", "fence_ifmib", "fence_kdump")
PLUGS = ("uuid", "port", "domain", "blade")
OUTSIDE_DOMAIN = 101

Resource = tuple[str, dict[str, str]]
"""The type of Pacemaker's agent, and parameters that it must have."""


@dataclass(frozen=True)
class Service:
    name: str
    resources: list[Resource]
    """In start order."""
    ranks: dict[str, int]
    """The nodes that may run it. The lowest rank wins."""
    fails_back: bool
    autostart: bool
    exclusive: bool
    recovery: str
    max_restarts: int
    depend: str | None
    soft: bool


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

    def levels(self, node: str) -> list[list[Cut]]:
        devices = {device.get("name"): device for device in self.root.iterfind(".//*[@agent]")}
        levels = []
        for method in self.nodes[node].iterfind("fence/method"):
            outlets: dict[tuple[str, str | None], list[dict[str, str]]] = {}
            for call in method:
                values = {key: value for key, value in (*call.items(), *devices[call.get("name")].items()) if value}
                plug = next((values[key] for key in PLUGS if key in values), None)
                if values["agent"] != "fence_manual":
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
        return Service(
            name=f"{use.tag}:{values['name']}",
            resources=list(self._resources(use, {})) or [("Dummy", {})],
            ranks=ranks,
            fails_back=not atoi(domain.get("nofailback")),
            autostart=atoi(values.get("autostart", "1")) != 0,
            exclusive=values.get("exclusive") == "yes" or atoi(values.get("exclusive")) > 0,
            recovery=values.get("recovery", "restart").lower(),
            max_restarts=atoi(values.get("max_restarts")),
            depend=values.get("depend"),
            soft=values.get("depend_mode") == "soft" and self.root.find("rm[@central_processing='1']") is not None,
        )

    def _resources(self, use: ET.Element, inherited: dict[str, str]) -> Iterator[Resource]:
        values = self._attributes(use)
        names = {"mountpoint": "directory", "path": "directory", "fsid": "fsid"}
        export = inherited | {new: values[old] for old, new in names.items() if old in values}
        options = {"options": values["options"]} if "options" in values else {}
        if use.tag == "ip":
            yield "IPaddr2", dict(zip(("ip", "cidr_netmask"), values["address"].split("/"), strict=False))
        elif use.tag in ("fs", "netfs"):
            device = values["device"] if use.tag == "fs" else f"{values['host']}:{values['export']}"
            mount = {"directory": values["mountpoint"]} | ({"fstype": values["fstype"]} if "fstype" in values else {})
            yield "Filesystem", mount | options | {"device": device.replace("LABEL=", "-L ").replace("UUID=", "-U ")}
        elif use.tag == "lvm":
            yield "LVM-activate", {"vgname": values["vg_name"]}
        elif use.tag == "script":
            yield re.sub(r"^/etc/(rc\.d/)?init\.d/", "", values["file"]), {}
        elif use.tag == "nfsclient":
            own_id = dict(re.findall(r"(fsid)=([^,]*)", values.get("options", "")))
            yield "exportfs", export | own_id | options | {"clientspec": values["target"]}
        elif use.tag not in ("service", "nfsexport", "action"):
            yield AGENTS.get(use.tag, use.tag), {}
        if use.tag == "nfsserver":
            export.pop("fsid", None)
        order = CHILD_ORDER.get(use.tag, [])
        for child in sorted(use, key=lambda child: order.index(child.tag) if child.tag in order else len(order)):
            yield from self._resources(child, export)


def _cut(plug: str | None, first: dict[str, str], last: dict[str, str]) -> Cut:
    agent = Path(first["agent"]).name
    action = last.get("action") or last.get("option") or ("off" if agent in FABRIC_AGENTS else "reboot")
    address = first.get("ipaddr") or first.get("hostname")
    return Cut(agent, address, first.get("passwd"), plug, atoi(first.get("delay")), action.lower() == "off")
