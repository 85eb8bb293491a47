"""The cluster under the driver, and the workstation on which that runs."""

import threading
import time
from collections.abc import Callable, Sequence
from dataclasses import replace

from lab.cluster import corosync_conf
from lab.cluster.cluster import START_TIME, Cluster
from lab.cluster.installation import Installation
from lab.cluster.journal import Journal
from lab.cluster.node import COROSYNC2_SERVICE, Node
from lab.cluster.postgresql import UntunedPostgreSQL
from lab.cluster.shape import CLIENT, QUORUM_SERVER
from lab.cluster.waiting import wait_until
from lab.driver import applications, cib
from lab.driver.installation import system
from lab.driver.plan import Plan
from lab.driver.requests import Answer, Requests
from lab.driver.server import Keys, Server, make_keys, write_entrance
from lab.harness import Host, Laboratory, LaboratoryError, System

WORKSTATION = 100
STACK = ("corosync", "pacemaker", "pacemaker_remote")


class Site(Cluster):
    """A stock reference cluster with sshd, whose stack is enabled at boot. Only the driver installs Ringbridge."""

    def __init__(self, plan: Plan, installation: Installation, laboratory: Laboratory, journal: Journal) -> None:
        self.plan = plan
        self.layout = layout = plan.layout
        self.servers: dict[int, Server] = {}
        """The cluster nodes, then the remote node and the guest node."""
        super().__init__(layout, installation, laboratory, journal)
        self.application = applications.of(layout)
        self.database = self.application or self.database
        if layout.postgresql and layout.untuned:
            self.database = UntunedPostgreSQL(layout)
        for number in range(layout.nodes + 1, layout.nodes + 1 + 2 * layout.remote):
            self.add_host(number)
        self.workstation = laboratory.add_host("workstation", WORKSTATION, [[layout.interface_address(WORKSTATION, 0)]])
        self.units = [
            "corosync.service",
            *["corosync-qdevice.service"] * layout.qdevice,
            *["pacemaker.service"] * layout.pacemaker,
        ]
        """What runs on a cluster node."""
        self._keys = Keys("", "")
        self._hooks: Requests | None = None

    def add_host(self, number: int, interfaces: Sequence[Sequence[str]] | None = None) -> Node:
        """Every host is also on the network to which a reload moves the ring."""
        addresses = [[self.layout.interface_address(number, network)] for network in range(self.plan.networks)]
        return super().add_host(number, interfaces or addresses)

    def new_node(self, number: int, host: Host) -> Node:
        """The driver does not log in to the client or to the quorum device's server."""
        if number in (CLIENT, QUORUM_SERVER):
            return super().new_node(number, host)
        self.servers[number] = Server(number, host, self.journal, self.syslog)
        return self.servers[number]

    def named(self, name: str) -> Server:
        """The node that the driver calls `name`."""
        return self.servers[int(name.removeprefix("node"))]

    def create(self, hook: Callable[[list[str]], Answer]) -> None:
        """Starts the workstation, whose hooks `hook` serves, and the old cluster."""
        layout = self.layout
        self._start_workstation(hook)
        for node in self.servers.values():
            self.boot(node)
            node.systemctl.run("enable", *(self.units if node.number in self.nodes else ["pacemaker_remote.service"]))
        for member in self.nodes.values():
            member.write_corosync_files(self._corosync_conf(), self.key)
            if not layout.encrypted:
                (member.host.disk / "etc/corosync/authkey").unlink()
        if layout.remote:
            # Pacemaker boots the guest.
            self.servers[layout.nodes + 1].systemctl.run("start", "pacemaker_remote.service")
        self.start(list(self.nodes.values()), cib.first_cib(layout))
        if layout.remote and not wait_until(lambda: self.are_online(list(self.servers.values())), START_TIME, period=1):
            raise LaboratoryError("the remote node or the guest node does not come online")
        if layout.has_database or layout.idle_resources:
            self.await_promotion_scores()
        for node in self.servers.values():
            node.want(True)
            node.manage(layout.pacemaker)

    def await_promotion_scores(self) -> None:
        """Waits until Pacemaker is idle, and the agents have noticed that the replicas work."""
        host = self.servers[1].host

        def are_noticed() -> bool:
            host.run("crm_resource", "--wait", timeout=START_TIME)
            return not self.database or self.database.is_noticed(host.run("cibadmin", "--query").text)

        if not wait_until(are_noticed, START_TIME, period=1):
            raise LaboratoryError("the agent does not notice that its replicas work")

    def close(self) -> None:
        """Switches everything off, so that no thread outlives the run."""
        if self._hooks:
            self._hooks.close()
        self.workstation.power_off()
        with self.power:
            for node in self.servers.values():
                node.power_off()

    def are_online(self, nodes: list[Server]) -> bool:
        """Whether Pacemaker on the first of `nodes` has all of them online, and has started what it can."""
        return self.is_managed(nodes[0], nodes)

    def _corosync_conf(self) -> str:
        layout = self.layout
        file = corosync_conf.reference(layout, is_knet=layout.knet)
        if not layout.encrypted:
            file = file.with_totem(crypto_cipher=None, crypto_hash=None)
        if layout.anonymous:
            file = replace(file, members=[replace(member, nodeid=None) for member in file.members])
        # corosync 2 ignores this section, and the converted file inherits it.
        return file.text() + corosync_conf.NO_REAL_TIME

    def _start_workstation(self, hook: Callable[[list[str]], Answer]) -> None:
        host = self.workstation
        host.boot(
            system(
                self.installation, replace(self.layout, corosync2=False, pacemaker1=False, bare=False), upgraded=False
            )
        )
        write_entrance(host)
        host.path("/etc/hosts").write_text(self.layout.hosts_file(self.servers))
        self._keys = make_keys(host)
        self._hooks = Requests(host, hook)

    def system(self, node: Node) -> System:
        """The old system or the new one."""
        return system(self.installation, self.layout, node.upgraded)

    def boot(self, node: Node) -> None:
        """A hook or a repair that outlives the run boots nothing."""
        with self.power:
            if self.workstation.is_on:
                super().boot(node)

    def configure(self, node: Node) -> None:
        """Starts sshd and the enabled units."""
        server = self.servers[node.number]
        server.start_witness(self.layout.message)
        server.open_to_driver(self._keys, lambda words: self._answer(server, words))
        if self.layout.pacemaker1 and not node.upgraded:
            node.drop_in("corosync", "corosync2.conf", COROSYNC2_SERVICE)
        if not node.services.start("sshd"):
            raise LaboratoryError(f"sshd does not start on {node.host.name}")
        if units := server.systemctl.enabled():
            threading.Thread(target=self._start, args=(server, units), daemon=True).start()

    def _answer(self, node: Server, words: list[str]) -> Answer:
        program, verb, *units = words
        if verb == "model" and self.application:
            return self.application.answer(node, units)
        if program != "systemctl":
            return self._operate_guest(is_start=units == ["start"])
        units = [unit for unit in units if unit != "--"]
        if verb in ("show", "is-enabled"):
            return node.systemctl.run(verb, *units)
        names, started = [unit.removesuffix(".service") for unit in units], time.time()
        if verb == "stop" and (active := [name for name in names if name in STACK and node.services.is_active(name)]):
            self.journal.record(
                "taken-down", node=node.number, units=active, was_healthy=node.is_wanted and not node.excuse
            )
            node.manage(False)
            if active != ["pacemaker"]:
                node.want(False)
        code, text = self._start(node, units) if verb == "start" else node.systemctl.run(verb, *units)
        self.journal.record(
            "systemctl", node=node.number, words=words[1:], started=round(started, 3), code=code, text=text
        )
        return code, text

    def _start(self, node: Server, units: list[str]) -> Answer:
        services = node.services
        answer = node.systemctl.run("start", *units)
        if services.is_active("pacemaker") or services.is_active("pacemaker_remote"):
            node.manage(True)
        if services.is_active("pacemaker_remote"):
            node.want(True)

        def await_ring() -> None:
            while services.is_active("corosync") and not services.is_stopping("corosync") and not node.is_wanted:
                if node.view.members >= {node.number, *(other.number for other in self.healthy)}:
                    node.want(True)
                time.sleep(0.25)

        threading.Thread(target=await_ring, daemon=True).start()
        return answer

    def _operate_guest(self, is_start: bool) -> Answer:
        guest = self.servers[self.layout.nodes + 2]
        self.journal.record("guest", node=guest.number, value=is_start)
        with self.power:
            self.boot(guest) if is_start else guest.power_off()
        return 0, ""
