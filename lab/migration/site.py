"""The nodes with their old and new systems, and the workstation with the hooks and the services' clients."""

import contextlib
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from xml.etree.ElementTree import Element

from lab.bridged.plan import BRIDGE, BridgedShape
from lab.cluster.cluster import START_TIME, Cluster
from lab.cluster.installation import Installation
from lab.cluster.journal import Journal
from lab.cluster.node import Node
from lab.driver.installation import program
from lab.driver.requests import Answer, Requests
from lab.driver.server import KEPT, Keys, Server, make_keys, write_entrance
from lab.driver.site import WORKSTATION
from lab.harness import Host, Laboratory, LaboratoryError, Output, System
from lab.legacy import tools
from lab.legacy.ccsd import Ccsd
from lab.legacy.cman import Cman
from lab.legacy.fenced import FenceDomain
from lab.legacy.node import OldNode
from lab.legacy.rgmanager import ResourceManager, run_agents
from lab.legacy.system import CLUSTER_CONF
from lab.migration import configuration, systemd
from lab.migration.cases import Case
from lab.migration.configuration import SERVICES, public_address
from lab.migration.installation import system
from lab.old_python import old_python

PERIOD = 0.1
NOT_ON_OLD_SYSTEMS = ("/usr/bin/ringbridge", "/usr/bin/systemctl", "/usr/bin/python3", "/usr/sbin/cibadmin")
QUERIES = {"pidof", "status", "nodes", "-x", "ccs_test", "cat"}
"""A command with one of these words is not recorded."""


class MigratingServer(Server):
    """It also keeps the files of the old cluster and of the bridge."""

    kept = (*KEPT, "etc/cluster", "etc/rc3.d", "etc/ringbridge")


class Site(Cluster):
    """Every system boots with the node's old address, so the driver has to swap it."""

    shape: BridgedShape
    services = tuple(service.name for service in SERVICES)
    client = "ledger"
    """The log of each service's client is CLIENT-SERVICE.log."""

    def __init__(self, case: Case, installation: Installation, laboratory: Laboratory, journal: Journal) -> None:
        self.case = case
        self.servers: dict[int, Server] = {}
        super().__init__(case.shape, installation, laboratory, journal)
        self.workstation = self.add_host(WORKSTATION, [[], [f"{public_address(WORKSTATION)}/24"]])
        self.keys = Keys("", "")
        self.domain = FenceDomain()
        self.manager = ResourceManager(self.domain, self._run_agents)
        self.intercept: Callable[[Server, list[str]], None] = lambda *_: None
        """Gets each call of a hook or a stand-in before it is served."""
        self.switch_delay = 0
        """How many seconds the power switch takes for its next request."""
        self._ccsds: dict[str, Ccsd] = {}
        self._hooks: Requests | None = None
        self._files: dict[int, str] = {}

    def add_node(self, number: int) -> Node:
        """A node has an interface for the cluster, and a public one."""
        addresses = (self.shape.legacy_address(number), public_address(number))
        self.nodes[number] = self.add_host(number, [[f"{address}/24"] for address in addresses])
        return self.nodes[number]

    def new_node(self, number: int, host: Host) -> Node:
        """All but the workstation have sshd."""
        if number == WORKSTATION:
            return super().new_node(number, host)
        server = MigratingServer(number, host, self.journal, self.syslog)
        if number != BRIDGE:
            self.servers[number] = server
        return server

    def side(self, upgraded: bool) -> list[Server]:
        """The nodes that have the new system, or else the old one."""
        return [node for node in self.servers.values() if node.upgraded == upgraded]

    def system(self, node: Node) -> System:
        """The workstation has the new system."""
        if node is self.workstation:
            return system(self.installation, None)
        if node.upgraded:
            return system(self.installation, None, is_bare=self.case.has_bare_nodes)
        return system(self.installation, self.case.generation)

    def write_names(self, node: Node) -> None:
        """Installs /etc/hosts."""
        node.write("/etc/hosts", configuration.hosts_file(self.shape))

    def create(self) -> None:
        """Starts the workstation and the old cluster."""
        workstation = self.workstation
        workstation.boot(self.system(workstation), self.shape.rings)
        self.write_names(workstation)
        write_entrance(workstation.host)
        self.keys = make_keys(workstation.host)
        self._hooks = Requests(workstation.host, self._hook)
        self.start_clients()
        for node in self.servers.values():
            self.boot(node)
        if self.case.has_bridge_host:
            both_sides = [f"{self.shape.legacy_address(BRIDGE)}/24", f"{self.shape.address(BRIDGE)}/24"]
            bridge = self.add_host(BRIDGE, [both_sides, [f"{public_address(BRIDGE)}/24"]])
            bridge.upgraded = True
            self.boot(bridge)
        self.start_old_cluster()

    def start_old_cluster(self) -> None:
        """All nodes have booted."""
        for task in (self.domain.step, self.manager.step, self._record_files):
            self.keep_doing(task)
        with ThreadPoolExecutor() as pool:
            for output in pool.map(self.run_init_scripts, self.servers.values()):
                if output.code:
                    raise LaboratoryError(f"the old cluster does not start: {output.text}{output.errors}")

    def start_clients(self) -> None:
        """The workstation has booted, and no node has."""
        for name, address, port in SERVICES:
            self.workstation.start_program(f"ledger-{name}", f"/usr/bin/ledger-peer {address} {port}")

    def cluster_conf(self) -> str:
        """The old cluster's first configuration."""
        text = configuration.cluster_conf(self.shape)
        return text.replace(' votes="1"', ' votes="2"', 1) if self.case.has_heavy_node else text

    def keep_doing(self, task: Callable[[], None]) -> None:
        """Repeats a task until the end of the run."""
        threading.Thread(target=self._repeat, args=(task,), daemon=True).start()

    def close(self) -> None:
        """Switches the workstation off, which ends the threads."""
        if self._hooks:
            self._hooks.close()
        with self.power:
            self.workstation.power_off()

    def boot(self, node: Node) -> None:
        """A hook that outlives the run boots nothing."""
        with self.power:
            if self.workstation.host.is_on:
                super().boot(node)

    def configure(self, node: Node) -> None:
        """Starts sshd, and on a new system systemd."""
        assert isinstance(node, Server)
        if node.upgraded:
            self._start_new_system(node)
            return
        if node.boots == 1:
            node.write(CLUSTER_CONF, self.cluster_conf())
            for name in self.case.generation.init_scripts:
                node.host.run("chkconfig", name, "on", timeout=START_TIME)
        self.start_old_system(node)

    def start_old_system(self, node: Server) -> None:
        """Gives a node that has just booted the stand-ins."""
        node.host.path("/usr/bin/python").symlink_to(old_python())
        for path in NOT_ON_OLD_SYSTEMS:
            node.host.path(path).unlink()
        cman = Cman(node.host, self.case.generation, program(self.installation), self._ccsds)
        old = OldNode(cman, self.shape.legacy_address(node.number), self.domain, self.manager)
        self._open(node, lambda words: tools.run(old, words))

    def _start_new_system(self, node: Server) -> None:
        node.open_to_driver(self.keys, lambda _: (1, "A new system has no stand-ins.\n"))
        # The fence agent writes to /mnt, and a test build has its libraries in the binds.
        systemd.boot(node.host, ["/mnt", *self.system(node).binds])
        write_entrance(node.host)
        if node.host.run("systemctl", "start", "sshd.service", timeout=START_TIME).code:
            raise LaboratoryError(f"sshd does not start on {node.host.name}")

    def _open(self, node: Server, answer: Callable[[list[str]], Answer]) -> None:
        def record(words: list[str]) -> Answer:
            words = words[1:] if words[0] == "ask-laboratory" else words
            self.intercept(node, words)
            code, text = answer(words)
            if not QUERIES & set(words):
                self.journal.record("tool", node=node.number, words=words, code=code, text=text)
            return code, text

        node.open_to_driver(self.keys, record)
        if not node.services.start("sshd"):
            raise LaboratoryError(f"sshd does not start on {node.host.name}")

    def shell(self, node: Server, script: str, timeout: float = START_TIME) -> Output:
        """Runs a script at a node's console."""
        return node.host.run("sh", "-c", script, timeout=timeout)

    @property
    def init_script_loop(self) -> str:
        """Starts the enabled init scripts of an old system."""
        names = " ".join(self.case.generation.init_scripts)
        early = 'for script in /etc/rc3.d/S1*; do [ ! -x "$script" ] || "$script" start; done'
        return f"{early}; for name in {names}; do ! chkconfig $name || /etc/init.d/$name start; done"

    def run_init_scripts(self, node: Server) -> Output:
        """Completes the boot of an old system."""
        return self.shell(node, self.init_script_loop)

    def crash(self, node: Server) -> None:
        """Cuts a node's power. Its fencing does not boot it."""
        self.journal.record("crash", node=node.number)
        with self.power:
            node.is_broken = True
            node.power_off()

    def restart(self, node: Server) -> None:
        """Boots an old system, and runs its init scripts."""
        node.is_broken = False
        self.boot(node)
        self.run_init_scripts(node)

    def reboot(self, node: Server) -> None:
        """`reboot` on an old system."""
        self.journal.record("reboot", node=node.number)
        for name in reversed(self.case.generation.init_scripts):
            self.shell(node, f"/etc/init.d/{name} stop")
        self.restart(node)

    def take_snapshot(self, node: Server) -> None:
        """Saves a running old system for its next boot."""
        node.take_snapshot()

    def _hook(self, words: list[str]) -> Answer:
        hook, name = words[1:3]
        node = self.servers[int(name.removeprefix("node"))]
        self.intercept(node, [hook])
        if hook in ("upgrade-system", "restore-system"):
            self.journal.record("erase", node=node.number)
        with self.power:
            if hook == "snapshot":
                self.take_snapshot(node)
            elif hook == "upgrade-system":
                node.erase()
                node.upgraded = True
                self.boot(node)
            elif hook == "restore-system":
                node.restore_snapshot()
                node.upgraded = False
                self.boot(node)
        if hook == "restore-system":
            self.run_init_scripts(node)
        return 0, ""

    def _run_agents(self, cman: Cman, service: Element, action: str) -> bool:
        has_succeeded = run_agents(cman, service, action)
        if action == "stop":
            self.journal.record("stopped", service=service.get("name"), host=cman.host.name)
        return has_succeeded

    def _fence(self, sender: str, target: str, reboots: bool) -> None:
        delay, self.switch_delay = self.switch_delay, 0
        time.sleep(delay)
        super()._fence(sender, target, reboots)

    def _repeat(self, task: Callable[[], None]) -> None:
        while self.workstation.host.is_on:
            task()
            time.sleep(PERIOD)

    def _record_files(self) -> None:
        for node in self.side(upgraded=False):
            with contextlib.suppress(OSError):
                text = node.host.path(CLUSTER_CONF).read_text()
                # ccsd writes the file in place.
                if "</cluster>" in text and text != self._files.get(node.number):
                    self._files[node.number] = text
                    self.journal.record("cluster-conf", node=node.number, text=text)
