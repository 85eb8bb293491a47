"""The documented upgrade, step by step, as an operator who waits for each step's result."""

import re
import shutil
from concurrent.futures import ThreadPoolExecutor

from lab.campaign import configuration
from lab.campaign.cluster import Cluster, Stack, wait_until
from lab.campaign.node import SERVICES, Excuse, Node
from lab.harness import LaboratoryError

PACEMAKER_TIME = 30
"""How many seconds Pacemaker gets to start, to stop, or to recover."""
STOP_RELAYS = "stop the guards, then the relays"


class Procedure:
    """Each public method but the waits is a step of a script."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster

    def create(self, survivor: int) -> None:
        """Starts the old cluster. Of two nodes, `survivor` wins a fence race."""
        cluster, nodes = self.cluster, list(self.cluster.nodes.values())
        cluster.prepare()
        with ThreadPoolExecutor() as pool:
            list(pool.map(self._start_daemons, nodes))
        if not wait_until(lambda: self._are_together(nodes), cluster.recovery_time + 10):
            raise LaboratoryError("the old cluster does not form")
        if cluster.shape.pacemaker:
            for node in nodes:
                node.write("/var/lib/pacemaker/cib/cib.xml", configuration.first_cib(cluster.shape, survivor))
                node.host.run("chown", "hacluster:haclient", "/var/lib/pacemaker/cib/cib.xml")
                node.services.start("pacemaker")
            if not wait_until(lambda: self.is_managed(nodes[0], nodes), 2 * PACEMAKER_TIME, period=0.7):
                raise LaboratoryError("Pacemaker does not start in the old cluster")
        for node in nodes:
            node.want(True)
            node.manage(cluster.shape.pacemaker)

    def upgrade(self, node: Node) -> None:
        """Moves a node to the new system."""
        self._move(node, upgraded=True)

    def upgrade_with_release(self, node: Node) -> None:
        """Moves a node to the new system, with an earlier release of Ringbridge."""
        self._move(node, upgraded=True, release=True)

    def rollback(self, node: Node) -> None:
        """Moves a node back to the old system."""
        self._move(node, upgraded=False)

    def _move(self, node: Node, upgraded: bool, release: bool = False) -> None:
        self.stop_stack(node)
        self._install(node, upgraded, release)
        self.start_stack(node)

    def stop_stack(self, node: Node) -> None:
        """Stops Pacemaker and corosync. A node on which that hangs is switched off."""
        node.want(False)
        if not node.services.stop("corosync", PACEMAKER_TIME + self.cluster.token):
            node.impair(Excuse.UNTIL_RESTART)
            node.power_off()
        wait_until(
            lambda: all(node.number not in other.view.ring for other in self.cluster.healthy),
            self.cluster.recovery_time,
        )

    def boot_new(self, node: Node) -> None:
        """Boots the new system, with the drop-ins."""
        self._install(node, upgraded=True)

    def boot_old(self, node: Node) -> None:
        """Boots the old system."""
        self._install(node, upgraded=False)

    def _reopen(self, leaving: Node) -> None:
        """Starts the relays that were stopped, and runs `ringbridge reopen` until it succeeds on one node."""
        nodes = [node for node in self.cluster.nodes.values() if node.has_ringbridge and node.host.is_on]
        for node in nodes:
            node.services.start(SERVICES["relay"])
        for node in sorted(nodes, key=lambda node: (node.excuse, node is leaving)):
            output = node.host.run("ringbridge", "reopen", timeout=30)
            self.cluster.journal.record("reopen", node=node.number, code=output.code, text=output.text + output.errors)
            if output.code == 0:
                return

    def _install(self, node: Node, upgraded: bool, release: bool = False) -> None:
        node.want(False)
        if not upgraded and self.cluster.is_upgraded:
            self._reopen(node)
        node.power_off()
        node.has_release = release
        node.upgraded, node.has_ringbridge = upgraded, upgraded and self.cluster.stack is Stack.RINGBRIDGE
        if not upgraded:
            self.cluster.is_complete = False
            shutil.rmtree(node.host.disk / "var/lib/pacemaker/cib")
        self.cluster.boot(node)

    def start_stack(self, node: Node) -> None:
        """Starts corosync, and then Pacemaker."""
        self.start_corosync(node)
        self.start_pacemaker(node)

    def _start_daemons(self, node: Node) -> bool:
        has_started = node.services.start("corosync")
        if has_started and self.cluster.shape.qdevice:
            wait_until(lambda: node.view.members, self.cluster.recovery_time)
            node.services.start(SERVICES["qdevice"])
        return has_started

    def start_corosync(self, node: Node) -> None:
        """Starts corosync, and waits until the node has joined."""
        cluster = self.cluster
        if node.cannot_start:
            node.impair(Excuse.UNTIL_REPAIR)
        was_complete = cluster.is_complete
        cluster.note_progress()
        if node.excuse is Excuse.UNTIL_RESTART and node.host.is_on:
            node.excuse = Excuse.UNTIL_RECOVERY
        # A relay refuses to start with files that disagree, and the operator then corrects them. After the bypass that must not be needed.
        may_correct = node.has_ringbridge and not was_complete
        if self._start_daemons(node) or (may_correct and cluster.correct_files() and self._start_daemons(node)):
            wait_until(
                lambda: self._are_together([node, *cluster.healthy]) or not node.runs("corosync"), cluster.recovery_time
            )
        if node.host.is_on:
            node.want(True)

    def start_pacemaker(self, node: Node) -> None:
        """Starts Pacemaker if the node has joined, and waits until it is online."""
        if not self.cluster.shape.pacemaker or not self._are_together([node, *self.cluster.healthy]):
            return
        peers = [other for other in self.cluster.nodes.values() if other.runs("pacemaker")]
        if not node.upgraded and any(other.upgraded for other in peers):
            # If a newer Pacemaker is the DC, it refuses this one, which then shuts corosync down.
            self.cluster.journal.record("doubt", value=True)
        if node.services.start("pacemaker"):
            wait_until(lambda: not node.runs("pacemaker") or self.is_managed(node, [node]), PACEMAKER_TIME, period=0.7)
        node.manage(True)

    def retire_relay(self, node: Node) -> None:
        """Stops guard and relay, once `status` advises it."""
        patience = self.cluster.recovery_time + PACEMAKER_TIME
        if node.relays() and wait_until(
            lambda: STOP_RELAYS in node.status()[1].get("nextStep", ""), patience, period=0.7
        ):
            for process in ("guard", "relay"):
                node.services.stop(SERVICES[process], self.cluster.recovery_time)

    def uninstall(self, node: Node) -> None:
        """Removes the drop-ins of a node whose relay is stopped."""
        if node.has_ringbridge and node.host.is_on and not node.relays():
            node.has_ringbridge = False
            for drop_in in node.host.path("/etc/systemd/system").glob("*/ringbridge.conf"):
                drop_in.unlink()

    def await_returns(self) -> None:
        """Ends the excuse of nodes whose fault has passed, once they had time to come back. Pacemaker may fence them instead."""
        cluster = self.cluster

        def is_due(node: Node) -> bool:
            return node.excuse is Excuse.UNTIL_RECOVERY and node.is_wanted

        def is_back(node: Node) -> bool:
            return self._are_together([node, *cluster.healthy])

        nodes = cluster.nodes.values()
        wait_until(
            lambda: all(is_back(node) for node in nodes if is_due(node) and node.runs("corosync")),
            cluster.recovery_time,
        )
        for node in filter(is_due, nodes):
            if not cluster.shape.pacemaker or (is_back(node) and self.is_managed(node, [node])):
                node.recover()

    def await_pacemaker(self) -> None:
        """Waits until Pacemaker has recovered from whatever happened, as the healthy nodes see it."""

        def has_recovered() -> bool:
            return all(self.is_managed(node, [node]) for node in self.cluster.healthy if node.runs("pacemaker"))

        wait_until(has_recovered, PACEMAKER_TIME, period=0.7)

    @staticmethod
    def _are_together(nodes: list[Node]) -> bool:
        return all(node.view.members >= {other.number for other in nodes} for node in nodes)

    @staticmethod
    def is_managed(asked: Node, online: list[Node]) -> bool:
        """Whether Pacemaker has a DC, `online` online and, if it has quorum, nothing left to fence and the service running."""
        text = asked.crm_mon()
        if 'current_dc present="true"' not in text:
            return False
        if not all(
            re.search(rf'<node name="node{node.number}"[^>]* online="true"[^>]* pending="false"', text)
            for node in online
        ):
            return False
        is_recovered = (
            'unclean="true"' not in text and re.search(r'<resource id="writer"[^>]* role="Started"', text) is not None
        )
        return is_recovered or 'with_quorum="false"' in text
