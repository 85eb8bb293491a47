"""Short moves that must lose no write, erase nothing that is saved nowhere, and mount no snapshot."""

from collections.abc import Callable
from typing import NamedTuple

from lab.newcomer import administrator, by_hand, snapshots
from lab.newcomer.examiner import Examiner
from lab.newcomer.services import SAFE, TILL, Service

Stage = Callable[[Examiner], None]


class Case(NamedTuple):
    services: tuple[Service, ...]
    stages: tuple[Stage, ...]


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

CASES = {
    "writes": Case((TILL, SAFE), (*_THERE, *_BACK, *_THERE, _LAST_NODE, _FAILOVER_TEST, *_END)),
    "writes-rollback": Case((TILL, SAFE), (*_THERE, *_BACK)),
    "writes-finish": Case((TILL,), (*_THERE, _LAST_NODE, _FAILOVER_TEST, *_END)),
    "snapshots-rollback": Case((TILL,), (_plan, snapshots.first_node, snapshots.handover, snapshots.rollback)),
    "snapshots-power-cut": Case((TILL,), (*_THERE, snapshots.power_cut, *_END)),
    "snapshots-failover": Case((TILL,), (*_THERE, _LAST_NODE, snapshots.failover_test, *_END)),
    "snapshots-finish": Case((TILL,), (*_THERE, snapshots.power_cut, snapshots.failover_test, *_END)),
    "by-hand": Case((TILL, SAFE), (by_hand.serve,)),
}
