"""Runs single faults beside the bridge and on pure Pacemaker, and compares what they cost."""

import fnmatch
import math
import sys
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from lab.bridged.installation import install
from lab.bridged.judge import judge
from lab.bridged.judge.evidence import Evidence
from lab.bridged.judge.harm import MISSING_FENCE, MORE_FENCES, Harm
from lab.bridged.plan import Action, BridgedShape, Fault, Plan, Step
from lab.bridged.run import Trial
from lab.campaign import campaign, command
from lab.figures import report_figures
from lab.harness import REPOSITORY

TOKEN = 10_000
"""As `convert` writes it."""
LAYOUTS = ((2, 1), (1, 2), (2, 2))
"""The numbers of upgraded and of legacy nodes."""
LEGACY_FAULTS = (Fault.POWER, Fault.POWER_AND_DEVICE, Fault.HANG, Fault.DEAF, Fault.CABLE, Fault.SHORT_CABLE)
"""Those that also hit a legacy node."""
SOLE_NODE_FAULTS = (*LEGACY_FAULTS, Fault.RING_PORT, Fault.COROSYNC, Fault.FIRST_LINK, Fault.PATH)
"""Those that also hit the only upgraded node, which has no standby bridge."""
UDPU_FAULTS = (Fault.DEAF, Fault.RING_PORT, Fault.RING_PORT_OUT)
"""These differ over udpu, because knet turns a one-way cut into a link that is down."""


@dataclass(frozen=True)
class Case:
    """One fault on one node."""

    upgraded: int
    legacy: int
    role: str
    node: int
    fault: Fault
    udpu: bool = False

    @property
    def name(self) -> str:
        """Such as `2+1-active-power`, or `3+0-any-power` for a control."""
        return f"{self.upgraded}+{self.legacy}-{self.role}-{self.fault}{'-udpu' * self.udpu}"

    @property
    def admitted_costs(self) -> set[str]:
        """Those that the manual states. They are printed, and do not fail the run."""
        # There fenced fences a node that pure Pacemaker, the control, would have waited for.
        if (self.upgraded, self.legacy, self.role, self.fault) == (2, 2, "legacy", Fault.SHORT_CABLE):
            return {MORE_FENCES}
        is_only_upgraded_node = self.role == "active" and self.upgraded == 1
        is_deaf_last_kernel = self.role == "legacy" and self.legacy == 1 and self.fault is Fault.DEAF
        return {MISSING_FENCE} if is_only_upgraded_node or is_deaf_last_kernel else set()

    @property
    def control(self) -> "Case":
        """The same fault on a node with a service in pure Pacemaker, or in pure cman if it hits rgmanager's side."""
        nodes = self.upgraded + self.legacy
        if self.node <= self.legacy and self.upgraded < self.legacy:
            return replace(self, upgraded=0, legacy=nodes)
        return replace(self, upgraded=nodes, legacy=0, role="any", node=nodes)

    @property
    def plan(self) -> Plan:
        """The cluster starts in its layout."""
        shape = BridgedShape(
            nodes=self.upgraded + self.legacy,
            upgraded=self.upgraded,
            token=TOKEN,
            udpu=self.udpu,
            standby=self.legacy > 0,
            rings=2 if self.fault is Fault.FIRST_LINK else 1,
        )
        return Plan(shape, (Step(Action.SUFFER, f"{self.fault} {self.node}"),))


def cases() -> Iterator[Case]:
    """Each fault on the active bridge's node, on that of the standby, and on a legacy node."""
    for upgraded, legacy in LAYOUTS:
        highest = upgraded + legacy
        for fault in Fault if upgraded > 1 else SOLE_NODE_FAULTS:
            yield Case(upgraded, legacy, "active", highest, fault)
            if upgraded > 1 and fault is not Fault.PATH:
                yield Case(upgraded, legacy, "standby", highest - 1, fault)
            if fault in LEGACY_FAULTS:
                yield Case(upgraded, legacy, "legacy", 1, fault)
    for fault in UDPU_FAULTS:
        yield Case(2, 1, "active", 3, fault, udpu=True)
        yield Case(2, 1, "standby", 2, fault, udpu=True)


def _runs(case: Case, output: Path) -> list[Evidence]:
    """Those that have reached their end."""
    journals = sorted(output.glob(f"{case.name}.[0-9]/journal.ndjson"))
    return [Evidence.read(journal.parent) for journal in journals if _has_ended(journal.parent)]


def _has_ended(directory: Path) -> bool:
    journal = directory / "journal.ndjson"
    return journal.exists() and '"event": "finished"' in journal.read_text()


def _range(values: Iterable[float | None]) -> str:
    known = sorted(value for value in values if value is not None)
    words = ["never" if math.isinf(value) else f"{value:.0f}" for value in known[:1] + known[-1:]]
    return " to ".join(dict.fromkeys(words)) or "-"


def _cells(harms: Sequence[Harm]) -> list[str]:
    stops = _range(harm.stopped for harm in harms).replace("never", "for good")
    silences = _range(harm.silence for harm in harms).replace("never", "for good")
    failovers = _range(harm.failover for harm in harms)
    return [str(len(harms)), stops, failovers, _range(harm.fences for harm in harms), silences]


def report(chosen: Iterable[Case], output: Path) -> bool:
    """Prints a row for each case that has run, and returns whether each cost beyond its control is an admitted one."""
    columns = ("runs", "healthy service down", "failover", "fences", "no messages")
    print("case", *columns, *(f"control: {column}" for column in columns), "verdict", sep=" | ")
    verdicts = []
    for case in chosen:
        if not (runs := _runs(case, output)):
            continue
        harms = [Harm.of(evidence) for evidence in runs]
        controls = [Harm.of(evidence) for evidence in _runs(case.control, output)]
        faults = {text for harm in harms for text in harm.beyond(controls)}
        faults |= {str(finding.check) for evidence in runs for finding in judge(evidence).findings}
        print(case.name, *_cells(harms), *_cells(controls), "; ".join(sorted(faults)) or "no worse", sep=" | ")
        report_figures(faults=1, no_worse=not faults)
        verdicts.append(faults <= case.admitted_costs)
    return bool(verdicts) and all(verdicts)


def main() -> int:
    """Returns 1 if a fault costs more beside the bridge, and 2 if the laboratory could not tell."""
    parser = command.Parser("bridged.comparison", __doc__)
    parser.add_argument("names", nargs="*", default=["*"], metavar="CASE", help="such as '2+1-active-*' (default: all)")
    parser.add_argument("--runs", type=int, choices=range(10), default=3, help="of each case; 0 only judges")
    parser.add_argument("--only", choices=("controls", "bridged"), help="run only these")
    parser.add_package()
    parser.add_lanes(3)
    parser.add_argument(
        "--output", type=Path, default=REPOSITORY / ".build/comparison", help="runs that it has are not repeated"
    )
    options = parser.parse_args()
    chosen = [case for pattern in options.names for case in cases() if fnmatch.fnmatch(case.name, pattern)]
    if not chosen or options.lanes < 1:
        parser.error("name a case, as LAYOUT-ROLE-FAULT, and at least one lane")
    output: Path = options.output.resolve()
    wanted = [case.control for case in chosen if options.only != "bridged"] + chosen * (options.only != "controls")
    plans = {f"{case.name}.{number + 1}": case.plan for number in range(options.runs) for case in wanted}
    jobs = [job for job in campaign.jobs_of(plans) if not _has_ended(output / job.name)]
    with command.running("comparison"):
        if jobs:
            with campaign.claim(output) as scratch:
                trial = Trial(install(scratch, options.package), keeps_everything=True)
                campaign.conduct(jobs, trial.conduct, options.lanes, output, None, lambda job, _: str(job.plan))
    is_no_worse = report(chosen, output)
    if unfinished := [job.name for job in jobs if not _has_ended(output / job.name)]:
        print("not checked:", *unfinished)
    return 1 if not is_no_worse else 2 if unfinished else 0


if __name__ == "__main__":
    sys.exit(main())
