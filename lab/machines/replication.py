"""The judge's checks for NFS on DRBD. It compares the driver's claims with the logs of DRBD's kernel module and of Pacemaker."""

import json
import math
import re
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from itertools import pairwise
from typing import Any, NamedTuple

from lab.machines.evidence import Event, Evidence, Kind, Line
from lab.machines.findings import Check, Finding

# The seconds by which a report may fall short of the truth.
TOLERANCE = 1.0
# The driver has to show the progress of a resynchronisation that takes more seconds than this.
LONG_RESYNC = 20.0

_DRBD_LINE = re.compile(r"(?:\[[ \d.]+\] )?(?:block drbd\d+|drbd r0[^:]*): ")
_DRBD_CHANGE = re.compile(r"\b(role|conn|disk)\( \w+ -> (\w+) \)")
_OPERATION = re.compile(
    r"pacemaker-controld\[\d+\]:.* Result of (start|stop|promote|demote) operation for (\S+) on (\S+): (?i:ok)\b"
)
_REMAINING = re.compile(r"(\d+) KiB left")
# The resources of configuration.py that the checks single out.
_CLONE = "drbd"
_FENCE_DEVICE = "fence"
_ADDRESS = "address"


@dataclass(frozen=True)
class _Copy:
    role: str = "Secondary"
    conn: str = "StandAlone"
    disk: str = "Diskless"


@dataclass(frozen=True)
class _State:
    """DRBD's state after a change."""

    time: float = 0.0
    copies: dict[str, _Copy] = field(default_factory=dict)
    # The nodes that have every write. A disk also calls itself UpToDate while it is cut off from a primary.
    current: frozenset[str] = frozenset()

    @property
    def primaries(self) -> set[str]:
        return {node for node, copy in self.copies.items() if copy.role == "Primary"}

    def after(self, time: float, node: str, changes: dict[str, str]) -> "_State":
        state = replace(
            self, time=time, copies=self.copies | {node: replace(self.copies.get(node, _Copy()), **changes)}
        )
        return replace(state, current=frozenset(filter(state._is_current, state.copies)))

    def _is_current(self, node: str) -> bool:
        copy = self.copies[node]
        if copy.disk != "UpToDate":
            return False
        return copy.conn == "Connected" or (node in self.current and self.primaries <= {node})


class Move(NamedTuple):
    visit: str | None
    phase: str
    resource: str
    kind: str
    source: str | None
    target: str | None

    def __str__(self) -> str:
        return f"{self.kind} of {self.resource} from {self.source} to {self.target} at the {self.phase} of {self.visit}"


@dataclass(frozen=True)
class Outage:
    """The seconds that the switchovers cost."""

    # The longest time between two acknowledgements of the stream "own".
    client: float
    # For how long the service's address was on no node.
    address: float
    # For how long any resource was down, according to the driver's last report.
    reported: float


def findings(evidence: Evidence) -> Iterator[Finding]:
    if not is_replicated(evidence):
        return
    states = _states(evidence)
    yield from _last_copy(states)
    yield from _redundancy(evidence, states)
    yield from _progress(evidence, states)
    # An aborted run has a finding already, and has not made all of its moves.
    if not _events(evidence, Kind.STEP_FAILED):
        retreats = bool(_events(evidence, Kind.HARMFUL_UPDATE))
        yield from _retreat(states) if retreats else (*_switchovers(states), *_forecast(evidence))
        yield from _interruption(evidence)


def gaps_in_evidence(evidence: Evidence) -> Iterator[str]:
    if not is_replicated(evidence):
        return
    first = _states(evidence)[0]
    if len(first.current) < 2 or len(first.primaries) != 1:
        yield "DRBD's log does not show a primary and a replica in sync when the client began to write"
    if not _events(evidence, Kind.STEP_FAILED, Kind.HARMFUL_UPDATE) and not any(
        end - start > LONG_RESYNC for start, end in resyncs(evidence)
    ):
        yield f"no resynchronisation took more than {LONG_RESYNC:g} s"


def is_replicated(evidence: Evidence) -> bool:
    return bool(_events(evidence, Kind.RECOVERY_LIMIT))


def primaries(log: list[Line]) -> list[str]:
    """The nodes in the order of their promotions."""
    return [line.node for line, changes in _changes(log) if changes.get("role") == "Primary"]


def resyncs(evidence: Evidence) -> list[tuple[float, float]]:
    """When each resynchronisation began and ended."""
    return _resyncs(_states(evidence))


def outage(evidence: Evidence) -> Outage:
    since, until = _period(evidence)
    times = [line.time for line in evidence.acknowledgements if line.text.split()[1:2] == ["own"]]
    client = max((end - start for start, end in pairwise([since, *(t for t in times if since < t < until), until])))
    operations = [(line.time, task) for line, task, resource in _operations(evidence) if resource == _ADDRESS]
    address = sum(end - start for (start, task), (end, _) in pairwise([*operations, (until, "")]) if task == "stop")
    reported, covered = 0.0, -math.inf
    for item in sorted(_last_report(evidence).get("interruptions", []), key=lambda item: item["start"]):
        end = item["start"] + item["seconds"]
        reported += max(0.0, end - max(covered, item["start"]))
        covered = max(covered, end)
    return Outage(client, address, reported)


def moves(evidence: Evidence) -> list[Move]:
    """What Pacemaker did. Like the forecast, it omits the fence device and the visited node's own copy."""
    found: list[Move] = []
    # The node that a resource or the primary role has left, and has not been replaced on.
    vacated: dict[tuple[str, bool], Move] = {}
    # The client can write a moment before Pacemaker logs the first start of its address.
    planned = min((event.time for event in _events(evidence, Kind.FORECAST)), default=0.0)
    for line, task, resource in _operations(evidence):
        if line.time < planned:
            continue
        visit, phase = _phase(evidence, line.time)
        is_role = task in ("promote", "demote")
        if resource == _FENCE_DEVICE or (resource == _CLONE and not is_role and line.node == visit):
            continue
        earlier = vacated.pop((resource, is_role), None)
        if task in ("stop", "demote"):
            found += [earlier] if earlier else []
            vacated[resource, is_role] = Move(visit, phase, resource, task, line.node, None)
        elif earlier:
            kind = "restart" if earlier.source == line.node else "switchover" if is_role else "move"
            found.append(earlier._replace(kind=kind, target=line.node))
        else:
            found.append(Move(visit, phase, resource, task, None, line.node))
    return [*found, *vacated.values()]


def _last_copy(states: list[_State]) -> Iterator[Finding]:
    for before, state in pairwise(states):
        moment = f"at {state.time:.1f} s"
        for node in before.primaries - state.primaries:
            if not before.current - {node}:
                yield Finding(Check.LAST_COPY, f"{node} gave up the primary role {moment}, with no replica in sync")
        for node in state.primaries - before.primaries - before.current:
            yield Finding(Check.LAST_COPY, f"{node} was promoted {moment}, although it had missed writes")
        if before.current and not state.current:
            yield Finding(Check.LAST_COPY, f"the last complete copy, on {min(before.current)}, stopped {moment}")


def _redundancy(evidence: Evidence, states: list[_State]) -> Iterator[Finding]:
    if _events(evidence, Kind.HARMFUL_UPDATE):
        # A retreat reports a failure, and leaves the updated node in standby. Its copy must be able to return.
        if not _events(evidence, Kind.STEP_FAILED) and len(states[-1].current) < 2:
            yield Finding(Check.REDUNDANCY, "the updated node's copy has not caught up after the retreat")
        return
    for event in _events(evidence, Kind.REPORT):
        current = next((state.current for state in reversed(states) if state.time <= event.time), frozenset())
        if len(current) < 2:
            yield Finding(Check.REDUNDANCY, f"the driver reported success at {event.time:.1f} s without two copies")


def _progress(evidence: Evidence, states: list[_State]) -> Iterator[Finding]:
    for start, end in _resyncs(states):
        texts = [event.detail for event in _events(evidence, Kind.WAITING) if start < event.time < end]
        amounts = [int(match[1]) for text in texts if (match := _REMAINING.search(text))]
        if end - start > LONG_RESYNC and not (amounts and amounts[0] > amounts[-1]):
            text = f"the driver showed no progress of the resynchronisation from {start:.1f} to {end:.1f} s"
            yield Finding(Check.PROGRESS, text)


def _switchovers(states: list[_State]) -> Iterator[Finding]:
    count = sum(len(state.primaries - before.primaries) for before, state in pairwise(states))
    if count != 1:
        yield Finding(Check.SWITCHOVERS, f"DRBD was promoted {count} times instead of once")


def _retreat(states: list[_State]) -> Iterator[Finding]:
    promoted = [node for before, state in pairwise(states) for node in state.primaries - before.primaries]
    if len(promoted) != 2 or set(promoted[1:]) != states[0].primaries or promoted[0] == promoted[1]:
        yield Finding(Check.SWITCHOVERS, f"DRBD was promoted on {promoted}, instead of away and back")


def _forecast(evidence: Evidence) -> Iterator[Finding]:
    forecast = Counter(
        Move(step.get("node"), step["phase"], move["resource"], move["kind"], move.get("from"), move.get("to"))
        for event in _events(evidence, Kind.FORECAST)
        for step in json.loads(event.detail)
        for move in step["moves"]
    )
    happened = Counter(moves(evidence))
    if not happened:
        yield Finding(Check.FORECAST, "Pacemaker's log has no move that the judge recognises")
    yield from (Finding(Check.FORECAST, f"the plan did not list the {move}") for move in happened - forecast)
    yield from (
        Finding(Check.FORECAST, f"the plan listed a {move} that did not happen") for move in forecast - happened
    )


def _interruption(evidence: Evidence) -> Iterator[Finding]:
    seconds, report = outage(evidence), _last_report(evidence)
    for_address = sum(item["seconds"] for item in report.get("interruptions", []) if item["resource"] == _ADDRESS)
    if for_address < seconds.address - TOLERANCE:
        text = f"the address was away for {seconds.address:.1f} s, but the report says {for_address:.1f} s"
        yield Finding(Check.INTERRUPTION, text)
    excess = seconds.client - seconds.reported - TOLERANCE
    comparison = f"the client paused for {seconds.client:.1f} s, and the report says {seconds.reported:.1f} s"
    if excess > 0 and not any("grace period" in note for note in report.get("notes", [])):
        yield Finding(Check.INTERRUPTION, f"{comparison} without a note about the grace period")
    if excess > float(_events(evidence, Kind.RECOVERY_LIMIT)[0].detail):
        yield Finding(Check.INTERRUPTION, f"{comparison}, which the client's own recovery does not explain")


def _states(evidence: Evidence) -> list[_State]:
    """The state in which the client began to write, and each later one until it stopped."""
    since, until = _period(evidence)
    changes = [(line.time, line.node, change) for line, change in _changes(evidence.log)]
    changes += [(event.time, event.node, vars(_Copy())) for event in _events(evidence, Kind.DOWN)]
    states = [_State()]
    for time, node, change in sorted(changes, key=lambda item: item[0]):
        if time <= since:
            states = [states[-1].after(time, node, change)]
        elif time < until:
            states.append(states[-1].after(time, node, change))
    return states


def _resyncs(states: list[_State]) -> list[tuple[float, float]]:
    periods, start = [], None
    for state in states:
        is_resyncing = any(copy.conn == "SyncTarget" for copy in state.copies.values())
        if is_resyncing and start is None:
            start = state.time
        elif not is_resyncing and start is not None:
            periods.append((start, state.time))
            start = None
    return periods


def _changes(log: list[Line]) -> Iterator[tuple[Line, dict[str, str]]]:
    for line in log:
        if _DRBD_LINE.match(line.text) and (changes := dict(_DRBD_CHANGE.findall(line.text))):
            yield line, changes


def _operations(evidence: Evidence) -> Iterator[tuple[Line, str, str]]:
    since, until = _period(evidence)
    for line in evidence.log:
        if since < line.time < until and (match := _OPERATION.search(line.text)):
            yield line, match[1], match[2]


def _phase(evidence: Evidence, time: float) -> tuple[str | None, str]:
    """A visit is a departure until the node first shuts down."""
    visits = [event for event in _events(evidence, Kind.VISIT) if event.time <= time]
    if not visits:
        return None, "start"
    shutdowns = [event.time for event in _events(evidence, Kind.SHUTDOWN) if event.node == visits[-1].node]
    return visits[-1].node, "return" if any(visits[-1].time < moment < time for moment in shutdowns) else "departure"


def _period(evidence: Evidence) -> tuple[float, float]:
    """From when until when the client had to write."""
    since = min((event.time for event in _events(evidence, Kind.WRITING)), default=0.0)
    ends = [event.time for event in _events(evidence, Kind.RELEASED, Kind.STEP_FAILED, Kind.SPOILED)]
    return since, min(ends, default=max(event.time for event in evidence.events))


def _last_report(evidence: Evidence) -> dict[str, Any]:
    reports = [json.loads(event.detail) for event in _events(evidence, Kind.REPORT)]
    return reports[-1] if reports else {}


def _events(evidence: Evidence, *kinds: Kind) -> list[Event]:
    return [event for event in evidence.events if event.kind in kinds]
