"""Measures how long a fault beside live kernels lasts, from what the kernels, corosync and the clients have logged."""

import math
import re
from collections.abc import Callable, Iterator
from itertools import permutations

from lab.bridged.judge import consoles, harm
from lab.bridged.judge.evidence import Check, ConsoleLine, Event, Evidence, Finding

QUORUM_LOST = re.compile(r"CMAN: quorum lost|within the non-primary component")
QUORUM_GAINED = re.compile(r"CMAN: quorum regained|within the primary component")
RING_MEMBERS = re.compile(r"\[QUORUM\] Members\[\d+\]:(.*)")


def _log(evidence: Evidence, node: int, span: Event) -> list[ConsoleLine]:
    logs = [evidence.syslogs.get(node, []), *(lines for (own, _), lines in evidence.consoles.items() if own == node)]
    return sorted(line for lines in logs for line in lines if span["began"] <= line.time <= span["time"])


def _first(log: list[ConsoleLine], condition: Callable[[str], object]) -> float:
    return next((time for time, text in log if condition(text)), math.inf)


def _drops(text: str, node: int) -> bool:
    if members := RING_MEMBERS.search(text):
        return str(node) not in members[1].split()
    return consoles.removed_node(text) == node


def _two_quorate_sides(evidence: Evidence, span: Event) -> float:
    """For how long the node kept quorum, although another node with quorum had dropped it."""
    node = span["node"]
    fenced = evidence.next_time(span["began"], "fence", node=node)
    end = min(_first(_log(evidence, node, span), QUORUM_LOST.search), fenced if fenced <= span["time"] else math.inf)
    logs = [_log(evidence, other, span) for other in evidence.traffic if other != node]
    overlaps = [
        min(end, _first(log, QUORUM_LOST.search)) - dropped
        for log in logs
        if math.isfinite(dropped := _first(log, lambda text: _drops(text, node)))
    ]
    return max(0, *overlaps) if overlaps else math.inf


def _return_of_quorum(evidence: Evidence, span: Event) -> float:
    """When the last node has regained quorum; 0 if none had to."""
    lines = [line for node in evidence.traffic for line in _log(evidence, node, span)]
    return max((float(time - span["began"]) for time, text in lines if QUORUM_GAINED.search(text)), default=0)


def _silence(evidence: Evidence, span: Event) -> float:
    """The longest time for which one of the other nodes received nothing from another."""
    pairs = permutations(set(evidence.traffic) - {span["node"]}, 2)
    return max(harm.silence(evidence, sender, receiver, span["began"], span["time"]) for sender, receiver in pairs)


def _delay(evidence: Evidence, span: Event) -> float:
    """The longest time that a message of the node took."""
    lines = evidence.traffic[span["node"]]
    sent = {words[0]: time for time, kind, words in lines if kind == "sent" and span["began"] <= time <= span["time"]}
    delays = [
        time - sent[words[2]]
        for lines in evidence.traffic.values()
        for time, kind, words in lines
        if kind == "message" and words[0] == str(span["node"]) and words[2] in sent
    ]
    return max(delays, default=math.inf)


QUANTITIES = {
    "two-quorate-sides": _two_quorate_sides,
    "return-of-quorum": _return_of_quorum,
    "silence": _silence,
    "delay": _delay,
}


def _measurements(evidence: Evidence) -> Iterator[tuple[Event, float]]:
    for span in evidence.events("span"):
        yield span, QUANTITIES[span["quantity"]](evidence, span)


def are_known(evidence: Evidence) -> Iterator[Finding]:
    """The logs show the start and the end of all that was to be measured."""
    for span, seconds in _measurements(evidence):
        if math.isinf(seconds):
            yield Finding(span["time"], Check.NO_EFFECT, f"the logs do not show the figure {span['figure']}")


def figures(evidence: Evidence) -> dict[str, float]:
    """In seconds. Of several spans for one figure, the longest counts."""
    found: dict[str, float] = {}
    for span, seconds in _measurements(evidence):
        found[span["figure"]] = max(round(seconds, 1), found.get(span["figure"], 0.0))
    return found
