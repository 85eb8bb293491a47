"""Runs one plan on one stack, and leaves the evidence in a directory."""

import contextlib
import shutil
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

from lab.campaign.cluster import MixedCluster, RefusedError, Stack
from lab.campaign.faults import Faults
from lab.campaign.observation import observe, observe_absence, observe_recovery, settle
from lab.campaign.operator import Operator
from lab.campaign.plan import NETWORKS, NODE, PROCEDURE, TOKENS, VERBS, Plan, Step
from lab.campaign.procedure import Procedure
from lab.campaign.relay_faults import RelayFaults
from lab.campaign.reloads import Reloads
from lab.cluster.installation import Installation
from lab.cluster.journal import Journal
from lab.harness import Laboratory, LaboratoryError
from lab.judge import Kind, Verdict, judge


@dataclass(frozen=True)
class Run:
    """A run that is over."""

    verdict: Verdict
    performed: Plan
    """The steps that were taken, with advice spelled out: what a control repeats."""
    wire: Stack
    """The stock stack whose wire protocol carried the ring at the step that first did harm, or else at the last."""
    checkpoints: frozenset[int] = frozenset()
    """After how many of the performed steps the cluster was observed."""


@contextlib.contextmanager
def watching_threads(journal: Journal) -> Iterator[None]:
    """A thread that the machine lets down spoils the run. Any other exception is a bug, raised at the end."""
    bugs: list[BaseException] = []

    def note(failure: threading.ExceptHookArgs) -> None:
        journal.record("spoiled", text=f"a thread failed: {failure.exc_value!r}")
        if failure.exc_value and not isinstance(failure.exc_value, LaboratoryError | OSError):
            bugs.append(failure.exc_value)

    threading.excepthook = note
    try:
        yield
    finally:
        if bugs:
            raise bugs[0]


def run(
    plan: Plan,
    stack: Stack,
    installation: Installation,
    directory: Path,
    control_of: Run | None = None,
    sequel: "Callable[[Performance], None] | None" = None,
) -> Run:
    """A run goes on after harm, so that the repair is tested too. A control is observed where `control_of` was.

    `sequel` goes on with a cluster that has come through the plan, so a run that has one ends at its first harm.
    """
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir(parents=True)
    (directory / "script").write_text(str(plan).replace("; ", "\n") + "\n")
    steps: list[Step] = []
    checkpoints: set[int] = set()
    wire = Stack.OLD
    with Journal(directory) as journal, watching_threads(journal):
        journal.record("begin", stack=stack.value, shape=plan.shape.words())
        try:
            with Laboratory(directory, plan.shape.rings) as laboratory:
                cluster = MixedCluster(plan.shape, stack, installation, laboratory, journal)
                with cluster.running(directory):
                    performance = Performance(cluster, directory, steps)
                    performance.begin(plan)
                    if control_of:
                        performance.repeat(control_of)
                    elif performance.perform(plan.steps, stops_at_harm=sequel is not None) and sequel:
                        sequel(performance)
                    wire = performance.wire
                    checkpoints = performance.checkpoints
                    journal.record("end")
        except RefusedError as error:
            journal.record("refused", text=str(error))
        except (LaboratoryError, OSError) as error:
            journal.record("spoiled", text=str(error))
    return Run(judge(directory), Plan(plan.shape, tuple(steps)), wire, frozenset(checkpoints))


class Performance:
    """Takes steps on a running cluster, and records checkpoints."""

    def __init__(self, cluster: MixedCluster, directory: Path, steps: list[Step]) -> None:
        self.cluster = cluster
        self.directory = directory
        self.steps = steps
        self.wire = Stack.OLD
        self.checkpoints: set[int] = set()
        self._is_harmed = False
        self._judged_until = 0.0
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
        self.cluster.create(survivor=next(node for node in self.cluster.nodes if node not in moved[:1]))

    def perform(self, script: tuple[Step, ...], stops_at_harm: bool = True) -> bool:
        """Whether the cluster came through without harm."""
        first_fault = next((index for index, step in enumerate(script) if step.verb not in PROCEDURE), 0)
        is_observed = False
        for index, step in enumerate(script, start=1):
            steps = self.operator.advice() if step.verb == "follow-advice" else [step]
            for taken in steps:
                self._take(taken, is_advised=step.verb == "follow-advice")
                is_observed = False
            # What `status` says before the first fault is a claim too.
            is_due = step.verb not in PROCEDURE or self._has_lost_a_node() or index == first_fault
            if steps and is_due:
                is_observed = True
                # Nothing excuses damage, so the steps after it could not change the result.
                if self._checkpoint().is_damaged or (self._is_harmed and stops_at_harm):
                    return False
        if not is_observed:
            self._checkpoint()
        return not self._is_harmed

    def repeat(self, original: Run) -> None:
        """Takes the steps of another run, as its control."""
        for count, step in enumerate(original.performed.steps, start=1):
            self._take(step, is_advised=False)
            if count in original.checkpoints or self._has_lost_a_node():
                self._checkpoint()
        if len(self.steps) not in self.checkpoints:
            self._checkpoint()

    def _has_lost_a_node(self) -> bool:
        healthy = self.cluster.healthy
        return any(other.number not in node.view.members for node in healthy for other in healthy)

    def _take(self, step: Step, is_advised: bool) -> None:
        cluster = self.cluster
        cluster.await_boots()
        self.steps.append(step)
        if not self._is_harmed:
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

    def _checkpoint(self) -> Verdict:
        """Doubt ends at the first checkpoint that has neither a lasting fault nor new harm."""
        settle(self.cluster, self.procedure)
        observe(self.cluster)
        verdict = judge(self.directory)
        new = {finding.kind for finding in verdict.findings if finding.time > self._judged_until} - {Kind.CLAIM}
        if not self.faults.is_in_doubt:
            if not new:
                self.cluster.journal.record("doubt", value=False)
            elif Kind.DOUBT in new:
                observe_recovery(self.cluster)
        self.checkpoints.add(len(self.steps))
        self._is_harmed |= verdict.is_harmed
        self._judged_until = time.time()
        return verdict
