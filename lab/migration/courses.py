"""What happens in each case, from the plan to the end."""

import re
from collections.abc import Callable
from functools import partial
from typing import assert_never

from lab.cluster.cluster import START_TIME
from lab.cluster.waiting import wait_until
from lab.driver.administrator import DIRECTORY
from lab.driver.command import WORKING_DIRECTORY, Line
from lab.driver.server import Server
from lab.harness import LaboratoryError
from lab.migration import failover, handover_faults, publication_faults, returning_nodes, vote_faults
from lab.migration.administrator import IMPATIENT, Administrator, Reaction, Stuck, expect, stop_at
from lab.migration.bridge_faults import BridgeFaults, note_votes
from lab.migration.cases import Course

CLUSTER_NETWORK = 0
QNETD = "/usr/bin/corosync-qnetd -f -s off -S lock_file=/run/qnetd,local_socket_file=/run/qnetd.sock"
CERTIFICATE = (
    "d=/etc/corosync/qdevice/net/nssdb; mkdir -p $d; certutil -N --empty-password -d $d;"
    "certutil -S -x -n 'Cluster Cert' -s CN=lab -t u,u,u -z /etc/machine-id -d $d"
)

Stage = Callable[[Administrator], Line]
"""Takes the upgrade to its next hold, and returns the driver's last line."""


def follow(administrator: Administrator) -> None:
    """Takes a running old cluster through its case."""
    site = administrator.site
    if not administrator.await_services(START_TIME):
        raise LaboratoryError("the old cluster does not start its services")
    if site.case.course is Course.SECOND_ATTEMPT:
        _move(administrator, Course.ROLLBACK)
        site.workstation.host.run("sh", "-c", f"cd {WORKING_DIRECTORY} && mv {DIRECTORY} first-attempt")
        _move(administrator, Course.UPGRADE, crossings=2)
    else:
        _move(administrator, site.case.course)


def _move(administrator: Administrator, course: Course, crossings: int = 0) -> None:
    """Follows one plan. The services have changed sides `crossings` times before."""
    administrator.plan()
    if fault := administrator.site.case.vote_fault:
        vote_faults.follow(administrator, fault)
        return
    faults = BridgeFaults(administrator.site) if course is Course.LOST_BRIDGE else None
    react = faults.react if faults else None
    first_node, handovers = _stages(administrator, react)
    is_alone = administrator.site.case.nodes == 1
    expect(first_node(administrator), outcome="held", reason="point-of-no-return" if is_alone else "first-node")
    administrator.checkpoint(upgraded=False, crossings=crossings)
    if not handovers:
        return
    if not is_alone:
        expect(handovers(administrator), outcome="held", reason="point-of-no-return")
        administrator.checkpoint(upgraded=True, crossings=crossings + 1)
    if course in (Course.DEAD_NODE, Course.KILLED_PUBLISHER, Course.RESET_WHILE_PUBLISHING):
        return
    if course in (Course.ROLLBACK, Course.RETURNING_NODE, Course.RETURNING_UPGRADED_NODE):
        if course is Course.RETURNING_UPGRADED_NODE:
            returning_nodes.boot_upgraded_node(administrator)
        expect(administrator.drive("rollback"), outcome="rolled-back")
        administrator.checkpoint(upgraded=False, crossings=crossings + 2)
    else:
        expect(administrator.drive("apply", "--past-point-of-no-return", react=react), outcome="upgraded")
        if faults:
            faults.conclude()
        if administrator.site.case.tests_failover:
            failover.take_tour(administrator)
        _finish(administrator)
        administrator.checkpoint(upgraded=True, crossings=crossings + 1)
    if administrator.site.case.is_bridged:
        note_votes(administrator.site)
    administrator.take_inventory()


def _finish(administrator: Administrator) -> None:
    """A quorum device is set up only once the driver has asked for that."""
    site = administrator.site
    case = site.case
    if case.gets_quorum_device:
        expect(administrator.drive("finish"), outcome="failed")
        site.workstation.start_program("qnetd", QNETD)
        for node in site.servers.values():
            site.shell(node, CERTIFICATE)
    expect(administrator.drive("finish"), outcome="finished")
    votes = case.nodes + case.has_heavy_node + case.gets_quorum_device * (case.nodes - 1)
    for node in site.servers.values():
        if not re.search(rf"Total votes: +{votes}\b", status := site.shell(node, "corosync-quorumtool").text):
            raise Stuck(f"{node.host.name} should count {votes} votes: {status}")


def _stages(administrator: Administrator, react: Reaction | None) -> tuple[Stage, Stage | None]:
    """The first node, and all up to the point of no return."""
    match course := administrator.site.case.course:
        case Course.UPGRADE | Course.ROLLBACK | Course.SECOND_ATTEMPT:
            return _apply, _apply
        case Course.RETURNING_NODE:
            return _apply, returning_nodes.boot_old_node
        case Course.RETURNING_UPGRADED_NODE:
            return _apply, _apply
        case Course.FAILED_START | Course.FAILED_STOP:
            return _apply, partial(handover_faults.fail_action, is_start=course is Course.FAILED_START)
        case Course.SILENT_NODE:
            return _apply, handover_faults.silence_node
        case Course.HUNG_NODE:
            return _apply, handover_faults.hang_node
        case Course.KILLED_DRIVER:
            return _apply, handover_faults.kill_everywhere
        case Course.DEAD_NODE | Course.DEATH_BETWEEN_HANDOVERS:
            return _apply, partial(handover_faults.lose_node, is_between=course is not Course.DEAD_NODE)
        case Course.LATE_CCSD:
            return partial(publication_faults.delay_ccsd, must_strike=False), publication_faults.delay_ccsd
        case Course.KILLED_PUBLISHER:
            killer = publication_faults.PublisherKiller(administrator)
            return lambda _: killer.apply(), lambda _: killer.apply()
        case Course.RESET_WHILE_PUBLISHING:
            return _apply, publication_faults.reset_nodes
        case Course.LOST_BRIDGE:
            return _apply, lambda _: administrator.drive("apply", react=react)
        case Course.LOST_QUORUM:
            return _lose_quorum, None
        case Course.FAILOVER:
            raise LaboratoryError(f"{course} needs the cluster with shared storage")
        case _:
            assert_never(course)


def _apply(administrator: Administrator) -> Line:
    return administrator.drive("apply")


def _lose_quorum(administrator: Administrator) -> Line:
    """One of the two remaining old nodes loses cman's network while the hook takes the first node's snapshot.

    Both still answer ssh, so only their quorum and their services can warn the driver.
    """
    site = administrator.site
    victims: list[Server] = []

    def intercept(node: Server, words: list[str]) -> None:
        if words == ["snapshot"] and not victims:
            survivor, victim = (other for other in site.side(upgraded=False) if other is not node)
            victims.append(victim)
            site.journal.record("fault")
            victim.plug(CLUSTER_NETWORK, False)
            wait_until(lambda: "Activity blocked" in site.shell(survivor, "cman_tool status").text, START_TIME, 1)
            wait_until(lambda: not administrator.await_services(2), START_TIME)

    # Only the rest has the short timeout.
    expect(administrator.drive("apply", react=stop_at("snapshot")), outcome="killed")
    site.intercept = intercept
    result = administrator.drive("apply", timeout=IMPATIENT)
    if not victims:
        raise Stuck(f"the driver has taken no snapshot, and ended with {result}")
    expect(result, outcome="failed")
    site.crash(victims[0])
    victims[0].plug(CLUSTER_NETWORK, True)
    site.restart(victims[0])
    administrator.await_services(START_TIME)
    site.journal.record("repaired")
    return administrator.drive("apply")
