"""All checks of a release, in stages. A new case of a laboratory joins them without being listed here."""

import shlex
from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from lab.bridged import cases as bridged
from lab.bridged import comparison
from lab.driver import cases as driver
from lab.machines.cman.deaths import Death
from lab.machines.cman.features import FEATURES, GFS2_LAYOUTS
from lab.machines.plan import FIXED_SCENARIOS, SEEDED_SCENARIO
from lab.migration import cases as migration
from lab.patching.__main__ import CASES as PATCHING_CASES
from lab.regressions import suite as regressions
from lab.sweep.hazards import HAZARDS

RELAY_CRASHES = 10
"""The default of lab.regressions, on which the names of its cases depend."""
PREPARE = "make setup-interop build-tests && "
PREPARE_CONTAINERS = PREPARE + "scripts/setup containers && "


@dataclass(frozen=True)
class Stage:
    name: str
    command: str
    """For the shell. $OUTPUT is a directory for this stage and commit, so no result of another commit is reused."""
    needs: str | None = None
    """A variable that must name something which the repository cannot supply."""


def _slices(name: str, target: str, cases: Iterable[str], size: int) -> Iterator[Stage]:
    """Similar cases are neighbours and take similarly long, so they go to different stages."""
    names = list(cases)
    count = -(-len(names) // size)
    for index in range(count):
        yield Stage(f"{name}-{index + 1}", f"make {target} CASES={shlex.quote(' '.join(names[index::count]))}")


def _suites() -> Iterator[Stage]:
    yield Stage("quick", "make demo check")
    yield Stage("build", "make setup-interop build-tests check-api")
    yield Stage("moments", "make test-untimed SUITES=UpgradeDriver")
    yield Stage("captures", "make test-untimed SUITES=Fixtures,WiresharkPlugin")
    # With that variable, the bridge is killed after every datagram.
    yield Stage("sides", "make test-untimed SUITES=Sides SIMULATION_SEEDS=1")
    yield Stage("seeds", "make test-untimed EXCEPT=Fixtures,Sides,UpgradeDriver,WiresharkPlugin")
    yield Stage("programs", "make test-programs test-records test-conversion")
    # With that variable, the rings would run the older daemon instead of corosync 3.
    yield Stage("interop", "unset RINGBRIDGE_DAEMON && make test-interop")
    yield Stage("ports-simulated", "make test TESTS=programsObserveTheSameAsUnderCman SIMULATION_SEEDS=1000")
    ports = 'make test-ports SEEDS=1..20 OPTIONS="--daemon $RINGBRIDGE_CMAN2005"'
    yield Stage("ports", ports, needs="RINGBRIDGE_CMAN2005")
    yield Stage("consumer", "scripts/test-consumer")
    yield Stage("guide", PREPARE + 'RINGBRIDGE="$PWD/.build-test/debug/ringbridge" scripts/test-guide')


def _named_cases() -> Iterator[Stage]:
    yield from _slices("bridged", "test-bridged", bridged.CASES, 5)
    yield from _slices("migration", "test-migration", migration.CASES, 8)
    yield from _slices("driver", "test-upgrade", driver.CASES, 8)
    yield from _slices("patching", "test-patching", PATCHING_CASES, 6)
    yield from _slices("faults", "test-faults", (case.name for case in regressions.cases(RELAY_CRASHES)), 30)
    yield from _slices("sweep", "test-sweep", HAZARDS, 6)
    compare = 'test-comparison OPTIONS="--runs 1 --output $OUTPUT"'
    yield from _slices("comparison", compare, (case.name for case in comparison.cases()), 6)
    for seed in (1, 2, 3, 4, 951):
        yield Stage(f"recovery-{seed}", f"{PREPARE}python3 -m lab.conversion.recovery --live {seed}")
    applications = 'python3 -m lab.conversion.applications "$RINGBRIDGE_AGENTS"'
    yield Stage("applications", PREPARE + applications, needs="RINGBRIDGE_AGENTS")
    newcomer = 'python3 -m lab.newcomer --daemons "$RINGBRIDGE_RHEL6" --agents "$RINGBRIDGE_AGENTS" --output "$OUTPUT"'
    for case in ("course", "mistakes"):
        yield Stage(f"newcomer-{case}", f"{PREPARE_CONTAINERS}{newcomer} {case}", needs="RINGBRIDGE_RHEL6")
    yield Stage("playbook", PREPARE + "scripts/setup playbook && python3 -m lab.playbook")
    yield Stage(
        "schedulers", PREPARE + 'python3 -m lab.schedulers --count 100 "$RINGBRIDGE_CIBS"', needs="RINGBRIDGE_CIBS"
    )
    for case, point in (("relay", 4), ("relay-rollback", 2), ("bridge", 3), ("cutover-rollback", 4)):
        command = 'dpkg-deb -x "$RINGBRIDGE_RELEASE" "$OUTPUT" && '
        command += f'python3 -m lab.releases "$OUTPUT/usr/bin/ringbridge" {case} hand-over {point}'
        yield Stage(f"hand-over-{case}", PREPARE + command, needs="RINGBRIDGE_RELEASE")


def _seeds() -> Iterator[Stage]:
    # Both seeds have PostgreSQL, and neither has a fault whose outcome is left to chance.
    yield Stage("campaign", "make campaign SEEDS=16818..16819 OPTIONS='--again --shrink 0'")
    episodes = 'make test-bridged SEEDS=82001..82006 OPTIONS="--episode faulty --keep --output $OUTPUT"'
    yield Stage("crossing", episodes + ' && python3 -m lab.bridged.captures "$OUTPUT"/faulty-*/')
    yield Stage("degraded", PREPARE + "python3 -m lab.degraded --seeds 1..40")
    outages = ("lab.outages --seeds 1..10 --output", "lab.outages.judge", "lab.outages.judge.cuts")
    yield Stage("outages", PREPARE + " && ".join(f'python3 -m {program} "$OUTPUT"' for program in outages))
    yield Stage(
        "quorum",
        PREPARE + 'python3 -m lab.quorum --seeds 1..12 --output "$OUTPUT/table.ndjson"',
        needs="RINGBRIDGE_DAEMON",
    )


def _further_builds() -> Iterator[Stage]:
    # This one mostly compiles.
    yield Stage("fuzz-build", "make fuzz MINUTES=0")
    yield Stage("fuzz", "make fuzz")
    for kind in ("address", "thread"):
        yield Stage(f"sanitize-{kind}", f"make build-tests && scripts/sanitize {kind}")
    yield Stage("package", "make package")
    yield Stage("installation", "make test-package")
    upgrade = 'python3 -m lab.full_upgrade --package dist/ringbridge_*.deb --output "$OUTPUT"'
    yield Stage("full-upgrade", f"{PREPARE_CONTAINERS}make package && {upgrade}")
    yield Stage("reproducible", "make test-reproducible")


def _guests() -> Iterator[Stage]:
    for name, plan in FIXED_SCENARIOS.items():
        needs = "RINGBRIDGE_DAEMON" if plan.rings > 1 else None
        yield Stage(f"machines-{name}", f"make test-machines SCENARIOS={name}", needs)
    yield Stage(f"machines-{SEEDED_SCENARIO}", f"make test-machines SCENARIOS={SEEDED_SCENARIO}")
    yield Stage("isolation", PREPARE + "python3 -m lab.isolation")
    cman = "python3 -m lab.machines.cman"
    rhel6 = f'{cman} --daemons "$RINGBRIDGE_RHEL6"'
    mounts = f"--mounts --reset --no-ports {' '.join(GFS2_LAYOUTS)}"
    yield Stage("mounts-control", f"{cman} --control plain-gfs2")
    yield Stage("mounts", f"{PREPARE}{cman} {mounts}")
    yield Stage("rhel6-mounts", f"{PREPARE}{rhel6} {mounts}", needs="RINGBRIDGE_RHEL6")
    for death in Death:
        command = f"{PREPARE}{rhel6} --no-ports --death {death} own-agent"
        yield Stage(f"rhel6-death-{death}", command, needs="RINGBRIDGE_RHEL6")
    for name, feature in FEATURES.items():
        # A run needs a service.
        command = f"{rhel6} {name}" + ("" if feature.services else " own-agent")
        yield Stage(f"rhel6-{name}", PREPARE + command, needs="RINGBRIDGE_RHEL6")


def all_stages() -> list[Stage]:
    """In the order in which they run."""
    return [*_suites(), *_named_cases(), *_seeds(), *_further_builds(), *_guests()]
