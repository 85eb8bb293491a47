"""Adds the rules for the clients' messages and the kernels' consoles. It too reads only the files of a run."""

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field
from itertools import pairwise, permutations
from pathlib import Path
from typing import NamedTuple

from lab.bridged.judge import consoles, kernels, messages
from lab.bridged.judge.evidence import FRESH, Check, Evidence, Finding

COUNTS = ("deliveries", "missing", "doubled", "reordered", "outside")


class Delivery(NamedTuple):
    """A message, as its receiver has logged it."""

    time: float
    number: int


class Verdict(NamedTuple):
    """Each finding begins with its kind."""

    findings: list[str]
    totals: dict[str, float]
    summary: str


@dataclass
class Connection:
    """One life of a node's client."""

    node: int
    first: float
    last: float
    sent: list[float] = field(default_factory=list)
    """The time of each of its messages."""
    received: dict[str, list[Delivery]] = field(default_factory=dict)
    """By the life of the sender."""


def _connections(evidence: Evidence) -> dict[str, Connection]:
    connections = {}
    for node, lines in evidence.traffic.items():
        for time, kind, words in lines:
            if kind == "connected":
                current = connections[words[0]] = Connection(node, time, time)
            current.last = time
            if kind == "sent":
                current.sent.append(time)
            elif kind == "message":
                current.received.setdefault(words[1], []).append(Delivery(time, int(words[2])))
    return connections


def _count(sender: Connection, receiver: Connection, stream: list[Delivery]) -> Counter[str]:
    numbers = {delivery.number for delivery in stream}
    between = range(min(numbers), max(numbers) + 1) if numbers else range(0)
    return Counter(
        deliveries=len(stream),
        missing=len(between) - len(numbers),
        doubled=len(stream) - len(numbers),
        reordered=sum(later.number < earlier.number for earlier, later in pairwise(stream)),
        outside=sum(
            receiver.first < time < receiver.last and number not in between for number, time in enumerate(sender.sent)
        ),
    )


def _flow_at_checkpoints(evidence: Evidence) -> Iterator[Finding]:
    """Each node receives from all others, so a stream cannot hide a loss by ending."""
    nodes = sorted({event["node"] for event in evidence.events("guest")})
    for point in evidence.events("checkpoint"):
        for sender, receiver in permutations(nodes, 2):
            if not evidence.has_delivery(sender, receiver, point["since"] - FRESH, point["time"]):
                yield Finding(point["time"], Check.NO_TRAFFIC, f"node{receiver} receives nothing from node{sender}")


RULES = (
    consoles.are_complete,
    consoles.show_no_harm,
    kernels.senders_are_members,
    messages.arrive_in_order,
    _flow_at_checkpoints,
)


def totals(evidence: Evidence) -> dict[str, float]:
    """docs/internals/live-kernels.md defines them."""
    counts: Counter[str] = Counter()
    silences = [0.0]
    for (life, sender), (_, receiver) in permutations(_connections(evidence).items(), 2):
        if sender.node != receiver.node:
            stream = receiver.received.get(life, [])
            counts.update(_count(sender, receiver, stream))
            silences += [later.time - earlier.time for earlier, later in pairwise(stream)]
    return {**{name: counts[name] for name in COUNTS}, "longest_silence": max(silences)}


def judge(directory: Path) -> Verdict:
    """Applies all rules."""
    evidence = Evidence.read(directory)
    findings = sorted(finding for rule in RULES for finding in rule(evidence))
    found = totals(evidence)
    summary = (
        "{deliveries} deliveries between nodes, {missing} missing, {doubled} doubled, {reordered} reordered;"
        " {outside} not made before or after a stream;"
        " the longest silence of a sender was {longest_silence:.1f} s"
    )
    return Verdict([f"{check}: {text} at {time}" for time, check, text in findings], found, summary.format(**found))
