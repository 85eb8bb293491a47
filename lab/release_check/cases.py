"""All cases. A new case of a laboratory joins the soak without being listed here; claims.py chooses the gate."""

from collections import defaultdict
from collections.abc import Iterator

from lab.bridged import cases as bridged
from lab.bridged import comparison
from lab.bridged.kernels import cases as kernels
from lab.driver import cases as driver
from lab.machines.cman.deaths import Death
from lab.machines.cman.features import FEATURES, GFS2_LAYOUTS
from lab.machines.plan import FIXED_SCENARIOS, SEEDED_SCENARIO
from lab.migration import cases as migration
from lab.patching.__main__ import CASES as PATCHING_CASES
from lab.regressions import suite as regressions
from lab.release_check.case import PACKAGE_IF_ANY, WHOLE_MACHINE, Case, Need
from lab.release_check.product import EVERYTHING, Part
from lab.sweep.hazards import HAZARDS

RELAY = Part.RELAY | Part.CHECKS | Part.MONITOR
BRIDGE = Part.BRIDGE | Part.CHECKS
DRIVER = Part.DRIVER | Part.CHECKS
CAPTURES = Part.DECODER | Part.ANALYSIS
ANY_METHOD = DRIVER | Part.BRIDGE | Part.RELAY
# The cores that one cluster keeps busy, with a margin for its bursts.
RING_CORES = 0.3
DRIVEN_CORES = 0.4
MOVED_NODE_CORES = 0.2
GUEST_CORES = 1.2
KERNEL_CORES = 0.4
OUTPUT = '--output "$OUTPUT"'
PACKAGED = f"{PACKAGE_IF_ANY} {OUTPUT}"
COROSYNC2 = (Need.RINGBRIDGE_DAEMON,)
RHEL6 = (Need.RINGBRIDGE_RHEL6,)
FIXTURE_FIGURES = r"(?P<passed>\d+) passed, (?P<failed>\d+) failed, (?P<skipped>\d+) skipped"
OUTAGE_FIGURES = (
    r"all the evidence: (?P<right>\d+) right, (?P<undecided>\d+) undecided, \d+ wrong of (?P<outages>\d+)"
    r".*?wrong: (?P<wrong>\d+) of (?P<reports>\d+).*?with a false fact: (?P<false>\d+)"
    r".*?healthy cluster: (?P<alarms>\d+) of (?P<healthy>\d+)"
)


def _lab(program: str, *arguments: str) -> str:
    return " ".join([f"python3 -m lab.{program}", *arguments])


def _seeds(count: int) -> str:
    return f"--seeds $SEED..$((SEED + {count - 1}))"


def _guests() -> Iterator[Case]:
    machines = _lab("machines", '--package "$PACKAGE" --program "$RINGBRIDGE"')
    for name, plan in sorted(FIXED_SCENARIOS.items(), key=lambda item: not item[1].method):
        needs = COROSYNC2 * (plan.rings > 1)
        yield Case(f"machines/{name}", f"{machines} {name}", DRIVER | RELAY, GUEST_CORES, 40, needs)
    yield Case("machines/seeded", f"{machines} {SEEDED_SCENARIO} --seed $SEED", RELAY, GUEST_CORES, 40)
    yield Case("machines/isolation", _lab("isolation"), DRIVER, 0.5, 20)
    mounts = "--mounts --reset --no-ports"
    for name, options in {
        "mounts": f"{mounts} plain-gfs2 gfs2",
        "mounts-drbd": f"{mounts} gfs2-on-drbd",
        "refusals": "--refusals --no-ports plain-gfs2 drbd",
        "copies": "--copies --no-ports ext3-xfs",
        "copies-gfs2": "--copies --no-ports gfs2 plain-gfs2",
        "mounts-control": "--control plain-gfs2",
    }.items():
        yield Case(f"machines/{name}", _lab("machines.cman", options), DRIVER, GUEST_CORES, 90)
    yield Case("machines/nfs", _lab("machines.cman.nfs"), DRIVER, GUEST_CORES, 30)
    for name, options in {
        "mounts": f"{mounts} {' '.join(GFS2_LAYOUTS)}",
        **{f"death-{death}": f"--no-ports --death {death} own-agent" for death in Death},
        # A run needs a service.
        **{name: name if feature.services else f"{name} own-agent" for name, feature in FEATURES.items()},
    }.items():
        command = _lab("machines.cman", '--daemons "$RINGBRIDGE_RHEL6"', options)
        yield Case(f"machines/rhel6-{name}", command, DRIVER, 2, 90, RHEL6)


def _containers() -> Iterator[Case]:
    yield Case("containers/full-upgrade", _lab("full_upgrade", '--package "$PACKAGE"', OUTPUT), DRIVER | RELAY, 0.8, 45)
    yield Case("containers/unneeded", _lab("unneeded", PACKAGED), DRIVER, DRIVEN_CORES, 20)
    failbacks = (f"failback-{name}" for name in ("finish", "to-elm", "to-ash", "central"))
    faults = (f"faults-{name}" for name in ("first-node", "last-old-node", "failback", "snapshot", "fenced-node"))
    for name in ("course", "mistakes", "writes", "snapshots-rollback", "snapshots-finish", *failbacks, *faults):
        command = _lab("newcomer", '--daemons "$RINGBRIDGE_RHEL6" --agents "$RINGBRIDGE_AGENTS"', OUTPUT, name)
        yield Case(f"containers/newcomer-{name}", command, DRIVER, 1, 60, (*RHEL6, Need.RINGBRIDGE_AGENTS))


def _driver() -> Iterator[Case]:
    for name, move in migration.CASES.items():
        parts = DRIVER | BRIDGE if move.is_bridged else DRIVER
        yield Case(f"migration/{name}", _lab("migration", PACKAGED, name), parts, move.nodes * MOVED_NODE_CORES, 30)
    for name in migration.LIVE_CASES:
        command = _lab("migration", PACKAGED, name)
        yield Case(f"migration/{name}", command, DRIVER | BRIDGE, GUEST_CORES, 40, (Need.RINGBRIDGE_KERNEL,))
    for name, plan in driver.CASES.items():
        needs = COROSYNC2 * plan.layout.corosync2 + (Need.RINGBRIDGE_PACEMAKER,) * plan.layout.pacemaker1
        yield Case(f"driver/{name}", _lab("driver", PACKAGED, name), DRIVER | RELAY, DRIVEN_CORES, 30, needs)
    for name in PATCHING_CASES:
        yield Case(f"patching/{name}", _lab("patching", PACKAGED, name), DRIVER | RELAY, DRIVEN_CORES, 30)
    yield Case("patching/playbook", f"scripts/setup playbook && {_lab('playbook')}", DRIVER, 1, 20)
    for name, course in {
        "relay": "relay hand-over 4",
        "relay-rollback": "relay-rollback hand-over 2",
        "bridge": "bridge hand-over 3",
        "cutover-rollback": "cutover-rollback hand-over 4",
        "patch": "patch-postgresql hand-over 2",
        "patch-rollback": "patch-postgresql hand-over 3 --rollback",
        "shifted": "shifted hand-over 3",
        "shifted-rollback": "shifted hand-over 4 --rollback",
    }.items():
        command = 'dpkg-deb -x "$RINGBRIDGE_RELEASE" "$OUTPUT" && '
        command += _lab("releases", f'"$OUTPUT/usr/bin/ringbridge" {course}')
        yield Case(f"releases/{name}", command, ANY_METHOD, DRIVEN_CORES, 30, (Need.RINGBRIDGE_RELEASE,))


def _sweep() -> Iterator[Case]:
    """It advances the program's clocks with LD_PRELOAD, which the package's static executable ignores."""
    choices = {"data": "--data --telling --count 2"}
    for name, hazard in HAZARDS.items():
        choices[hazard.course] = f"{choices.get(hazard.course, '--count 10')} {name}"
    for name, options in choices.items():
        command = "make build-tests && " + _lab("sweep", OUTPUT, "--seed $SEED", options)
        yield Case(f"sweep/{name}", command, ANY_METHOD, WHOLE_MACHINE, 90, has_timers=False, is_from_source=True)


def _bridge() -> Iterator[Case]:
    for name in bridged.CASES:
        yield Case(f"bridged/{name}", _lab("bridged", PACKAGED, name), BRIDGE, RING_CORES, 30)
    # Faults with the same control run together, so that it runs only once.
    groups = defaultdict(list)
    for fault in comparison.cases():
        groups[fault.control.name].append(fault.name)
    for control, faults in groups.items():
        command = _lab("bridged.comparison", PACKAGED, "--runs 1", *faults)
        yield Case(f"comparison/{control}", command, BRIDGE, 3 * RING_CORES, 30)
    ports = _lab("ports", '--program "$RINGBRIDGE"', OUTPUT)
    yield Case("ports/emulated", f"{ports} {_seeds(3)}", Part.BRIDGE, RING_CORES, 20)
    command = f'{ports} {_seeds(20)} --daemon "$RINGBRIDGE_CMAN2005"'
    yield Case("ports/daemon", command, Part.BRIDGE, RING_CORES, 60, (Need.RINGBRIDGE_CMAN2005,))


def _kernels() -> Iterator[Case]:
    for name, case in kernels.CASES.items():
        command = _lab("bridged.kernels", PACKAGED, name)
        cores = WHOLE_MACHINE if case.runs_alone else KERNEL_CORES
        yield Case(f"kernels/{name}", command, Part.BRIDGE, cores, case.minutes, (Need.RINGBRIDGE_KERNEL,))


def _relay() -> Iterator[Case]:
    for case in regressions.cases(regressions.CRASHES):
        needs = COROSYNC2 * case.plan.needs_corosync2
        yield Case(f"regressions/{case.name}", _lab("regressions", PACKAGED, case.name), RELAY, RING_CORES, 15, needs)
    yield Case("regressions/guide", 'scripts/test-guide "$PACKAGE"', RELAY, DRIVEN_CORES, 15)
    # It judges the growth of memory only from 20 minutes on.
    yield Case("regressions/memory", "scripts/soak 20", RELAY | BRIDGE, 1, 30)


def _fresh_seeds() -> Iterator[Case]:
    yield Case("seeds/bridged", _lab("bridged", PACKAGED, _seeds(4)), BRIDGE, 4 * RING_CORES, 40)
    yield Case("seeds/driver", _lab("driver", PACKAGED, _seeds(2)), DRIVER | RELAY, 2 * DRIVEN_CORES, 30)
    yield Case("seeds/relay", _lab("campaign", PACKAGED, _seeds(3), "--shrink 0"), RELAY, 3 * RING_CORES, 40)
    episodes = _lab("bridged", PACKAGED, _seeds(6), "--episode faulty --keep")
    judge = _lab("bridged.captures", '"$OUTPUT"/faulty-*/')
    yield Case("seeds/crossing", f"{episodes} && {judge}", BRIDGE | CAPTURES, 6 * RING_CORES, 30)
    outages = _lab("outages", _seeds(20), "--lanes 5", OUTPUT)
    for name, judge in (("causes", "outages.judge"), ("excerpts", 'outages.judge.cuts --program "$RINGBRIDGE"')):
        command = f'{outages} && {_lab(judge)} "$OUTPUT"'
        yield Case(f"outages/{name}", command, CAPTURES, 1.5, 45, COROSYNC2, printed=OUTAGE_FIGURES)


def _conversion() -> Iterator[Case]:
    yield Case("conversion/schedulers", _lab("conversion", "--plan"), DRIVER | BRIDGE, 1, 20, has_timers=False)
    for seed in (1, 2, 3, 4, 951):
        command = _lab("conversion.recovery", f"--live {seed}")
        yield Case(f"conversion/recovery-{seed}", command, Part.CHECKS, DRIVEN_CORES, 40)
    command = _lab("conversion.applications", '"$RINGBRIDGE_AGENTS"')
    yield Case("conversion/applications", command, Part.CHECKS, 1, 40, (Need.RINGBRIDGE_AGENTS,))
    command = _lab("schedulers", '--count 100 "$RINGBRIDGE_CIBS"')
    yield Case("conversion/public-cibs", command, Part.CHECKS, 1, 40, (Need.RINGBRIDGE_CIBS,), has_timers=False)


def _old_python() -> Iterator[Case]:
    needs = (Need.RINGBRIDGE_PYTHON,)
    tests = "python3 -m unittest $(grep -rlw --include='test_*.py' WithPython2 lab)"
    yield Case("old-python/scripts", tests, DRIVER, 1, 20, needs)
    yield Case("old-python/move", _lab("migration", PACKAGED, "rhel5-upgrade"), DRIVER, 3 * MOVED_NODE_CORES, 30, needs)
    records = "make test SUITES=UpgradeWorkstation"
    yield Case("old-python/records", records, DRIVER, WHOLE_MACHINE, 60, needs, has_timers=False, is_from_source=True)


def _commands() -> Iterator[Case]:
    compat = '"$RINGBRIDGE" compat form kill --old / --new ours --output "$OUTPUT/matrix"'
    yield Case("decoder/compat", compat, Part.DECODER, 1, 15)
    faults = 'python3 -m lab.compat_faults "$RINGBRIDGE" --output "$OUTPUT/runs"'
    yield Case("decoder/compat-faults", faults, Part.DECODER, 1, 15)
    yield Case("decoder/conformance", "python3 -m lab.conformance", Part.DECODER, 1, 15, has_timers=False)
    jobs = 'python3 -m lab.ci_jobs "$RINGBRIDGE_COROSYNC" --package "$PACKAGE" --output "$OUTPUT/jobs"'
    yield Case("decoder/ci-jobs", jobs, Part.DECODER, 2, 30, (Need.RINGBRIDGE_COROSYNC,))
    fixtures = '"$RINGBRIDGE" fixtures verify'
    yield Case("decoder/fixtures", fixtures, Part.DECODER, 1, 15, has_timers=False, printed=FIXTURE_FIGURES)
    for name, command, parts in (
        ("decoder/degraded", _lab("degraded", _seeds(10)), CAPTURES),
        ("decoder/readme", "python3 -m unittest lab.tests.test_readme", CAPTURES),
        ("package/installation", 'scripts/test-package --program "$RINGBRIDGE"', EVERYTHING),
    ):
        yield Case(name, command, parts, 1, 30, has_timers=False)


def _from_source() -> Iterator[Case]:
    clone = 'git clone -q . "$OUTPUT/clone" && cd "$OUTPUT/clone" && git checkout -q "$COMMIT"'
    for name, command in {
        "fuzz": "make fuzz",
        # CI runs these tests from the full test build.
        "first-run": f"{clone} && make demo test",
        "consumer": "scripts/test-consumer",
        "sanitize-address": "make build-tests && scripts/sanitize address",
        "sanitize-thread": "make build-tests && scripts/sanitize thread",
        "reproducible": f'{clone} && make package && cmp dist/*.deb "$PACKAGE"',
        "moments": "make test-untimed SUITES=UpgradeDriver",
        "captures": "make test-untimed SUITES=Fixtures,WiresharkPlugin",
        # With that variable, the bridge is killed after every datagram.
        "sides": "make test-untimed SUITES=Sides SIMULATION_SEEDS=1",
        "seeds": "make test-untimed EXCEPT=Fixtures,Sides,UpgradeDriver,WiresharkPlugin",
        "programs": "make test-programs test-records test-conversion",
        "interop": "make test-interop",
        "ports": "make test TESTS=programsObserveTheSameAsUnderCman SIMULATION_SEEDS=1000",
    }.items():
        yield Case(f"source/{name}", command, EVERYTHING, WHOLE_MACHINE, 90, has_timers=False, is_from_source=True)


def all_cases() -> list[Case]:
    groups = (_guests, _containers, _driver, _bridge, _kernels, _relay, _fresh_seeds, _conversion, _commands)
    return [case for group in (*groups, _old_python, _sweep, _from_source) for case in group()]
