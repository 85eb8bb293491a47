"""Follows docs/upgrade/cman-to-corosync.md."""

import re
import shlex
import time
from collections.abc import Callable, Sequence
from typing import Any

from lab.bridged import configuration
from lab.bridged.cluster import BRIDGE_UNIT, BridgedCluster
from lab.bridged.observer import RECENT, Observer
from lab.bridged.plan import SERVICES
from lab.cluster.node import Node, document
from lab.cluster.waiting import wait_until

PATIENCE = 140
"""In seconds: as long as the judge allows for fencing with a `token` of 10 s."""
OCF_NOT_RUNNING = 7
CIB_FILE = "/var/lib/pacemaker/cib/cib.xml"
JOINED = re.compile(r"State transition \w+ -> S_(NOT_DC|IDLE)")

# The commands of docs/upgrade/cman-to-corosync.md.
EXCLUSION = (
    """cibadmin -M -c -o constraints -X '<rsc_location id="legacy-{name}" rsc-pattern=".*" node="{name}" """
    """score="-INFINITY" resource-discovery="never"/>'""",
    """cibadmin -M -c -o nodes -X '<node id="{id}" uname="{name}" type="remote"/>'""",
)
INCLUSION = (
    """cibadmin -M -c -o nodes -X '<node id="{id}" uname="{name}" type="member"/>'""",
    """cibadmin -D -o constraints -X '<rsc_location id="legacy-{name}"/>'""",
)


class Stuck(Exception):
    """The procedure cannot go on, which fails the run."""


def expect(what: str, condition: Callable[[], object], period: float = 0.5) -> None:
    """Waits for something that the guide promises."""
    if not wait_until(condition, PATIENCE, period):
        raise Stuck(f"waited {PATIENCE} s for {what}")


class Administrator:
    """Starts the cluster, upgrades its nodes, and hands its services over."""

    def __init__(self, cluster: BridgedCluster, observer: Observer) -> None:
        self._cluster = cluster
        self._observer = observer

    @property
    def _is_bridged(self) -> bool:
        shape = self._cluster.shape
        return self._cluster.bridge.upgraded if shape.standby else shape.upgraded < shape.nodes

    def run(self, node: Node, *command: str) -> str:
        """The output of a command, which has to succeed."""
        output = node.host.run(*command, timeout=PATIENCE)
        self._cluster.journal.record("command", node=node.number, command=command, code=output.code)
        if output.code:
            raise Stuck(f"`{' '.join(command)}` failed on {node.host.name}: {output.errors}{output.text}")
        return output.text

    def start(self, node: Node, unit: str) -> None:
        """`systemctl start`"""
        if not node.services.start(unit):
            raise Stuck(f"{unit} does not start on {node.host.name}")

    def stop(self, node: Node, unit: str) -> None:
        """`systemctl stop`"""
        if not node.services.stop(unit, PATIENCE):
            raise Stuck(f"{unit} does not stop on {node.host.name}")

    def await_status(self, what: str, condition: Callable[[dict[str, Any]], object]) -> None:
        """Waits for a new answer of `ringbridge status` that meets a condition."""
        since = time.time()
        expect(f"status to show {what}", lambda: (status := self._observer.status(since)) and condition(status))

    def await_absence(self, node: Node) -> None:
        """Waits until the bridge lists neither a node nor its proxy."""

        def is_absent(status: dict[str, Any]) -> bool:
            lists = [status[side][kind] for side in ("legacy", "totem") for kind in ("natives", "proxies")]
            return all(entry["id"] != node.number for entries in lists for entry in entries)

        self.await_status(f"no proxy for {node.host.name}", is_absent)

    def await_pacemaker_fencing(self) -> None:
        """Waits until Pacemaker knows of the standby's fence, or has fenced the node again."""
        if self._cluster.shape.standby:
            expect("Pacemaker to fence", lambda: 'unclean="true"' not in self._cluster.bridge.crm_mon(), period=1)

    def start_pacemaker(self, *nodes: Node) -> None:
        """Returns when each node has joined a DC, or is the DC and has completed a transition."""
        entries = self._cluster.syslog.entries
        known = len(entries)
        for node in nodes:
            self.start(node, "pacemaker")

        def have_joined() -> bool:
            hosts = {entry.host for entry in entries[known:] if JOINED.search(entry.text)}
            return all(node.number in hosts for node in nodes)

        expect("Pacemaker to start", have_joined)

    def begin(self) -> None:
        """Starts the legacy cluster, and then the bridge."""
        cluster = self._cluster
        for host in cluster.hosts.values():
            cluster.boot(host)
        for node in cluster.nodes.values():
            self._start_daemons(node)
        if not cluster.shape.upgraded:
            expect("the legacy cluster to form", self._observer.do_messages_flow)
        if self._is_bridged and not cluster.shape.standby:
            self.start(cluster.bridge, BRIDGE_UNIT)
        if nodes := cluster.side(upgraded=True):
            self._begin_halfway(nodes)

    def _begin_halfway(self, nodes: Sequence[Node]) -> None:
        for service in self._cluster.shape.homes:
            self._cluster.journal.record("handed-over", service=service)
        for node in nodes:
            node.write(CIB_FILE, configuration.EMPTY_CIB)
            self.run(node, "chown", "hacluster:haclient", CIB_FILE)
        self.start_pacemaker(*nodes)
        self._configure_pacemaker(nodes[0])

    def _configure_pacemaker(self, node: Node) -> None:
        for other in self._cluster.side(upgraded=False):
            self._change_cib(node, EXCLUSION, about=other)
        self.run(node, "cibadmin", "-M", "-o", "configuration", "-X", configuration.cib(self._cluster.shape))

    def start_stack(self, node: Node) -> None:
        """Starts the daemons of the node's side."""
        self._join(node)
        if node.upgraded:
            self.start_pacemaker(node)

    def _start_daemons(self, node: Node) -> None:
        self._cluster.add_address(node)
        node.recover()
        node.want(True)
        if not node.upgraded:
            self._cluster.legacy.start(node, self._cluster.shape.legacy_address(node.number))
            return
        self.start(node, "corosync")
        self.start(node, "client")
        if node in self._cluster.bridge_hosts:
            self.start(node, BRIDGE_UNIT)

    def _join(self, node: Node) -> None:
        self._start_daemons(node)
        if not node.upgraded:
            return
        members = re.compile(rf"Nodes: +{len(self._cluster.healthy)}\n")
        expect("all nodes in the ring", lambda: members.search(node.host.run("corosync-quorumtool").text), period=1)

    def _change_cib(self, at: Node, commands: Sequence[str], about: Node) -> None:
        for command in () if self._cluster.shape.careless else commands:
            self.run(at, *shlex.split(command.format(id=about.number, name=about.host.name)))

    def upgrade(self, node: Node) -> None:
        """Moves a node to the ring. After the last one, stops the bridge."""
        cluster = self._cluster
        began = time.time()
        peers = cluster.side(upgraded=True)
        was_bridged = self._is_bridged
        node.want(False)
        if not cluster.legacy.stop(node):
            raise Stuck(f"cman does not stop on {node.host.name}")
        node.upgraded = True
        cluster.boot(node)
        if was_bridged:
            self.await_absence(node)
        legacy = cluster.side(upgraded=False)
        if not legacy:
            self.await_status("that it has finished", lambda status: status["isFinished"])
        self._join(node)
        if peers:
            self._change_cib(peers[0], INCLUSION, about=node)
        self.start_pacemaker(node)
        if not peers:
            self._configure_pacemaker(node)
        if not legacy:
            for host in sorted(cluster.bridge_hosts, key=lambda host: host is cluster.bridge):
                self.stop(host, BRIDGE_UNIT)
        self.settle()
        cluster.journal.record("upgraded", node=node.number, began=began)
        if legacy:
            self._review(node)

    def _review(self, node: Node) -> None:
        """Shows `status` the live CIB."""
        cluster = self._cluster
        cluster.bridge.write("/tmp/cib.xml", self.run(node, "cibadmin", "--query"))
        asked = time.time()
        output = cluster.bridge.host.run("ringbridge", "status", "--json", "--cib", "/tmp/cib.xml", timeout=PATIENCE)
        services = document(output).get("services")
        cluster.journal.record("review", asked=asked, is_safe=not cluster.shape.careless, services=services)

    def hand_over(self, service: str) -> None:
        """Stops a service, proves that it has stopped, removes it from cluster.conf, and has Pacemaker start it."""
        cluster = self._cluster
        legacy = cluster.side(upgraded=False)
        if service not in cluster.legacy_services or not cluster.side(upgraded=True):
            raise Stuck(f"a handover needs {service} on the legacy side, and an upgraded node")
        cluster.legacy.manager.disable(service)
        monitor = (configuration.init_script_path(service), "monitor")
        expect(f"{service} to stop", lambda: all(node.host.run(*monitor).code == OCF_NOT_RUNNING for node in legacy))
        cluster.remove_legacy_service(service)
        cluster.journal.record("handed-over", service=service)
        role = ("--meta", "--set-parameter", "target-role", "--parameter-value", "Started")
        self.run(cluster.side(upgraded=True)[0], "crm_resource", "--resource", service, *role)
        self.settle()

    def settle(self, *, needs_active_host: bool = False) -> None:
        """Waits until the healthy nodes work, and has the judge check that they do.

        With `needs_active_host`, the votes leave the standby bridge no majority, which must be the only problem.
        """
        cluster = self._cluster
        observer = self._observer
        since = time.time()
        is_whole = len(cluster.healthy) == len(cluster.nodes)
        expects_health = is_whole and self._is_bridged and bool(cluster.side(upgraded=False))

        def is_status_right() -> bool:
            status = observer.status(since)
            if needs_active_host:
                return len(status.get("problems", [])) == 1 and bool(status.get("standby", {}).get("needsActiveHost"))
            return status.get("problems") == []

        def has_settled() -> bool:
            is_healthy = not expects_health or is_status_right()
            return is_healthy and observer.do_services_run() and observer.do_messages_flow()

        time.sleep(RECENT)
        is_settled = wait_until(has_settled, PATIENCE, period=0.5)
        cluster.journal.record(
            "checkpoint",
            nodes=[node.number for node in cluster.healthy],
            services={name: [node.number for node in cluster.candidates(name)] for name in SERVICES},
        )
        if not is_settled:
            problems = observer.status(since).get("problems", ["no answer"])
            raise Stuck(f"the cluster has not settled in {PATIENCE} s; status: {'; '.join(problems) or 'healthy'}")
