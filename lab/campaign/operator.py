"""What an operator types after a fault, including what `ringbridge status` advises."""

import re
import time
from typing import Any

from lab.campaign.cluster import MixedCluster, Stack
from lab.campaign.faults import Faults
from lab.campaign.plan import Step, step
from lab.campaign.procedure import PACEMAKER_TIME, Procedure
from lab.cluster.node import SERVICES, Excuse, Node
from lab.cluster.waiting import wait_until
from lab.judge.alarms import TRANSIENT

PATIENCE = 15
"""For how many seconds the operator repeats `status` while it reports only problems that pass by themselves."""
NO_COMMAND = ("unknown", "no-quorum", "node-missing", "pacemaker-busy", "no-margin", "replica")
"""The kinds of problems for which `status` names no command."""
WAIT = re.compile(r"^the bypass is waiting|sends no keepalives, although")
"""The relay's problems whose remedy lies with another node."""
REPAIR = re.compile(
    r"^(UDP port \d+ is blocked|no token reaches|the ring is stalled|no interface|the state of the upgrade would not"
    r"|the configuration has changed|.* has changed in the configuration|the direct path cannot be tested"
    r"|the relay cannot join|the relay refuses packets)"
)
"""The relay's problems whose remedy is to undo a fault."""


class Operator:
    """Each public method but `advice` is a step of a script."""

    def __init__(self, cluster: MixedCluster, procedure: Procedure, faults: Faults) -> None:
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
            self.procedure.await_standbys(node)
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
            node.host.configure_network(
                "ip", family, "-batch", "-", given="rule flush\nrule add priority 32766 lookup main\n"
            )

    def clean_up(self, node: Node) -> None:
        """Has Pacemaker forget its failed actions and fencings."""
        node.host.run("crm_resource", "--cleanup", timeout=PACEMAKER_TIME)
        node.host.run("stonith_admin", "--cleanup", "--history", "*", "--broadcast", timeout=PACEMAKER_TIME)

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
            if node.relays() and "next" in (status := self._settled_status(node)):
                steps = self._interpret(node, status)
                text = status["nextStep"]
                cluster.journal.record(
                    "advice", node=node.number, text=text, steps=None if steps is None else list(map(str, steps))
                )
                return steps or []
        return []

    @staticmethod
    def _settled_status(node: Node) -> dict[str, Any]:
        deadline = time.monotonic() + PATIENCE
        while True:
            status = node.status()[1]
            kinds = set(status.get("problemKinds", ()))
            if not kinds or not kinds <= TRANSIENT or time.monotonic() > deadline:
                return status
            time.sleep(1)

    def _interpret(self, node: Node, status: dict[str, Any]) -> list[Step] | None:
        """None for advice that this operator does not understand. It trusts `status`, and asks no daemon whether a step is safe."""
        match status["next"]:
            case {"action": "upgrade", "node": number} if number in self.cluster.nodes:
                return [step("upgrade", number)]
            case {"action": "stop-relays"}:
                return [step("retire-relay", number) for number in self.cluster.nodes]
            case {"action": "wait" | "roll-back"}:
                return []
            case {"action": "fix"} if status["problems"]:
                return self._remedy(node, status["problemKinds"][0], status["problems"][0])
        return None

    def _remedy(self, node: Node, kind: str, problem: str) -> list[Step] | None:
        match kind:
            case "guard" | "relay":
                return self._remedy_of_the_relay(node, problem)
            case "corosync-stopped":
                return [step("restart", node.number, "corosync")]
            case "no-progress":
                return [step("repair")]
            case "quorum-device":
                return self._start_where_stopped("qdevice")
            case "pacemaker-stopped" | "pacemaker-node":
                return self._start_where_stopped("pacemaker")
            case "pacemaker-failure":
                return [step("clean-up", node.number)]
        return [] if kind in NO_COMMAND else None

    def _start_where_stopped(self, process: str) -> list[Step]:
        return [
            step("restart", node.number, process)
            for node in self.cluster.healthy
            if node.runs("corosync") and not node.runs(process)
        ]

    def _remedy_of_the_relay(self, node: Node, problem: str) -> list[Step] | None:
        """Relay and guard have one kind each for many problems, so their words decide."""
        if "start ringbridge-guard" in problem:
            return [step("restart", node.number, "guard")]
        if "power-cycle" in problem:
            return [step("crash", node.number), step("repair")]
        if "wait until this node is fenced" in problem and self.cluster.shape.pacemaker:
            return []
        if "then start corosync" in problem:
            return [step("restart", node.number, "corosync")]
        if "start it again" in problem or "then start ringbridge-relay" in problem:
            return [step("restart", node.number, "relay")]
        if WAIT.search(problem) or ("if any node is still old" in problem and self.cluster.is_upgraded):
            return []
        return [step("repair")] if REPAIR.search(problem) else None
