"""Runs one plan on one stack, and leaves the evidence in a directory."""

import shutil
import threading
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from lab.campaign.cluster import Cluster, RefusedError, Stack
from lab.campaign.faults import Faults
from lab.campaign.installation import Installation
from lab.campaign.journal import Journal
from lab.campaign.observation import observe, observe_absence, observe_recovery, settle
from lab.campaign.operator import Operator
from lab.campaign.plan import NETWORKS, NODE, PROCEDURE, TOKENS, VERBS, Plan, Step
from lab.campaign.procedure import Procedure
from lab.campaign.relay_faults import RelayFaults
from lab.campaign.reloads import Reloads
from lab.harness import Laboratory, LaboratoryError
from lab.judge import Kind, Verdict, judge


@dataclass(frozen=True)
class Run:
    """A run that is over."""

    verdict: Verdict
    performed: Plan
    """The steps that were taken, with advice spelled out: what a control repeats."""
    wire: Stack
    """The stock stack whose wire protocol carried the ring when the last step began."""


def run(
    plan: Plan,
    stack: Stack,
    installation: Installation,
    directory: Path,
    is_control: bool = False,
    sequel: "Callable[[Performance], None] | None" = None,
) -> Run:
    """A run ends early when the cluster has suffered harm, because all that follows would be a consequence. A control takes every step.

    `sequel` goes on with a cluster that has come through the plan.
    """
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir(parents=True)
    (directory / "script").write_text(str(plan).replace("; ", "\n") + "\n")
    steps: list[Step] = []
    wire = Stack.OLD
    with Journal(directory) as journal:
        threading.excepthook = lambda failure: journal.record("spoiled", text=f"a thread failed: {failure.exc_value!r}")
        journal.record("begin", stack=stack.value, shape=plan.shape.words())
        try:
            with Laboratory(directory, plan.shape.rings) as laboratory:
                cluster = Cluster(plan.shape, stack, installation, laboratory, journal)
                with cluster.running(directory):
                    performance = Performance(cluster, directory, steps)
                    performance.begin(plan)
                    if performance.perform(plan.steps, is_control) and sequel:
                        sequel(performance)
                    wire = performance.wire
                    journal.record("end")
        except RefusedError as error:
            journal.record("refused", text=str(error))
        except (LaboratoryError, OSError) as error:
            journal.record("spoiled", text=str(error))
    return Run(judge(directory), Plan(plan.shape, tuple(steps)), wire)


class Performance:
    """Takes steps on a running cluster, and records checkpoints."""

    def __init__(self, cluster: Cluster, directory: Path, steps: list[Step]) -> None:
        self.cluster = cluster
        self.directory = directory
        self.steps = steps
        self.wire = Stack.OLD
        self.procedure = Procedure(cluster)
        self.faults = Faults(cluster)
        self.operator = Operator(cluster, self.procedure, self.faults)
        self._actors = (
            self.procedure,
            self.faults,
            RelayFaults(cluster, self.faults),
            Reloads(cluster, self.procedure),
            self.operator,
        )

    def begin(self, plan: Plan) -> None:
        """Starts the old cluster."""
        moved = [node for step in plan.steps if step.verb.startswith(("upgrade", "boot-new")) for node in step.nodes]
        self.procedure.create(survivor=next(node for node in self.cluster.nodes if node not in moved[:1]))

    def perform(self, script: tuple[Step, ...], is_control: bool = False) -> bool:
        """Whether the cluster came through without harm."""
        first_fault = next((index for index, step in enumerate(script) if step.verb not in PROCEDURE), 0)
        is_observed = False
        for index, step in enumerate(script, start=1):
            steps = self.operator.advice() if step.verb == "follow-advice" else [step]
            for taken in steps:
                self._take(taken, is_advised=step.verb == "follow-advice")
                is_observed = False
            # What `status` says before the first fault is a claim too.
            is_due = step.verb not in PROCEDURE or self._has_lost_a_node() or (index == first_fault and not is_control)
            if steps and is_due:
                is_observed = True
                if self._checkpoint(may_be_last=not is_control or index == len(script)) and not is_control:
                    return False
        return is_observed or not self._checkpoint(may_be_last=True)

    def _has_lost_a_node(self) -> bool:
        healthy = self.cluster.healthy
        return any(other.number not in node.view.members for node in healthy for other in healthy)

    def _take(self, step: Step, is_advised: bool) -> None:
        cluster = self.cluster
        self.steps.append(step)
        self.wire = Stack.KNET if cluster.is_on_knet else Stack.OLD
        targets = [cluster.nodes[number] for number in step.nodes if number in cluster.nodes]
        state = "" if not targets else "upgraded" if targets[0].upgraded else "old"
        cluster.journal.record(
            "step",
            text=str(step),
            target=state,
            complete=cluster.is_complete,
            advised=is_advised,
            planned=step.verb in PROCEDURE,
        )
        if len(targets) < len(step.nodes):
            cluster.journal.record("skipped")
            return
        if is_advised and step.verb == "upgrade" and cluster.stack is Stack.RINGBRIDGE:
            # Advice to take a node away is a claim that the cluster can do without it.
            self.procedure.stop_stack(targets[0])
            observe_absence(cluster, targets[0])
        arguments = [
            cluster.nodes[int(value)]
            if kind == NODE
            else float(value)
            if kind == TOKENS
            else int(value)
            if kind == NETWORKS
            else value
            for kind, value in zip(VERBS[step.verb], step.arguments, strict=True)
        ]
        method = step.verb.replace("-", "_")
        actor = next(actor for actor in self._actors if hasattr(actor, method))
        getattr(actor, method)(*arguments)

    def _checkpoint(self, may_be_last: bool) -> bool:
        """Whether the cluster has suffered."""
        settle(self.cluster, self.procedure)
        observe(self.cluster)
        verdict = judge(self.directory)
        if not verdict.is_harmed and not self.faults.is_in_doubt:
            self.cluster.journal.record("doubt", value=False)
        if (
            may_be_last
            and not self.faults.is_in_doubt
            and any(finding.kind is Kind.DOUBT for finding in verdict.findings)
        ):
            observe_recovery(self.cluster)
        return verdict.is_harmed
