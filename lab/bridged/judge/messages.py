"""Messages arrive intact, in order and at most once, and a client that misses some sees their sender leave."""

import math
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import permutations

from lab.bridged.judge.evidence import FRESH, Check, Event, Evidence, Finding

LOG_DELAY = 1
"""By how many seconds a client's line may follow the message that it has sent."""
SHORT_CUT = 2.7
"""In seconds: the 2.5 that a proxy must survive, and what the laboratory needs to end a cut."""

SendTimes = dict[tuple[str, int], float]


@dataclass
class _Stream:
    """What one connection has seen of one sender."""

    life: str
    number: int


def _send_times(evidence: Evidence) -> SendTimes:
    times = {}
    for lines in evidence.traffic.values():
        life = ""
        for line in lines:
            if line.kind == "connected":
                life = line.words[0]
            elif line.kind == "sent":
                times[life, int(line.words[0])] = line.time
    return times


def arrive_in_order(evidence: Evidence) -> Iterator[Finding]:
    """Compares each delivery with the previous one from the same sender."""
    sent = _send_times(evidence)
    for receiver in evidence.traffic:
        yield from _check_receiver(evidence, receiver, sent)


def _check_receiver(evidence: Evidence, receiver: int, sent: SendTimes) -> Iterator[Finding]:
    streams: dict[str, _Stream] = {}
    # The messages that a sender sent before this time may be missing.
    owed_since: dict[str, float] = {}
    connected = -math.inf
    awaits_own_join = False
    for time, kind, (sender, *rest) in evidence.traffic[receiver]:
        if kind == "connected":
            streams = {}
            owed_since = {}
            connected = time + LOG_DELAY
            awaits_own_join = True
        elif kind == "joined" and sender == str(receiver) and awaits_own_join and not streams:
            # cpg_join returns at once, but a ring that is still forming delivers nothing before the join itself.
            connected = time + LOG_DELAY
            awaits_own_join = False
        elif kind == "left":
            owed_since[sender] = math.inf
        elif kind == "joined":
            owed_since[sender] = min(owed_since.get(sender, math.inf), time + LOG_DELAY)
        elif kind == "damaged" or (kind == "message" and not rest[0].startswith(f"{sender}.")):
            yield Finding(time, Check.WRONG_DELIVERY, f"node{receiver} got a message that node{sender} did not send")
        elif kind == "message":
            latest = _Stream(rest[0], int(rest[1]))
            if problem := _compare(streams.get(sender), latest, sent, owed_since.get(sender, connected)):
                yield Finding(time, problem[0], f"node{receiver} {problem[1]} of node{sender}")
            streams[sender] = latest
            owed_since[sender] = -math.inf


def _compare(previous: _Stream | None, latest: _Stream, sent: SendTimes, owed_since: float) -> tuple[Check, str] | None:
    # The names of one node's lives sort by time.
    if previous and (latest.life, latest.number) <= (previous.life, previous.number):
        return Check.WRONG_DELIVERY, f"got message {latest.number} after {previous.number}"
    first = previous.number + 1 if previous and latest.life == previous.life else 0
    missed = sum(sent.get((latest.life, number), 0) > owed_since for number in range(first, latest.number))
    return (Check.SILENT_LOSS, f"missed, without notice, {missed} messages") if missed else None


def gap_ends(evidence: Evidence) -> Iterator[float]:
    """The times of the deliveries that followed missing ones, whether those were announced or not."""
    for lines in evidence.traffic.values():
        numbers: dict[str, int] = {}
        for line in lines:
            if line.kind == "message":
                _, life, number = line.words
                if int(number) > numbers.get(life, math.inf) + 1:
                    yield line.time
                numbers[life] = int(number)


def flow_at_checkpoints(evidence: Evidence) -> Iterator[Finding]:
    """Each healthy node receives from all others, so a stream cannot hide a loss by ending."""
    for checkpoint in evidence.events("checkpoint"):
        now = checkpoint["time"]
        for sender, receiver in permutations(checkpoint["nodes"], 2):
            if not evidence.has_delivery(sender, receiver, now - FRESH, now):
                yield Finding(now, Check.NO_TRAFFIC, f"node{receiver} receives nothing from node{sender}")


def short_cuts(evidence: Evidence) -> list[Event]:
    """The cuts that no client should notice."""
    return [cut for cut in evidence.events("cut") if cut["time"] - cut["began"] <= SHORT_CUT]


def outlast_short_cuts(evidence: Evidence) -> Iterator[Finding]:
    """No client sees a node leave."""
    yield from _departures(evidence, short_cuts(evidence))


def outlast_calm_times(evidence: Evidence) -> Iterator[Finding]:
    """No client sees a node leave while the cluster's timers tolerate all that happens."""
    yield from _departures(evidence, evidence.events("calm"))


def _departures(evidence: Evidence, spans: list[Event]) -> Iterator[Finding]:
    for span in spans:
        end = evidence.next_time(span["time"], "checkpoint")
        for receiver, lines in evidence.traffic.items():
            for line in lines:
                if line.kind == "left" and span["began"] < line.time < end:
                    yield Finding(line.time, Check.PROXY_EXPELLED, f"node{receiver} saw node{line.words[0]} leave")
