"""Decides from the evidence whether a run passed. It does no I/O, shares no code with the product, and believes nothing that it says."""

import math
import re
from collections.abc import Iterator
from dataclasses import dataclass
from enum import StrEnum
from itertools import pairwise

from lab.machines import replication
from lab.machines.evidence import Event, Evidence, Kind, Line
from lab.machines.findings import Check, Finding

STREAMS = ("shared", "own")

_FENCING_REQUESTED = re.compile(r"pacemaker-fenced\[\d+\]:.* Requesting peer fencing \(\w+\) targeting (\S+)")
_FENCING_COMPLETED = re.compile(
    r"pacemaker-fenced\[\d+\]:.* Operation '(?:reboot|off)' targeting (\S+) by .*: OK\b"
    r"|pacemaker-controld\[\d+\]:.* Peer (\S+) was terminated \(\w+\) by .*: OK\b"
)
_JOURNAL_RECOVERED = re.compile(r"gfs2: fsid=\S+ recover jid \d+ result success")
# pacemakerd finds its children unresponsive for a moment at most starts. That matters only when it kills one.
_GUEST_TROUBLE = re.compile(
    r"Corosync main process was not scheduled|is unresponsive to (?i:ipc) .* killed|Kernel panic|Out of memory:"
)


# A slow host can cause the other findings, but it never excuses these.
_DATA_CHECKS = frozenset({Check.LOST_RECORD, Check.WRITE_AFTER_FENCING, Check.FSCK, Check.LAST_COPY, Check.REDUNDANCY})


class Result(StrEnum):
    PASS = "PASS"
    FAIL = "FAIL"
    SPOILED = "SPOILED"


@dataclass(frozen=True)
class Verdict:
    result: Result
    findings: tuple[Finding, ...]
    # What went wrong in the laboratory, if the result is SPOILED.
    reasons: tuple[str, ...] = ()

    @property
    def damage(self) -> int:
        return sum(finding.check in _DATA_CHECKS for finding in self.findings)


@dataclass(frozen=True)
class Pause:
    """The time between two acknowledgements of a writer that had to write, without the time in which it had to wait for fencing."""

    seconds: float
    start: float
    node: str
    stream: str


def judge(evidence: Evidence) -> Verdict:
    findings = (
        *_lost_records(evidence),
        *_writes_after_fencing(evidence),
        *_file_system_errors(evidence),
        *_healthy_nodes_fenced(evidence),
        *_hangs(evidence),
        *replication.findings(evidence),
        *(Finding(Check.PROCEDURE, event.detail) for event in _events(evidence, Kind.STEP_FAILED)),
    )
    if any(finding.check in _DATA_CHECKS for finding in findings):
        return Verdict(Result.FAIL, findings)
    reasons = (*_gaps_in_evidence(evidence), *(_disturbances(evidence) if findings else ()))
    if reasons:
        return Verdict(Result.SPOILED, findings, reasons)
    return Verdict(Result.FAIL if findings else Result.PASS, findings)


def fencing_requests(log: list[Line], node: str) -> list[float]:
    return _times_naming(node, _FENCING_REQUESTED, log)


def fencing_completions(log: list[Line], node: str) -> list[float]:
    """The times at which Pacemaker, on any node, reported that this node had been fenced."""
    return _times_naming(node, _FENCING_COMPLETED, log)


def stream_of(acknowledgement: Line) -> str:
    return acknowledgement.text.partition(" ")[2].partition(" ")[0]


def pauses(evidence: Evidence) -> Iterator[Pause]:
    excused = list(_waits_for_fencing(evidence))
    last = max((item.time for items in (evidence.events, evidence.acknowledgements) for item in items), default=0.0)
    for duty in _events(evidence, Kind.WRITING):
        end = min(_next_time(evidence, duty.node, duty.time, Kind.RELEASED, Kind.FAULT, Kind.SHUTDOWN, Kind.DOWN), last)
        during = [line for line in evidence.acknowledgements if line.node == duty.node and duty.time < line.time < end]
        for stream in STREAMS:
            for start, stop in pairwise([duty.time, *(line.time for line in during if stream_of(line) == stream), end]):
                waited = sum(max(0.0, min(stop, until) - max(start, since)) for since, until in excused)
                yield Pause(stop - start - waited, start, duty.node, stream)


def _lost_records(evidence: Evidence) -> Iterator[Finding]:
    if evidence.stored is None:
        return
    stored = set(evidence.stored)
    lost = [line.text for line in evidence.acknowledgements if line.text not in stored]
    if lost:
        total = len(evidence.acknowledgements)
        yield Finding(
            Check.LOST_RECORD, f"{len(lost)} of {total} acknowledged records are missing, the first is '{lost[0]}'"
        )


def _writes_after_fencing(evidence: Evidence) -> Iterator[Finding]:
    for node in _nodes(evidence):
        # Several nodes report each fencing. The node counts as fenced from the first report until it boots again.
        until = -math.inf
        for fenced in fencing_completions(evidence.log, node):
            if fenced < until:
                continue
            until = _next_time(evidence, node, fenced, Kind.BOOT)
            late = [line.time for line in evidence.acknowledgements if line.node == node and fenced < line.time < until]
            if late:
                text = f"{node} counted as fenced at {fenced:.1f} s, and wrote {len(late)} records in the next {late[-1] - fenced:.1f} s"
                yield Finding(Check.WRITE_AFTER_FENCING, text)


def _file_system_errors(evidence: Evidence) -> Iterator[Finding]:
    for event in _events(evidence, Kind.FSCK):
        if event.detail != "0":
            yield Finding(Check.FSCK, f"fsck exited with status {event.detail}")


def _healthy_nodes_fenced(evidence: Evidence) -> Iterator[Finding]:
    for node in _nodes(evidence):
        faulted = _next_time(evidence, node, -math.inf, Kind.FAULT)
        fencing = min(
            [*fencing_requests(evidence.log, node), *fencing_completions(evidence.log, node)], default=math.inf
        )
        if fencing < faulted:
            yield Finding(
                Check.HEALTHY_NODE_FENCED,
                f"Pacemaker began to fence {node} at {fencing:.1f} s, although it had no fault",
            )
        for boot in _events(evidence, Kind.BOOT):
            # The previous life can end in the same millisecond.
            down = _next_time(evidence, node, math.nextafter(boot.time, math.inf), Kind.DOWN)
            if boot.node == node and down < min(faulted, fencing, _next_time(evidence, node, boot.time, Kind.SHUTDOWN)):
                yield Finding(Check.HEALTHY_NODE_FENCED, f"{node} was reset at {down:.1f} s, although it had no fault")


def _hangs(evidence: Evidence) -> Iterator[Finding]:
    limit = _limit(evidence, Kind.STALL_LIMIT)
    for pause in pauses(evidence):
        if pause.seconds > limit:
            text = f"{pause.node} wrote no {pause.stream} record for {pause.seconds:.1f} s after {pause.start:.1f} s (limit {limit:g} s)"
            yield Finding(Check.HANG, text)


def _waits_for_fencing(evidence: Evidence) -> Iterator[tuple[float, float]]:
    """The DLM grants no locks from the loss of a node until that node has been fenced."""
    for fault in _events(evidence, Kind.FAULT):
        fenced = [moment for moment in fencing_completions(evidence.log, fault.node) if moment > fault.time]
        requested = any(moment > fault.time for moment in fencing_requests(evidence.log, fault.node))
        if fenced or requested:
            yield fault.time, min([*fenced, fault.time + _limit(evidence, Kind.FENCING_LIMIT)])


def _gaps_in_evidence(evidence: Evidence) -> Iterator[str]:
    """Reasons why the checks could have missed something."""
    yield from (event.detail for event in _events(evidence, Kind.SPOILED))
    yield from replication.gaps_in_evidence(evidence)
    if not _events(evidence, Kind.WRITING) or not evidence.acknowledgements:
        yield "no node wrote any records"
    if not _events(evidence, Kind.STALL_LIMIT) or not _events(evidence, Kind.FENCING_LIMIT):
        yield "the run recorded no time limits"
    if evidence.stored is None or not _events(evidence, Kind.FSCK):
        yield "the file system was not inspected"
    recovered = any(_JOURNAL_RECOVERED.search(line.text) for line in evidence.log)
    if recovered and not any(fencing_completions(evidence.log, node) for node in _nodes(evidence)):
        yield "GFS2 recovered a node's journal, but the log has no fencing message that the judge recognises"


def _disturbances(evidence: Evidence) -> Iterator[str]:
    """The first sign that a guest was short of CPU time or memory, or that its kernel crashed."""
    signs = [Line(event.time, "host", event.detail) for event in _events(evidence, Kind.STARVED)]
    signs += [line for line in evidence.log if _GUEST_TROUBLE.search(line.text)]
    if signs:
        first = min(signs, key=lambda line: line.time)
        yield f"{first.node} at {first.time:.1f} s: {first.text}"


def _events(evidence: Evidence, kind: Kind) -> list[Event]:
    return [event for event in evidence.events if event.kind is kind]


def _nodes(evidence: Evidence) -> list[str]:
    return sorted({event.node for event in _events(evidence, Kind.BOOT)})


def _limit(evidence: Evidence, kind: Kind) -> float:
    return min((float(event.detail) for event in _events(evidence, kind)), default=math.inf)


def _next_time(evidence: Evidence, node: str, since: float, *kinds: Kind) -> float:
    return min(
        (e.time for e in evidence.events if e.node == node and e.kind in kinds and e.time >= since), default=math.inf
    )


def _times_naming(node: str, pattern: re.Pattern[str], log: list[Line]) -> list[float]:
    return [
        line.time
        for line in log
        if node in line.text and (match := pattern.search(line.text)) and node in match.groups()
    ]
