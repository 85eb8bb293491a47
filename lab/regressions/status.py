"""`status` reports what the daemons say, exits with 0 only if its advice is safe, and answers even when they do not."""

import re
import signal
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from lab.cluster.node import Excuse, Node
from lab.regressions.case import Case, Each, Stage, UnmetError

BOOTED = "stop-stack 3; boot-new 3"
WITH_DEVICE = "cluster nodes=2 token=2000 qdevice; upgrade 2"
WITHOUT_MARGIN = "cluster nodes=3 token=2000; upgrade 3; remove-node 2"
"""Leaves two nodes without `two_node`."""


def _members(node: Node) -> set[int]:
    return {entry["id"] for entry in node.status()[1].get("nodes", ()) if entry.get("isMember")}


def _is_alone(stage: Stage) -> None:
    stage.expect("node3 is alone", lambda: stage[3].view.ring == {3})
    stage.expect_status(3, 1, nextStep="^fix this first")
    stage.expect("status has no other member", lambda: _members(stage[3]) == {3})


def _misses_node1(stage: Stage) -> None:
    stage.expect_status(3, 1, problems="node1", problemKinds="node-missing")


def _ring_stands_still(stage: Stage) -> None:
    """The token passes, but no large message does: an administrator has raised `netmtu`, and an old node drops fragments."""
    cluster = stage.cluster
    cluster.files["new"] = re.sub(r"netmtu: \d+", "netmtu: 8000", cluster.files["new"])
    stage.play("upgrade 3")
    for node in cluster.nodes.values():
        node.impair(Excuse.UNTIL_REPAIR)
    stage[1].drop({"prerouting": "iif != lo ip frag-off & 0x3fff != 0"})
    stage.expect_status(3, 1, nextStep="^fix this first")


def _keeps_retransmitting(stage: Stage) -> None:
    """Only corosync's statistics give this kind; the relay's own report of the stall is of the kind `relay`."""
    for node in stage.cluster.nodes.values():
        node.impair(Excuse.UNTIL_REPAIR)
    stage[1].drop({"prerouting": "iif != lo meta length > 1000"})
    stage.expect_status(2, 1, problemKinds="no-progress", problems="retransmitting")


def _counts_the_device(stage: Stage) -> None:
    """The judge tries whether node2 keeps quorum without node1."""
    stage.expect_status(
        2, 0, nextStep="^upgrade node1", observed='"expected": 3, "isQuorate": true, "needed": 2, "total": 3'
    )
    stage.play("follow-advice")
    stage.expect("node1 is upgraded", lambda: stage[1].upgraded)


def _misses_the_device(stage: Stage) -> None:
    for number in (2, 1):
        stage.play(f"stop {number} qdevice")
        stage.expect_status(2, 1, problemKinds="quorum-device", problems=f"node{number}")
        stage.play("follow-advice")
        stage.expect("node1 is still old", lambda: not stage[1].upgraded)
        stage.expect_status(2, 0, nextStep="^upgrade node1")


def _has_no_margin(stage: Stage) -> None:
    stage.expect_status(3, 1, problemKinds="no-margin")
    stage.expect_status(1, 1, cluster=True, problemKinds="no-margin")
    stage.play("stop-stack 1")
    stage.expect_status(3, 1, problemKinds="no-quorum")


def _members_in_bypass(stage: Stage) -> None:
    stage.expect_bypass()
    stage.expect("status has every member", lambda: _members(stage[3]) == {1, 2, 3})
    stage.play("crash 1")
    _misses_node1(stage)


def _old_nodes(stage: Stage) -> None:
    """With RINGBRIDGE_DAEMON these are the tools of corosync 2.4. node1 has two votes of four, so the others cannot spare it."""
    stage.expect("plain status exits with 2", lambda: stage[1].status()[0] == 2)
    stage.expect_status(
        1, 0, cluster=True, program="^node$", next='"action": "leave", "node": 3', nodes='"standing": "unknown"'
    )
    stage.play("stop-stack 3")
    stage.expect_status(1, 1, cluster=True, problemKinds="node-missing", problems="node3")
    stage.expect_status(3, 1, cluster=True, problemKinds="corosync-stopped")


@contextmanager
def _hung(node: Node, program: str) -> Iterator[None]:
    pids = [
        process.pid
        for process in node.host.processes()
        if process.arguments and Path(process.arguments[0]).name == program
    ]
    if not pids:
        raise UnmetError(f"{program} runs on {node.host.name}")
    node.host.signal(pids, signal.SIGSTOP)
    try:
        yield
    finally:
        node.host.signal(pids, signal.SIGCONT)


def _hung_corosync(stage: Stage) -> None:
    """A `status` that waited for its tools would be killed, and not exit with 1."""
    for number, cluster in ((3, False), (1, True)):
        stage[number].impair(Excuse.UNTIL_REPAIR)
        with _hung(stage[number], "corosync"):
            stage.expect_status(
                number, 1, cluster, problemKinds="unknown", observed=r'"corosync": \{[^{}]*"state": "unknown"'
            )


def _failed_action(stage: Stage) -> None:
    stage[1].host.run("crm_resource", "--fail", "--resource", "writer", "--node", _writer(stage), timeout=30)
    try:
        stage.expect_status(2, 1, problemKinds="pacemaker-failure", problems="writer.*crm_resource --cleanup")
    finally:
        stage.play("clean-up 2")
    stage.expect_status(2, 0)


def _writer(stage: Stage) -> str:
    """The node that runs the service."""
    return next(
        (node.host.name for node in stage.cluster.nodes.values() if node.host.path("/run/writer.pid").exists()), "node1"
    )


@contextmanager
def _attribute(node: Node, *which: str) -> Iterator[None]:
    node.host.run("crm_attribute", *which, "--update", "true", timeout=30)
    try:
        yield
    finally:
        node.host.run("crm_attribute", *which, "--delete", timeout=30)


def _maintenance_mode(stage: Stage) -> None:
    with _attribute(stage[1], "--name", "maintenance-mode"):
        stage.expect_status(2, 1, problemKinds="maintenance", problems="maintenance-mode")
    stage.expect_status(2, 0)


def _standby(stage: Stage) -> None:
    """Without node1, no node could run the service."""
    with _attribute(stage[1], "--node", "node2", "--lifetime", "forever", "--name", "standby"):
        stage.expect_status(2, 1, problemKinds="pacemaker-node", observed='"name": "node2", "state": "standby"')
    stage.expect_status(2, 0)


def _pacemaker_stopped(stage: Stage) -> None:
    """On the upgraded node, because the last old Pacemaker could not come back."""
    stage.play("stop 2 pacemaker")
    try:
        stage.expect_status(2, 1, problemKinds="pacemaker-stopped", problems="node2")
        stage.expect_status(1, 1, cluster=True, problemKinds="pacemaker-stopped|pacemaker-node", problems="node2")
    finally:
        stage.play("start-pacemaker 2")
    stage.expect_status(2, 0, nextStep="^upgrade node1")


def _hung_pacemaker(stage: Stage) -> None:
    """pacemakerd would restart a daemon that hangs, and the node may be fenced for it."""
    stage[2].impair(Excuse.UNTIL_REPAIR)
    with _hung(stage[2], "pacemakerd"), _hung(stage[2], "pacemaker-based"):
        stage.expect_status(2, 1, problemKinds="unknown", observed=r'"pacemaker": \{[^{}]*"state": "unknown"')


def _quick_restart(stage: Stage) -> None:
    """corosync is back within the token timeout, and hears the others, but they do not hear it."""
    node = stage[3]
    node.impair(Excuse.UNTIL_REPAIR)
    node.signal("corosync", signal.SIGKILL)
    reconnect = node.drop({"postrouting": "oif != lo"})
    stage.expect("corosync has ended", lambda: not node.runs("corosync"))
    node.services.start("corosync")
    answer = node.host.run("ringbridge", "wait-for-ring", "--wait", "3", timeout=60)
    # A node that heard nobody for the whole wait says so, and starts alone.
    stage.expect(
        f"wait-for-ring does not take node3 for joined: {answer}",
        lambda: answer.code == 1 or "starts alone" in answer.text,
    )
    reconnect()
    answer = node.host.run("ringbridge", "wait-for-ring", timeout=60)
    stage.expect(
        f"wait-for-ring lets node3 go once it has joined: {answer}",
        lambda: answer.code == 0 and len(node.view.ring) > 1,
    )


CASES = (
    Case("status-alone", "cluster nodes=3 token=2000; upgrade 3; unplug 3 0", _is_alone),
    Case("status-after-a-restart", "cluster nodes=3 token=2000; upgrade 3; crash 1; kill 3 relay", _misses_node1),
    Case("status-never-joined", f"cluster nodes=3 token=1000; {BOOTED}; unplug 3 0; start-corosync 3", _is_alone),
    Case(
        "status-with-wrong-key",
        f"cluster nodes=3 token=1000 encrypted; {BOOTED}; replace-key 3; start-corosync 3",
        _is_alone,
    ),
    Case("status-of-a-stalled-ring", "cluster nodes=3 token=2000 message=6000", _ring_stands_still),
    Case("status-of-retransmissions", "cluster nodes=2 token=2000 message=6000; upgrade 2", _keeps_retransmitting),
    Case("status-with-a-device", WITH_DEVICE, _counts_the_device),
    Case("status-without-the-device", WITH_DEVICE, _misses_the_device),
    Case("status-without-margin", WITHOUT_MARGIN, _has_no_margin),
    Case("status-in-bypass", "cluster nodes=3 token=2000; upgrade 3; upgrade 2; upgrade 1", _members_in_bypass),
    Case("status-of-old-nodes", "cluster nodes=3 token=2000 uneven", _old_nodes),
    Case("status-of-hung-corosync", "cluster nodes=3 token=2000; upgrade 3", _hung_corosync),
    Case(
        "status-of-pacemaker",
        "cluster nodes=2 token=3000 pacemaker; upgrade 2",
        Each((_failed_action, _maintenance_mode, _standby, _pacemaker_stopped, _hung_pacemaker)),
    ),
    Case("wait-for-ring-after-a-restart", "cluster nodes=3 token=3000; upgrade 3", _quick_restart),
)
