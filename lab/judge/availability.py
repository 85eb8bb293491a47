"""Checks that healthy nodes stay in one ring, that the ring delivers messages, and that Pacemaker keeps the service running."""

import itertools
from collections.abc import Iterator, Set
from dataclasses import replace

from lab.judge.evidence import Event, Evidence, Finding, Kind, Life
from lab.judge.tools import parse_pacemaker, parse_quorum


def check(evidence: Evidence) -> Iterator[Finding]:
    """All violations."""
    for event in evidence.events("refused"):
        yield evidence.finding("configuration-refused", Kind.CLAIM, event["time"], event["text"])
    yield from _departures(evidence)
    for checkpoint in evidence.events("checkpoint"):
        yield from _membership(evidence, checkpoint["time"], _healthy(evidence, checkpoint))
        yield from _service(evidence, checkpoint["time"], _healthy(evidence, checkpoint))
    for checkpoint in evidence.events("recovery"):
        for finding in _membership(evidence, checkpoint["time"], _healthy(evidence, checkpoint)):
            yield replace(finding, check="no-recovery", kind=Kind.DOUBT)


def _healthy(evidence: Evidence, checkpoint: Event) -> dict[int, Event]:
    return {
        int(node): seen
        for node, seen in checkpoint["nodes"].items()
        if evidence.is_healthy(int(node), checkpoint["time"])
    }


def _departures(evidence: Evidence) -> Iterator[Finding]:
    end = min((event["time"] for event in evidence.events("end")), default=float("inf"))
    for life in evidence.lives:
        if life.disconnected and life.disconnected < end and evidence.is_healthy(life.node, life.disconnected):
            text = f"corosync ended on node{life.node}"
            yield evidence.finding("healthy-node-lost", Kind.HARM, life.disconnected, text, [life.node])
        for before, after in itertools.pairwise(life.rings):
            healthy = {node for node in before.members if evidence.is_healthy(node, after.time)}
            if after.time >= end or not evidence.is_healthy(life.node, after.time):
                continue
            for node in sorted(healthy - after.members):
                text = f"node{life.node} lost node{node}"
                cut_off = _smaller_side(healthy, after.members)
                seconds = _absence(evidence, life, node, after.time)
                yield evidence.finding("healthy-node-lost", Kind.HARM, after.time, text, cut_off, seconds)


def _smaller_side(healthy: Set[int], ring: Set[int]) -> list[int]:
    """The nodes that a partition has cut off. Each side misses the other, but both name the same nodes here."""
    return min(sorted(healthy & ring), sorted(healthy - ring), key=lambda side: (len(side), side))


def _absence(evidence: Evidence, life: Life, node: int, since: float) -> float:
    """For how long a witness missed a node: until it was back, either of them was fenced, or the step was observed."""
    ends = [ring.time for ring in life.rings if node in ring.members]
    ends += [event["time"] for event in evidence.events("fence") if event["node"] in (node, life.node)]
    ends += [event["time"] for event in evidence.events("step")]
    ends += [seen["asked"] for event in evidence.events("checkpoint") for seen in event["nodes"].values()]
    return min((end for end in ends if end > since), default=since) - since


def silence(evidence: Evidence, node: int, time: float, limit: float | None = None) -> float | None:
    """For how long a node's witness had received nothing, if that is more than `limit`, or than a ring needs to recover from a failure."""
    booted = evidence.latest("boot", time, node).get("time", 0)
    lives = [life for life in evidence.lives if life.node == node and booted < life.connected <= time][-1:]
    if not lives or (lives[0].disconnected or time) < time:
        return None
    seconds = time - max((sign for sign in _signs(lives) if sign <= time), default=time)
    return seconds if seconds > (limit or 3 * evidence.token(time) + 2) else None


def _signs(lives: list[Life]) -> list[float]:
    """When these witnesses received anything."""
    return [event.time for life in lives for events in (life.deliveries, life.groups) for event in events]


def _rest_of_silence(evidence: Evidence, node: int, time: float) -> float:
    """A stall counts in full, because a control is not observed at the same moment of it."""
    signs = _signs([life for life in evidence.lives if life.node == node])
    end: float = min((sign for sign in signs if sign > time), default=evidence.journal[-1]["time"])
    return end - time


def _membership(evidence: Evidence, time: float, healthy: dict[int, Event]) -> Iterator[Finding]:
    for node, seen in healthy.items():
        quorum = parse_quorum(seen["quorum"])
        if seconds := silence(evidence, node, seen["asked"]):
            yield evidence.finding(
                "ring-stalled",
                Kind.HARM,
                time,
                f"node{node} has received no message for {seconds:.0f} s",
                [node],
                seconds + _rest_of_silence(evidence, node, seen["asked"]),
            )
        elif not quorum:
            yield evidence.finding(
                "healthy-node-lost", Kind.HARM, time, f"corosync does not answer on node{node}", [node]
            )
        elif missing := sorted(healthy.keys() - quorum.members):
            text = f"the ring of node{node} lacks node{missing[0]}"
            cut_off = _smaller_side(healthy.keys(), quorum.members)
            yield evidence.finding("healthy-node-lost", Kind.HARM, time, text, cut_off)
        elif not quorum.is_quorate and _has_majority(evidence.latest("votes", time), quorum.members):
            yield evidence.finding(
                "quorum-lost", Kind.HARM, time, f"node{node} has no quorum with {sorted(quorum.members)}", [node]
            )


def _has_majority(votes: Event, members: frozenset[int]) -> bool:
    """Enough for quorum even without the quorum device's votes, or `two_node`."""
    return bool(
        2 * sum(votes["nodes"][str(member)] for member in members) > sum(votes["nodes"].values()) + votes["device"]
    )


def _service(evidence: Evidence, time: float, healthy: dict[int, Event]) -> Iterator[Finding]:
    """Different Pacemaker versions can stop the service without Ringbridge too, so a control always decides."""
    for node, seen in healthy.items():
        if not evidence.latest("managed", time, node).get("value"):
            continue
        pacemaker = parse_pacemaker(seen.get("crm_mon", ""))
        if not pacemaker or not pacemaker.has_dc or "offline" in pacemaker.nodes.get(f"node{node}", ["offline"]):
            yield evidence.finding(
                "pacemaker-down", Kind.DOUBT, time, f"Pacemaker is not online on node{node}, or has no DC", [node]
            )
        elif pacemaker.has_quorum and not any(
            seen["asked"] - 2 < written <= time for written, _, _ in evidence.records
        ):
            has_service = "writer" in pacemaker.resources
            check, text = (
                ("service-down", "the service does not run")
                if has_service
                else ("cib-lost", "the CIB has no resources")
            )
            yield evidence.finding(check, Kind.DOUBT, time, f"node{node} has quorum and a DC, but {text}")
