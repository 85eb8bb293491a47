"""Checks the values and the advice of `ringbridge status` against what the daemons and the host say."""

import json
from collections.abc import Iterator

from lab.judge import alarms
from lab.judge.answers import Answer, series
from lab.judge.evidence import Evidence, Finding, Kind
from lab.judge.tools import Quorum, parse_quorum

Violations = Iterator[tuple[str, str]]
"""The name of each check, and what `status` does wrong."""


def check(evidence: Evidence) -> Iterator[Finding]:
    """All violations."""
    for answers in series(evidence):
        for answer in answers:
            try:
                violations = list(_contradictions(answer))
                violations += alarms.persistent(answers) if answer is answers[-1] else []
            except (KeyError, TypeError, AttributeError) as error:
                violations = [("status-malformed", f"prints a status that cannot be read: {error!r}")]
            for violated, text in violations:
                yield evidence.finding(violated, Kind.CLAIM, answer.time, f"{answer.command} {text}")
    yield from _followed_advice(evidence)


def _followed_advice(evidence: Evidence) -> Iterator[Finding]:
    for event in evidence.events("advice"):
        if event["steps"] is None:
            text = f"lab/campaign/operator.py cannot follow this advice: {event['text']!r}"
            yield evidence.finding("advice-unknown", Kind.CLAIM, event["time"], text)
        for verb, node, *_ in (step.split() for step in event["steps"] or () if " " in step):
            if verb == "upgrade" and evidence.latest("boot", event["time"], int(node))["upgraded"]:
                text = f"status on node{event['node']} advises upgrading node{node}, which is upgraded"
                yield evidence.finding("advice-already-done", Kind.CLAIM, event["time"], text)
    for event in evidence.events("absence"):
        answers = [
            quorum
            for quorum in map(parse_quorum, event["quorum"].values())
            if quorum and event["node"] not in quorum.members
        ]
        if not any(quorum.is_quorate for quorum in answers):
            text = f"status advised upgrading node{event['node']}; without it no node reports quorum"
            yield evidence.finding("advice-costs-quorum", Kind.CLAIM, event["time"], text)


def _contradictions(answer: Answer) -> Violations:
    yield from _malformed(answer)
    if not answer.status or not answer.is_corosync_steady:
        return
    yield from _wrong_members(answer)
    if answer.quorum:
        yield from _wrong_votes(answer, answer.quorum)
    if answer.is_pacemaker_steady:
        yield from _wrong_pacemaker(answer)
    if answer.is_relay_current and answer.status["program"] == "relay":
        yield from _wrong_relay(answer)
    yield from alarms.check(answer)


def _malformed(answer: Answer) -> Violations:
    code, status = answer.output["code"], answer.status
    if not status:
        # A relay whose files no longer fit after the end of the upgrade has no status to give.
        is_idle = "the upgrade is complete" in answer.output["errors"] and answer.evidence.latest(
            "step", answer.time
        ).get("complete")
        has_relay = answer.runs("ringbridge", "relay") and answer.is_relay_current and not is_idle
        if code != 2 or has_relay or answer.output["cluster"]:
            yield "status-malformed", f"exits with {code} and prints no valid status"
    elif code != int(bool(status["problems"])) or (
        "problemKinds" in status and len(answer.kinds) != len(status["problems"])
    ):
        yield (
            "status-malformed",
            f"exits with {code}, and has {len(status['problems'])} problems of the kinds {answer.kinds}",
        )
    elif "next" in status and status["next"]["action"] != "wait" and (status["next"]["action"] == "fix") != bool(code):
        yield "status-malformed", f"exits with {code}, and advises `{status['next']['action']}`"


def _wrong_members(answer: Answer) -> Violations:
    # A corosync that runs but does not answer leaves the truth unknown.
    if not answer.quorum and answer.runs("corosync"):
        return
    members = answer.quorum.members if answer.quorum else frozenset()
    claims = {entry["id"]: entry.get("isMember") for entry in answer.status["nodes"]}
    for number, claim in claims.items():
        if claim not in (None, number in members):
            where = "in" if claim else "out of"
            yield (
                "status-wrong-members",
                f"has node{number} {where} the ring; corosync has {sorted(members) or 'stopped'}",
            )
    # Only a status that admits to not knowing may leave a member out.
    for number in sorted(members) if "unknown" not in answer.kinds else ():
        if claims.get(number) is None:
            yield "status-wrong-members", f"does not list node{number} as a member, which it is"


def _wrong_votes(answer: Answer, quorum: Quorum) -> Violations:
    for entry in answer.status["nodes"]:
        if entry.get("isMember") and entry["votes"] != quorum.votes.get(entry["id"], entry["votes"]):
            yield (
                "status-wrong-votes",
                f"gives node{entry['id']} {entry['votes']} votes; corosync gives it {quorum.votes[entry['id']]}",
            )
    observed = answer.status.get("observed", {}).get("corosync", {})
    if observed.get("state") == "absent":
        yield "status-wrong-process", "calls corosync absent, but it answers"
    if not (value := observed.get("value")):
        return
    figures = {
        "isQuorate": quorum.is_quorate,
        "expected": quorum.expected,
        "total": quorum.total,
        "needed": quorum.needed,
    }
    if (claimed := {key: value["quorum"][key] for key in figures}) != figures:
        yield "status-wrong-quorum", f"has {json.dumps(claimed)}; corosync has {json.dumps(figures)}"
    if (votes := {member["id"]: member["votes"] for member in value["members"]}) != quorum.votes:
        yield "status-wrong-votes", f"has observed the votes {votes}; corosync has {quorum.votes}"
    if (
        voting := {member["id"] for member in value["members"] if member.get("device") == "voting"}
    ) != quorum.device_votes_on:
        truth = sorted(quorum.device_votes_on)
        yield "status-wrong-device", f"has the quorum device voting on {sorted(voting)}; corosync has it on {truth}"


def _wrong_pacemaker(answer: Answer) -> Violations:
    observed, truth = answer.status.get("observed", {}).get("pacemaker", {}), answer.pacemaker
    if truth and observed.get("state") == "absent":
        yield "status-wrong-process", "calls Pacemaker absent, but it answers"
    if not (truth and (value := observed.get("value"))):
        return
    claims = {node["name"]: node["state"] for node in value["nodes"]}
    for name in sorted(claims.keys() | truth.nodes.keys()):
        if claims.get(name) not in truth.nodes.get(name, ()):
            states = ", ".join(sorted(truth.nodes.get(name, ["not listed"])))
            yield (
                "status-wrong-pacemaker",
                f"has {name} as {claims.get(name, 'not listed')}; crm_mon has it as {states}",
            )


def _wrong_relay(answer: Answer) -> Violations:
    status = answer.status
    if status["hasDaemon"] != answer.runs("corosync"):
        yield (
            "status-wrong-process",
            f"has hasDaemon: {json.dumps(status['hasDaemon'])}, but the process list disagrees",
        )
    # The converse is no contradiction: a guard that still waits for the resolver watches nothing.
    if status["hasGuard"] and not answer.runs("ringbridge", "guard"):
        yield "status-wrong-process", "has hasGuard: true, but no guard runs"
    standings = {entry["id"]: entry["standing"] for entry in status["nodes"]}
    for number in sorted(answer.quorum.members) if answer.quorum else ():
        truth = "upgraded" if answer.is_upgraded(number) else "old"
        if standings.get(number) in {"old", "upgraded"} - {truth}:
            yield "status-wrong-version", f"calls node{number} {standings[number]}; it is {truth}"
        if truth == "old" and status["progress"] != "mixed":
            yield "status-wrong-version", f"has progress: {status['progress']}, but node{number} is old"
