"""The cluster under the driver, and the workstation on which that runs."""

import re
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

from lab.campaign import configuration
from lab.campaign.cluster import Cluster, Stack, wait_until
from lab.campaign.installation import Installation
from lab.campaign.journal import Journal
from lab.campaign.node import COROSYNC2_SERVICE, Node
from lab.campaign.procedure import Procedure
from lab.driver import cib
from lab.driver.installation import system
from lab.driver.plan import Plan
from lab.driver.requests import Answer, Requests
from lab.driver.server import Keys, Server, write_entrance
from lab.harness import Laboratory, LaboratoryError

WORKSTATION = 100
STACK = ("corosync", "pacemaker", "pacemaker_remote")
START_TIME = 240
"""How many seconds the old cluster gets to start, on a loaded machine."""


class Site(Cluster):
    """To the campaign's code this is a stock cluster: only the driver installs Ringbridge."""

    def __init__(self, plan: Plan, installation: Installation, laboratory: Laboratory, journal: Journal) -> None:
        self.plan = plan
        self.layout = layout = plan.layout
        self.servers: dict[int, Server] = {}
        """The cluster nodes, then the remote node and the guest node."""
        super().__init__(layout, Stack.KNET if layout.knet else Stack.OLD, installation, laboratory, journal)
        for number in range(layout.nodes + 1, layout.nodes + 1 + 2 * layout.remote):
            self._server(number)
        self.workstation = laboratory.add_host(
            "workstation", WORKSTATION, [[configuration.interface_address(layout, WORKSTATION, 0)]]
        )
        self.units = [
            "corosync.service",
            *["corosync-qdevice.service"] * layout.qdevice,
            *["pacemaker.service"] * layout.pacemaker,
        ]
        """What runs on a cluster node."""
        self._names = configuration.hosts_file(layout, range(1, len(self.servers) + 1))
        self._keys = Keys("", "")
        self._hooks: Requests | None = None

    def _server(self, number: int) -> Server:
        interfaces = [
            [configuration.interface_address(self.layout, number, network)] for network in range(self.plan.networks)
        ]
        self.servers[number] = Server(
            number, self._laboratory.add_host(f"node{number}", number, interfaces), self.journal
        )
        return self.servers[number]

    def _host(self, number: int) -> Node:
        return self._server(number) if number <= self.layout.nodes else super()._host(number)

    def powered(self, number: int) -> Node | None:
        """The remote node has a fence device too."""
        return self.servers.get(number)

    def named(self, name: str) -> Server:
        """The node that the driver calls `name`."""
        return self.servers[int(name.removeprefix("node"))]

    def create(self, hook: Callable[[list[str]], Answer]) -> None:
        """Starts the workstation, whose hooks `hook` serves, and the old cluster."""
        layout, nodes = self.layout, [self.servers[number] for number in self.nodes]
        self._start_workstation(hook)
        self.start_quorum_server()
        self.files = dict.fromkeys(("old", "copy"), self._corosync_conf())
        for node in self.servers.values():
            self.switch_on(node)
            node.systemctl.run("enable", *(self.units if node in nodes else ["pacemaker_remote.service"]))
        for node in nodes:
            self.write_files(node)
            (node.host.disk / "etc/corosync/corosync-old.conf").unlink()
            if not layout.encrypted:
                (node.host.disk / "etc/corosync/authkey").unlink()
        with ThreadPoolExecutor(len(nodes)) as pool:
            list(pool.map(lambda node: node.services.start("corosync"), nodes))
        if not wait_until(
            lambda: all(node.view.members == self.nodes.keys() for node in nodes), START_TIME, period=0.25
        ):
            raise LaboratoryError("the old cluster does not form")
        for node in nodes if layout.pacemaker else ():
            node.write("/var/lib/pacemaker/cib/cib.xml", cib.first_cib(layout))
            node.host.run("chown", "hacluster:haclient", "/var/lib/pacemaker/cib/cib.xml", timeout=60)
        # Pacemaker boots the guest.
        for node in list(self.servers.values())[: layout.nodes + layout.remote]:
            node.systemctl.run("start", *node.systemctl.enabled())
        if layout.pacemaker and not wait_until(
            lambda: self.is_managed(list(self.servers.values())), START_TIME, period=1
        ):
            raise LaboratoryError("Pacemaker does not start in the old cluster")
        for node in self.servers.values():
            node.want(True)
            node.manage(layout.pacemaker)

    def close(self) -> None:
        """Switches everything off, so that no thread outlives the run."""
        if self._hooks:
            self._hooks.close()
        self.workstation.power_off()
        with self.power:
            for node in self.servers.values():
                node.power_off()

    def is_managed(self, nodes: list[Server]) -> bool:
        """Whether Pacemaker on the first of `nodes` has all of them online, and has started what it can."""
        return Procedure.is_managed(nodes[0], list(nodes))

    def _corosync_conf(self) -> str:
        layout = self.layout
        text = configuration.CorosyncConf(layout).text("knet" if layout.knet else "old")
        if not layout.encrypted:
            text = re.sub(r"\t*crypto_.*\n", "", text)
        if layout.anonymous:
            text = re.sub(r"\t*nodeid: .*\n", "", text)
        # corosync 2 ignores this section, and the converted file inherits it.
        return text + configuration.NO_REAL_TIME

    def _start_workstation(self, hook: Callable[[list[str]], Answer]) -> None:
        host = self.workstation
        host.boot(
            system(
                self.installation, replace(self.layout, corosync2=False, pacemaker1=False, bare=False), upgraded=False
            )
        )
        write_entrance(host)
        host.path("/etc/hosts").write_text(self._names)
        for key in ("/root/.ssh/id_ed25519", "/tmp/host_key"):
            if (output := host.run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key, timeout=60)).code:
                raise LaboratoryError(f"ssh-keygen failed: {output.errors.strip()}")
        host.path("/root/.ssh/known_hosts").write_text(f"node* {host.path('/tmp/host_key.pub').read_text()}")
        self._keys = Keys(host.path("/tmp/host_key").read_text(), host.path("/root/.ssh/id_ed25519.pub").read_text())
        self._hooks = Requests(host, hook)

    def switch_on(self, node: Server) -> None:
        """Boots the system that `node` has now, and lets its enabled units start."""
        with self.power:
            if not self.workstation.is_on:
                return
            node.start(
                system(self.installation, self.layout, node.upgraded),
                self.layout.message,
                self._keys,
                lambda w: self._answer(node, w),
            )
            node.write("/etc/hosts", self._names)
            if self.layout.pacemaker1 and not node.upgraded:
                node.drop_in("corosync", "corosync2.conf", COROSYNC2_SERVICE)
            if not node.services.start("sshd"):
                raise LaboratoryError(f"sshd does not start on {node.host.name}")
            if units := node.systemctl.enabled():
                threading.Thread(target=self._start, args=(node, units), daemon=True).start()

    def _answer(self, node: Server, words: list[str]) -> Answer:
        program, verb, *units = words
        if program != "systemctl":
            return self._operate_guest(is_start=units == ["start"])
        if verb == "show":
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
            self.switch_on(guest) if is_start else guest.power_off()
        return 0, ""
