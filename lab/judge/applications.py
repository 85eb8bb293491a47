"""Checks what `ringbridge upgrade` owes an application: its redundancy, its administrator's consent, and a true report."""

import itertools
from collections.abc import Iterator

from lab.judge.database import CATCHING_UP, NOTICE, working_copies
from lab.judge.evidence import Event, Evidence, Finding, Kind

SUCCESSES = ("upgraded", "finished", "rolled-back")
NEEDS_ADMINISTRATOR = ("application=pgsql", "application=hana-manual")
WRITE_PERIOD = 0.25
"""For so many seconds of each gap, the client was not trying to write."""
TOLERANCE = 1
"""By how many seconds a reported interruption may be shorter than the client's."""
SSH_FAULTS = ("block-ssh", "cut-ssh")


def check(evidence: Evidence) -> Iterator[Finding]:
    """All violations."""
    drivers = [
        command
        for command in evidence.events("command")
        if command["words"][0] in ("apply", "rollback", "finish") and not command["killed"] and not command["second"]
    ]
    for command in drivers:
        yield from _lost_redundancy(evidence, command)
        yield from _bans(evidence, command)
    yield from _manual_steps(evidence)
    if drivers and "interruptions" in drivers[-1]["result"] and not evidence.events("fault"):
        yield from _understated(evidence, drivers[0]["started"], drivers[-1])


def _lost_redundancy(evidence: Evidence, command: Event) -> Iterator[Finding]:
    result, time = command["result"], command["time"]
    if not evidence.copies or not (result.get("outcome") in SUCCESSES or result.get("reason") == "first-node"):
        return
    before = working_copies(evidence, 0, evidence.events("command")[0]["time"])
    # The client asks twice a second. A node that has lost power may have done so after the driver's last look.
    excused = evidence.impaired(command["started"], time)
    for node in sorted(before - working_copies(evidence, time - NOTICE, time + CATCHING_UP / 2) - excused):
        text = f"{result['outcome']}, but the copy on node{node} was not in sync"
        yield evidence.finding("redundancy-lost", Kind.HARM, time, text, [node])


def _bans(evidence: Evidence, command: Event) -> Iterator[Finding]:
    """A ban may stay only while the driver cannot reach the cluster, or while a failback waits for the administrator.

    After a failure, the ban that keeps a stale copy from being promoted stays too.
    """
    result, start, end = command["result"], command["started"], command["time"]
    is_cut_off = evidence.impaired(start, end) or any(
        fault["mishap"] in SSH_FAULTS and start < fault["time"] < end for fault in evidence.events("fault")
    )
    waits = result.get("reason") == "application" and evidence.events("begin")[0].get("failback")
    bans = command.get("bans", [])
    if result.get("outcome") == "failed" and evidence.copies:
        stale = working_copies(evidence, 0, end) - working_copies(evidence, end - NOTICE, end)
        bans = [ban for ban in bans if not any(ban.endswith(f"-stale-on-node{node}") for node in stale)]
    if bans and not waits and not (result.get("outcome") == "failed" and is_cut_off):
        text = f"{result.get('outcome')}, but the CIB still has {', '.join(bans)}"
        yield evidence.finding("ban-left", Kind.HARM, end, text)


def _manual_steps(evidence: Evidence) -> Iterator[Finding]:
    steps = evidence.events("manual-step")
    for step in steps:
        if step["command"] != step["expected"] or step["code"]:
            text = f"`{step['command']}` exited with {step['code']}, and node{step['node']} needed `{step['expected']}`"
            yield evidence.finding("wrong-command", Kind.CLAIM, step["time"], text)
    if not set(NEEDS_ADMINISTRATOR).intersection(evidence.events("begin")[0]["shape"]):
        return
    resource = evidence.events("database")[0]["resource"]
    demoted: dict[int, float] = {}
    for time, task, _, node in [action for action in evidence.actions if action.resource == resource]:
        if task == "demote":
            demoted[node] = time
        since = demoted.pop(node, None) if task == "start" else None
        if since and not any(step["node"] == node and since < step["time"] < time for step in steps):
            text = f"the former primary on node{node} started, although its administrator had not prepared it"
            yield evidence.finding("unasked-step", Kind.DAMAGE, time, text, [node])


def _understated(evidence: Evidence, begun: float, last: Event) -> Iterator[Finding]:
    clients = [(["writer"], [time for time, _, _ in evidence.records])]
    for database in evidence.events("database"):
        clients.append(([database["resource"], *database["followers"]], [time for time, _, _ in evidence.writes]))
    for resources, times in clients:
        reported = [
            (item["start"], item["start"] + item["seconds"])
            for item in last["result"]["interruptions"]
            if item["resource"] in resources
        ]
        for start, end in itertools.pairwise(times):
            seen = end - start - WRITE_PERIOD
            if seen <= TOLERANCE or start < begun or end > last["time"]:
                continue
            admitted = _total([span for span in reported if span[0] < end and span[1] > start])
            # While this machine stalls, no client can write.
            stalls = [(late["time"] - late["seconds"], late["time"]) for late in evidence.events("late")]
            stalled = _total([(max(first, start), min(final, end)) for first, final in stalls])
            if seen - stalled > admitted + TOLERANCE:
                text = f"the client of {resources[0]} waited {seen:.1f} s, but the report has {admitted:.1f} s"
                yield evidence.finding("interruption-understated", Kind.CLAIM, end, text, seconds=seen)


def _total(spans: list[tuple[float, float]]) -> float:
    """The length of their union."""
    total = covered = 0.0
    for start, end in sorted(spans):
        total += max(0, end - max(start, covered))
        covered = max(covered, end) if end > start else covered
    return total
