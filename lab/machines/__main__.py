"""Runs cluster scenarios on guests that have their own kernel. See docs/internals/machines.md."""

import argparse
import os
import re
import sys
from pathlib import Path

from lab.harness import BUILD, REPOSITORY, LaboratoryError, harness_program
from lab.machines import evidence, images, judge, lanes, report
from lab.machines.errors import SetupError
from lab.machines.plan import (
    FIXED_SCENARIOS,
    FOLLOW_UPS,
    SEEDED_SCENARIO,
    Cue,
    Fault,
    Moment,
    Plan,
    Replica,
    Sbd,
    plan_of,
)
from lab.machines.run import Systems

_PLAN_OPTIONS = (
    "nodes",
    "rings",
    "sbd",
    "fault",
    "relay_returns",
    "follow_up",
    "follow_up_at",
    "no_reset",
    "reinstall",
    "no_ids",
    "replica",
)


def moment(text: str) -> Moment:
    if text in list(Cue):
        return Cue(text)
    if not 0 <= float(text) <= 3600:
        raise ValueError(text)
    return float(text)


def seeds(text: str) -> range:
    match = re.fullmatch(r"(-?\d+)(?:\.\.(-?\d+))?", text)
    if not match or not (chosen := range(int(match[1]), int(match[2] or match[1]) + 1)):
        raise ValueError(text)
    return chosen


def parse_arguments() -> argparse.Namespace:
    names = [*FIXED_SCENARIOS, SEEDED_SCENARIO, "all"]
    parser = argparse.ArgumentParser(prog="python3 -m lab.machines", description=__doc__)
    parser.add_argument(
        "scenarios", nargs="*", default=["upgrade"], metavar="SCENARIO", help=f"{', '.join(names)} (default: upgrade)"
    )
    parser.add_argument(
        "--package", type=Path, metavar="FILE", help="the Debian package to test (default: the one in dist/)"
    )
    programs = parser.add_mutually_exclusive_group()
    programs.add_argument(
        "--program", type=Path, metavar="FILE", help="the executable that drives (default: dist/ringbridge)"
    )
    programs.add_argument(
        "--test-build",
        dest="program",
        action="store_const",
        const=Path(os.environ.get("RINGBRIDGE") or BUILD / "ringbridge"),
        help="drive with the build of `make build-tests`, or the one that RINGBRIDGE names",
    )
    parser.add_argument("--keep", action="store_true", help="keep the logs of a run that passes")
    parser.add_argument("--lanes", type=int, default=1, metavar="N", help="clusters at a time (default: 1)")
    parser.add_argument(
        "--judge", type=Path, metavar="DIRECTORY", help="run nothing, and judge the kept logs of a run again"
    )
    group = parser.add_argument_group("changes to a scenario")
    group.add_argument(
        "--seeds",
        "--seed",
        type=seeds,
        default="1",
        metavar="A[..B]",
        help=f"the runs of {SEEDED_SCENARIO} (default: 1)",
    )
    group.add_argument("--nodes", type=int, choices=[2, 3])
    group.add_argument("--rings", type=int, choices=[1, 2])
    group.add_argument("--sbd", type=Sbd, choices=list(Sbd))
    group.add_argument("--fault", type=Fault, choices=list(Fault))
    group.add_argument(
        "--relay-returns", type=moment, metavar="WHEN", help=f"seconds after the fault, or one of {', '.join(Cue)}"
    )
    group.add_argument("--follow-up", choices=list(FOLLOW_UPS), help="what the operator types on the faulty node")
    group.add_argument(
        "--follow-up-at", type=moment, metavar="WHEN", help="when the operator types it; values as for --relay-returns"
    )
    group.add_argument("--no-reset", action="store_true", default=None, help="run the guard with --no-reset")
    group.add_argument(
        "--reinstall", action="store_true", default=None, help="the driver's nodes lose their files in the upgrade"
    )
    group.add_argument("--no-ids", action="store_true", default=None, help="the old corosync.conf has no node ids")
    group.add_argument("--replica", type=Replica, choices=list(Replica), help="how the first node's DRBD returns")
    arguments = parser.parse_args()
    if arguments.lanes < 1:
        parser.error("--lanes must be at least 1")
    if unknown := [name for name in arguments.scenarios if name not in names]:
        parser.error(f"unknown scenario {unknown[0]}; choose from {', '.join(names)}")
    return arguments


def find_package(named: Path | None) -> Path:
    if named:
        if not named.is_file():
            raise SetupError(f"the package {named} does not exist; `make package` builds one in dist/")
        return named
    packages = list(REPOSITORY.glob("dist/*.deb"))
    if len(packages) != 1:
        raise SetupError(
            f"dist/ has {len(packages)} Debian packages instead of one; run `make package`, or name one with --package"
        )
    return packages[0]


def find_program(named: Path | None) -> Path:
    program = named or REPOSITORY / "dist/ringbridge"
    if not program.is_file():
        raise SetupError(
            f"the program {program} does not exist; run `make package`, or `make build-tests` for --test-build"
        )
    return program


def choose_plans(arguments: argparse.Namespace, has_corosync2: bool) -> list[tuple[str, Plan]]:
    overrides = {option: value for option in _PLAN_OPTIONS if (value := getattr(arguments, option)) is not None}
    plans = []
    for requested in arguments.scenarios:
        for name in FIXED_SCENARIOS if requested == "all" else [requested]:
            if requested == "all" and FIXED_SCENARIOS[name].rings > 1 and not has_corosync2:
                print(f"{name}: SKIPPED, because RINGBRIDGE_DAEMON names no corosync 2.4")
                continue
            for seed in arguments.seeds if name == SEEDED_SCENARIO else [0]:
                plan = plan_of(name, seed, overrides)
                plan.check(has_corosync2)
                plans.append((f"{name}-{seed}" if name == SEEDED_SCENARIO else name, plan))
    return plans


def judge_again(directory: Path) -> int:
    try:
        found = evidence.load(directory)
    except (OSError, ValueError) as error:
        raise SetupError(f"{directory} does not hold the logs of a run: {error}") from None
    verdict = judge.judge(found)
    print(report.details(found, verdict))
    print(verdict.result)
    return report.exit_status([verdict.result])


def run_scenarios(arguments: argparse.Namespace) -> int:
    corosync2 = Path(prefix).resolve() if (prefix := os.environ.get("RINGBRIDGE_DAEMON")) else None
    plans = choose_plans(arguments, corosync2 is not None)
    package = (
        find_package(arguments.package)
        if any(plan.upgrade != "none" and not plan.method for _, plan in plans)
        else None
    )
    program = find_program(arguments.program) if any(plan.method for _, plan in plans) else None
    harness_program()
    images.prepare_host()
    new = images.image(images.NEW_SUITE)
    if all(plan.retreats for _, plan in plans):
        systems = Systems(new, False, new, new, package, program)
    else:
        old = images.image(images.OLD_SUITE, corosync2)
        systems = Systems(old, corosync2 is not None, new, images.image(images.OLD_SUITE), package, program)

    trials = lanes.run_all(plans, systems, arguments.lanes, arguments.keep)
    if len(trials) > 1:
        print(f"\n{report.summary(trials)}")
    return report.exit_status([trial.verdict.result for trial in trials])


def main() -> int:
    arguments = parse_arguments()
    try:
        return judge_again(arguments.judge) if arguments.judge else run_scenarios(arguments)
    except (SetupError, LaboratoryError) as error:
        print(f"machines: {error}", file=sys.stderr)
        return 2
    except KeyboardInterrupt:
        return 130


if __name__ == "__main__":
    sys.exit(main())
