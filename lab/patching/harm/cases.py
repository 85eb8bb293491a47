"""The harmful updates. Each runs on two nodes, of which node1 has the services."""

import shlex
from dataclasses import dataclass, replace

from lab.driver.plan import Layout

TWO = Layout(nodes=2, token=10_000, pacemaker=True, knet=True)
POSTGRESQL = replace(TWO, postgresql=True)
WRITER = "/usr/lib/ocf/resource.d/lab/writer"
PAF = "/usr/lib/ocf/resource.d/heartbeat/pgsqlms"


@dataclass(frozen=True)
class Harm:
    """`update` is a shell script, which runs on a node in place of the package manager."""

    layout: Layout
    update: str
    is_visible_early: bool = False
    """It shows before any service has moved, so no client may notice it."""
    loses_peer: bool = False
    """The serving node loses power for good during the other one's update."""

    def __str__(self) -> str:
        return f"{' '.join(self.layout.words())}; {self.update}"


def _insert(agent: str, after: str, line: str) -> str:
    return shlex.join(["sed", "--in-place", "--follow-symlinks", f"/{after}/a {line}", agent])


def _break_writer(action: str, command: str) -> str:
    return _insert(WRITER, "^pidfile=", f"[ $1 != {action} ] || {command}")


CASES = {
    "harm-probe": Harm(TWO, _break_writer("monitor", "exit 6"), is_visible_early=True),
    "harm-lost-agent": Harm(TWO, f"rm {WRITER}", is_visible_early=True),
    "harm-stray-start": Harm(TWO, "echo 1 > /run/writer.pid", is_visible_early=True),
    "harm-link": Harm(replace(TWO, rings=2), "ip link set eth1 arp off", is_visible_early=True),
    # "Not configured" keeps a resource off every node.
    "harm-start": Harm(TWO, _break_writer("start", "exit 6")),
    "harm-monitor": Harm(TWO, _break_writer("write", "(sleep 8; kill $$) &")),
    "harm-promotion": Harm(POSTGRESQL, _insert(PAF, "^sub pgsql_promote ", "return 1;")),
    # The new primary acknowledges writes, which the old one must get before it takes over again.
    "harm-after-switchover": Harm(POSTGRESQL, _break_writer("write", "(sleep 8; kill $$) &")),
    "harm-lost-peer": Harm(POSTGRESQL, "true", loses_peer=True),
}
