"""Judges a run beside live kernels. docs/internals/live-kernels.md lists the rules."""

from collections.abc import Iterator

from lab.bridged.judge import (
    Verdict,
    consoles,
    deliveries,
    describe,
    durations,
    effects,
    fencing,
    kills,
    messages,
    reaches_its_end,
)
from lab.bridged.judge.evidence import Check, Evidence, Finding


def senders_are_members(evidence: Evidence) -> Iterator[Finding]:
    """A kernel gives a sender that is no member a negative id."""
    for receiver, lines in evidence.traffic.items():
        for time, kind, words in lines:
            if words[0].startswith("-"):
                what = "a PORTCLOSED" if kind == "left" else "a message"
                yield Finding(time, Check.NEGATIVE_ID, f"node{receiver} read {what} from node {words[0]}")


def _votes_agree(evidence: Evidence) -> Iterator[Finding]:
    for tally in evidence.events("tally"):
        if tally["seen"] != tally["right"]:
            text = f"node{tally['node']} reports {tally['seen']} instead of {tally['right']}"
            yield Finding(tally["time"], Check.WRONG_VOTES, text)


RULES = (
    reaches_its_end,
    consoles.are_complete,
    consoles.show_no_harm,
    consoles.show_no_expulsion,
    senders_are_members,
    _votes_agree,
    messages.arrive_in_order,
    messages.flow_at_checkpoints,
    messages.outlast_short_cuts,
    messages.outlast_calm_times,
    fencing.reaches_failed_nodes,
    fencing.spares_healthy_nodes,
    fencing.fences_once,
    effects.of_outages,
    effects.of_losses,
    effects.of_send_rates,
    effects.of_backlogs,
    kills.are_under_load,
    durations.are_known,
)


def figures(evidence: Evidence, findings: list[Finding]) -> dict[str, float]:
    """How much was checked, and what was measured."""
    found: dict[str, float] = {"deliveries": deliveries(evidence), "consoles": len(evidence.consoles)}
    for backlog in evidence.events("backlog"):
        found["backlog"] = len(effects.late_deliveries(evidence, backlog))
    for rates in evidence.events("rates"):
        found["kernel_rate"] = round(rates["kernel"])
        found["ring_rate"] = round(rates["ring"])
        found["rate_ratio"] = round(rates["ring"] / rates["kernel"], 2)
    for trips in evidence.events("round-trips"):
        found["kernel_round_trip"] = round(trips["kernel"] * 1000, 2)
        found["ring_round_trip"] = round(trips["ring"] * 1000, 2)
        found["round_trip_ratio"] = round(trips["ring"] / trips["kernel"], 2)
    return found | kills.figures(evidence, findings) | durations.figures(evidence)


def judge(evidence: Evidence) -> Verdict:
    """Applies all rules."""
    findings = sorted(finding for rule in RULES for finding in rule(evidence))
    stall = max((event["seconds"] for event in evidence.events("late")), default=0)
    extent = ", ".join(f"{name} {value}" for name, value in figures(evidence, findings).items())
    summary = f"{extent}; the machine stalled for at most {stall:.1f} s"
    return Verdict(findings, [*describe(findings, evidence), *kills.lines(evidence), summary])
