"""`ringbridge status` agrees with what happened."""

import re
from collections.abc import Iterator
from itertools import permutations

from lab.bridged.judge.evidence import Check, Evidence, Finding
from lab.bridged.judge.fencing import fenced_at
from lab.bridged.judge.messages import gap_ends

NOTICE = 10
"""How many seconds `status` may need to notice a fault. docs/upgrade/bridge.md says 8."""
RESUMPTION = 5
"""How many seconds after `healthy` the first message may arrive."""
DECLARED_DEAD = 35
"""After that many seconds, either side has declared a failed node dead."""
SWITCH_OFF = re.compile(r"node(\d+)(?:[^;,\d]*, (?:or )?power it)? off\b")


def is_healthy_only_with_traffic(evidence: Evidence) -> Iterator[Finding]:
    """`healthy` means that every node is up, and that its messages reach all others."""
    for answer in evidence.events("status"):
        now = answer["asked"]
        for sender, receiver in permutations(evidence.traffic, 2) if not answer["document"]["problems"] else ():
            if not evidence.has_delivery(sender, receiver, now - NOTICE, answer["time"] + RESUMPTION):
                text = f"healthy, while node{receiver} receives nothing from node{sender}"
                yield Finding(now, Check.WRONG_STATUS, text)


def names_unfenced_nodes(evidence: Evidence) -> Iterator[Finding]:
    """A dead node is reported as not fenced until it has been."""
    for failure in evidence.events("failed"):
        name = f"node{failure['node']}"
        fenced = fenced_at(evidence, failure["node"], failure["time"])
        for answer in evidence.events("status"):
            is_due = failure["time"] + DECLARED_DEAD < answer["asked"] and answer["time"] < fenced
            if is_due and not any(name in text and "not fenced" in text for text in answer["document"]["problems"]):
                yield Finding(answer["asked"], Check.WRONG_STATUS, f"no problem says that {name} is not fenced")


def spares_healthy_nodes(evidence: Evidence) -> Iterator[Finding]:
    """After a single fault, no bridge advises switching off a node that the fault did not hit."""
    for fault in evidence.events("fault"):
        for answer in evidence.events("status", "standby-status"):
            for node in map(int, SWITCH_OFF.findall(answer["document"].get("nextStep", ""))):
                if node not in fault["nodes"]:
                    text = f"host {answer['host']} advises switching off the healthy node{node}"
                    yield Finding(answer["asked"], Check.WRONG_STATUS, text)


def reviews_the_cib(evidence: Evidence) -> Iterator[Finding]:
    """Given the CIB, it reports a problem if, and only if, the administrator has skipped the precautions."""
    for review in evidence.events("review"):
        services = review["services"]
        if not services or not services["isChecked"] or bool(services["problems"]) == review["is_safe"]:
            text = f"its answer to {'a safe' if review['is_safe'] else 'an unsafe'} CIB is {services}"
            yield Finding(review["asked"], Check.WRONG_STATUS, text)


def counts_gaps(evidence: Evidence) -> Iterator[Finding]:
    """If a client misses messages in a cut, the bridge counts a gap."""
    for cut in evidence.events("cut"):
        end = evidence.next_time(cut["time"], "checkpoint")
        is_counted = _gaps(evidence, end) > _gaps(evidence, cut["began"])
        if not is_counted and any(cut["began"] < time < end for time in gap_ends(evidence)):
            yield Finding(cut["time"], Check.WRONG_STATUS, "messages were lost, and no gap was counted")


def _gaps(evidence: Evidence, time: float) -> int:
    latest = [answer["document"] for answer in evidence.events("status") if answer["time"] <= time][-1:]
    return sum(document[side]["counters"].get("gaps", 0) for document in latest for side in ("legacy", "totem"))
