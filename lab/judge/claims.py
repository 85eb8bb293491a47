"""Checks what `ringbridge status` claims and advises against what corosync and the host say."""

import json
from collections.abc import Iterator
from pathlib import PurePath

from lab.judge.availability import silence
from lab.judge.evidence import Event, Evidence, Finding, Kind, Quorum, parse_quorum

RING_LAG = 1.2
"""For how many seconds `status` may lag after a membership change: the relay renews it once a second."""
PROCESS_LAG = 2.2
"""A process also has to miss a second of heartbeats."""


def check(evidence: Evidence) -> Iterator[Finding]:
    """All violations."""
    for checkpoint in evidence.events("checkpoint"):
        for name, seen in checkpoint["nodes"].items():
            for violated, text in _contradictions(evidence, int(name), seen):
                yield evidence.finding(violated, Kind.CLAIM, seen["asked"], f"status on node{name} {text}")
    for event in evidence.events("advice"):
        if event["steps"] is None:
            text = f"lab/campaign/operator.py cannot follow this advice: {event['text']!r}"
            yield evidence.finding("advice-unknown", Kind.CLAIM, event["time"], text)
        for verb, node, *_ in (step.split() for step in event["steps"] or () if " " in step):
            if verb == "upgrade" and evidence.latest("boot", event["time"], int(node))["upgraded"]:
                text = f"status on node{event['node']} advises upgrading node{node}, which is upgraded"
                yield evidence.finding("advice-already-done", Kind.CLAIM, event["time"], text)
    for event in evidence.events("absence"):
        answers = [quorum for quorum in map(parse_quorum, event["quorum"].values()) if quorum and event["node"] not in quorum.members]
        if not any(quorum.is_quorate for quorum in answers):
            text = f"status advised upgrading node{event['node']}; without it no node reports quorum"
            yield evidence.finding("advice-costs-quorum", Kind.CLAIM, event["time"], text)


def _runs(seen: Event, *command: str) -> bool:
    return any([PurePath(line[0]).name, *line[1 : len(command)]] == list(command) for line in seen["processes"] if line)


def _is_changing(evidence: Evidence, node: int, seen: Event) -> bool:
    changes = [(view.time, RING_LAG) for life in evidence.lives if life.node == node for view in life.rings]
    changes += [(event["time"], PROCESS_LAG) for event in evidence.events("service") if event["node"] == node]
    return any(seen["asked"] - lag < change < seen["answered"] for change, lag in changes)


def _contradictions(evidence: Evidence, node: int, seen: Event) -> Iterator[tuple[str, str]]:
    if "status" not in seen:
        return
    code, quorum = seen["status"]["code"], parse_quorum(seen["quorum"])
    if quorum != parse_quorum(seen["quorum_after"]) or _is_changing(evidence, node, seen):
        return
    try:
        status = json.loads(seen["status"]["text"])
        yield from _wrong_values(evidence, seen, status, quorum)
    except (ValueError, KeyError, TypeError):
        # A relay whose files no longer fit after the end of the upgrade has no status to give.
        is_idle = "the upgrade is complete" in seen["status"].get("errors", "") and evidence.latest("step", seen["asked"]).get("complete")
        if code != 2 or (_runs(seen, "ringbridge", "relay") and not is_idle):
            yield "status-malformed", f"exits with {code} and prints no valid status"
        return
    trouble = _trouble(evidence, node, seen, quorum)
    if code == 0 and trouble and not (quorum and _sees_no_ring(status)):
        yield "status-hides-trouble", f"exits with 0, but {trouble}"
    if code != 0 and not trouble and all(step["planned"] for step in evidence.steps(seen["asked"])):
        yield "status-false-alarm", f"exits with {code}, although the cluster is whole and had no fault"


def _sees_no_ring(status: Event) -> bool:
    """No packet of the ring passes a bypassed relay. It need not know the members, as long as it claims none."""
    return status["progress"] == "aside" and all(entry.get("isMember") is None for entry in status["nodes"])


def _wrong_values(evidence: Evidence, seen: Event, status: Event, quorum: Quorum | None) -> Iterator[tuple[str, str]]:
    if status["hasDaemon"] != _runs(seen, "corosync"):
        yield "status-wrong-process", f"has hasDaemon: {json.dumps(status['hasDaemon'])}, but the process list disagrees"
    # The converse is no contradiction: a guard that still waits for the resolver watches nothing.
    if status["hasGuard"] and not _runs(seen, "ringbridge", "guard"):
        yield "status-wrong-process", "has hasGuard: true, but no guard runs"
    nodes = {entry["id"]: entry for entry in status["nodes"]}
    members = quorum.members if quorum else frozenset()
    # A corosync that runs but does not answer leaves the truth unknown.
    for number, entry in nodes.items() if quorum or not _runs(seen, "corosync") else ():
        if entry.get("isMember") not in (None, number in members):
            claim = "in" if entry["isMember"] else "out of"
            yield "status-wrong-members", f"has node{number} {claim} the ring; corosync has {sorted(members) or 'stopped'}"
    for number in sorted(members):
        if number not in nodes:
            if not _sees_no_ring(status):
                yield "status-wrong-members", f"does not list node{number}, which is a member"
            continue
        truth = "upgraded" if evidence.latest("boot", seen["asked"], number)["upgraded"] else "old"
        if nodes[number]["standing"] in {"old", "upgraded"} - {truth}:
            yield "status-wrong-version", f"calls node{number} {nodes[number]['standing']}; it is {truth}"
        if truth == "old" and status["progress"] != "mixed":
            yield "status-wrong-version", f"has progress: {status['progress']}, but node{number} is old"
        if nodes[number]["votes"] != evidence.latest("votes", seen["asked"])["nodes"][str(number)]:
            yield "status-wrong-votes", f"gives node{number} {nodes[number]['votes']} votes"


def _trouble(evidence: Evidence, node: int, seen: Event, quorum: Quorum | None) -> str | None:
    for member in sorted(quorum.members) if quorum else [node]:
        if seconds := silence(evidence, member, seen["asked"]):
            return f"the ring has delivered nothing to node{member} for {seconds:.0f} s"
    if not quorum:
        return "corosync does not answer"
    if absent := sorted(set(map(int, evidence.latest("votes", seen["asked"])["nodes"])) - quorum.members):
        return f"node{absent[0]} is not a member"
    return None if quorum.is_quorate else "the node has no quorum"
