"""Runs cluster scenarios on guests that have their own kernel. See docs/machines.md."""

import argparse
import os
import shutil
import sys
import tempfile
from pathlib import Path

from lab.harness import REPOSITORY, LaboratoryError, harness_program
from lab.machines import evidence, images, judge
from lab.machines.errors import SetupError
from lab.machines.expected_failures import Outcome, exit_status, outcome
from lab.machines.plan import FIXED_SCENARIOS, FOLLOW_UPS, SEEDED_SCENARIO, Cue, Fault, Moment, Plan, Sbd, plan_of
from lab.machines.run import Systems, run

_PLAN_OPTIONS = ("nodes", "rings", "sbd", "fault", "relay_returns", "follow_up")


def moment(text: str) -> Moment:
    if text in list(Cue):
        return Cue(text)
    if not 0 <= float(text) <= 3600:
        raise ValueError(text)
    return float(text)


def parse_arguments() -> argparse.Namespace:
    names = [*FIXED_SCENARIOS, SEEDED_SCENARIO, "all"]
    parser = argparse.ArgumentParser(prog="python3 -m lab.machines", description=__doc__)
    parser.add_argument("scenarios", nargs="*", default=["upgrade"], metavar="SCENARIO", help=f"{', '.join(names)} (default: upgrade)")
    parser.add_argument("--package", type=Path, metavar="FILE", help="the Debian package to test (default: the one in dist/)")
    parser.add_argument("--keep", action="store_true", help="keep the logs of a run that passes")
    parser.add_argument("--judge", type=Path, metavar="DIRECTORY", help="run nothing, and judge the kept logs of a run again")
    group = parser.add_argument_group("changes to a scenario")
    group.add_argument("--seed", type=int, default=1, help=f"chooses what the other options leave open in {SEEDED_SCENARIO} (default: 1)")
    group.add_argument("--nodes", type=int, choices=[2, 3])
    group.add_argument("--rings", type=int, choices=[1, 2])
    group.add_argument("--sbd", type=Sbd, choices=list(Sbd))
    group.add_argument("--fault", type=Fault, choices=list(Fault))
    group.add_argument("--relay-returns", type=moment, metavar="WHEN", help=f"seconds after the fault, or one of {', '.join(Cue)}")
    group.add_argument("--follow-up", choices=list(FOLLOW_UPS), help="what the operator types when corosync has ended")
    arguments = parser.parse_args()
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
        raise SetupError(f"dist/ has {len(packages)} Debian packages instead of one; run `make package`, or name one with --package")
    return packages[0]


def choose_plans(arguments: argparse.Namespace, has_corosync2: bool) -> list[tuple[str, Plan]]:
    overrides = {option: value for option in _PLAN_OPTIONS if (value := getattr(arguments, option)) is not None}
    plans = []
    for requested in arguments.scenarios:
        for name in FIXED_SCENARIOS if requested == "all" else [requested]:
            if requested == "all" and FIXED_SCENARIOS[name].rings > 1 and not has_corosync2:
                print(f"{name}: SKIPPED, because RINGBRIDGE_DAEMON names no corosync 2.4")
                continue
            plan = plan_of(name, arguments.seed, overrides)
            plan.check(has_corosync2)
            plans.append((name, plan))
    return plans


def report(found: evidence.Evidence, verdict: judge.Verdict) -> None:
    longest = max((pause.seconds for pause in judge.pauses(found)), default=0.0)
    print(f"{len(found.acknowledgements)} records acknowledged; longest time between two records of a writer: {longest:.1f} s")
    for finding in verdict.findings:
        print(f"  {finding.check}: {finding.text}")
    for reason in verdict.reasons:
        print(f"  spoiled: {reason}")


def judge_again(directory: Path) -> int:
    try:
        found = evidence.load(directory)
    except (OSError, ValueError) as error:
        raise SetupError(f"{directory} does not hold the logs of a run: {error}") from None
    verdict = judge.judge(found)
    report(found, verdict)
    result = Outcome[verdict.result.name]
    print(result)
    return exit_status([result])


def run_scenarios(arguments: argparse.Namespace) -> int:
    corosync2 = Path(prefix).resolve() if (prefix := os.environ.get("RINGBRIDGE_DAEMON")) else None
    plans = choose_plans(arguments, corosync2 is not None)
    package = find_package(arguments.package) if any(plan.upgrade != "none" for _, plan in plans) else None
    harness_program()
    images.prepare_host()
    systems = Systems(images.image(images.OLD_SUITE, corosync2), corosync2 is not None, images.image(images.NEW_SUITE), package)

    runs = images.CACHE / "runs"
    runs.mkdir(exist_ok=True)
    outcomes = []
    for name, plan in plans:
        directory = Path(tempfile.mkdtemp(prefix=f"{name}-", dir=runs))
        print(f"{name}: logs in {directory}", flush=True)
        found = run(plan, systems, directory)
        verdict = judge.judge(found)
        report(found, verdict)
        outcomes.append(outcome(plan, verdict))
        if outcomes[-1] is Outcome.UNEXPECTED_PASS:
            print("  if the fault is fixed, remove the scenario from lab/machines/expected_failures.py")
        if outcomes[-1] is Outcome.PASS and not arguments.keep:
            shutil.rmtree(directory)
        print(f"{name}: {outcomes[-1]}{f'; the logs are kept in {directory}' if directory.exists() else ''}", flush=True)
    return exit_status(outcomes)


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
