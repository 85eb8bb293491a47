"""The documented upgrade, step by step, as an operator who waits for each step's result."""

import shutil

from lab.campaign.cluster import MixedCluster, Stack
from lab.cluster.cluster import are_together
from lab.cluster.node import SERVICES, Excuse, Node
from lab.cluster.waiting import wait_until

PACEMAKER_TIME = 30
"""How many seconds Pacemaker gets to start, to stop, or to recover."""
REPLICATION_TIME = 90
"""How many seconds a standby gets to stream, which may have to wait for a promotion."""
STOP_RELAYS = "stop the guards, then the relays"


class Procedure:
    """Each public method but the waits is a step of a script."""

    def __init__(self, cluster: MixedCluster) -> None:
        self.cluster = cluster

    def upgrade(self, node: Node) -> None:
        """Moves a node to the new system."""
        self._move(node, upgraded=True)

    def rollback(self, node: Node) -> None:
        """Moves a node back to the old system."""
        self._move(node, upgraded=False)

    def _move(self, node: Node, upgraded: bool) -> None:
        self.stop_stack(node)
        self._install(node, upgraded)
        self.start_stack(node)

    def stop_stack(self, node: Node) -> None:
        """Stops Pacemaker and corosync. A node on which that hangs is switched off."""
        self.await_standbys(node)
        node.want(False)
        if not node.services.stop("corosync", PACEMAKER_TIME + self.cluster.token):
            node.impair(Excuse.UNTIL_RESTART)
            node.power_off()
        wait_until(
            lambda: all(node.number not in other.view.ring for other in self.cluster.healthy),
            self.cluster.recovery_time,
        )

    def await_standbys(self, leaving: Node) -> None:
        """Pacemaker promotes a standby that has only just started, and the writes that it has missed are then lost."""
        cluster = self.cluster
        nodes = [
            node for node in cluster.nodes.values() if node.number in leaving.view.members and node.runs("pacemaker")
        ]
        if not cluster.database or leaving not in nodes or 'with_quorum="true"' not in leaving.crm_mon():
            return
        if cluster.await_replication(nodes, REPLICATION_TIME) or not (working := cluster.working_copies()):
            return
        for node in nodes:
            if node.host.name not in working:
                cluster.database.rebuild(node)
        cluster.await_replication(nodes, REPLICATION_TIME)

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

    def _install(self, node: Node, upgraded: bool) -> None:
        node.want(False)
        if not upgraded and self.cluster.is_upgraded:
            self._reopen(node)
        node.power_off()
        node.upgraded, node.has_ringbridge = upgraded, upgraded and self.cluster.stack is Stack.RINGBRIDGE
        if not upgraded:
            self.cluster.is_complete = False
            shutil.rmtree(node.host.disk / "var/lib/pacemaker/cib")
        self.cluster.boot(node)

    def start_stack(self, node: Node) -> None:
        """Starts corosync, and then Pacemaker."""
        self.start_corosync(node)
        self.start_pacemaker(node)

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
        if cluster.start_corosync(node) or (may_correct and cluster.correct_files() and cluster.start_corosync(node)):
            wait_until(
                lambda: are_together([node, *cluster.healthy]) or not node.runs("corosync"), cluster.recovery_time
            )
        if node.host.is_on:
            node.want(True)

    def start_pacemaker(self, node: Node) -> None:
        """Starts Pacemaker if the node has joined, and waits until it is online."""
        if not self.cluster.shape.pacemaker or not are_together([node, *self.cluster.healthy]):
            return
        peers = [other for other in self.cluster.nodes.values() if other.runs("pacemaker")]
        if not node.upgraded and any(other.upgraded for other in peers):
            # If a newer Pacemaker is the DC, it refuses this one, which then shuts corosync down.
            self.cluster.journal.record("doubt", value=True)
        if node.services.start("pacemaker"):
            wait_until(
                lambda: not node.runs("pacemaker") or self.cluster.is_managed(node, [node]), PACEMAKER_TIME, period=0.7
            )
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
            return are_together([node, *cluster.healthy])

        nodes = cluster.nodes.values()
        wait_until(
            lambda: all(is_back(node) for node in nodes if is_due(node) and node.runs("corosync")),
            cluster.recovery_time,
        )
        for node in filter(is_due, nodes):
            if not cluster.shape.pacemaker or (is_back(node) and self.cluster.is_managed(node, [node])):
                node.recover()

    def await_pacemaker(self) -> None:
        """Waits until Pacemaker has recovered from whatever happened, as the healthy nodes see it."""

        def has_recovered() -> bool:
            return all(self.cluster.is_managed(node, [node]) for node in self.cluster.healthy if node.runs("pacemaker"))

        wait_until(has_recovered, PACEMAKER_TIME, period=0.7)
