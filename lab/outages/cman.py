"""A recorded cluster whose nodes run `ringbridge node`, which emulates kernel cman, instead of corosync."""

import re

from lab.cluster.node import Node
from lab.outages.cluster import RecordedCluster

MEMBER = """#!/bin/bash
commands() {
    echo listen 100
    while sleep 0.5; do echo members; [ "$1" = idle ] || echo send 100 all hello; done
}
changes() { grep --line-buffered ^members | stdbuf -oL uniq | logger -t cman; }
exec ringbridge node --config /etc/cman.yaml --stay < <(commands "$1") > >(changes)
"""
"""Only the judge gets what it logs, because a kernel has other words."""


class CmanCluster(RecordedCluster):
    """The member runs as the service `corosync`, so that the same faults apply to it."""

    def members_in(self, line: str) -> set[int]:
        """The members that a line lists, if any."""
        return set(map(int, re.findall(r"[=,](\d+):", line))) if line.startswith("members ") else set()

    def configure(self, node: Node) -> None:
        """Replaces the daemon."""
        plan, number = self.plan, node.number
        settings = {"protocol": "cman", "cluster": "production", "name": plan.name(number), "id": number}
        settings |= {"expectedVotes": plan.nodes, "address": plan.address(number)}
        node.write("/etc/cman.yaml", "".join(f"{key}: {value}\n" for key, value in settings.items()))
        node.write("/usr/bin/member", MEMBER)
        command = f"bash /usr/bin/member {'busy' if number in plan.senders else 'idle'}"
        node.drop_in("corosync", "member.conf", f"Type=simple\nExecStop=\nExecStart=\nExecStart={command}\n")
