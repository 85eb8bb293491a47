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
        for verb, node, *_ in (step.split() for step in event["steps"] if " " in step):
            if verb == "upgrade" and evidence.latest("boot", event["time"], int(node))["upgraded"]:
                text = f"status on node{event['node']} advises upgrading node{node}, which is upgraded"
                yield evidence.finding("advice-already-done", Kind.CLAIM, event["time"], text)
    for event in evidence.events("absence"):
        answers = [quorum for quorum in map(parse_quorum, event["quorum"].values()) if quorum and event["node"] not in quorum.members]
        if answers and not any(quorum.is_quorate for quorum in answers):
            text = f"status advised upgrading node{event['node']}; without it no node has quorum"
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
        nodes = {entry["id"]: entry for entry in status["nodes"]}
    except (ValueError, KeyError, TypeError):
        if code != 2:
            yield "status-malformed", f"exits with {code} and prints no status"
        return
    for key, command in (("hasDaemon", ["corosync"]), ("hasGuard", ["ringbridge", "guard"])):
        if status[key] != _runs(seen, *command):
            yield "status-wrong-process", f"has {key}: {json.dumps(status[key])}, but the process list disagrees"
    members = quorum.members if quorum else frozenset()
    # A corosync that runs but does not answer leaves the truth unknown.
    if quorum or not _runs(seen, "corosync"):
        wrong = [number for number, entry in nodes.items() if entry.get("isMember") not in (None, number in members)]
        if wrong:
            claim = "in" if nodes[wrong[0]]["isMember"] else "out of"
            yield "status-wrong-members", f"has node{wrong[0]} {claim} the ring; corosync has {sorted(members) or 'stopped'}"
    for number in members & nodes.keys():
        truth = "upgraded" if evidence.latest("boot", seen["asked"], number)["upgraded"] else "old"
        if nodes[number]["standing"] in {"old", "upgraded"} - {truth}:
            yield "status-wrong-version", f"calls node{number} {nodes[number]['standing']}; it is {truth}"
    if code == 0 and (trouble := _trouble(evidence, node, seen, quorum)):
        yield "status-hides-trouble", f"exits with 0, but {trouble}"


def _trouble(evidence: Evidence, node: int, seen: Event, quorum: Quorum | None) -> str | None:
    for member in sorted(quorum.members) if quorum else [node]:
        if seconds := silence(evidence, member, seen["asked"]):
            return f"the ring has delivered nothing to node{member} for {seconds:.0f} s"
    if not quorum:
        return "corosync does not answer"
    if not quorum.is_quorate:
        return "the node has no quorum"
    absent = sorted({event["node"] for event in evidence.events("boot") if event["time"] < seen["asked"]} - quorum.members)
    return f"node{absent[0]} is not a member" if absent else None
