"""A switchover by hand, whose pause is the measure for that of an upgrade."""

from lab.cluster.cluster import START_TIME
from lab.cluster.database import require
from lab.driver.site import Site
from lab.harness import LaboratoryError


def begin(site: Site) -> None:
    """Tells Pacemaker to move the promoted role from node1 to node2, as PAF's manual describes."""
    site.journal.record("manual-switchover")
    _change(site, "move the primary", "--move", "--promoted", "--node", "node2")


def by_hand(site: Site, awaits_replicas: bool = True) -> None:
    """Makes the whole switchover, and waits for the replicas."""
    begin(site)
    site.servers[1].host.run("crm_resource", "--wait", timeout=START_TIME)
    _change(site, "clear the move", "--clear")
    if not awaits_replicas:
        return
    if not site.await_replication(list(site.nodes.values()), START_TIME):
        raise LaboratoryError("the replicas do not follow the new primary")
    site.await_promotion_scores()


def _change(site: Site, purpose: str, *options: str) -> None:
    assert site.database
    command = ("crm_resource", "--resource", site.database.clone, *options)
    require(site.servers[1].host.run(*command, timeout=START_TIME), purpose)
