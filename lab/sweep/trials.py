"""Sweeps one hazard: its sound twin, the hazard alone, and then the hazard with each broken tool."""

import random
import re
from dataclasses import dataclass, field

from lab.harness import LaboratoryError
from lab.sweep import snapshots
from lab.sweep.calls import Breakage, Fault
from lab.sweep.courses import COURSES
from lab.sweep.hazards.hazard import Hazard
from lab.sweep.machines import Machines
from lab.sweep.model import pacemaker
from lab.sweep.run import Observations, Run, Stop


@dataclass(frozen=True)
class Selection:
    """Which of a hazard's faults are tried."""

    pattern: str
    only_telling: bool
    count: int | None
    seed: int


@dataclass
class Result:
    possible: int = 0
    closed: list[str] = field(default_factory=list)
    opened: list[str] = field(default_factory=list)
    unreached: list[str] = field(default_factory=list)
    """The faults whose call did not come again."""
    endless: list[str] = field(default_factory=list)
    """Those of `closed` in which the driver waited for ever."""

    def note(self, fault: Fault, attempt: "Attempt") -> None:
        if attempt.stop is Stop.REACHED:
            self.opened.append(str(fault))
        else:
            (self.closed if attempt.observed.has_struck else self.unreached).append(str(fault))
        if attempt.stop is Stop.HANGING:
            self.endless.append(str(fault))


class Attempt:
    """A resumed run. The verdict comes from the log of the nodes alone."""

    def __init__(self, machines: Machines, hazard: Hazard, fault: Fault | None = None, is_twin: bool = False) -> None:
        self._hazard = hazard
        self._cluster = snapshots.restore(machines, hazard.course, hazard.point)
        self._judged = 0
        commands = COURSES[hazard.course].commands
        self._commands = list(commands.values())[list(commands).index(hazard.point.partition("/")[0]) :]
        self._fault = fault
        self._is_twin = is_twin
        waiver = [f"--accept={hazard.check}"] * (is_twin and hazard.is_inherent)
        self.run = Run(self._cluster, [*self._commands.pop(0).words, *hazard.options, *waiver])
        self.observed = Observations()
        """What the tools did while they could be broken."""
        self.stop = Stop.ENDED

    def begin(self) -> None:
        hazard = self._hazard
        if hazard.spoils_baseline:
            self.observed = self.run.break_tool(self._fault)
        if hazard.after and self._advance(hazard.after) is not Stop.REACHED:
            return
        self.run.break_tool(None)
        if self.run.status is not None:
            self.run.close()
            self.run = Run(self._cluster, self._commands.pop(0).words)
        if not self._is_twin:
            hazard.make(self._cluster)
            pacemaker.settle(self._cluster)
            self._cluster.update_kernels()
        if not hazard.spoils_baseline:
            self.observed = self.run.break_tool(self._fault)
        self.stop = self._advance(hazard.danger)

    def look_again(self, fault: Fault | None) -> None:
        """Lets a driver that waits at the gate ask once more."""
        self.observed = self.run.break_tool(fault)
        self.stop = self._advance(self._hazard.danger)

    def close(self) -> None:
        self.run.close()

    def _advance(self, pattern: str) -> Stop:
        def is_logged() -> bool:
            lines = self._cluster.log[self._judged :]
            self._judged += len(lines)
            return any(re.match(pattern, line) for line in lines)

        return self.run.advance(is_logged)


class Sweep:
    def __init__(self, machines: Machines, hazard: Hazard) -> None:
        self._machines = machines
        self._hazard = hazard
        self._attempt: Attempt | None = None

    def close(self) -> None:
        if self._attempt:
            self._attempt.close()
            self._attempt = None

    def conduct(self, selection: Selection) -> Result:
        twin = self._begin(is_twin=True)
        if twin.stop is not Stop.REACHED:
            raise LaboratoryError(f"the sound twin does not get past the gate: {twin.run.last_words}")
        control = self._begin()
        if control.stop is Stop.REACHED:
            return Result(opened=["no tool is broken"])
        words = self._hazard.objection
        is_named = words in control.run.last_words if words else self._hazard.check in control.run.objections
        if not is_named:
            raise LaboratoryError(f"another check objects: {control.run.last_words}")
        observed = control.observed
        faults = _faults(observed)
        result = Result(possible=len(faults))
        if selection.only_telling:
            faults = _faults(observed, beside=twin.observed)
        faults = [fault for fault in faults if re.search(selection.pattern, str(fault))]
        if selection.count is not None:
            faults = random.Random(f"{selection.seed} {self._hazard.name}").sample(
                faults, min(selection.count, len(faults))
            )
        if control.stop is Stop.WAITING and not self._hazard.spoils_baseline:
            faults = self._try_within_one_wait(control, faults, result)
        for fault in faults:
            result.note(fault, self._begin(fault))
        return result

    def _try_within_one_wait(self, attempt: Attempt, faults: list[Fault], result: Result) -> list[Fault]:
        """That saves the start of three programs for each fault. Returns the faults that need a run of their own."""
        attempt.look_again(None)
        repeated = attempt.observed.calls
        rest = [fault for fault in faults if fault.call.name not in repeated]
        for fault in [fault for fault in faults if fault not in rest]:
            if attempt.stop is not Stop.WAITING or attempt.observed.has_moved:
                attempt = self._begin()
            attempt.look_again(fault)
            if attempt.observed.has_struck or attempt.stop is Stop.REACHED:
                result.note(fault, attempt)
            else:
                rest.append(fault)
        return rest

    def _begin(self, fault: Fault | None = None, is_twin: bool = False) -> Attempt:
        self.close()
        self._attempt = Attempt(self._machines, self._hazard, fault, is_twin)
        self._attempt.begin()
        return self._attempt


def _faults(observed: Observations, beside: Observations | None = None) -> list[Fault]:
    """With `beside`, only those of the calls whose answer the hazard changes."""
    names = sorted(observed.calls)
    if beside:
        names = [
            name
            for name in names
            if name in beside.replies and observed.replies.get(name, set()) - beside.replies[name]
        ]
    faults = [Fault(observed.calls[name], breakage) for name in names for breakage in Breakage]
    return list({str(fault): fault for fault in faults}.values())
