"""Checks the witnesses' logs: intact messages, one order, and no acknowledged message lost."""

import itertools
from collections.abc import Iterator

from lab.judge.evidence import Evidence, Finding, Kind, Life


def check(evidence: Evidence) -> Iterator[Finding]:
    """All violations."""
    for life in evidence.lives:
        for time in life.damaged:
            yield evidence.finding("message-damaged", Kind.DAMAGE, time, f"node{life.node} received a damaged message")
        yield from _repeated(evidence, life)
    for one, other in itertools.combinations(evidence.lives, 2):
        yield from _disordered(evidence, one, other)
    for sender, receiver in itertools.permutations(evidence.lives, 2):
        yield from _lost(evidence, sender, receiver)


def _repeated(evidence: Evidence, life: Life) -> Iterator[Finding]:
    last: dict[str, int] = {}
    for time, sender, number in life.deliveries:
        if number <= last.get(sender, -1):
            text = f"node{life.node} received message {number} of {sender} after message {last[sender]}"
            yield evidence.finding("message-order", Kind.DAMAGE, time, text)
            return
        last[sender] = number


def _disordered(evidence: Evidence, one: Life, other: Life) -> Iterator[Finding]:
    positions = {(sender, number): position for position, (_, sender, number) in enumerate(other.deliveries)}
    furthest = -1
    for time, sender, number in one.deliveries:
        position = positions.get((sender, number), furthest)
        if position < furthest:
            text = f"node{one.node} and node{other.node} received message {number} of {sender} in different orders"
            yield evidence.finding("message-order", Kind.DAMAGE, time, text)
            return
        furthest = position


def _stretches(life: Life, peer: int) -> dict[tuple[str, int], int]:
    """For each message that arrived while `peer` was in the group: how often `peer` had left before."""
    stretches: dict[tuple[str, int], int] = {}
    departures = 0
    ends = [view.position for view in life.groups[1:]] + [len(life.deliveries)]
    for view, end in zip(life.groups, ends, strict=False):
        if peer in view.members:
            stretches.update(
                {(sender, number): departures for _, sender, number in life.deliveries[view.position : end]}
            )
        else:
            departures += 1
    return stretches


def _lost(evidence: Evidence, sender: Life, receiver: Life) -> Iterator[Finding]:
    """A message is acknowledged when its sender receives it. Whoever stayed in the group with the sender must receive it too.

    The proof that both stayed is a later message of the sender that both received, with no departure in between on either side.
    """
    at_sender, at_receiver = _stretches(sender, receiver.node), _stretches(receiver, sender.node)
    previous: tuple[int, int] | None = None
    missing: list[int] = []
    for time, name, number in sender.deliveries:
        key = (name, number)
        if name != sender.name or key not in at_sender:
            continue
        if key not in at_receiver:
            missing.append(number)
            continue
        if missing and previous == (at_sender[key], at_receiver[key]):
            text = f"node{receiver.node} never received message {missing[0]} of {name}, although neither node left the group"
            # CPG does not report a ring that breaks again before it is synchronised, so stock daemons can part unnoticed.
            yield evidence.finding(
                "message-lost", Kind.DOUBT if evidence.is_in_doubt(time) else Kind.DAMAGE, time, text
            )
            return
        previous, missing = (at_sender[key], at_receiver[key]), []
