"""The move from the first hold to its end, and a power cut of each node. The clients' logs are the judge."""

import itertools
import time

from lab.cluster.waiting import wait_until
from lab.conversion.simulation import require
from lab.figures import report_figures
from lab.newcomer import administrator
from lab.newcomer.container import Container
from lab.newcomer.site import RECOVERY_TIME, CmanSite, Site


def longest_pause(site: Site, service: str, start: float, end: float) -> float:
    moments = [start, *(moment for moment in site.acknowledged(service).values() if start < moment < end), end]
    return max(later - earlier for earlier, later in itertools.pairwise(moments))


def complete(site: CmanSite) -> None:
    for title, outcome, options in (
        ("the handovers", "held", ""),
        ("the last node", "upgraded", "--past-point-of-no-return"),
        ("the failover test", "upgraded", "--test-failover"),
    ):
        start = time.time()
        administrator.apply(site, outcome, options)
        check_clients(site, title, start)
    require(administrator.upgrade(site, "finish")["outcome"] == "finished", "`finish` fails")


def has_rejoined(node: Container) -> bool:
    return node.attempt("crmadmin --quiet --status $(crm_node --name) 2>&1 | grep -E 'S_(NOT_DC|IDLE)'").code == 0


def cut_power(site: Site, node: Container) -> None:
    """The other nodes fence it, which switches it on again."""
    start = time.time()
    node.host.power_off()
    require(wait_until(lambda: has_rejoined(node), RECOVERY_TIME, period=5), f"{node.name} does not return")
    node.run("crm_resource --wait")
    check_clients(site, f"the power cut of {node.name}", start)
    require("<failure " not in node.run("crm_mon --output-as xml"), "a resource has failed")


def check_writes(site: Site) -> None:
    for service in site.services:
        acknowledged = site.acknowledged(service.name).keys()
        lost = acknowledged - site.stored(service)
        report_figures(writes=len(acknowledged), lost=len(lost), damage=len(lost))
        require(not lost, f"{service.name} has lost the writes {sorted(lost)}")
        print(f"{service.name} has all {len(acknowledged)} acknowledged writes", flush=True)


def check_clients(site: Site, title: str, start: float) -> None:
    silent = site.unserved()
    require(not silent, f"after {title}, the clients of {', '.join(silent)} are not served")
    require(not site.wrongly_fenced, f"running nodes were fenced: {site.wrongly_fenced}")
    seconds = {name: longest_pause(site, name, start, time.time()) for name, *_ in site.services}
    report_figures(longest_outage=max(seconds.values()))
    pauses = (f"{name} {pause:.0f} s" for name, pause in seconds.items())
    print(f"longest pauses during {title}: {', '.join(pauses)}", flush=True)
