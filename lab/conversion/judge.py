"""Compares what Pacemaker does with a converted CIB against what rgmanager and fenced did."""

import re
import xml.etree.ElementTree as ET
from dataclasses import dataclass, replace

from lab.conversion.expected import WITHOUT_WRAPPER, Cluster, Cut, Resource, Service, atoi
from lab.conversion.simulation import Simulation, pairs, require
from lab.schedulers.tools import Pacemaker

MOST_FAILURES = 6
COMPANIONS = ("link", "quota")
CONFIRMATION = Cut("fence_confirm", None, None, None, 0, stays_off=False)


@dataclass(frozen=True)
class Judge:
    """Each check raises a Fault at the first difference."""

    cluster: Cluster
    cib: ET.Element
    pacemaker: Pacemaker

    def check(self) -> None:
        for cib in (self.cib, Simulation(self.pacemaker, self.cib).cib):
            verified = self.pacemaker.run(cib, "crm_verify", "-VV", "-x", "/tmp/in.xml")
            require(verified.returncode == 0, f"crm_verify failed: {verified.stdout}{verified.stderr}")
        self._check_fencing()
        self._check_hold()
        self._check_heuristics()
        for service in self.cluster.services:
            self._check_order(service)
            self._check_storage(service)
            self._check_placement(service)
            self._check_recovery(service)
            self._check_dependency(service)

    def _check_fencing(self) -> None:
        is_race = len(self.cluster.nodes) == 2
        expected = {node: self.cluster.levels(node) or [[CONFIRMATION]] for node in self.cluster.nodes}
        needs_delay = is_race and not any(cut.delay for levels in expected.values() for cuts in levels for cut in cuts)
        delayed = []
        for node in self.cluster.nodes:
            levels = self.cib.findall(f".//fencing-level[@target='{node}']")
            devices = [level.attrib["devices"].split(",") for level in sorted(levels, key=lambda e: e.attrib["index"])]
            found = [[self._cut(name, node, is_alone=len(names) == 1) for name in names] for names in devices]
            if is_race and self.cluster.has_quorum_disk:
                found = [[cut for cut in cuts if cut.agent != "fence_heuristics_ping"] for cuts in found]
            if needs_delay:
                delayed.append(any(cut.delay for cuts in found for cut in cuts))
                found = [[replace(cut, delay=0) for cut in cuts] for cuts in found]
            require(found == expected[node], f"{node} is fenced differently")
            simulation = Simulation(self.pacemaker, self.cib)
            simulation.advance()
            if self.cluster.nodes[node].find("unfence/device") is not None:
                require(f"Fencing {node} (on)" in simulation.output, f"{node} is not unfenced")
            simulation.advance(f"--node-fail={node}")
            require(f"Fencing {node} (reboot)" in simulation.output, f"{node} is not fenced when it fails")
        if needs_delay and [[CONFIRMATION]] not in expected.values():
            require(sorted(delayed) == [False, True], "two nodes would fence each other at once")

    def _cut(self, name: str, node: str, *, is_alone: bool) -> Cut:
        device = self.cib.findall(f"configuration/resources/primitive[@id='{name}']")[0]
        values = pairs(device, "instance_attributes")
        plugs = dict(entry.split(":") for entry in values.get("pcmk_host_map", "").split(";") if entry)
        require(node in plugs or node in values.get("pcmk_host_list", "").split(), f"{name} cannot fence {node}")
        require(not values.keys() & {"action", "option"}, f"{name} has a fixed action")
        # Pacemaker splits the reboot of a level with several devices into `off` and `on`.
        stays_off = values.get("pcmk_reboot_action" if is_alone else "pcmk_on_action") == "off"
        unfences = pairs(device, "meta_attributes").get("provides") == "unfencing"
        delays = dict(entry.rpartition(":")[::2] for entry in values.get("pcmk_delay_base", "").split(";"))
        return Cut(
            agent=device.attrib["type"],
            address=values.get("ip", values.get("ipaddr")),
            password=values.get("password", values.get("passwd")),
            plug=plugs.get(node, values.get("plug", values.get("port"))),
            delay=atoi(delays.get(node, delays.get(""))),
            stays_off=stays_off or (unfences and not is_alone),
        )

    def _check_hold(self) -> None:
        simulation = Simulation(self.pacemaker, self.cib)
        simulation.advance()
        started = {resource for resource, _ in simulation.running}
        for device in self.cib.iterfind(".//primitive[@class='stonith']"):
            require(device.get("id") in started, f"{device.get('id')} is disabled")
        services = self.cluster.services
        for mount in self.cib.iterfind(".//primitive[@type='Filesystem']"):
            require(mount.get("id") not in started, f"{mount.get('id')} is not held")
        require(all(operation != "promote" for _, operation, _ in simulation.actions), "DRBD is not held")
        for service in services:
            members = simulation.members(service.name)
            require(not started & members.keys(), f"{service.name} is not held")
            probed = {node for resource, _, node in simulation.actions if resource in members}
            require(probed == service.ranks.keys(), f"{service.name} is probed on {sorted(probed)}")
        simulation.remove_hold()
        simulation.advance()
        nodes = [simulation.node_of(service.name) for service in services]
        may_lack_room = sum(service.exclusive for service in services) >= min(
            (len(s.ranks) for s in services), default=0
        )
        for service, node in zip(services, nodes, strict=True):
            if not all(other.autostart for other in self._chain(service)):
                require(not node, f"{service.name} starts without autostart")
            else:
                require(node or may_lack_room, f"{service.name} does not start without the hold")
            require(not (node and service.exclusive and nodes.count(node) > 1), f"{service.name} is not alone")
        if exclusive := {service.name for service in services if service.exclusive}:
            simulation.set_standby(list(self.cluster.nodes)[1:])
            simulation.advance()
            crowd = {service.name for service in services if simulation.node_of(service.name)}
            require(len(crowd) == 1 or not crowd & exclusive, "an exclusive service is not alone on the last node")

    def _check_heuristics(self) -> None:
        """A node that reaches none of the quorum disk's hosts runs no service."""
        programs = self.cluster.heuristics
        if not programs or not all(re.fullmatch(r"\S*ping( +(-[cwt] ?\d+|[\w.]+))+ *", each) for each in programs):
            return
        for service in self.cluster.services:
            simulation = self._started_alone(service)
            node = simulation.node_of(service.name) or ""
            for ping in self.cib.iterfind(".//primitive[@type='ping']"):
                values = pairs(ping, "instance_attributes")
                hosts = values["host_list"].split()
                require(all(set(hosts) & set(each.split()) for each in programs), "a heuristic's host is not pinged")
                simulation.set_attribute(node, values["name"], "0")
            simulation.advance()
            require(simulation.node_of(service.name) != node, f"{service.name} stays on a node that is cut off")

    def _chain(self, service: Service) -> list[Service]:
        """The service, and those that it needs."""
        return [
            service,
            *(s for other in self.cluster.services if other.name == service.depend for s in self._chain(other)),
        ]

    def _started_alone(self, service: Service) -> Simulation:
        """Without its dependency, whose own placement would interfere."""
        simulation = Simulation(self.pacemaker, self.cib)
        if service.depend:
            constraints = simulation.cib.findall("configuration/constraints")[0]
            for order in constraints.findall(f"rsc_order[@first='{simulation.group(service.depend).get('id')}']"):
                constraints.remove(order)
        simulation.start_storage()
        simulation.set_role(service.name, "Started")
        simulation.advance()
        return simulation

    def _check_order(self, service: Service) -> None:
        simulation = self._started_alone(service)
        node = simulation.node_of(service.name)
        started = self._activated(simulation, node)
        types = [primitive.get("type") for primitive in started]
        if "exportfs" in types:
            require("nfsserver" in types[: types.index("exportfs")], f"{service.name} exports without an NFS server")
        started = [primitive for primitive in started if primitive.get("id") in simulation.members(service.name)]
        if all(resource.tag != "nfsserver" for resource in service.resources):
            started = [primitive for primitive in started if primitive.get("type") != "nfsserver"]
        watched = [pairs(p, "instance_attributes")["ip"] for p in started if p.get("type") == "link"]
        require(watched == [r.values["ip"] for r in service.resources if r.needs_link], f"{service.name} lacks a link")
        counted = [pairs(p, "instance_attributes")["directory"] for p in started if p.get("type") == "quota"]
        require(
            counted == [r.values["directory"] for r in service.resources if r.needs_quotaon],
            f"{service.name} loses its quotas",
        )
        started = [primitive for primitive in started if primitive.get("type") not in COMPANIONS]
        require(len(started) == len(service.resources), f"{service.name} starts {types}")
        for primitive, resource in zip(started, service.resources, strict=True):
            agent, values = resource.agent, resource.values
            if primitive.get("type") == "wrapper" and resource.tag not in WITHOUT_WRAPPER:
                own = {"rgmanager_type": resource.tag, "rgmanager_service": service.name.partition(":")[2]}
                agent, values = "wrapper", resource.attributes | own
            else:
                require(not self.cluster.is_shared(service, resource), f"a probe can stop {primitive.get('id')}")
                path = self.pacemaker.root / "usr/lib/ocf/resource.d" / primitive.get("provider", "") / str(agent)
                require(primitive.get("class") != "ocf" or path.exists(), f"{service.name} starts no agent {agent}")
            require(primitive.get("type") == agent, f"{service.name} starts {types}")
            require(
                values.items() <= pairs(primitive, "instance_attributes").items(),
                f"{primitive.get('id')} lacks {values}",
            )

    def _activated(self, simulation: Simulation, node: str | None) -> list[ET.Element]:
        """What the last transition has started on `node`, in its order. DRBD counts when it is promoted."""
        primitives = {p.get("id"): p for p in self.cib.iter("primitive") if p.get("class") != "stonith"}
        return [
            primitives[name]
            for name, *action in simulation.actions
            if name in primitives
            and action == ["promote" if primitives[name].get("provider") == "linbit" else "start", node]
        ]

    def _check_storage(self, service: Service) -> None:
        """The storage keeps its place in the start order, and the service leaves a node that may not have it."""
        for resource in service.storage:
            simulation = self._started_alone(service)
            node = simulation.node_of(service.name) or ""
            order = self._activated(simulation, node)
            layers = [next((p for p in order if _has(p, *layer)), None) for layer in _layers(resource)]
            members = _counterparts(simulation, service)
            earlier = service.count_before(resource) if resource.tag == "drbd" else 0
            ids = [primitive.get("id") for primitive in order]
            chain = [layer.get("id") if layer is not None else None for layer in layers]
            whole = [*members[:earlier], *chain, *members[earlier:]]
            require(whole == [each for each in ids if each in whole], f"{service.name} starts after {ids}")
            ban = {"id": "judge-ban", "rsc": simulation.clone_of(chain[-1] or ""), "node": node, "score": "-INFINITY"}
            ET.SubElement(simulation.cib.findall("configuration/constraints")[0], "rsc_location", ban)
            simulation.advance()
            require(simulation.node_of(service.name) != node, f"{service.name} stays on {node} without its storage")

    def _check_placement(self, service: Service) -> None:
        """Takes away its node until none is left, and gives them back in reverse."""
        simulation = self._started_alone(service)
        standby: list[str] = []
        while left := {node: rank for node, rank in service.ranks.items() if node not in standby}:
            node = simulation.node_of(service.name) or "no node"
            require(left.get(node) == min(left.values()), f"{service.name} chooses {node} among {sorted(left)}")
            standby.append(node)
            simulation.set_standby(standby)
            simulation.advance()
        require(not simulation.node_of(service.name), f"{service.name} leaves its restricted domain")
        owner = standby[-1]
        while standby:
            returned = standby.pop()
            # rgmanager has no standby, so this stands for a node that joins.
            del simulation.transient(returned)[:]
            simulation.set_standby(standby)
            simulation.advance()
            if service.fails_back and service.ranks[returned] < service.ranks[owner]:
                owner = returned
            require(
                simulation.node_of(service.name) == owner, f"{service.name} is not on {owner} after {returned} returns"
            )

    def _check_recovery(self, service: Service) -> None:
        simulation = self._started_alone(service)
        first = simulation.node_of(service.name)
        # From the end, because the group may have gained an NFS server. The records cover subtrees.
        members = zip(reversed(_counterparts(simulation, service)), reversed(service.resources), strict=False)
        victim = next((name for name, resource in members if not resource.is_independent), None)
        if not victim:
            return
        restarts = 0 if service.recovery in ("relocate", "disable") else service.max_restarts or None
        for failure in range(min(2 if restarts is None else restarts + 1, MOST_FAILURES)):
            simulation.fail(service.name, victim)
            node = simulation.node_of(service.name)
            if failure != restarts or (len(service.ranks) == 1 and service.recovery != "disable"):
                is_right = node == first and any(operation == "start" for _, operation, _ in simulation.actions)
            elif service.recovery == "disable":
                is_right = node is None
            else:
                is_right = node not in (first, None)
            require(is_right, f"{service.name} is on {node} after failure {failure + 1} on {first}")

    def _check_dependency(self, service: Service) -> None:
        if not service.depend:
            return
        simulation = Simulation(self.pacemaker, self.cib)
        simulation.start_storage()
        for other in self._chain(service):
            require(not simulation.node_of(service.name), f"{service.name} starts without {other.name}")
            simulation.set_role(other.name, "Started")
            simulation.advance()
        require(simulation.node_of(service.name), f"{service.name} does not start after {service.depend}")
        simulation.set_role(service.depend, "Stopped")
        simulation.advance()
        require(
            bool(simulation.node_of(service.name)) == service.soft,
            f"{service.name} misreacts when {service.depend} stops",
        )


def _counterparts(simulation: Simulation, service: Service) -> list[str]:
    return [name for name, member in simulation.members(service.name).items() if member.get("type") not in COMPANIONS]


def _layers(resource: Resource) -> list[tuple[str, dict[str, str]]]:
    """The agents that must run before the users of `resource`, in their order and with their parameters."""
    if resource.tag == "drbd":
        return [("drbd", {"drbd_resource": resource.attributes["resource"]})]
    layers: list[tuple[str, dict[str, str]]] = [("controld", {})]
    if match := re.fullmatch(
        r"/dev/(?:mapper/(\w+)-\w+|(?!mapper|mpath|drbd)([^/]+)/[^/]+)", resource.values["device"]
    ):
        shared = {"vgname": match[1] or match[2], "vg_access_mode": "lvmlockd", "activation_mode": "shared"}
        layers += [("lvmlockd", {}), ("LVM-activate", shared)]
    directory = resource.values["directory"].rstrip("/")
    return [*layers, ("Filesystem", resource.values | {"fstype": "gfs2", "directory": directory})]


def _has(primitive: ET.Element, agent: str, values: dict[str, str]) -> bool:
    return primitive.get("type") == agent and values.items() <= pairs(primitive, "instance_attributes").items()
