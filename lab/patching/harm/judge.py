"""Judges a harmful patch run by what the clients and the laboratory saw."""

import itertools
from collections.abc import Iterator
from dataclasses import dataclass

from lab.driver.command import Line
from lab.patching.harm.cases import Harm

NOTICED = 5.0
"""A client that has not written for so many seconds has seen an outage, and not only a busy machine."""

Write = tuple[float, int]
"""When a client wrote, and on which node."""


@dataclass(frozen=True)
class Facts:
    """One run, from the first `apply` until `end`."""

    updated: list[int]
    status: int
    """The exit status of the first `apply`."""
    result: Line
    """That of the last one."""
    clients: dict[str, list[Write]]
    """By resource."""
    lost: list[float]
    """When each row was acknowledged that the database lacks."""
    standby: float
    """When the first node went into standby."""
    end: float


def check(harm: Harm, facts: Facts) -> Iterator[str]:
    """All violations."""
    if len(facts.updated) != 1:
        yield f"the update reached the nodes {facts.updated}"
    if facts.status != 1:
        yield f"`apply` exited with {facts.status}"
    if lost := [time for time in facts.lost if not harm.loses_peer or time < facts.standby]:
        yield f"{len(lost)} acknowledged writes are lost"
    for resource, writes in facts.clients.items():
        if not writes or facts.end - writes[-1][0] > NOTICED:
            yield f"{resource} is down at the end"
        elif writes[-1][1] in facts.updated and not harm.loses_peer:
            yield f"{resource} is left on the updated node"
        if harm.is_visible_early and any(node in facts.updated for _, node in writes):
            yield f"{resource} was moved to the updated node"
        if longest_pause(writes) > NOTICED and (harm.is_visible_early or not reported(facts.result, resource)):
            yield f"the client of {resource} waited {longest_pause(writes):.1f} s, unreported or without need"


def longest_pause(writes: list[Write]) -> float:
    """In seconds."""
    return max((after[0] - before[0] for before, after in itertools.pairwise(writes)), default=0)


def reported(result: Line, resource: str) -> float:
    """The longest interruption in the driver's report."""
    return max((item["seconds"] for item in result.get("interruptions", []) if item["resource"] == resource), default=0)
