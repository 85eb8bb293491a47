"""The upgrades that are recorded for a release. Each command that ends or is killed leaves a point."""

from dataclasses import dataclass, replace

from lab.driver.plan import Ending, Fault, Layout, Mishap, Plan
from lab.migration import cases as migration

THREE = Layout(pacemaker=True)
TWO = Layout(nodes=2, pacemaker=True)


@dataclass(frozen=True)
class Case:
    """An upgrade in the driver's laboratory."""

    plan: Plan
    rolls_back_after: int | None = None
    """The number of the point from which the administrator rolls back, whatever the plan's ending."""
    is_patch_run: bool = False


@dataclass(frozen=True)
class Move:
    """A move from cman in the migration laboratory."""

    cluster: migration.Case
    kills: tuple[tuple[str, str], ...]
    """The steps and their states at which the driver is killed, in order."""
    rolls_back_after: int | None = None
    restarts_bridges: bool = False
    """Whether the running bridges get the current build too, as docs/upgrade/bridge.md advises."""


def _kill(step: str, occurrence: int = 1) -> Fault:
    return Fault(Mishap.KILL, "after", step, occurrence)


_KILL_IN_HOOK = Fault(Mishap.KILL_IN_HOOK, "in", "upgrade-system", 2)
_BRIDGE = migration.CASES["bridge-upgrade"]
_BARE = replace(_BRIDGE, has_bare_nodes=True)
_CUTOVER = migration.CASES["cutover-rollback"]
_WITH_CONVERTED_DATA = replace(migration.CASES["lvm-converted-data"], is_measured=False)

CASES: dict[str, Case | Move] = {
    "relay": Case(Plan(THREE, faults=(_kill("standby"), _KILL_IN_HOOK, _kill("start-corosync", 2), _kill("detach")))),
    "relay-rollback": Case(Plan(replace(TWO, delays=True), Ending.FIRST_NODE, (_kill("restore-system"),))),
    "relay-node-ids": Case(Plan(replace(TWO, anonymous=True, delays=True), faults=(_kill("renumber"),)), 3),
    "rolling": Case(Plan(replace(TWO, knet=True, encrypted=True, sudo=True), faults=(_kill("stop"),))),
    "rolling-by-hand": Case(Plan(replace(TWO, knet=True), Ending.FIRST_NODE, no_hooks=True)),
    "patch-postgresql": Case(
        Plan(replace(TWO, knet=True, postgresql=True), faults=(_kill("stop"), _kill("switchover"))), is_patch_run=True
    ),
    "reload": Case(Plan(replace(TWO, knet=True), faults=(_kill("write"),), encrypt=True)),
    "reload-rollback": Case(
        Plan(
            replace(TWO, knet=True, encrypted=True), faults=(_kill("verify", 2), _kill("write", 3)), new_addresses=True
        ),
        rolls_back_after=2,
    ),
    "bridge": Move(_BRIDGE, (("remove-service", "done"),)),
    "bridge-rollback": Move(_BRIDGE, (("remove-service", "started"), ("stop-service", "done")), 4),
    "shifted": Move(_BARE, (("shift-votes", "done"), ("validate", "done")), restarts_bridges=True),
    "cutover": Move(_WITH_CONVERTED_DATA, (("remove-service", "done"),)),
    "cutover-rollback": Move(_CUTOVER, (("remove-service", "started"), ("restore-service", "started")), 4),
}
