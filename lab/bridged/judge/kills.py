"""Counts what each kill of the bridge has cost the clients."""

from bisect import bisect_right
from collections.abc import Iterator
from dataclasses import dataclass, field

from lab.bridged.judge.evidence import Check, Event, Evidence, Finding

Message = tuple[str, int]
"""The sender's life, and the message's number."""
LOWEST_RATE = 20
"""Fewer messages per second in one direction are no load, even with the pauses that the kills cause."""


@dataclass
class Cost:
    """Of one kill. A message counts as lost once, however many receivers have missed it."""

    to_ring: set[Message] = field(default_factory=set)
    from_ring: set[Message] = field(default_factory=set)
    gaps: int = 0
    """How often a client was told that a sender had left."""


def costs(evidence: Evidence, series: Event) -> list[Cost]:
    """A loss belongs to the last kill before the delivery that reveals it."""
    times = [kill["time"] for kill in evidence.events("kill")]
    found = [Cost() for _ in range(len(times) + 1)]
    for receiver, lines in evidence.traffic.items():
        newest: dict[str, int] = {}
        for time, kind, words in lines:
            cost = found[bisect_right(times, time)]
            if kind == "left":
                cost.gaps += 1
            elif kind == "message":
                sender, life, number = int(words[0]), words[1], int(words[2])
                if (sender in series["ring"]) != (receiver in series["ring"]):
                    lost = cost.from_ring if sender in series["ring"] else cost.to_ring
                    lost.update((life, each) for each in range(newest.get(life, number) + 1, number))
                newest[life] = max(number, newest.get(life, 0))
    return found[1:]


def _doubled(evidence: Evidence) -> int:
    received = [[tuple(line.words) for line in lines if line.kind == "message"] for lines in evidence.traffic.values()]
    return sum(len(messages) - len(set(messages)) for messages in received)


def _rate(evidence: Evidence, series: Event, to_ring: bool) -> int:
    """How many messages have crossed per second, including the time in which the bridge was down."""
    crossed = {
        tuple(line.words)
        for receiver, lines in evidence.traffic.items()
        if (receiver in series["ring"]) == to_ring
        for line in lines
        if line.kind == "message" and (int(line.words[0]) in series["ring"]) != to_ring
        if series["began"] < line.time < series["time"]
    }
    return int(len(crossed) / (series["time"] - series["began"]))


def are_under_load(evidence: Evidence) -> Iterator[Finding]:
    """Kills of an idle bridge would prove nothing."""
    for series in evidence.events("kills"):
        if (rate := min(_rate(evidence, series, to_ring) for to_ring in (True, False))) < LOWEST_RATE:
            yield Finding(series["time"], Check.NO_EFFECT, f"only {rate} messages/s crossed in one direction")


def figures(evidence: Evidence, findings: list[Finding]) -> dict[str, float]:
    """Empty unless the run has a series of kills."""
    for series in evidence.events("kills"):
        each = costs(evidence, series)
        return {
            "kills": len(each),
            "kills_with_loss": sum(bool(cost.to_ring or cost.from_ring) for cost in each),
            "lost_to_ring": sum(len(cost.to_ring) for cost in each),
            "lost_from_ring": sum(len(cost.from_ring) for cost in each),
            "most_lost_to_ring": max((len(cost.to_ring) for cost in each), default=0),
            "most_lost_from_ring": max((len(cost.from_ring) for cost in each), default=0),
            "gaps": sum(cost.gaps for cost in each),
            "silent_losses": sum(finding.check is Check.SILENT_LOSS for finding in findings),
            "doubled": _doubled(evidence),
            "rate_to_ring": _rate(evidence, series, to_ring=True),
            "rate_from_ring": _rate(evidence, series, to_ring=False),
        }
    return {}


def lines(evidence: Evidence) -> Iterator[str]:
    """The cost of each kill, in their order."""
    for series in evidence.events("kills"):
        each = costs(evidence, series)
        yield f"lost towards the ring in each kill: {[len(cost.to_ring) for cost in each]}"
        yield f"lost from the ring in each kill: {[len(cost.from_ring) for cost in each]}"
        yield f"gaps announced in each kill: {[cost.gaps for cost in each]}"
