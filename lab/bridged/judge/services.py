"""Each service runs once, and on the side that owns it."""

from collections.abc import Iterator
from itertools import combinations

from lab.bridged.judge.evidence import FRESH, Check, Evidence, Finding, Write

FAULTS = {
    *("crash", "crash-unfenced", "crash-active", "crash-bridge"),
    *("isolate", "isolate-active", "cut-bridge", "deafen-bridge"),
}


def _last_writes(writes: list[Write]) -> list[Write]:
    """One for each start of a service, in the order of the starts."""
    last = {(write.started, write.node): write for write in writes}
    return [last[start] for start in sorted(last)]


def run_once(evidence: Evidence) -> Iterator[Finding]:
    """No instance writes after another has started."""
    for service, writes in evidence.writes.items():
        for one, other in combinations(_last_writes(writes), 2):
            if one.time >= other.started:
                seconds = min(one.time, other.time) - other.started
                text = f"{service} ran on node{one.node} and node{other.node} for {seconds:.1f} s"
                yield Finding(other.started, Check.SERVICE_TWICE, text)


def run_at_checkpoints(evidence: Evidence) -> Iterator[Finding]:
    """A service runs if its side has a healthy node."""
    for checkpoint in evidence.events("checkpoint"):
        now = checkpoint["time"]
        for service, nodes in checkpoint["services"].items():
            writers = {write.node for write in evidence.writes.get(service, []) if now - FRESH < write.time <= now}
            if nodes and writers.isdisjoint(nodes):
                yield Finding(now, Check.SERVICE_DOWN, f"{service} runs on none of the nodes {nodes}")


def stay_on_their_side(evidence: Evidence) -> Iterator[Finding]:
    """A service starts on an upgraded node only after its handover, and on a legacy node only before."""
    for service, writes in evidence.writes.items():
        handover = evidence.next_time(0, "handed-over", service=service)
        for write in _last_writes(writes):
            is_upgraded = evidence.next_time(0, "boot", node=write.node, upgraded=True) < write.started
            if is_upgraded != (handover < write.started):
                text = f"{service} started on node{write.node}, while the other side owned it"
                yield Finding(write.started, Check.WRONG_SIDE, text)


def outlast_upgrades(evidence: Evidence) -> Iterator[Finding]:
    """The upgrade of a node stops no service on another."""
    for upgrade in evidence.events("upgraded"):
        for service, writes in evidence.writes.items():
            for write in _last_writes(writes)[:-1]:
                if write.node != upgrade["node"] and upgrade["began"] < write.time < upgrade["time"] - FRESH:
                    yield Finding(write.time, Check.SERVICE_INTERRUPTED, f"{service} stopped on node{write.node}")


def outlast_kills(evidence: Evidence) -> Iterator[Finding]:
    """A bridge that its unit restarts costs no quorum, without which a side would stop its services."""
    for kill in (step["time"] for step in evidence.events("step") if step["text"] == "kill-bridge"):
        end = evidence.next_time(kill, "checkpoint")
        for service, writes in evidence.writes.items():
            if any(kill < write.started < end for write in writes):
                yield Finding(kill, Check.SERVICE_INTERRUPTED, f"{service} restarted after a kill of the bridge")


def outlast_faults(evidence: Evidence) -> Iterator[Finding]:
    """Pacemaker keeps the services of a healthy node through a fault of another host, so it must beside a bridge."""
    for step in evidence.events("step"):
        action = step["text"].split()[0]
        end = evidence.next_time(step["time"], "checkpoint")
        failed = {event["node"] for event in evidence.events("failed") if step["time"] <= event["time"] < end}
        for service, writes in evidence.writes.items() if action in FAULTS else ():
            has_moved = evidence.next_time(0, "handed-over", service=service) < step["time"]
            for write in _last_writes(writes)[:-1] if has_moved else ():
                if write.node not in failed and step["time"] < write.time < end:
                    text = f"{service} stopped on the healthy node{write.node}"
                    yield Finding(write.time, Check.SERVICE_INTERRUPTED, text)
