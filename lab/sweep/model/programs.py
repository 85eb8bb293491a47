"""What the bridge and the relay report at their status sockets."""

import json
import time

from lab.sweep.model.cman import BRIDGE
from lab.sweep.model.state import Cluster, Node

RELAY = "ringbridge-relay"
SOCKETS = {BRIDGE: "/run/ringbridge/upgrade.sock", RELAY: "/run/ringbridge/relay.sock"}
COUNTERS = ("carried", "acknowledgedEarly", "withoutRecipient", "withoutListener", "refusedPackets", "proxiesLost")


def status(cluster: Cluster, node: Node, unit: str) -> bytes:
    common = {"cluster": "shop", "processID": 1, "started": 1, "time": time.time(), "problems": [], "nextStep": ""}
    common["clock"] = time.monotonic()
    return json.dumps(common | (_bridge(cluster) if unit == BRIDGE else _relay(cluster, node))).encode()


def _bridge(cluster: Cluster) -> dict[str, object]:
    def side(name: str, others: list[Node]) -> dict[str, object]:
        proxy = {"phase": "member", "holdsAddress": True, "failures": 0}
        return {
            "name": name,
            "isOperational": True,
            "natives": [],
            "proxies": [proxy | {"id": node.number, "name": node.name} for node in others],
            "queues": [],
            "listeners": [],
            "counters": {"refused": {}, "gaps": 0, **dict.fromkeys(COUNTERS, 0)},
        }

    return {
        "isStopping": False,
        "isConverged": True,
        "isFinished": False,
        "clusterConf": "/etc/cluster/cluster.conf",
        "doubleIdentities": [],
        "nodes": [],
        "configVersion": cluster.state.proxy_version or cluster.state.version,
        "legacy": side("cman", cluster.running("corosync")),
        "corosync": side("totem", cluster.running("cman")),
        "sockets": dict.fromkeys(("received", "sent", "sendFailures", "truncated", "handedOver"), 0),
    }


def _relay(cluster: Cluster, own: Node) -> dict[str, object]:
    is_complete = len(cluster.running(RELAY)) == len(cluster.state.nodes)
    nodes = [
        {"id": node.number, "name": node.name, "address": f"192.0.2.{node.number}", "votes": 1}
        | {"standing": "upgraded" if RELAY in node.daemons else "old"}
        for node in cluster.state.nodes.values()
    ]
    return {
        "program": "relay",
        "node": own.number,
        "progress": "aside" if is_complete else "mixed",
        "hasDaemon": True,
        "hasGuard": True,
        "hearsOthers": True,
        "unrecorded": [],
        "notes": [],
        "relayProblems": [],
        "nodes": nodes,
        "packets": {"refused": {}, **dict.fromkeys(("upgraded", "downgraded", "passedOn", "unsent"), 0)},
    }
