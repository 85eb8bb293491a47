"""Waits until a cluster has reacted to a step, and records what the daemons' tools and `ringbridge status` say."""

import re
import time
from dataclasses import asdict

from lab.campaign.cluster import Cluster, wait_until
from lab.campaign.node import Excuse, Node
from lab.campaign.procedure import Procedure

STATUS_DELAY = 1.3
"""The relay renews its status once a second."""
RECOVERY = 40


def settle(cluster: Cluster, procedure: Procedure) -> None:
    """Waits for more than a token timeout, which it takes a failure to show, and then until every ring delivers messages again."""
    shown = time.time() + max(1.2 * cluster.token + 0.3, 1 + STATUS_DELAY)

    def is_calm(node: Node) -> bool:
        view = node.view
        return time.time() > view.changed + STATUS_DELAY and (not view.members or view.delivered > max(shown, view.changed))

    def are_calm() -> bool:
        return time.time() > shown and all(is_calm(node) for node in cluster.nodes.values())

    if wait_until(are_calm, 1.2 * cluster.token + cluster.recovery_time) and cluster.shape.pacemaker:
        procedure.await_pacemaker()
        wait_until(are_calm, cluster.recovery_time)
    if any(node.excuse is Excuse.UNTIL_RECOVERY for node in cluster.nodes.values()):
        procedure.await_returns()
        wait_until(are_calm, cluster.recovery_time)


def observe(cluster: Cluster, event: str = "checkpoint") -> None:
    """Records what every running host says."""
    cluster.journal.record(event, nodes={node.number: _ask(node) for node in cluster.nodes.values() if node.host.is_on})


def observe_recovery(cluster: Cluster) -> None:
    """Gives a broken ring time to form again: a stock stack that stumbles and recovers is no excuse for a ring that stays broken."""
    healthy = {node.number for node in cluster.healthy}

    def is_whole(node: Node) -> bool:
        view = node.view
        return view.members >= healthy and view.delivered > max(time.time() - 1, view.changed + 2 * cluster.token)

    wait_until(lambda: all(map(is_whole, cluster.healthy)), RECOVERY + cluster.recovery_time)
    observe(cluster, "recovery")


def observe_absence(cluster: Cluster, away: Node) -> None:
    """Records whether the cluster has quorum without a node that has just stopped. A quorum device needs a moment to vote."""
    answers: dict[int, str] = {}

    def has_quorum() -> bool:
        answers.update({node.number: _quorum(node) for node in cluster.nodes.values() if node.runs("corosync")})
        return any(re.search(r"Quorate: *Yes", text) and not re.search(rf"(?m)^ +{away.number} +\d", text) for text in answers.values())

    wait_until(has_quorum, cluster.recovery_time, period=0.5)
    cluster.journal.record("absence", node=away.number, quorum=answers)


def _ask(node: Node) -> dict[str, object]:
    """corosync is asked before and after `status`, so that the judge can tell whether the truth changed in between."""
    seen: dict[str, object] = {"asked": time.time(), "processes": [process.arguments for process in node.host.processes()]}
    seen["quorum"] = _quorum(node)
    if node.has_ringbridge and not node.has_release:
        seen["status"] = asdict(node.host.run("ringbridge", "status", "--json"))
        seen["answered"] = time.time()
        seen["quorum_after"] = _quorum(node)
    if node.runs("pacemaker"):
        seen["crm_mon"] = node.host.run("crm_mon", "--output-as=xml").text
    return seen


def _quorum(node: Node) -> str:
    return node.host.run("corosync-quorumtool", "-s", "-i", timeout=2).text
