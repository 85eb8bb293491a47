"""Short moves that must lose no write, erase nothing that is saved nowhere, and mount no snapshot."""

from collections.abc import Callable
from typing import NamedTuple

from lab.newcomer import administrator, by_hand, faults, snapshots
from lab.newcomer.examiner import Examiner
from lab.newcomer.services import SAFE, TILL, Service
from lab.newcomer.till_site import Domain

Stage = Callable[[Examiner], None]


class Case(NamedTuple):
    services: tuple[Service, ...]
    stages: tuple[Stage, ...]
    domain: Domain = Domain()


def _command(title: str, command: str, outcome: str) -> Stage:
    def stage(examiner: Examiner) -> None:
        administrator.complete(examiner.site, command, outcome)
        examiner.check(title)

    return stage


def _plan(examiner: Examiner) -> None:
    directory = examiner.site.shared / administrator.PLAN
    if directory.exists():
        directory.rename(directory.with_name("rolled-back"))
    administrator.plan(examiner.site)
    examiner.say("the plan is made")


_THERE = (_plan, _command("the first node", "apply", "held"), _command("the handover", "apply", "held"))
_BACK = (Examiner.check_archive, _command("the rollback", "rollback", "rolled-back"))
_LAST_NODE = _command("the last node", "apply --past-point-of-no-return", "upgraded")
_FAILOVER_TEST = _command("the failover test", "apply --test-failover", "upgraded")
_END = (_command("the end", "finish", "finished"), Examiner.check_archive)
_FAILBACK = Domain(fails_back=True)
_OAK_LAST = Domain({"elm": 1, "ash": 2, "oak": 3})
_EQUALS = {"oak": 1, "elm": 1, "ash": 1}

CASES = {
    "writes": Case((TILL, SAFE), (*_THERE, *_BACK, *_THERE, _LAST_NODE, _FAILOVER_TEST, *_END)),
    "writes-rollback": Case((TILL, SAFE), (*_THERE, *_BACK)),
    "writes-finish": Case((TILL,), (*_THERE, _LAST_NODE, _FAILOVER_TEST, *_END)),
    "snapshots-rollback": Case((TILL,), (_plan, snapshots.first_node, snapshots.handover, snapshots.rollback)),
    "snapshots-power-cut": Case((TILL,), (*_THERE, snapshots.power_cut, *_END)),
    "snapshots-failover": Case((TILL,), (*_THERE, _LAST_NODE, snapshots.failover_test, *_END)),
    "snapshots-finish": Case((TILL,), (*_THERE, snapshots.power_cut, snapshots.failover_test, *_END)),
    "failback-finish": Case((TILL,), (*_THERE, _LAST_NODE, *_END), _FAILBACK),
    "failback-to-elm": Case((TILL,), (*_THERE, *_BACK), Domain({"elm": 1, "ash": 2}, fails_back=True)),
    "failback-to-ash": Case((TILL,), (*_THERE, *_BACK), Domain({"ash": 1, "elm": 2}, fails_back=True)),
    "failback-central": Case((TILL,), (*_THERE, *_BACK), Domain(_EQUALS, fails_back=True, is_central=True)),
    "faults-first-node": Case((TILL,), (*_THERE[:2], faults.apply_each)),
    "faults-last-old-node": Case((TILL,), (*_THERE, faults.apply_each)),
    "faults-failback": Case((TILL,), (*_THERE, faults.kill_driver_at_last_join, faults.apply_each), _FAILBACK),
    "faults-snapshot": Case((TILL,), (*_THERE, faults.kill_driver_beside_snapshot, faults.apply_each), _OAK_LAST),
    "faults-fenced-node": Case((TILL,), (*_THERE[:2], faults.boot_fenced_node)),
    "by-hand": Case((TILL, SAFE), (by_hand.serve,)),
}
