"""Strikes a node, and measures what that costs the clients."""

import threading
import time
from dataclasses import dataclass
from pathlib import Path
from xml.etree import ElementTree

from lab.cluster.cib import FENCE_DELAY
from lab.cluster.database import TIMEOUT, require
from lab.cluster.shape import CLIENT
from lab.driver.site import Site
from lab.judge.evidence import read
from lab.patching.strikes import judge
from lab.patching.strikes.cases import DEMOTION_TIME, Fault

PORT = 5432
BOOT_TIME = 30
"""In seconds, as for a virtual machine. A crashed primary that is back before the failover obstructs it."""


@dataclass(frozen=True)
class Load:
    """What a node runs at the moment of its fault."""

    has_primary: bool
    has_writer: bool
    is_followed: bool = True
    """False from the start of a switchover until the former primary has its promotion score."""
    is_promoted: bool = True
    """False from the start of a switchover until its promotion has ended."""


def placement(site: Site) -> tuple[int | None, int | None]:
    """The nodes with the primary and with the writer, according to node1. None stands for one that is moving."""
    status = ElementTree.fromstring(site.servers[1].crm_mon())

    def host(resource: str, role: str) -> int | None:
        found = status.find(f"resources//resource[@id='{resource}'][@role='{role}']/node")
        return None if found is None else int(found.attrib["name"].removeprefix("node"))

    return host("pgsqld", "Promoted"), host("writer", "Started")


def prepare(site: Site, winner: int) -> None:
    """Of two nodes, `winner` would win a fence race."""
    site.boot_time = BOOT_TIME
    if site.layout.nodes == 2:
        command = ("crm_resource", "-r", f"fence-node{winner}", "-p", "pcmk_delay_base", "-v", str(FENCE_DELAY))
        require(site.servers[1].host.run(*command, timeout=TIMEOUT), "set a fence delay")
        site.await_promotion_scores()


def slow_demotion(site: Site) -> None:
    """As if node1's first demotion had to wait for a long checkpoint."""
    agent = site.servers[1].host.path("/usr/lib/ocf/resource.d/heartbeat/pgsqlms")
    first, rest = agent.read_text().split("\n", 1)
    agent.write_text(f"{first}\nsleep {DEMOTION_TIME} if $ARGV[0] eq 'demote' and mkdir '/run/demoted';\n{rest}")


def inflict(fault: Fault, site: Site, number: int) -> None:
    """Returns at once, except for a reboot."""
    node = site.servers[number]
    match fault:
        case Fault.HANG:
            node.drop({"input": "", "output": ""})
        case Fault.RING:
            node.drop({"input": "udp dport 5405"})
        case Fault.FENCE:
            command = ("stonith_admin", "--reboot", node.host.name)
            threading.Thread(target=lambda: site.servers[1].host.run(*command, timeout=TIMEOUT), daemon=True).start()
        case Fault.REBOOT:
            fences = node.times_fenced
            with site.power:
                node.power_off()
            time.sleep(BOOT_TIME)
            if node.times_fenced == fences:
                site.boot(node)
        case Fault.PORT:
            node.drop({"input": f"ip saddr {site.layout.address(CLIENT)} tcp dport {PORT}"})
            node.drop({"input": f'iifname != "lo" tcp dport {PORT} tcp flags syn'})


def cost(directory: Path, start: float, end: float) -> judge.Cost:
    """From the evidence of a cluster that has recorded its rows."""
    evidence = read(directory)
    clients = {"pgsqld": [when for when, _, _ in evidence.writes], "writer": [when for when, _, _ in evidence.records]}
    answers = [answer["ids"] for answer in evidence.events("rows") if answer["ids"] is not None]
    rows = set(answers[-1]) if answers else None
    lost = []
    for index, (when, row, node) in enumerate(evidence.writes):
        if rows is not None and when < end and row not in rows:
            successor = next((later for later, _, other in evidence.writes[index:] if other != node), end)
            lost.append(max(time for time, _, _ in evidence.writes if time < successor) - when)
    return judge.Cost({name: judge.outage(times, start, end) for name, times in clients.items()}, lost)
