"""Checks that no healthy node is fenced, none runs on without a relay or writes after fencing, and the service never runs twice."""

from collections.abc import Iterator

from lab.judge.evidence import Evidence, Finding, Kind


def check(evidence: Evidence) -> Iterator[Finding]:
    """All violations."""
    for event in evidence.events("fence"):
        # The laboratory marks the node as impaired when it cuts the power.
        node, before = event["node"], event["time"] - 0.001
        if evidence.is_healthy(node, before) and evidence.latest("managed", before, node).get("value"):
            yield evidence.finding(
                "healthy-node-fenced", Kind.HARM, event["time"], f"node{event['by']} fenced node{node}", [node]
            )
    for event in evidence.events("relay-lost"):
        yield from _outlived(evidence, event["node"], event["time"])
    for fenced, _, target in evidence.fence_log:
        for time, node, started in evidence.records:
            if node == target and started < fenced < time:
                text = f"node{node} wrote {time - fenced:.1f} s after it counted as fenced"
                yield evidence.finding("write-after-fencing", Kind.DAMAGE, time, text)
                break
    newest = (0.0, 0)
    for time, node, started in evidence.records:
        if (started, node) < newest and node != newest[1]:
            yield evidence.finding(
                "split-brain",
                Kind.DAMAGE,
                time,
                f"the service wrote on node{node} after it had started on node{newest[1]}",
            )
            break
        newest = max(newest, (started, node))


def _outlived(evidence: Evidence, node: int, since: float) -> Iterator[Finding]:
    """A node whose relay cannot come back must look like a crash: its corosync has ended before any ring forms without the others."""
    for life in [life for life in evidence.lives if life.node == node and life.connected < since][-1:]:
        parted = [
            ring.time
            for other in evidence.lives
            for ring in other.rings
            if ring.time > since and (ring.members == {node} or node not in ring.members)
        ]
        if parted and (life.disconnected or float("inf")) > min(parted):
            text = f"corosync still ran on node{node}, which has no relay, when the ring parted"
            yield evidence.finding("cut-off-node-runs", Kind.HARM, min(parted), text, [node])
