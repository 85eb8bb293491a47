"""A standby takes over when it should, and only then."""

import math
from collections.abc import Iterator
from itertools import pairwise

from lab.bridged.judge.evidence import Check, Event, Evidence, Finding
from lab.bridged.judge.fencing import fenced_at

LIMIT = 60
"""In seconds after the fence. It tells a failure from a loaded machine; `timings` reports the speed."""


def waits_for_its_turn(evidence: Evidence) -> Iterator[Finding]:
    """Each change of the active host needs a handover or a fence of its own."""
    active_since = -math.inf
    for before, after in pairwise(evidence.events("status")):
        if before.get("host") != after.get("host"):
            is_due = evidence.next_time(active_since, "fence", "swap", node=before["host"]) <= after["time"]
            if not is_due and not _has_stood_down(evidence, before, after):
                text = f"node{after['host']} is active, although node{before['host']} did not hand over and is unfenced"
                yield Finding(after["time"], Check.TWO_BRIDGES, text)
            active_since = after["time"]


def _has_stood_down(evidence: Evidence, last: Event, successor: Event) -> bool:
    """Whether the bridge of a node with a fault has handed over by itself: its next answer is that of a standby."""
    is_faulty = any(last["host"] in fault["nodes"] for fault in evidence.events("fault"))
    stood_down = evidence.next_time(last["time"], "standby-status", host=last["host"])
    return is_faulty and stood_down < evidence.next_time(successor["time"], "status", host=last["host"])


def _quorate_at(evidence: Evidence, change: Event) -> float:
    """When another host's proxies were first members of two quorate sides."""
    for answer in evidence.events("status"):
        if answer["time"] > change["time"] and answer["host"] != change["node"]:
            sides = [answer["document"][name] for name in ("legacy", "totem")]
            if all(side.get("natives") and side.get("quorum", {}).get("isQuorate") for side in sides):
                return float(answer["time"])
    return math.inf


def restores_quorum(evidence: Evidence) -> Iterator[Finding]:
    """After a fence or a handover, the other host gives both sides quorum."""
    for change in evidence.events("takeover", "swap"):
        due = evidence.next_time(change["time"], "fence", "swap", node=change["node"])
        if _quorate_at(evidence, change) > due + LIMIT:
            yield Finding(due, Check.NO_TAKEOVER, f"no bridge replaced that of node{change['node']} within {LIMIT} s")


def swaps_without_interruption(evidence: Evidence) -> Iterator[Finding]:
    """A side that lost quorum in a handover would stop its services, and start them again."""
    for swap in evidence.events("swap"):
        end = evidence.next_time(swap["time"], "checkpoint")
        for service, writes in evidence.writes.items():
            if any(swap["time"] < write.started < end for write in writes):
                yield Finding(swap["time"], Check.SERVICE_INTERRUPTED, f"{service} restarted in a handover")


def timings(evidence: Evidence) -> Iterator[str]:
    """A line for each takeover."""
    for takeover in evidence.events("takeover"):
        fenced = fenced_at(evidence, takeover["node"], takeover["time"])
        quorate = _quorate_at(evidence, takeover) - fenced
        yield f"takeover: fenced after {fenced - takeover['time']:.1f} s, both sides quorate {quorate:.1f} s later"
