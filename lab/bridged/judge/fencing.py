"""A node is fenced if, and only if, it has failed."""

from collections.abc import Iterator

from lab.bridged.judge.evidence import Check, Evidence, Finding

LIMIT = 60
LIMIT_IN_TOKENS = 7
"""Fencing may take that many seconds, plus that many token timeouts: to declare a death, and for the bridge's delay."""


def fenced_at(evidence: Evidence, node: int, failed: float) -> float:
    """When a failed node's power was cut, or the administrator confirmed that."""
    return evidence.next_time(failed, "fence", "confirmed", node=node)


def reaches_failed_nodes(evidence: Evidence) -> Iterator[Finding]:
    """A failed node is fenced in time, and before it returns."""
    for failure in evidence.events("failed"):
        node = failure["node"]
        limit = round(LIMIT + LIMIT_IN_TOKENS * evidence.events("token")[0]["seconds"])
        deadline = min(failure["time"] + limit, evidence.next_time(failure["time"], "wanted", node=node, value=True))
        if fenced_at(evidence, node, failure["time"]) > deadline:
            yield Finding(failure["time"], Check.NOT_FENCED, f"node{node} failed, and was not fenced within {limit} s")


def spares_healthy_nodes(evidence: Evidence) -> Iterator[Finding]:
    """A fault excuses only its own node, until that starts again. No fault of the bridge excuses any."""
    failed = set()
    for event in evidence.events("failed", "fault", "wanted", "fence"):
        match event:
            case {"event": "fault", "nodes": nodes}:
                failed.update(nodes)
            case {"event": "failed", "node": node}:
                failed.add(node)
            case {"event": "wanted", "node": node, "value": True}:
                failed.discard(node)
            case {"event": "fence", "node": node} if node not in failed:
                yield Finding(event["time"], Check.HEALTHY_NODE_FENCED, f"host {event['by']} fenced node{node}")


def fences_once(evidence: Evidence) -> Iterator[Finding]:
    """A node is not fenced again before it has been started."""
    fenced = set()
    for event in evidence.events("wanted", "fence"):
        match event:
            case {"event": "wanted", "node": node, "value": True}:
                fenced.discard(node)
            case {"event": "fence", "node": node}:
                if node in fenced:
                    yield Finding(event["time"], Check.FENCED_TWICE, f"host {event['by']} fenced node{node} again")
                fenced.add(node)


def hides_the_password(evidence: Evidence) -> Iterator[Finding]:
    """The fence device's password is neither in the bridge's log nor in its status."""
    for plan in evidence.events("plan"):
        for place, text in (("log", evidence.bridge_log), ("status", str(evidence.events("status", "standby-status")))):
            if plan["password"] in text:
                yield Finding(plan["time"], Check.PASSWORD_SHOWN, f"the bridge's {place} contains the password")
