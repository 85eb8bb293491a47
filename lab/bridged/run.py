"""Runs one plan, and has it judged."""

import shutil
from dataclasses import dataclass
from pathlib import Path
from typing import assert_never

from lab.bridged.administrator import Administrator, Stuck
from lab.bridged.cluster import BridgedCluster
from lab.bridged.configuration import PASSWORD
from lab.bridged.faults import Faults
from lab.bridged.judge import deliveries, judge
from lab.bridged.judge.evidence import Evidence
from lab.bridged.judge.fencing import spares_healthy_nodes
from lab.bridged.observer import Observer
from lab.bridged.plan import Action, Fault, Plan, Step
from lab.bridged.single_faults import suffer
from lab.campaign.cluster import Stack
from lab.campaign.trial import Outcome, Result, repeat_while_spoiled
from lab.cluster.installation import Installation
from lab.cluster.journal import Journal
from lab.figures import report_figures
from lab.harness import Laboratory, LaboratoryError


def _perform(step: Step, cluster: BridgedCluster, administrator: Administrator, observer: Observer) -> None:
    faults = Faults(cluster, administrator)
    match step.action:
        case Action.UPGRADE:
            administrator.upgrade(cluster.nodes[int(step.argument)])
        case Action.HAND_OVER:
            administrator.hand_over(step.argument)
        case Action.CRASH:
            faults.crash(cluster.nodes[int(step.argument)])
        case Action.CRASH_UNFENCED:
            faults.crash_unfenced(cluster.nodes[int(step.argument)])
        case Action.ISOLATE:
            faults.isolate(cluster.nodes[int(step.argument)])
        case Action.CUT_BRIDGE:
            faults.cut_bridge(float(step.argument))
        case Action.DEAFEN_BRIDGE:
            faults.deafen_bridge(float(step.argument))
        case Action.KILL_BRIDGE:
            faults.kill_bridge()
        case Action.CRASH_BRIDGE:
            faults.crash_bridge(float(step.argument))
        case Action.COLD_START:
            faults.cold_start()
        case Action.SWAP_BRIDGES | Action.RESTART_BRIDGE:
            faults.swap_bridges(by_restart=step.action is Action.RESTART_BRIDGE)
        case Action.CRASH_ACTIVE | Action.ISOLATE_ACTIVE:
            faults.lose_active_host(is_crash=step.action is Action.CRASH_ACTIVE)
        case Action.SUFFER:
            fault, node = step.argument.split()
            suffer(Fault(fault), cluster.nodes[int(node)], cluster, observer)
        case _:
            assert_never(step.action)


def run(plan: Plan, installation: Installation, directory: Path) -> None:
    """Leaves the evidence in `directory`."""
    with Laboratory(directory, plan.shape.rings) as laboratory, Journal(directory) as journal:
        journal.record("plan", script=str(plan), password=PASSWORD)
        cluster = BridgedCluster(plan.shape, installation, laboratory, journal)
        with cluster.running(directory), cluster.legacy, Observer(cluster) as observer:
            administrator = Administrator(cluster, observer)
            try:
                administrator.begin()
                administrator.settle()
                for step in plan.steps:
                    journal.record("step", text=str(step))
                    _perform(step, cluster, administrator, observer)
                journal.record("finished")
            except Stuck as error:
                journal.record("stuck", text=str(error))


@dataclass(frozen=True)
class Trial:
    """The settings that all plans share."""

    installation: Installation
    keeps_everything: bool

    def conduct(self, plan: Plan, _: Stack, directory: Path) -> Result:
        """Any finding fails a plan. It is repeated only if the laboratory itself has failed."""
        result = repeat_while_spoiled(lambda: self._attempt(plan, directory), directory)
        if not (result.needs_a_look or self.keeps_everything):
            shutil.rmtree(directory)
        return result

    def _attempt(self, plan: Plan, directory: Path) -> Result:
        shutil.rmtree(directory, ignore_errors=True)
        try:
            run(plan, self.installation, directory)
        except (LaboratoryError, OSError):
            # A host that is fenced by mistake can make the laboratory fail, and a second attempt must not hide that.
            has_begun = (directory / "journal.ndjson").exists()
            if not (has_begun and any(spares_healthy_nodes(Evidence.read(directory)))):
                raise
        evidence = Evidence.read(directory)
        verdict = judge(evidence)
        report_figures(runs=1, damage=verdict.damage, deliveries=deliveries(evidence))
        return Result(Outcome.FAIL if verdict.findings else Outcome.PASS, verdict.lines)
