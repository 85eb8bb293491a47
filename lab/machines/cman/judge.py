"""Judges a move by its clients and by the kernels' logs. It believes nothing that the driver says."""

import json
import math
import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from enum import StrEnum
from itertools import combinations, pairwise

from lab.machines.evidence import Event, Evidence, Kind

OLD_SYSTEM = "cman"
"""The end of its image's name."""

_USE_BEGINS = re.compile(r"gfs2: fsid=[\w-]+:(\w+): Joined cluster|(drbd0): .*role\( Secondary -> Primary \)")
_USE_ENDS = re.compile(r"dlm: (\w+): leaving the lockspace group|(drbd0): .*role\( Primary -> Secondary \)")
_MOUNT = re.compile(r"EXT4-fs \((?!ubda).*: mounted|XFS \(.*: Mounting|gfs2: .*: Joined cluster")
_DISK_STATE = re.compile(r"drbd0: .*\bdisk\( \w+ -> (\w+) \)")
_FAILURE = "1"
"""The exit status of a driver whose gate stays closed."""
_UML_DEFECT = re.compile(r"RIP: \w+:flush_tlb_mm\+")
"""User-mode Linux 6.12 can panic there when it cleans up after a failed fork."""


class Moment(StrEnum):
    """When the nodes are examined, besides after the driver's steps."""

    START = "start"
    FIRST_HOLD = "first-hold"
    RESET = "reset"
    SECOND_HOLD = "second-hold"
    HELD = "held"
    END = "end"


@dataclass(frozen=True)
class Expectation:
    """What the storage course must have tested."""

    file_systems: set[str]
    steps: set[str]
    activates_at_boot: bool
    holds_mount: bool


@dataclass
class Use:
    """The time for which a node has mounted GFS2, has been DRBD's primary, or has run one process of a service."""

    name: str
    node: str
    is_old: bool
    start: float
    end: float


def damage(found: Iterable[str]) -> int:
    """Counts the findings that say more than that the run did not get to its end."""
    return sum(not finding.startswith(("stuck", "not-checked")) for finding in found)


def is_spoiled(evidence: Evidence, found: Iterable[str]) -> bool:
    """A guest has died of a defect of its emulation. That excuses no damage."""
    return not damage(found) and any(_UML_DEFECT.search(line.text) for line in evidence.log)


def findings(evidence: Evidence, storage: set[str], restarts_drbd: bool = False) -> Iterator[str]:
    """`storage` names the file systems and DRBD devices that both sides must have used.

    With `restarts_drbd`, rgmanager runs DRBD's init script, which promotes a copy that still reads from its peer.
    """
    yield from (f"stuck: {event.detail}" for event in _events(evidence, Kind.STEP_FAILED, Kind.SPOILED))
    yield from _data(evidence)
    yield from _storage(evidence, storage, restarts_drbd)
    for (moment, name), sides in _attempts(evidence).items():
        if sides.get("old") and sides.get("new"):
            yield f"both-can-mount: {name} at {moment}"
    yield from _services(evidence)
    faults = _events(evidence, Kind.FAULT)
    fences = _events(evidence, Kind.FENCED)
    for fence in fences:
        booted = _boot(evidence, fence.node, fence.time).time
        if not any(fault.node == fence.node and booted < fault.time < fence.time for fault in faults):
            yield f"healthy-node-fenced: {fence.node} at {fence.time:.0f} s"
    if not fences and any(fault.detail == "power cut" for fault in faults):
        yield "not-fenced: the lost node's outlet was never switched off"


def storage_findings(evidence: Evidence, expected: Expectation) -> Iterator[str]:
    """The further findings of the storage course. A refusal counts only if the same attempt works for the owner."""
    attempts = _attempts(evidence)
    owners: dict[str, str] = {Moment.FIRST_HOLD: "old", Moment.SECOND_HOLD: "new", Moment.END: "old"}
    synced = {(event.detail.split()[0], _side(evidence, event)) for event in _events(evidence, Kind.SYNCED)}
    for name in sorted(expected.file_systems):
        for moment in (*owners, *sorted(expected.steps)):
            sides = attempts.get((moment, name), {})
            if sides.keys() != {"old", "new"}:
                yield f"not-checked: whether each side can mount {name} at {moment}"
            elif moment in owners and not sides[owners[moment]]:
                yield f"locked-out: the {owners[moment]} side could not mount {name} at {moment}"
        if not {(name, "old"), (name, "new")} <= synced:
            yield f"not-checked: {name} did not get files from each side"
    if expected.activates_at_boot and not _kernel(evidence, Moment.RESET, "old").get("writable"):
        yield "not-checked: the old node's boot activated no volume"
    if not (old := _kernel(evidence, Moment.SECOND_HOLD, "old")):
        yield "not-checked: the old node's kernel after the handover"
    elif kept := old["writable"] + old["gfs2"]:
        yield f"not-released: the old node has {', '.join(kept)} after the handover"
    if expected.holds_mount:
        yield from _held_rollback(evidence)


def copy_findings(evidence: Evidence) -> Iterator[str]:
    """A node mounts nothing while it has copies. That counts only if its log shows the mounts of the originals."""
    for node in sorted({event.node for event in _events(evidence, Kind.BOOT)}):
        times = [event.time for event in _events(evidence, Kind.COPY) if event.node == node]
        end = next((event.time for event in _events(evidence, Kind.ORIGINAL) if event.node == node), math.inf)
        mounts = [line for line in evidence.log if line.node == node and _MOUNT.search(line.text)]
        if not times or not any(line.time > end for line in mounts):
            yield f"not-checked: {node} with copies, and then with the originals"
        yield from (f"copy-mounted: {node}: {line.text}" for line in mounts if times and times[0] <= line.time <= end)


def figures(evidence: Evidence) -> Iterator[str]:
    """The pauses depend on the machine, and fail no run."""
    kills = len(_events(evidence, Kind.KILLED))
    yield f"{len(evidence.acknowledgements)} acknowledged writes, {kills} kills of the driver"
    if results := [event.detail.split()[2] for event in _events(evidence, Kind.MOUNT)]:
        refusals = results.count("refused")
        yield f"{len(results)} attempts to mount GFS2, {refusals} refused; {len(_files(evidence))} synced files"
    for name, instances in _instances(evidence).items():
        pauses = [
            f"{later.start - earlier.end:.0f} s to {'rgmanager' if later.is_old else 'Pacemaker'} on {later.node}"
            for earlier, later in pairwise(instances)
        ]
        yield f"{name} paused for {', '.join(pauses) or '0 s'}"


def _data(evidence: Evidence) -> Iterator[str]:
    acknowledged = {line.text.partition(" ")[2] for line in evidence.acknowledgements}
    if evidence.stored is None or not acknowledged:
        yield "not-checked: the records"
    elif lost := acknowledged - set(evidence.stored):
        yield f"lost-write: {len(lost)} records, such as '{min(lost)}'"
    if evidence.stored is not None and (lost := _files(evidence) - set(evidence.stored)):
        yield f"lost-file: {len(lost)} files, such as '{min(lost)}'"
    if not (statuses := [event.detail for event in _events(evidence, Kind.FSCK)]):
        yield "not-checked: the file systems"
    elif statuses != ["0"]:
        yield "fsck: the file systems were not found clean"


def _files(evidence: Evidence) -> set[str]:
    batches = (event.detail.rsplit(" ", 1) for event in _events(evidence, Kind.SYNCED))
    return {f"{prefix}-{number}" for prefix, count in batches for number in range(int(count))}


def _attempts(evidence: Evidence) -> dict[tuple[str, str], dict[str, bool]]:
    """By moment and file system, and then by side: whether any of its attempts succeeded."""
    attempts: dict[tuple[str, str], dict[str, bool]] = {}
    for event in _events(evidence, Kind.MOUNT):
        moment, name, result, *_ = event.detail.split()
        sides, side = attempts.setdefault((moment, name), {}), _side(evidence, event)
        sides[side] = sides.get(side, False) or result != "refused"
    return attempts


def _kernel(evidence: Evidence, moment: Moment, side: str) -> dict[str, list[str]]:
    """Empty if it was not recorded."""
    states = (json.loads(event.detail) for event in _events(evidence, Kind.KERNEL) if _side(evidence, event) == side)
    return next((state for state in states if state["moment"] == moment), {})


def _held_rollback(evidence: Evidence) -> Iterator[str]:
    statuses = [event.detail for event in _events(evidence, Kind.HELD_ROLLBACK)]
    old, new = (_kernel(evidence, Moment.HELD, side) for side in ("old", "new"))
    if not (statuses and old and new.get("gfs2")) or new["visible"]:
        yield "not-checked: a rollback while only another namespace has GFS2 mounted"
    elif statuses != [_FAILURE] or old["gfs2"]:
        mounted = ", ".join(old["gfs2"]) or "nothing"
        yield f"holder-ignored: the rollback exited with {statuses[0]}, and the old side mounted {mounted}"


def _storage(evidence: Evidence, expected: set[str], restarts_drbd: bool) -> Iterator[str]:
    uses: list[Use] = []
    disks: dict[str, str] = {}
    for line in evidence.log:
        if match := _DISK_STATE.search(line.text):
            disks[line.node] = match[1]
        if match := _USE_BEGINS.search(line.text):
            downs = [event.time for event in _events(evidence, Kind.DOWN) if event.node == line.node]
            end = min((time for time in downs if time >= line.time), default=math.inf)
            uses.append(Use(match[1] or match[2], line.node, _is_old(evidence, line.node, line.time), line.time, end))
            is_stock = restarts_drbd and uses[-1].is_old and disks.get(line.node) == "Inconsistent"
            if match[2] and disks.get(line.node) != "UpToDate" and not is_stock:
                yield f"stale-primary: {line.node} at {line.time:.0f} s"
        elif match := _USE_ENDS.search(line.text):
            for use in uses:
                if (use.name, use.node) == (match[1] or match[2], line.node):
                    use.end = min(use.end, line.time)
    for earlier, later in combinations(uses, 2):
        if earlier.name == later.name and earlier.is_old != later.is_old and later.start <= earlier.end:
            yield f"both-sides: {earlier.node} and {later.node} used {later.name} at {later.start:.0f} s"
    for name in sorted(expected):
        if {use.is_old for use in uses if use.name == name} != {True, False}:
            yield f"not-checked: the logs do not show {name} on each side"


def _services(evidence: Evidence) -> Iterator[str]:
    """A service may stop to change sides, or because its node goes down. A reset or a copy may fail a handover."""
    for name, instances in _instances(evidence).items():
        for earlier, later in pairwise(instances):
            between = [event for event in evidence.events if earlier.start < event.time < later.start]
            went_down = any(event.kind is Kind.DOWN and event.node == earlier.node for event in between)
            met_fault = any(event.kind is Kind.FAULT and event.time > earlier.end for event in between)
            met_fault |= any(event.kind is Kind.COPY for event in between)
            if later.start < earlier.end:
                yield f"service-twice: {name} at {later.start:.0f} s"
            elif earlier.is_old == later.is_old and not went_down and not met_fault:
                yield f"unplanned-stop: {name} on {earlier.node} at {earlier.end:.0f} s"


def _instances(evidence: Evidence) -> dict[str, list[Use]]:
    sessions: dict[str, Use] = {}
    services: dict[str, list[Use]] = {}
    for line in evidence.acknowledgements:
        session, name, _ = line.text.split()
        if session not in sessions:
            sessions[session] = Use(name, line.node, _is_old(evidence, line.node, line.time), line.time, line.time)
            services.setdefault(name, []).append(sessions[session])
        sessions[session].end = line.time
    return services


def _side(evidence: Evidence, event: Event) -> str:
    return "old" if _is_old(evidence, event.node, event.time) else "new"


def _is_old(evidence: Evidence, node: str, time: float) -> bool:
    return _boot(evidence, node, time).detail.endswith(OLD_SYSTEM)


def _boot(evidence: Evidence, node: str, time: float) -> Event:
    return [event for event in _events(evidence, Kind.BOOT) if event.node == node and event.time <= time][-1]


def _events(evidence: Evidence, *kinds: Kind) -> list[Event]:
    return [event for event in evidence.events if event.kind in kinds]
