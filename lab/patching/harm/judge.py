"""Judges a harmful patch run by what the clients and the laboratory saw."""

import itertools
import math
import re
import statistics
from collections.abc import Iterator
from dataclasses import dataclass
from typing import NamedTuple

from lab.driver.command import Line
from lab.patching.harm.cases import Harm, Shows

NOTICED = 5.0
"""A client that has not written for so many seconds has seen an outage, and not only a busy machine."""
WRONG_REPORT = "the report is wrong"
TOLERANCE = 2.0
"""By how many seconds a measured run's report may differ from the client's pause."""
RETREAT_LIMIT = 5.0
"""Within so many seconds of a failure's appearance in the CIB, a measured run must retreat."""
ANNOUNCEMENT_LIMIT = 12.0
"""Within so many seconds of the serving node's loss, the driver must announce an outage."""
PAUSE_RATIO = 1.2
"""How many times as long as a manual switchover the driver's may pause the client, by their medians."""
WRITE_PERIOD = 0.25
RETURN_TIME = 10.0
"""The seconds that a web server may take beyond the printed limit: for the driver's next look, and for its move."""
NEEDS = {"writer": ("writer",), "pgsqld": ("pgsqld", "pgsql-address"), "pgsql": ("pgsql", "pgsql-address")}
"""The resources that each client depends on."""

Write = tuple[float, int]
"""When a client wrote, and on which node."""


@dataclass(frozen=True)
class Facts:
    """One run, from the first `apply` until `end`."""

    updated: list[int]
    statuses: list[int]
    """The exit statuses of the first `apply`, and of the advised commands after it."""
    result: Line
    """That of the last `apply`."""
    clients: dict[str, list[Write]]
    """By resource."""
    lost: list[float]
    """When each row was acknowledged that the database lacks."""
    excused: float
    """From when on an accident excuses lost writes."""
    end: float
    retreat_delay: float | None = None
    """In seconds. None unless there was a failure in the CIB and a retreat."""
    announcement_delay: float | None = None
    """In seconds. None unless the serving node was lost."""
    standby: tuple[int, ...] = ()


class Episode(NamedTuple):
    """Pauses of a client and reported interruptions that overlap, in seconds."""

    paused: float
    reported: float | None
    """None if the report calls it unknown, or leaves its end open."""

    def __str__(self) -> str:
        return (
            f"paused {self.paused:.1f} s, reported {'unknown' if self.reported is None else f'{self.reported:.1f} s'}"
        )


def check(harm: Harm, facts: Facts) -> Iterator[str]:
    """All violations."""
    shows = harm.update.shows
    is_smooth = shows is Shows.NEVER and not harm.accident
    allowed = harm.order[: {Shows.NEVER: None, Shows.BEFORE_SERVICE: 1, Shows.IN_SERVICE: -1}[shows]]
    if not set(allowed if is_smooth else allowed[:1]) <= set(facts.updated) <= set(allowed):
        yield f"the update reached the nodes {facts.updated}"
    if facts.statuses[0] != (0 if is_smooth else 1):
        yield f"`apply` exited with {facts.statuses[0]}"
    if any(facts.statuses[1:]):
        yield f"the advised commands exited with {facts.statuses[1:]}"
    if not re.search(harm.update.cause, str([facts.result.get(key) for key in ("summary", "seen", "remedy")])):
        yield "the cause is not named"
    if harm.update.ends_in_standby and list(facts.standby) != facts.updated:
        yield f"the nodes in standby are {facts.standby}"
    if lost := [time for time in facts.lost if time < facts.excused]:
        yield f"{len(lost)} acknowledged writes are lost"
    if shows is Shows.IN_SERVICE and harm.is_measured:
        if facts.retreat_delay is None:
            yield "no retreat followed a failure"
        elif facts.retreat_delay > RETREAT_LIMIT:
            yield "the retreat began too late"
    if (facts.announcement_delay or 0) > ANNOUNCEMENT_LIMIT:
        yield "the outage was announced too late"
    for resource, writes in facts.clients.items():
        hosts = [node for node, _ in itertools.groupby(node for _, node in writes)]
        if not writes or facts.end - writes[-1][0] > NOTICED:
            yield f"{resource} is down at the end"
        elif shows is Shows.IN_SERVICE and resource == harm.update.victim and hosts[-1] in facts.updated:
            yield f"{resource} is left on an updated node"
        if shows is Shows.BEFORE_SERVICE and set(hosts[1:]) & set(facts.updated):
            yield f"{resource} was moved to the updated node"
        for episode in episodes(facts, resource):
            excess = 0 if episode.reported is None else episode.reported - episode.paused
            if abs(excess) > TOLERANCE if harm.is_measured else -excess > NOTICED:
                yield f"{WRONG_REPORT}: {resource} {episode}"
            if shows is Shows.BEFORE_SERVICE and episode.paused > NOTICED:
                yield f"{resource} was interrupted without need"


def check_web(limit: float | None, errors: list[float], answers: list[Write], database: list[Write]) -> Iterator[str]:
    """`limit` is what `plan` has printed. `errors` are the times of the answers with 502, and `answers` the others."""
    if limit is None or not errors:
        yield "`plan` has printed no limit, or the client has seen no error"
        return
    back = min((time for time, _ in answers if time > errors[-1]), default=math.inf)
    if back - errors[0] > limit + RETURN_TIME:
        yield f"the web server failed for {back - errors[0]:.0f} s, with a limit of {limit:g} s"
    home = database[0][1]
    if any(old != new == home and left < back for (left, old), (_, new) in itertools.pairwise(database)):
        yield "the database was switched back before the web server"


def switchover_pauses(writes: list[Write]) -> list[float]:
    """The seconds between the last write on one node and the first on the next."""
    return [after - before - WRITE_PERIOD for (before, old), (after, new) in itertools.pairwise(writes) if old != new]


def check_switchovers(rounds: int, seconds: list[float]) -> Iterator[str]:
    """Each round has a switchover by hand, and then one by the driver."""
    if len(seconds) != 2 * rounds:
        yield f"{rounds} rounds had {len(seconds)} switchovers"
    elif (ratio := statistics.median(seconds[1::2]) / statistics.median(seconds[::2])) > PAUSE_RATIO:
        yield f"the driver's switchover pauses the client {ratio:.2f} times as long as a manual one"


def pauses(writes: list[Write]) -> list[tuple[float, float]]:
    """From when until when a client could not write."""
    gaps = [(before + WRITE_PERIOD, after) for (before, _), (after, _) in itertools.pairwise(writes)]
    return [(start, end) for start, end in gaps if end - start > WRITE_PERIOD]


def episodes(facts: Facts, resource: str) -> Iterator[Episode]:
    """In their order. A driver that was killed has reported nothing."""
    if "interruptions" not in facts.result:
        return
    items = [item for item in facts.result["interruptions"] if item["resource"] in NEEDS[resource]]
    reported = [(item["start"], item.get("end", math.inf)) for item in items]
    unknown = [item["start"] for item in items if item.get("isObserved") is False or "end" not in item]
    paused = pauses(facts.clients[resource])
    for start, end in _union(paused + reported):
        seconds = [sum(b - a for a, b in _union(spans) if start <= a <= end) for spans in (paused, reported)]
        yield Episode(seconds[0], None if any(start <= time <= end for time in unknown) else seconds[1])


def _union(spans: list[tuple[float, float]]) -> list[tuple[float, float]]:
    merged: list[tuple[float, float]] = []
    for start, end in sorted(spans):
        if merged and start <= merged[-1][1]:
            merged[-1] = (merged[-1][0], max(end, merged[-1][1]))
        else:
            merged.append((start, end))
    return merged


def is_spoiled_by_clock(step: float, findings: list[str]) -> bool:
    """A step of the clock, as after a suspension of the machine, makes up a pause. It explains no other finding."""
    return abs(step) > TOLERANCE and bool(findings) and all(text.startswith(WRONG_REPORT) for text in findings)
