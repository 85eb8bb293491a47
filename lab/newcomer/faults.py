"""Applies each single fault to a state in which the driver is away. An earlier release in that state is the control."""

import json
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from lab.cluster.waiting import wait_until
from lab.conversion.simulation import require
from lab.figures import report_figures
from lab.newcomer import administrator
from lab.newcomer.container import Container
from lab.newcomer.course import has_rejoined, longest_pause
from lab.newcomer.examiner import Examiner
from lab.newcomer.services import TILL
from lab.newcomer.site import DOMAIN, RECOVERY_TIME
from lab.newcomer.till_site import TillSite

_LAST_NODE = "apply --past-point-of-no-return"
_FENCING_TIME = 45
"""After that, the administrator restarts a node that nobody has fenced."""
_AUTOSTART_TIME = 20


def _kill(node: Container, pattern: str) -> None:
    """Kills the processes that have an argument which ends with this pattern."""
    found = node.attempt(f"grep -lz -e '{pattern}$' /proc/[0-9]*/cmdline | cut -d/ -f3").text.split()
    require(bool(found), f"{node.name} runs no {pattern}")
    node.run(f"kill -KILL {' '.join(found)}")


_FAULTS: dict[str, Callable[[Container], None]] = {
    "the power cut": lambda node: node.host.power_off(),
    "the isolation": lambda node: node.host.cable(0, plugged=False),
    "the crash of corosync": lambda node: _kill(node, r"^\(/usr/sbin/\)\?corosync"),
}


def apply_each(examiner: Examiner) -> None:
    """The cluster is whole again before the next one."""
    site = examiner.site
    for title, cause in _FAULTS.items():
        for node in site.nodes.values():
            _apply(examiner, f"{title} of {node.name}", node, cause)
    if owner := site.owner():
        _apply(examiner, f"the crash of the till on {owner.name}", owner, lambda node: _kill(node, "/ledgerd"), 0)


def kill_driver_at_last_join(examiner: Examiner) -> None:
    """The last node has joined Pacemaker, and the driver has not ended its upgrade."""
    _kill_driver_at_join(examiner, _install_last_node(examiner))


def kill_driver_beside_snapshot(examiner: Examiner) -> None:
    """The same, while an upgraded node has a snapshot. A node that has one at its own join is not let in."""
    node = _install_last_node(examiner)
    examiner.give_snapshot(examiner.site.nodes["ash"])
    _kill_driver_at_join(examiner, node)


def boot_fenced_node(examiner: Examiner) -> None:
    """The last old node dies with the till, which is then handed over. It boots again with its old cluster.conf."""
    site = examiner.site
    administrator.expect(result := administrator.upgrade(site, "apply"), "waiting", "apply")
    site.reinstall(node := administrator.waiting_node(site, result))
    administrator.prepare(site, node.name)
    last = site.nodes["oak"]
    examiner.cut_power(last)
    command = f"{_LAST_NODE} --system-done --confirm-fenced {last.name}.{DOMAIN} --accept recorded"
    administrator.expect(administrator.upgrade(site, command), "waiting", command)
    examiner.excuse_local_writes()
    examiner.check("the handover without its giver")
    (log := last.root / "var/log/messages").unlink()
    site.restart(last)
    require(_watch(examiner, lambda: _is_member(last), RECOVERY_TIME), f"{last.name} runs no rgmanager after its boot")
    _watch(examiner, lambda: False, _AUTOSTART_TIME)
    # A start that fails at the address has already mounted the disk.
    has_tried = any("rgmanager[" in line and f"service:{TILL.name}" in line for line in log.read_text().splitlines())
    require(not has_tried, f"{last.name} has tried to start the till")
    examiner.check(f"the boot of {last.name}")


def _install_last_node(examiner: Examiner) -> Container:
    site = examiner.site
    administrator.expect(result := administrator.upgrade(site, _LAST_NODE), "waiting", _LAST_NODE)
    node = administrator.waiting_node(site, result)
    site.reinstall(node)
    administrator.prepare(site, node.name)
    return node


def _kill_driver_at_join(examiner: Examiner, node: Container) -> None:
    site = examiner.site
    wanted = {"step": "enable", "state": "done", "node": f"{node.name}.{DOMAIN}"}

    def has_joined() -> bool:
        lines = (site.shared / administrator.PLAN / "journal.ndjson").read_text().split("\n")[:-1]
        return any(wanted.items() <= json.loads(line).items() for line in lines)

    with ThreadPoolExecutor() as pool:
        command = f"ringbridge upgrade {_LAST_NODE} --system-done {administrator.PLAN}"
        running = pool.submit(administrator.type_in, site, command)
        wait_until(lambda: has_joined() or running.done(), RECOVERY_TIME, period=0.1)
        require(has_joined(), f"{node.name} has not joined")
        _kill(site.workstation, "--system-done")
    examiner.check("the end of the driver")


def _apply(
    examiner: Examiner, title: str, node: Container, cause: Callable[[Container], None], patience: int = _FENCING_TIME
) -> None:
    site = examiner.site
    start = time.time()
    boots = site.boots(node)
    cause(node)
    if patience:
        _watch(examiner, lambda: site.boots(node) > boots, patience)
        node.host.cable(0, plugged=True)
        if site.boots(node) == boots:
            site.restart(node)
    is_whole = _watch(examiner, lambda: all(map(_is_member, site.nodes.values())), RECOVERY_TIME)
    is_served = _watch(examiner, lambda: not site.unserved(seconds=2), RECOVERY_TIME)
    # A failback may follow.
    _watch(examiner, lambda: False, _AUTOSTART_TIME)
    seconds = longest_pause(site, TILL.name, start, time.time())
    report_figures(longest_outage=seconds)
    examiner.say(f"FAULT: {title}: the longest pause was {seconds:.0f} s")
    require(is_whole and is_served, f"the cluster has not recovered from {title}")
    site.wrongly_fenced[:] = [name for name in site.wrongly_fenced if name != node.name]
    examiner.excuse_local_writes()
    examiner.check(title)


def _watch(examiner: Examiner, has_ended: Callable[[], bool], seconds: float) -> bool:
    """Waits, and requires meanwhile that the till runs only once."""

    def look() -> bool:
        # The nodes are not read at the same moment, so a move could look like a second instance once.
        if len(_runners(examiner.site)) > 1:
            require(len(twice := _runners(examiner.site)) < 2, f"the till runs on {' and '.join(twice)}")
        return has_ended()

    return wait_until(look, seconds, period=1)


def _runners(site: TillSite) -> list[str]:
    return [
        name
        for name, node in site.nodes.items()
        if any(TILL.address in each.arguments and "ledgerd" in each.arguments[1] for each in node.host.processes())
    ]


def _is_member(node: Container) -> bool:
    if not node.host.is_on:
        return False
    if (node.root / "etc/init.d/rgmanager").exists():
        return node.attempt("cman_tool status | grep -q Cluster-Member && pidof rgmanager").code == 0
    return has_rejoined(node)
