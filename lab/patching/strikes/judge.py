"""Judges a fault during a patch run by the same fault after a switchover by hand."""

import itertools
import math
import re
from collections.abc import Iterator
from dataclasses import dataclass

from lab.patching.harm.administrator import REPLICATION_DELAY
from lab.patching.harm.judge import NOTICED
from lab.patching.strikes.cases import Fault, Strike

MARGIN = 15.0
"""By how many seconds an outage may exceed the control's."""
LAST_NODE = 1


@dataclass(frozen=True)
class Cost:
    """What a fault has cost the clients."""

    outages: dict[str, float]
    """By resource, the longest pause in seconds; infinite if it has not ended."""
    lost: list[float]
    """For each acknowledged write that is lost, the seconds by which it preceded the last one that its node took."""

    def __str__(self) -> str:
        pauses = ", ".join(f"{name} paused {seconds:.1f} s" for name, seconds in self.outages.items())
        return f"{pauses}, {len(self.lost)} writes lost"

    @property
    def figures(self) -> dict[str, float]:
        """As in any failover, an asynchronous replica may lack the very last writes."""
        damage = sum(age > REPLICATION_DELAY for age in self.lost)
        return {"lost": len(self.lost), "damage": damage, "longest_pause": max(self.outages.values())}


@dataclass(frozen=True)
class Facts:
    """One run of the driver."""

    cost: Cost
    victim: int
    was_fenced: bool
    other_fences: list[int]
    status: int
    """That of the first `apply`."""
    message: str
    """Its result."""
    updated: list[int]
    """The nodes that got the update before the administrator gave any word."""
    advised: list[tuple[str, int]]
    """The advised commands, and their exit statuses."""
    has_former_delays: bool
    is_served: bool
    """At the very end."""


def outage(times: list[float], start: float, end: float) -> float:
    """The longest pause between a client's writes that overlaps the period."""
    earlier = [time for time in times if time <= start]
    during = earlier[-1:] + [time for time in times if start < time <= end]
    if not during or end - during[-1] > NOTICED:
        return math.inf
    return max((after - before for before, after in itertools.pairwise(during)), default=0.0)


def check(strike: Strike, facts: Facts, control: Cost) -> Iterator[str]:
    """All violations."""
    for name, seconds in facts.cost.outages.items():
        if seconds > control.outages[name] + MARGIN:
            yield f"{name} paused for longer than the control's"
    # Which of its last writes an asynchronous replica has is a matter of chance, in the control too.
    excused = max([REPLICATION_DELAY if strike.nodes == 2 else -math.inf, *control.lost])
    if any(age > excused for age in facts.cost.lost):
        yield "writes are lost that the control keeps"
    if LAST_NODE in facts.updated:
        yield "the update reached the last good node"
    if facts.other_fences:
        yield f"the healthy nodes {facts.other_fences} were fenced"
    if facts.status != 1:
        yield f"`apply` exited with {facts.status}"
    cause = r"\b5432\b" if strike.fault is Fault.PORT else rf"node{facts.victim}\b.* after its update"
    if not re.search(cause, facts.message) or "without a prompt" in facts.message:
        yield "the cause is not named"
    if facts.was_fenced and not re.search(rf"node{facts.victim}\W+was fenced at \d\d:\d\d:\d\d", facts.message):
        yield "the fence is not named"
    if not facts.advised:
        yield "no command is advised"
    for command, status in facts.advised:
        if status:
            yield f"`{command}` exited with {status}"
    if not facts.has_former_delays:
        yield "the fence delays are not restored"
    if not facts.is_served:
        yield "a service is down at the end"
