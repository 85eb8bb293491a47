"""corosync's tools."""

import re

from lab.sweep.calls import DONE, Reply, failure
from lab.sweep.model.cman import BRIDGE
from lab.sweep.model.state import Cluster, Node

CONFIGURATION = "/etc/corosync/corosync.conf"


def answer(cluster: Cluster, node: Node, words: list[str]) -> Reply | None:
    proxies = cluster.running("cman") if cluster.running(BRIDGE) else []
    ring = [node] if cluster.state.is_split else cluster.running("corosync") + proxies
    match words:
        case ["corosync", "-v"]:
            return Reply("Corosync Cluster Engine, version '3.1.7'\n")
        case [tool, *_] if tool.startswith("corosync-") and "corosync" not in node.daemons:
            return failure("Failed to initialize the cmap API. Error CS_ERR_LIBRARY")
        case ["corosync-cfgtool", "-R"]:
            cluster.state.has_reloaded = True
            for each in cluster.running("corosync"):
                read_votes(cluster, each)
            return DONE
        case ["corosync-cmapctl", "-m", "stats", *prefixes]:
            keys = [
                f"stats.knet.node{each.number}.link{link}.connected (u8) = {link in cluster.state.links:d}\n"
                for each in ring
                for link in (0, 1)
            ]
            keys.append("stats.srp.continuous_gather (u32) = 0\n")
            return Reply("".join(key for key in keys if key.startswith(tuple(prefixes))))
        case ["corosync-cmapctl", *_]:
            return Reply(_keys(ring if cluster.state.generation else [cluster.node1, cluster.node2], ring))
        case ["corosync-quorumtool", *_]:
            return Reply(_quorum(node, ring))
        case ["corosync-cpgtool", *_]:
            numbers = [each.number for each in ring if "pacemaker" in each.daemons]
            rows = [
                f"{group}\\x00|100|{each}\n" for group in ("crmd", "attrd", "stonith-ng", "cib") for each in numbers
            ]
            return Reply("GRP_NAME|PID|NODEID\n" + "".join(rows))
    return None


def read_votes(cluster: Cluster, node: Node) -> None:
    """corosync takes a node's votes from its own file."""
    if cluster.running(BRIDGE):
        text = cluster.machines.read(node.name, CONFIGURATION)
        found = re.search(rf"nodeid: {node.number}\b[^}}]*quorum_votes: (\d+)", text)
        node.votes = int(found[1]) if found else 1


def _keys(listed: list[Node], ring: list[Node]) -> str:
    keys = [
        "totem.cluster_name (str) = shop",
        "quorum.provider (str) = corosync_votequorum",
        f"quorum.two_node (u8) = {len(listed) == 2:d}",
        "runtime.config.totem.token (u32) = 10000",
    ]
    for index, node in enumerate(listed):
        values = (
            f"name (str) = {node.name}",
            f"nodeid (u32) = {node.number}",
            f"ring0_addr (str) = 192.0.2.{node.number}",
        )
        keys += [f"nodelist.node.{index}.{value}" for value in values]
    for node in ring:
        keys.append(f"runtime.members.{node.number}.ip (str) = r(0) ip(192.0.2.{node.number}) ")
        keys.append(f"runtime.members.{node.number}.status (str) = joined")
    return "\n".join(keys) + "\n"


def _quorum(node: Node, ring: list[Node]) -> str:
    votes = sum(each.votes for each in ring)
    return (
        f"Nodes: {len(ring)}\nNode ID: {node.number}\nRing ID: 1.8\nQuorate: Yes\n"
        f"Expected votes: {votes}\nHighest expected: {votes}\nTotal votes: {votes}\nQuorum: 1\n"
        "    Nodeid      Votes Name\n"
        + "".join(f"  {each.number}  {each.votes} 192.0.2.{each.number}\n" for each in ring)
    )
