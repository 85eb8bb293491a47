"""What one fault has cost, and whether that is more than the same fault costs pure Pacemaker."""

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise, permutations
from typing import Self

from lab.bridged.judge.evidence import FRESH, Evidence

MORE_FENCES = "more fences"
MISSING_FENCE = "a fence is missing"
LATER = 15
"""By how many seconds a failover, or the next message, may be later than in the control."""


@dataclass(frozen=True)
class Harm:
    """Times are in seconds."""

    stopped: float
    """The longest time for which a service of a healthy node did not run there."""
    failover: float | None
    """When the last service of a faulty node ran again: 0 if none stopped, and infinity if one never did.

    None if no faulty node had a service."""
    fences: int
    healthy_fenced: int
    silence: float = 0
    """The longest time for which one healthy node received nothing from another. cman sends only with quorum."""

    @classmethod
    def of(cls, evidence: Evidence) -> Self:
        """Reads a run that ends with one fault."""
        [fault] = evidence.events("fault")
        began = fault["time"]
        end = evidence.events("watched")[0]["time"]
        stops = [0.0]
        failovers = []
        for writes in evidence.writes.values():
            last = [write for write in writes if write.time <= began][-1]
            later = [write for write in writes if began < write.time <= end]
            if last.node in fault["nodes"]:
                successors = [write.time - began for write in later if write.started != last.started]
                is_running = bool(later) and end - later[-1].time < FRESH
                failovers.append(min(successors, default=0.0) if is_running else math.inf)
                continue
            at_home = [last, *(write for write in later if write.node == last.node)]
            stops += [two.time - one.time for one, two in pairwise(at_home) if one.started != two.started]
            if end - at_home[-1].time >= FRESH:
                stops.append(math.inf)
        fenced = [event["node"] for event in evidence.events("fence")]
        healthy = sum(node not in fault["nodes"] for node in fenced)
        pairs = permutations(set(evidence.traffic) - set(fault["nodes"]), 2)
        longest = max((silence(evidence, sender, receiver, began, end) for sender, receiver in pairs), default=0)
        return cls(max(stops), max(failovers, default=None), len(fenced), healthy, longest)

    def beyond(self, controls: Sequence["Harm"]) -> Iterator[str]:
        """What no control excuses."""
        if not controls:
            yield "not checked: there is no control"
            return
        if self.stopped > max(control.stopped for control in controls):
            yield "a service of a healthy node stopped"
        slowest = max(control.failover or 0 for control in controls)
        if self.failover is not None and self.failover > slowest + LATER:
            yield (
                "no failover" if math.isinf(self.failover) else f"the failover is {self.failover - slowest:.0f} s later"
            )
        if self.healthy_fenced > max(control.healthy_fenced for control in controls):
            yield "a healthy node was fenced"
        # A control that stalls for good lacks a fence itself.
        if self.fences > max(max(control.fences, math.isinf(control.silence)) for control in controls):
            yield MORE_FENCES
        if self.fences < min(control.fences for control in controls):
            yield MISSING_FENCE
        if self.silence > max(control.silence for control in controls) + LATER:
            duration = "good" if math.isinf(self.silence) else f"{self.silence:.0f} s"
            yield f"healthy nodes exchange no messages for {duration}"


def silence(evidence: Evidence, sender: int, receiver: int, began: float, end: float) -> float:
    """The longest time without a delivery; infinity if it lasts until the end."""
    messages = [line for line in evidence.traffic[receiver] if line.kind == "message" and int(line.words[0]) == sender]
    times = [began, *(line.time for line in messages if began < line.time <= end)]
    return math.inf if end - times[-1] >= FRESH else max(two - one for one, two in pairwise([*times, end]))
