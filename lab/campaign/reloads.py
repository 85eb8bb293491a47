"""The steps of a script that edit corosync.conf on every node, and have corosync reload it."""

import re
from collections.abc import Callable

from lab.campaign.cluster import MixedCluster
from lab.campaign.procedure import Procedure
from lab.cluster import corosync_conf
from lab.cluster.node import Node


class Reloads:
    """Each public method is a step of a script. A careful operator skips it unless every node is healthy."""

    def __init__(self, cluster: MixedCluster, procedure: Procedure) -> None:
        self.cluster = cluster
        self.procedure = procedure
        self._is_resized = False
        """The CIB and /etc/hosts allow for one change of the nodelist."""

    def reload(self, change: str) -> None:
        """`token` forgets the relay's copy of the old file. `no-netmtu` is the runbook's last edit, after the bypass."""
        cluster = self.cluster
        if self._skips((change == "node" and self._is_resized) or (change == "no-netmtu" and not cluster.is_complete)):
            return
        if change.startswith("token"):
            self._edit(r"(?<=\btoken: )\d+", lambda token: str(int(token[0]) + 2000), "old", "new")
            if change == "token-and-copy":
                cluster.files["copy"] = cluster.files["old"]
        elif change == "no-netmtu":
            self._edit(r"(?m)^\s*netmtu:.*\n", "", "new")
        added = self._add_node() if change == "node" else None
        self._apply()
        if added:
            cluster.boot(added)
            self.procedure.start_stack(added)

    def remove_node(self, node: Node) -> None:
        """Stops a node, and takes it out of every file and of the CIB."""
        cluster = self.cluster
        if self._skips(self._is_resized or len(cluster.nodes) == 2):
            return
        self._is_resized = True
        self.procedure.stop_stack(node)
        cluster.remove_node(node)
        self._edit(rf"(?m)^\s*node \{{[^}}]*\bnodeid: {node.number}\n[^}}]*\}}\n", "", *cluster.files)
        self._apply()
        if cluster.shape.pacemaker:
            cluster.healthy[0].host.run("crm_node", "--force", "--remove", f"node{node.number}")
        cluster.note_progress()

    def _skips(self, is_pointless: bool) -> bool:
        cluster = self.cluster
        if (
            skips := is_pointless
            or len(cluster.healthy) < len(cluster.nodes)
            or any(node.cannot_start for node in cluster.nodes.values())
        ):
            cluster.journal.record("skipped")
        return skips

    def _edit(self, pattern: str, replacement: str | Callable[[re.Match[str]], str], *files: str) -> None:
        for name in files:
            self.cluster.files[name] = re.sub(pattern, replacement, self.cluster.files[name])

    def _apply(self) -> None:
        cluster = self.cluster
        for node in cluster.nodes.values():
            cluster.write_files(node)
        cluster.nodes[min(cluster.nodes)].host.run("corosync-cfgtool", "-R")
        cluster.set_token(int(re.findall(r"\btoken: (\d+)", cluster.files["old"])[0]))

    def _add_node(self) -> Node:
        cluster = self.cluster
        self._is_resized, is_upgraded = True, cluster.is_upgraded
        node = cluster.add_node(len(cluster.nodes) + 1)
        node.upgraded = is_upgraded
        # Until the bypass, a node with the new system needs a relay.
        node.has_ringbridge = is_upgraded and not cluster.is_complete and cluster.nodes[1].has_ringbridge
        entry = "".join(f"\t{line}\n" for line in corosync_conf.member(cluster.shape, node.number).text().splitlines())
        self._edit(r"(?ms)^nodelist \{.*?^(?=\})", rf"\g<0>{entry}", *cluster.files)
        return node
