"""Judges a run from its files alone. It shares no code with the product, and believes nothing that the driver says."""

import re
from collections.abc import Iterator
from itertools import combinations, pairwise, zip_longest
from math import inf
from xml.etree import ElementTree

from lab.driver.site import WORKSTATION
from lab.migration.evidence import Event, Evidence, Instance

TEMPORARY_IN_CIB = (
    "configuration/nodes/node[@type='remote']",
    "configuration/nodes//nvpair[@name='standby'][@value='on']",
    "configuration/constraints/rsc_location[@score='-INFINITY']",
    "configuration//nvpair[@name='target-role'][@value='Stopped']",
    "configuration//nvpair[@name='stonith-enabled'][@value='false']",
)
ONLY_FOR_THE_BRIDGE = ("knet_mtu",)
"""Settings of corosync.conf."""
SILENCE = 5
"""For how many seconds a running instance may be silent on a busy machine."""


def _completion(evidence: Evidence) -> Iterator[str]:
    if not (evidence.events("finished") and evidence.events("checkpoint")):
        yield "stuck: " + next((event["text"] for event in evidence.events("stuck")), "the journal is incomplete")


def _data(evidence: Evidence) -> Iterator[str]:
    for name in set(evidence.events("case")[0]["services"]) - evidence.ledgers.keys():
        yield f"service-down: {name} has no log"
    for name, ledger in evidence.ledgers.items():
        for earlier, later in pairwise(ledger.instances):
            if earlier.last > later.first:
                yield f"service-twice: {name} ran on node{earlier.node} and node{later.node} at {later.first}"
        if lost := ledger.acknowledged.keys() - ledger.blocks.values():
            yield f"lost-write: {name} has lost {len(lost)} acknowledged writes"


def _ownership(evidence: Evidence) -> Iterator[str]:
    for name, ledger in evidence.ledgers.items():
        for start in (each.first for each in ledger.instances if evidence.is_upgraded(each.node, each.first)):
            yield from two_owners(evidence, name, start)


def two_owners(evidence: Evidence, name: str, start: float) -> Iterator[str]:
    """The findings about a start of a service by Pacemaker."""
    for node, file in evidence.latest("cluster-conf", start).items():
        is_gone = evidence.is_upgraded(node, start) or node in evidence.latest("confirmed", start)
        if not is_gone and ElementTree.fromstring(file["text"]).findall(f"rm/service[@name='{name}']"):
            yield f"two-owners: Pacemaker started {name} at {start}, while node{node}'s cluster.conf had it"


def _checkpoints(evidence: Evidence) -> Iterator[str]:
    for point in evidence.events("checkpoint"):
        time = point["time"]
        for name, ledger in evidence.ledgers.items():
            started = [instance for instance in ledger.instances if instance.first <= time]
            crossings = sum(instance.first <= time for instance in evidence.crossings(ledger))
            # The journal rounds to milliseconds.
            if not any(point["since"] <= moment <= time + 0.001 for moment in ledger.acknowledged.values()):
                yield f"service-down: {name} did not answer at {time}"
            elif evidence.is_upgraded(started[-1].node, time) != point["upgraded"]:
                yield f"wrong-side: {name} ran on node{started[-1].node} at {time}"
            elif crossings != point["crossings"]:
                yield f"moved-again: {name} had changed sides {crossings} times at {time}"


def _stops(evidence: Evidence) -> Iterator[tuple[str, Instance]]:
    """The instances that ended before the run did, without a planned move or the end of their node."""
    end = evidence.journal[-1]["time"]
    end = min((event["time"] for kind in ("finished", "stuck") for event in evidence.events(kind)), default=end)
    for name, ledger in evidence.ledgers.items():
        for instance, successor in zip_longest(ledger.instances, ledger.instances[1:]):
            has_stopped = successor is not None or instance.last + SILENCE < end
            has_died = evidence.happens("crash", instance.node, instance.first, instance.last + SILENCE)
            if has_stopped and not (has_died or (successor and _is_planned(evidence, instance, successor))):
                yield name, instance


def _is_planned(evidence: Evidence, instance: Instance, successor: Instance) -> bool:
    """A handover, the failover test, the reboot of its node, or a move away from the node that is erased next."""
    for begin, end in zip(evidence.events("tour"), evidence.events("toured"), strict=False):
        if begin["time"] <= successor.first <= end["time"]:
            return True
    if evidence.is_upgraded(instance.node, instance.first) != evidence.is_upgraded(successor.node, successor.first):
        return True
    if evidence.happens("reboot", instance.node, instance.first, successor.first):
        return True
    erased = [event["node"] for event in evidence.events("erase") if event["time"] > successor.first]
    return successor.node != instance.node and erased[:1] == [instance.node]


def _is_during_fault(evidence: Evidence, instance: Instance) -> bool:
    """Whether it ended while a case kept the driver from completing a step, or took the quorum away."""
    repairs = [event["time"] for event in evidence.events("repaired")]
    return any(
        fault["time"] - SILENCE <= instance.last <= min((each for each in repairs if each > fault["time"]), default=inf)
        for fault in evidence.events("fault")
    )


def _availability(evidence: Evidence) -> Iterator[str]:
    for name, instance in _stops(evidence):
        if not _is_during_fault(evidence, instance):
            yield f"unplanned-stop: {name} stopped on node{instance.node} at {instance.last}"
    # The only node of a cluster takes its services with it.
    has_peers = len({event["node"] for event in evidence.events("boot")} - {WORKSTATION}) > 1
    for event in evidence.events("erase") if has_peers else []:
        for name, ledger in evidence.ledgers.items():
            if not any(each.first <= event["time"] <= each.last for each in ledger.instances):
                yield f"erased-while-down: node{event['node']} was erased at {event['time']}, while {name} was down"


def _failover_test(evidence: Evidence) -> Iterator[str]:
    for begin, end in zip(evidence.events("tour"), evidence.events("toured"), strict=False):
        returns = evidence.events("returned")
        for name, ledger in evidence.ledgers.items():
            visited = {each.node for each in ledger.instances if each.first >= begin["time"]}
            if missed := set(end["nodes"]) - visited:
                yield f"not-toured: {name} did not start on the nodes {sorted(missed)}"
            times = [event["time"] for event in (begin, *returns)]
            places = [[each.node for each in ledger.instances if each.first <= time][-1] for time in times]
            if len(set(places)) > 1:
                yield f"not-returned: between the runs of the test, {name} was on the nodes {places}"
        for event in returns:
            if "<constraints" not in event["constraints"] or "ringbridge-" in event["constraints"]:
                yield f"leftover: the constraints at {event['time']} were {event['constraints']!r}"


def _versions(evidence: Evidence) -> Iterator[str]:
    for event in evidence.events("versions"):
        versions = {version for holders in event["nodes"].values() for version in holders.values()}
        if len(versions) > 1 or "" in versions:
            yield f"versions-differ: at {event['time']}, the nodes had {event['nodes']}"


def _fencing(evidence: Evidence) -> Iterator[str]:
    for event in evidence.events("fence"):
        if event["node"] not in evidence.latest("crash", event["time"]):
            yield f"healthy-node-fenced: node{event['by']} fenced node{event['node']} at {event['time']}"
    for path, text in evidence.printed.items():
        if evidence.events("case")[0]["password"] in text:
            yield f"password-shown: {path}"


def _has_two_quorums(evidence: Evidence, sample: Event) -> bool:
    """Whether two nodes have quorum without a common member, or each side has it without the proxies."""
    counts = sample["nodes"]
    quorate = [set(count["votes"]) for count in counts.values() if sum(count["votes"].values()) >= count["needed"]]
    is_split = any(one.isdisjoint(other) for one, other in combinations(quorate, 2))
    return is_split or len(_independent_sides(evidence, sample)) > 1


def _independent_sides(evidence: Evidence, sample: Event) -> set[bool]:
    """Those that have quorum with their own nodes' votes. True is the new side."""

    def side(node: str) -> bool:
        return evidence.is_upgraded(int(node), sample["time"])

    return {
        side(node)
        for node, count in sample["nodes"].items()
        if sum(votes for member, votes in count["votes"].items() if side(member) == side(node)) >= count["needed"]
    }


def _quorum(evidence: Evidence) -> Iterator[str]:
    samples = evidence.events("votes")
    for sample in [each for each in samples if _has_two_quorums(evidence, each)][:1]:
        yield f"two-quorums: at {sample['time']}, the nodes counted {sample['nodes']}"
    for fault in evidence.events("bridge-fault"):
        time = fault["time"]
        latest = [each for each in samples if each["time"] <= time][-1]
        for name, ledger in evidence.ledgers.items():
            owner = [each.node for each in ledger.instances if each.first <= time][-1]
            if evidence.is_upgraded(owner, time) not in _independent_sides(evidence, latest):
                yield f"needs-bridge: at {fault['phase']}, the side of {name} had no majority of its own"
    inventories = evidence.events("inventory") if samples else []
    for time in (event["time"] for event in inventories if event["node"] == inventories[0]["node"]):
        original = ElementTree.fromstring(evidence.events("cluster-conf")[0]["text"]).iter("clusternode")
        votes = {each.attrib["nodeid"]: int(each.get("votes", 1)) for each in original}
        last = [each for each in samples if each["time"] <= time][-1]["nodes"]
        if last != {node: {"needed": sum(votes.values()) // 2 + 1, "votes": votes} for node in votes}:
            yield f"leftover: the nodes count {last}"


def _settings(cluster_conf: str) -> list[str]:
    """Each element with its ancestors, regardless of order, layout and version."""

    def paths(element: ElementTree.Element, parent: str) -> list[str]:
        path = f"{parent}/{element.tag}{sorted(item for item in element.items() if item[0] != 'config_version')}"
        return [path, *(each for child in element for each in paths(child, path))]

    return sorted(paths(ElementTree.fromstring(cluster_conf), ""))


def _leftovers(evidence: Evidence) -> Iterator[str]:
    nodes = {event["node"] for event in evidence.events("inventory")}
    for event in evidence.events("inventory"):
        node = event["node"]
        found = [*event["files"], *(f"{name} is disabled" for name in event["disabled"])]
        if (addresses := re.findall(r"inet ([\d.]+)", event["interface"])) != [event["address"]]:
            found.append(f"the addresses {addresses}")
        if evidence.is_upgraded(node, event["time"]):
            cib = ElementTree.fromstring(event["cib"] or "<cib/>")
            found += [path for path in TEMPORARY_IN_CIB if cib.findall(path)]
            found += [key for key in ONLY_FOR_THE_BRIDGE if re.search(rf"^\s*{key}:", event["corosync_conf"], re.M)]
            found += event["units"]
            if len(cib.findall("status/node_state[@join='member']")) != len(nodes):
                found.append("its Pacemaker lacks a node")
        else:
            files = [file["text"] for file in evidence.events("cluster-conf") if file["node"] == node]
            if _settings(files[0]) != _settings(evidence.latest("cluster-conf", event["time"])[node]["text"]):
                found.append("cluster.conf differs from the original")
        yield from (f"leftover: node{node}: {text}" for text in found)


def general_findings(evidence: Evidence) -> list[str]:
    """Those that do not depend on the kind of the services."""
    return [finding for rule in (_completion, _versions, _fencing, _leftovers) for finding in rule(evidence)]


def findings(evidence: Evidence) -> list[str]:
    """A run passes if it has none. Each begins with its kind."""
    rules = (_data, _ownership, _checkpoints, _availability, _failover_test, _quorum)
    return [*general_findings(evidence), *(finding for rule in rules for finding in rule(evidence))]


def damage(found: list[str]) -> int:
    """The number of findings that no load excuses."""
    return sum(
        finding.startswith(("lost-", "service-twice", "two-", "wrong-side", "kernel-crash")) for finding in found
    )


def totals(evidence: Evidence) -> dict[str, float]:
    """The acknowledged writes, the longest pause in a handover, and the faults of the bridge."""
    ledgers = evidence.ledgers.values()
    pauses = [ledger.pause(instance) or 0 for ledger in ledgers for instance in evidence.crossings(ledger)]
    return {
        "writes": sum(len(ledger.acknowledged) for ledger in ledgers),
        "longest_pause": max(pauses, default=0),
        "bridge_faults": len(evidence.events("bridge-fault")),
    }


def figures(evidence: Evidence) -> str:
    """How much was checked, and the clients' pauses, which depend on the machine's load and fail no run."""
    writes = totals(evidence)["writes"]
    kills = sum(event["outcome"] == "killed" for event in evidence.events("driver"))
    pauses = [
        f"{name} to node{instance.node} {pause:.1f} s"
        for name, ledger in evidence.ledgers.items()
        for instance in evidence.crossings(ledger)
        if (pause := ledger.pause(instance)) is not None
    ]
    excused = sum(_is_during_fault(evidence, instance) for _, instance in _stops(evidence))
    counts = f"{writes} acknowledged writes, {kills} kills of the driver, {excused} stops excused by a fault"
    if faults := evidence.events("bridge-fault"):
        counts += f", {len(faults)} faults of the bridge, {len(evidence.events('votes'))} counts of the votes"
    return f"{counts}; pauses: {', '.join(pauses) or 'not measured'}"
