"""`status` exits with 1 on a node that is alone or misses another, and beside a ring that makes no progress."""

import re

from lab.campaign.node import Excuse
from lab.regressions.case import Case, Stage

BOOTED = "stop-stack 3; boot-new 3"


def _is_alone(stage: Stage) -> None:
    stage.expect("node3 is alone", lambda: stage[3].view.ring == {3})
    stage.expect_status(3, 1, nextStep="^fix this first")
    stage.expect(
        "status has no other member", lambda: {node["id"] for node in stage[3].status()[1]["nodes"] if node.get("isMember")} <= {3}
    )


def _misses_node1(stage: Stage) -> None:
    stage.expect_status(3, 1, problems="node1")


def _ring_stands_still(stage: Stage) -> None:
    """The token passes, but no large message does: an administrator has raised `netmtu`, and an old node drops fragments."""
    cluster = stage.cluster
    cluster.files["new"] = re.sub(r"netmtu: \d+", "netmtu: 8000", cluster.files["new"])
    stage.play("upgrade 3")
    for node in cluster.nodes.values():
        node.impair(Excuse.UNTIL_REPAIR)
    stage[1].drop({"prerouting": "iif != lo ip frag-off & 0x3fff != 0"})
    stage.expect_status(3, 1, nextStep="^fix this first")


CASES = (
    Case("status-alone", "cluster nodes=3 token=2000; upgrade 3; unplug 3 0", _is_alone),
    Case("status-after-a-restart", "cluster nodes=3 token=2000; upgrade 3; crash 1; kill 3 relay", _misses_node1),
    Case("status-never-joined", f"cluster nodes=3 token=1000; {BOOTED}; unplug 3 0; start-corosync 3", _is_alone),
    Case("status-with-wrong-key", f"cluster nodes=3 token=1000 encrypted; {BOOTED}; replace-key 3; start-corosync 3", _is_alone),
    Case("status-of-a-stalled-ring", "cluster nodes=3 token=2000 message=6000", _ring_stands_still),
)
