"""Compares what Pacemaker did in an undisturbed upgrade with the plan's forecast, and counts the switchovers."""

import math
from collections import Counter
from collections.abc import Iterator
from typing import NamedTuple
from xml.etree import ElementTree

from lab.judge.actions import Action
from lab.judge.evidence import Event, Evidence, Finding, Kind

TASKS = {
    "move": ("stop", "start"),
    "migrate": ("stop", "start"),
    "switchover": ("demote", "promote"),
    "restart": ("stop", "start"),
    "stop": ("stop", None),
    "start": (None, "start"),
    "demote": ("demote", None),
    "promote": (None, "promote"),
}
"""What each kind of move does on its source and on its target."""
OPPOSITE = {"promote": "demote", "demote": "promote"}
ENQUEUE_REPLICA = "ers"
"""With ENSA1 it exits once ASCS has taken its table. No simulation can foresee that restart."""
SINGLE_PRIMARY_RESOURCES = ("pgsqld", "pgsql", "stateful", "hana", "hadr", "group", "ascs", "cache", "mysql", "mariadb")

Deed = tuple[str, str, int]
"""A task, a resource and a node."""


class Phase(NamedTuple):
    """A node's `departure` or `return`, or the `failback`, which has no node."""

    start: float
    name: str
    node: int | None


def check(evidence: Evidence) -> Iterator[Finding]:
    """All violations."""
    commands = evidence.events("command")
    plan, last = commands[0], [command for command in commands if command["words"][0] != "status"][-1]
    is_whole = last["result"].get("outcome") == "finished" and "steps" in plan
    has_detours = any(word in ("rollback", "--restart") for command in commands for word in command["words"])
    if evidence.events("fault") or not is_whole or has_detours or "pacemaker" not in _wishes(evidence)["shape"]:
        return
    actions = [action for action in evidence.actions if plan["time"] < action.time < last["time"]]
    for check, texts in (
        ("wrong-forecast", _differences(evidence, plan["result"].get("forecast") or [], actions)),
        ("extra-switchover", _switchovers(evidence, plan["result"], actions)),
        ("wrong-order", _order(evidence)),
        ("no-failback", _strays(evidence, plan["time"], last["time"])),
    ):
        yield from (evidence.finding(check, Kind.CLAIM, last["time"], text) for text in texts)


def _wishes(evidence: Evidence) -> Event:
    return evidence.events("begin")[0]


def _number(name: str | None) -> int | None:
    return int(name.removeprefix("node")) if name else None


def _phases(evidence: Evidence) -> list[Phase]:
    """A departure ends when the node's stack stops."""
    steps = [step for command in evidence.events("command") for step in command["steps"]]
    phases = [Phase(time, "departure", _number(node)) for time, step, node in steps if step == "begin"]
    for departure in list(phases):
        stops = [time for time, step, node in steps if step == "stop" and _number(node) == departure.node]
        phases.append(Phase(min(time for time in stops if time >= departure.start), "return", departure.node))
    failback = [time for time, step, node in steps if step in ("switchover", "failback") and not node]
    return sorted(phases + [Phase(time, "failback", None) for time in failback[:1]], key=lambda phase: phase.start)


def _differences(evidence: Evidence, forecast: list[Event], actions: list[Action]) -> Iterator[str]:
    phases = _phases(evidence)
    planned = [(phase["phase"], _number(phase.get("node"))) for phase in forecast if phase["phase"] != "failback"]
    if planned != (seen := [(phase.name, phase.node) for phase in phases if phase.node]):
        yield f"the forecast has the phases {planned}, but the run had {seen}"
        return
    if not phases or phases[-1].node:
        phases.append(Phase(math.inf, "failback", None))
    cib = ElementTree.fromstring(evidence.events("inventory")[0]["cib"])
    clones = {item.attrib["id"] for tag in ("clone", "master") for item in cib.iterfind(f".//{tag}//primitive")}
    fence_devices = {item.attrib["id"] for item in cib.iterfind(".//primitive[@class='stonith']")}
    elected: dict[str, str] = {}
    for index, phase in enumerate(phases):
        start = phase.start if index else 0
        end = phases[index + 1].start if phases[index + 1 :] else math.inf
        deeds = [
            action[1:] for action in actions if start <= action.time < end and action.resource not in fence_devices
        ]
        happened = _notable(deeds, phase.node, clones)
        moves = forecast[index]["moves"] if index < len(forecast) else []
        foreseen = _notable(list(_deeds(moves, happened, elected)), phase.node, clones)
        title = f"{phase.name} of node{phase.node}" if phase.node else phase.name
        for surplus, verdict in ((happened - foreseen, "was not foreseen"), (foreseen - happened, "did not happen")):
            for task, resource, node in surplus:
                yield f"{title}: the {task} of {resource} on node{node} {verdict}"


def _deeds(moves: list[Event], happened: Counter[Deed], elected: dict[str, str]) -> Iterator[Deed]:
    """Of several candidates, the one that was elected counts. `elected` remembers it, by resource, for the next move."""
    for move in moves:
        resource, (ending, beginning) = move["resource"], TASKS[move["kind"]]
        source, target = move.get("from"), move.get("to")
        if move["kind"] in ("move", "switchover"):
            source = elected.pop(resource, source)
        for candidate in move.get("candidates") or []:
            if (beginning, resource, _number(candidate)) in happened:
                target = elected[resource] = candidate
        for task, node in ((ending, _number(source)), (beginning, _number(target))):
            if task and node:
                yield task, resource, node


def _notable(deeds: list[Deed], visited: int | None, clones: set[str]) -> Counter[Deed]:
    """Without what only belongs to the visited node: its clone instances, and its connection if it is remote."""
    counts = Counter(deeds)
    for _, resource, node in [deed for deed in counts if deed[0] == "demote"]:
        # A primary that stays on its node has been restarted, with or without a stop.
        if counts["promote", resource, node] and counts["demote", resource, node]:
            counts -= Counter([("demote", resource, node), ("promote", resource, node)])
            counts |= Counter([("stop", resource, node), ("start", resource, node)])
    for _, resource, node in [deed for deed in counts if deed[:2] == ("stop", ENQUEUE_REPLICA)]:
        if counts["start", resource, node]:
            counts -= Counter([("stop", resource, node), ("start", resource, node)])

    def is_own(task: str, resource: str, node: int) -> bool:
        is_switchover = any(other[:2] == (OPPOSITE.get(task), resource) for other in counts)
        return resource == f"node{visited}" or (resource in clones and node == visited and not is_switchover)

    return Counter({deed: count for deed, count in counts.items() if not is_own(*deed)})


def _takeovers(actions: list[Action], resource: str) -> list[int]:
    """The nodes on which a resource became the primary, in their order."""
    task = "start" if resource == "ascs" else "promote"
    return [action.node for action in actions if action[1:3] == (task, resource)]


def _switchovers(evidence: Evidence, plan: Event, actions: list[Action]) -> Iterator[str]:
    """New node ids take a second visit of each node. Then, and if quorum dictates the order, the forecast decides."""
    wishes = _wishes(evidence)
    if "anonymous" in wishes["shape"] or any("quorum rules" in check["finding"] for check in plan.get("checks", [])):
        return
    wanted = 0 if wishes["method"] == "reload" else 1 + bool(wishes.get("failback"))
    for resource in SINGLE_PRIMARY_RESOURCES:
        primaries = _takeovers(evidence.actions, resource)
        count = len(_takeovers(actions, resource))
        # A primary whose node is the first to leave has no upgraded node to go to.
        is_first = [*wishes.get("order", [])][:1] == primaries[:1]
        if primaries and count != wanted + is_first:
            yield f"{resource} switched over {count} times, not {wanted + is_first}"


def _order(evidence: Evidence) -> Iterator[str]:
    wanted = _wishes(evidence).get("order")
    stopped = list(dict.fromkeys(stop["node"] for stop in evidence.events("taken-down")))
    if wanted and stopped != wanted:
        yield f"the nodes left in the order {stopped}, not {wanted}"


def _strays(evidence: Evidence, start: float, end: float) -> Iterator[str]:
    def places(time: float) -> dict[str, int]:
        actions = [action for action in evidence.actions if action.time < time]
        writers = [action.node for action in actions if action[1:3] == ("start", "writer")]
        primaries = {resource: _takeovers(actions, resource) for resource in SINGLE_PRIMARY_RESOURCES}
        return {resource: nodes[-1] for resource, nodes in (primaries | {"writer": writers}).items() if nodes}

    for resource, home in places(start).items() if _wishes(evidence).get("failback") else ():
        if (node := places(end)[resource]) != home:
            yield f"{resource} ended on node{node}, not on node{home}"
