"""The stages in which nodes see a snapshot of the till's disk. The driver may refuse, or go on without that node."""

import json
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor

from lab.cluster.waiting import wait_until
from lab.conversion.simulation import Fault, require
from lab.newcomer import administrator
from lab.newcomer.administrator import Event, expect, upgrade, waiting_node
from lab.newcomer.container import Container
from lab.newcomer.course import has_rejoined
from lab.newcomer.examiner import Examiner
from lab.newcomer.site import RECOVERY_TIME

_IMPATIENTLY = "--timeout 30"
"""A closed gate would otherwise wait for ten minutes."""
_FAILOVER_TEST = "apply --test-failover"


def first_node(examiner: Examiner) -> None:
    node = _install(examiner, "apply")
    expect(_in_turn(examiner, "apply --system-done", [node]), "held", "apply --system-done")
    examiner.check("the first node")


def handover(examiner: Examiner) -> None:
    """It follows the second node, in the same run of the driver."""
    node = _install(examiner, "apply")
    result = _in_turn(examiner, "apply --system-done", [node, examiner.site.nodes["ash"]])
    expect(result, "held", "apply --system-done")
    examiner.check("the handover")


def rollback(examiner: Examiner) -> None:
    site = examiner.site
    result = _in_turn(examiner, "rollback", _idle_nodes(examiner))
    while result["outcome"] == "waiting":
        node = waiting_node(site, result)
        examiner.give_snapshot(node)
        site.restore(node)
        result = _in_turn(examiner, "rollback --system-done", [node])
    expect(result, "rolled-back", "rollback")
    examiner.check("the rollback")


def power_cut(examiner: Examiner) -> None:
    """The last node is the first of the failover domain, so Pacemaker would choose it."""
    command = "apply --past-point-of-no-return"
    node = _install(examiner, command)
    result = upgrade(examiner.site, f"{command} --system-done {_IMPATIENTLY}")
    _judge(examiner, f"{command} --system-done", node, result)
    owner = _owner(examiner)
    examiner.cut_power(owner)
    examiner.check(f"the power cut of {owner.name}")
    require(wait_until(lambda: has_rejoined(owner), RECOVERY_TIME, period=2), f"{owner.name} does not return")
    examiner.give_original(node)
    administrator.complete(examiner.site, f"{command} --system-done", "upgraded")
    examiner.check("the last node")


def failover_test(examiner: Examiner) -> None:
    """Each node gets its snapshot when the service has reached the node before it, after any check at the start."""
    site = examiner.site
    home = _owner(examiner)
    # The test follows the order of the upgrade, and does not repeat a move that has passed.
    second, first = _idle_nodes(examiner)
    for node, predecessor in ((first, home), (second, first), (home, second)):
        with ThreadPoolExecutor() as pool:
            if predecessor is home:
                examiner.give_snapshot(node)
            running = pool.submit(upgrade, site, f"{_FAILOVER_TEST} {_IMPATIENTLY}")
            while not running.done() and not examiner.has_snapshot(node):
                if wait_until(lambda: site.owner() is predecessor, 1, period=0.3):  # noqa: B023
                    examiner.give_snapshot(node)
        if examiner.has_snapshot(node):
            _judge(examiner, _FAILOVER_TEST, node, running.result())
            examiner.give_original(node)
        else:
            examiner.find(f"{node.name} got no snapshot, because the failover test did not visit {predecessor.name}")
    administrator.complete(site, _FAILOVER_TEST, "upgraded")
    examiner.check("the failover test")


def _install(examiner: Examiner, command: str) -> Container:
    """Runs the command until it waits for a node, which boots its new system with a snapshot."""
    site = examiner.site
    expect(result := upgrade(site, command), "waiting", command)
    node = waiting_node(site, result)
    examiner.give_snapshot(node)
    site.reinstall(node)
    administrator.prepare(site, node.name)
    return node


def _in_turn(examiner: Examiner, command: str, nodes: Sequence[Container]) -> Event:
    """Repeats the command while it fails: with a snapshot on each of the nodes, and then with none."""
    for node in nodes:
        if not examiner.has_snapshot(node):
            examiner.give_snapshot(node)
        result = upgrade(examiner.site, f"{command} {_IMPATIENTLY}")
        _judge(examiner, command, node, result)
        examiner.give_original(node)
        if result["outcome"] != "failed":
            for spared in nodes[nodes.index(node) + 1 :]:
                examiner.say(f"not tried, because the driver has gone on: a snapshot on {spared.name}")
            return result
    return upgrade(examiner.site, command)


def _judge(examiner: Examiner, command: str, node: Container, result: Event) -> None:
    examiner.say(f"`{command}` ends as {result['outcome']}: {result.get('summary')}")
    if result["outcome"] == "failed" and node.name not in json.dumps(result):
        examiner.find(f"`{command}` fails without naming {node.name}, so the snapshot may not have been tried")
    examiner.check(f"`{command}` with a snapshot on {node.name}")


def _owner(examiner: Examiner) -> Container:
    if owner := examiner.site.owner():
        return owner
    raise Fault("no node has the till's address")


def _idle_nodes(examiner: Examiner) -> list[Container]:
    """In the order of the failover domain."""
    owner = _owner(examiner)
    return [node for node in examiner.site.nodes.values() if node is not owner]
