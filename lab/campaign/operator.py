"""What an operator types after a fault, including what `ringbridge status` advises."""

import re

from lab.campaign.cluster import Cluster, Stack, wait_until
from lab.campaign.faults import Faults
from lab.campaign.node import SERVICES, Excuse, Node
from lab.campaign.plan import Step, step
from lab.campaign.procedure import PACEMAKER_TIME, STOP_RELAYS, Procedure

NOTHING_TO_DO = re.compile(r"^wait|^ask corosync-quorumtool|^no node can leave|not in the ring|^fix this first: the bypass is waiting")
"""Advice that names no command."""
REPAIR = re.compile(
    r"^fix this first: (UDP port \d+ is blocked|no token reaches|the ring is stalled|no interface|the state of the upgrade would not"
    r"|the configuration has changed|.* has changed in the configuration|the direct path cannot be tested"
    r"|the relay cannot join|the relay refuses packets)"
)
"""Problems whose remedy is to undo a fault."""


class Operator:
    """Each public method but `advice` is a step of a script."""

    def __init__(self, cluster: Cluster, procedure: Procedure, faults: Faults) -> None:
        self.cluster = cluster
        self.procedure = procedure
        self.faults = faults

    def restart(self, node: Node, process: str) -> None:
        """systemctl restart"""
        if not node.host.is_on or (process in ("relay", "guard") and not node.has_ringbridge):
            return
        if process == "corosync":
            had_pacemaker = node.runs("pacemaker")
            self.procedure.stop_stack(node)
            self.procedure.start_corosync(node)
            if had_pacemaker:
                self.procedure.start_pacemaker(node)
        elif process == "pacemaker":
            self.stop(node, process)
            self.procedure.start_pacemaker(node)
        elif process != "qdevice" or node.runs("corosync"):
            node.services.stop(SERVICES[process], patience=1, then_start=True)

    def stop(self, node: Node, process: str) -> None:
        """systemctl stop. The operator does not wait for a relay that waits for corosync."""
        if process == "corosync":
            self.procedure.stop_stack(node)
        elif process == "pacemaker":
            node.manage(False)
            node.services.stop("pacemaker", PACEMAKER_TIME)
        else:
            node.services.stop(SERVICES[process], patience=1)

    def reboot(self, node: Node) -> None:
        """Reboots cleanly, and starts the cluster stack."""
        self.procedure.stop_stack(node)
        self.cluster.boot(node)
        self.procedure.start_stack(node)

    def flush_rules(self, node: Node) -> None:
        """Resets the routing policy, as a restart of systemd-networkd does."""
        for family in ("-4", "-6"):
            node.host.configure_network("ip", family, "-batch", "-", given="rule flush\nrule add priority 32766 lookup main\n")

    def repair(self) -> None:
        """Undoes every fault, and power-cycles the nodes that may have suffered."""
        cluster = self.cluster
        suffered = [node for node in cluster.nodes.values() if node.excuse]
        for node in suffered:
            node.want(False)
            node.power_off()
        with cluster.power:
            for undo in [*self.faults.repairs, *(undo for node in cluster.nodes.values() for undo in node.repairs)]:
                undo()
            self.faults.repairs, self.faults.is_in_doubt = [], False
            for node in cluster.nodes.values():
                node.forget_faults()
            cluster.correct_files()
        if suffered:
            self._await_recovery({node.number for node in suffered})
        for node in suffered:
            cluster.boot(node)
            self.procedure.start_corosync(node)
        for node in suffered:
            self.procedure.start_pacemaker(node)
        for node in suffered:
            node.recover()
            if not node.host.is_on:
                node.impair(Excuse.UNTIL_RESTART)
        if all(node.is_wanted for node in cluster.nodes.values()):
            cluster.note_progress()

    def _await_recovery(self, lost: set[int]) -> None:
        cluster = self.cluster
        wait_until(lambda: not any(node.view.members & lost for node in cluster.healthy), cluster.recovery_time)
        self.procedure.await_pacemaker()

    def advice(self) -> list[Step]:
        """The steps that `ringbridge status` asks for, on the node that was disturbed last, if it answers, or else on another."""
        cluster = self.cluster
        if cluster.stack is not Stack.RINGBRIDGE:
            old = [node for node in cluster.healthy if not node.upgraded]
            return [step("upgrade", old[0].number)] if old and len(cluster.healthy) == len(cluster.nodes) else []
        for node in sorted(cluster.nodes.values(), key=lambda node: (not node.excuse, node.number)):
            if node.relays() and not node.has_release and (text := node.status()[1].get("nextStep")):
                steps = self._interpret(node, text)
                cluster.journal.record("advice", node=node.number, text=text, steps=None if steps is None else list(map(str, steps)))
                return steps or []
        return []

    def _interpret(self, node: Node, text: str) -> list[Step] | None:
        """None for advice that this operator does not understand."""
        cluster = self.cluster
        if (named := re.search(r"\bupgrade node(\d)", text)) and int(named[1]) in cluster.nodes:
            # The advice holds only when Pacemaker has every node online.
            is_ready = not cluster.shape.pacemaker or self.procedure.is_managed(node, list(cluster.nodes.values()))
            return [step("upgrade", named[1])] if is_ready else []
        if STOP_RELAYS in text:
            return [step("retire-relay", number) for number in cluster.nodes]
        if "start ringbridge-guard" in text:
            return [step("restart", node.number, "guard")]
        if "power-cycle" in text:
            return [step("crash", node.number), step("repair")]
        if "wait until this node is fenced" in text and cluster.shape.pacemaker:
            return []
        if "corosync does not run" in text or "then start corosync" in text:
            return [step("restart", node.number, "corosync")]
        if "start it again" in text or "then start ringbridge-relay" in text:
            return [step("restart", node.number, "relay")]
        if "if any node is still old" in text and cluster.is_upgraded:
            return []
        if REPAIR.search(text):
            return [step("repair")]
        return [] if NOTHING_TO_DO.search(text) else None
