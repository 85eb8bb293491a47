"""Waits until a cluster has reacted to a step, and records what the daemons' tools and `ringbridge status` say."""

import re
import time
from dataclasses import asdict

from lab.campaign.cluster import MixedCluster, Stack
from lab.campaign.procedure import Procedure
from lab.cluster.cluster import Cluster
from lab.cluster.node import Excuse, Node, document
from lab.cluster.waiting import wait_until
from lab.judge.alarms import PERSISTENT, TRANSIENT

STATUS_DELAY = 1.3
"""The relay renews its status once a second."""
RECOVERY = 40
TOOL_TIMEOUT = 6
NO_ANSWER = 2
"""The exit status of `ringbridge status` without a relay."""


def settle(cluster: MixedCluster, procedure: Procedure) -> None:
    """Waits for more than a token timeout, which it takes a failure to show, and then until every ring delivers messages again."""
    shown = time.time() + max(1.2 * cluster.token + 0.3, 1 + STATUS_DELAY)

    def is_calm(node: Node) -> bool:
        view = node.view
        return time.time() > view.changed + STATUS_DELAY and (
            not view.members or view.delivered > max(shown, view.changed)
        )

    def are_calm() -> bool:
        return time.time() > shown and all(is_calm(node) for node in cluster.nodes.values())

    if wait_until(are_calm, 1.2 * cluster.token + cluster.recovery_time) and cluster.shape.pacemaker:
        procedure.await_pacemaker()
        wait_until(are_calm, cluster.recovery_time)
    if any(node.excuse is Excuse.UNTIL_RECOVERY for node in cluster.nodes.values()):
        procedure.await_returns()
        wait_until(are_calm, cluster.recovery_time)
    cluster.await_boots()


def observe(cluster: Cluster, event: str = "checkpoint") -> None:
    """Records what every running host says."""
    with_status = isinstance(cluster, MixedCluster) and cluster.stack is Stack.RINGBRIDGE and event == "checkpoint"
    cluster.record_rows()
    cluster.journal.record(
        event,
        nodes={node.number: _ask(cluster, node, with_status) for node in cluster.nodes.values() if node.host.is_on},
    )


def observe_recovery(cluster: MixedCluster) -> None:
    """Gives a broken ring time to form again: a stock stack that stumbles and recovers is no excuse for a ring that stays broken."""
    healthy = {node.number for node in cluster.healthy}

    def is_whole(node: Node) -> bool:
        view = node.view
        return view.members >= healthy and view.delivered > max(time.time() - 1, view.changed + 2 * cluster.token)

    wait_until(lambda: all(map(is_whole, cluster.healthy)), RECOVERY + cluster.recovery_time)
    observe(cluster, "recovery")


def observe_absence(cluster: MixedCluster, away: Node) -> None:
    """Records whether the cluster has quorum without a node that has just stopped. A quorum device needs a moment to vote."""
    answers: dict[int, str] = {}

    def has_quorum() -> bool:
        answers.update({node.number: _quorum(node) for node in cluster.nodes.values() if node.runs("corosync")})
        return any(
            re.search(r"Quorate: *Yes", text) and not re.search(rf"(?m)^ +{away.number} +\d", text)
            for text in answers.values()
        )

    wait_until(has_quorum, cluster.recovery_time, period=0.5)
    cluster.journal.record("absence", node=away.number, quorum=answers)


def _ask(cluster: Cluster, node: Node, with_status: bool) -> dict[str, object]:
    """The daemons are asked before and after each call of `status`, so that the judge can tell whether the truth changed in between."""
    seen = _reading(node)
    calls: list[dict[str, object]] = []
    without_relay = not node.has_ringbridge
    while with_status and node.host.is_on:
        output = node.run_status(cluster=without_relay)
        kinds = document(output).get("problemKinds", [])
        after = _reading(node, with_controller="pacemaker-busy" in kinds)
        if node.host.is_on:
            calls.append({**asdict(output), "cluster": without_relay, "after": after})
        if output.code == NO_ANSWER and not without_relay:
            without_relay = True
        elif (
            TRANSIENT.intersection(kinds)
            and sum(call["code"] == 1 for call in calls) < PERSISTENT
            and _is_whole(cluster)
        ):
            time.sleep(STATUS_DELAY)
        else:
            break
    return {**seen, "calls": calls}


def _is_whole(cluster: Cluster) -> bool:
    return all(node.view.members == cluster.nodes.keys() for node in cluster.nodes.values())


def _command(arguments: list[str]) -> list[str]:
    """A stopped guard starts its stand-in through /proc/self/exe, which does not name the program."""
    return ["ringbridge", *arguments[1:]] if arguments[:2] == ["/proc/self/exe", "guard"] else arguments


def _reading(node: Node, with_controller: bool = False) -> dict[str, object]:
    """What the daemons' own tools say. `with_controller` adds the state of the DC's controller."""
    seen: dict[str, object] = {
        "asked": time.time(),
        "processes": [_command(process.arguments) for process in node.host.processes()],
    }
    seen["quorum"] = _quorum(node)
    if node.runs("pacemaker"):
        seen["crm_mon"] = report = node.crm_mon()
        if with_controller and (dc := re.search(r'<current_dc [^>]*\bname="(\w+)"', report)):
            seen["crmadmin"] = node.host.run("crmadmin", "--status", dc[1], timeout=TOOL_TIMEOUT).text
    return {**seen, "answered": time.time()}


def _quorum(node: Node) -> str:
    return node.host.run("corosync-quorumtool", "-s", "-i", timeout=TOOL_TIMEOUT).text
