"""Runs the laboratory's cases: for a change, as the gate of a release, or as the soak (docs/internals/testing.md)."""

import argparse
import contextlib
import functools
import math
import operator
import os
import random
import re
import signal
import subprocess
import sys
import tempfile
from collections.abc import Callable
from fnmatch import fnmatchcase
from pathlib import Path

from lab.campaign import campaign, command
from lab.harness import REPOSITORY, LaboratoryError
from lab.release_check import evidence, package, product, results, selection
from lab.release_check.attempt import Job
from lab.release_check.case import Case
from lab.release_check.cases import all_cases
from lab.release_check.claims import CLAIMS, GATE
from lab.release_check.results import Outcome, Result
from lab.release_check.runner import Runner

LOGS = REPOSITORY / ".build/cases"
UNRECORDED_LOGS = REPOSITORY / ".build/unrecorded"
CASES = all_cases()


def _minutes(text: str) -> float:
    with contextlib.suppress(ValueError):
        if float(text) > 0:
            return float(text)
    raise argparse.ArgumentTypeError(f"{text!r} is no positive number of minutes")


def _figure(text: str) -> tuple[str, float]:
    if not (found := re.fullmatch(r"([a-z_]+)=([0-9]+(\.[0-9]+)?)", text)):
        raise argparse.ArgumentTypeError(f"{text!r} is no figure such as writes=1403 or longest_pause=6.5")
    return found[1], float(found[2]) if found[3] else int(found[2])


def _options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python3 -m lab.release_check", description=__doc__)
    actions = parser.add_subparsers(required=True)
    cases = actions.add_parser("cases", help="run cases on the test build, and record nothing")
    cases.add_argument(
        "names", nargs="*", metavar="CASE", help="with wildcards, or a claim (default: the gate's, for changed files)"
    )
    cases.add_argument("--list", action="store_true", help="print each case and its command, and run nothing")
    cases.add_argument("--since", metavar="COMMIT", help="count changes from there (default: the upstream branch)")
    cases.add_argument("--seed", type=int, help="for the cases that take one (default: a fresh one)")
    cases.set_defaults(action=_try_cases)
    gate = actions.add_parser("gate", help="run the gate's cases that have not passed with this product")
    gate.add_argument("--again", action="store_true", help="also run those that have")
    gate.set_defaults(action=_gate, minutes=math.inf)
    soak = actions.add_parser("soak", help="run the other cases: the failed, those never run, then the oldest")
    soak.add_argument("--minutes", type=_minutes, default=60, help="start no case after that time (default: 60)")
    soak.set_defaults(action=_soak)
    for each in (gate, soak):
        each.add_argument("names", nargs="*", metavar="CASE", help="with wildcards, or a claim (default: all)")
        each.add_argument("--list", action="store_true", help="print each case's state and command, and run nothing")
        each.add_argument("--package", type=Path, metavar="DEB", help="(default: that in dist/, built if necessary)")
    record = actions.add_parser("record", help="enter the result of a run by hand")
    record.add_argument("name", metavar="CASE", help="a case, or a claim that has none")
    record.add_argument("outcome", choices=(Outcome.PASSED.value, Outcome.FAILED.value))
    record.add_argument("figures", nargs="*", type=_figure, metavar="FIGURE=NUMBER")
    tested = record.add_mutually_exclusive_group(required=True)
    tested.add_argument("--package", type=Path, metavar="DEB", help="the package that ran")
    tested.add_argument("--commit", help="the commit whose test build ran")
    record.add_argument("--load", type=float, required=True, help="the highest load average")
    record.add_argument("--note", default="", help="the conditions, or the cause of a failure")
    record.set_defaults(action=_record_by_hand)
    page = actions.add_parser("evidence", help="write the tables of docs/evidence.md from the results")
    page.set_defaults(action=lambda _: _write_evidence())
    return parser.parse_args()


def _choose(names: list[str], is_gate: bool | None) -> list[Case]:
    """From the gate, from the soak, or with None from both."""
    cases = [case for case in CASES if is_gate in (None, case.name in GATE)]
    claims = {claim.id: evidence.cases_of(claim, cases) for claim in CLAIMS}
    chosen = set()
    for name in names or ["*"]:
        if not (matches := claims.get(name) or [case for case in cases if fnmatchcase(case.name, name)]):
            if is_gate is None:
                raise LaboratoryError(f"there is no case {name}: see `make cases CASES='*' OPTIONS=--list`")
            own, other = ("gate", "soak") if is_gate else ("soak", "release-check")
            raise LaboratoryError(f"the {own} has no case {name}: see OPTIONS=--list, or try `make {other}`")
        chosen.update(matches)
    return [case for case in cases if case in chosen]


def _write_evidence() -> None:
    page = evidence.PAGE.read_text(encoding="utf-8")
    results.replace_file(evidence.PAGE, evidence.render(page, CASES, results.load()))


def _record(result: Result) -> None:
    results.add(result)
    _write_evidence()


def _record_by_hand(options: argparse.Namespace) -> None:
    claims = {claim.id: claim.figures for claim in CLAIMS if claim.by_hand}
    if options.name not in [*claims, *(case.name for case in CASES)]:
        raise LaboratoryError(f"{options.name} is neither a case nor one of {', '.join(claims)}")
    if not results.may_replace_by_hand(results.load().get(options.name)):
        raise LaboratoryError(f"{options.name} has failed in the runner, and only another run there replaces that")
    missing = claims.get(options.name, set()) - dict(options.figures).keys()
    if missing and options.outcome == Outcome.PASSED:
        raise LaboratoryError(f"add the figures {', '.join(sorted(missing))}")
    if options.commit:
        tested = package.none(product.commit_of(options.commit))
    else:
        with tempfile.TemporaryDirectory() as scratch:
            tested = package.unpack(options.package, Path(scratch, "package"))
    result = Result(
        options.name,
        Outcome(options.outcome),
        commit=tested.commit,
        version=product.version_of(tested.commit),
        build=tested.build,
        by_hand=True,
        load=options.load,
        figures=dict(options.figures),
        note=options.note,
    )
    _record(result)


def _lack(case: Case) -> str:
    return "needs " + " and ".join(f"{need.value} in {need.name}" for need in case.lacks)


def _state(case: Case, result: Result | None, head: str) -> str:
    state = str(result.outcome if result else Outcome.NOT_RUN)
    if result and result.has_verdict:
        if selection.is_current(case, result, head):
            return state
        state += " by hand" if result.by_hand else " before a change"
    return state + f"; {_lack(case)}" * bool(case.lacks)


def _list(cases: list[Case], remark: Callable[[Case], str]) -> int:
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    for case in cases:
        print(": ".join(filter(None, (case.name, remark(case)))), case.command, sep="\n    ")
    return 0


def _list_states(cases: list[Case], head: str) -> int:
    known = results.load()
    return _list(cases, lambda case: _state(case, known.get(case.name), head))


def _require_root() -> None:
    if os.geteuid() != 0:
        raise LaboratoryError("the cases create namespaces and install tools: run this as root")


def _make(*targets: str) -> None:
    subprocess.run(["make", "--no-print-directory", *targets], cwd=REPOSITORY, check=True)


def _prepare(cases: list[Case], head: str, named: Path | None, scratch: Path) -> package.Package:
    _require_root()
    if not named and all(case.is_from_source and not case.needs_package for case in cases):
        _make("setup-interop")
        print(f"testing the sources of {head}; the logs are in {LOGS}")
        return package.none(head)
    parts = functools.reduce(operator.or_, (case.parts for case in cases))
    tested = package.provide(named, head, parts, scratch / "package")
    _make("setup-cases")
    os.environ.setdefault("RINGBRIDGE_LAB", str(REPOSITORY / ".build/debug/ringbridge-lab"))
    print(f"testing the package of {tested.commit}; the logs are in {LOGS}")
    return tested


def _run(cases: list[Case], head: str, options: argparse.Namespace) -> None:
    if changed := [file for file in product.uncommitted_files() if product.part_of(file)]:
        raise LaboratoryError(f"results belong to a commit, but {changed[0]} has changed: commit or stash it")
    with campaign.claim(LOGS, remedy="wait for it") as scratch:
        known = results.load()
        runnable = [case for case in cases if not case.lacks]
        # This comes first, because a package is built only from a checkout without changes.
        tested = _prepare(runnable, head, options.package, scratch) if runnable else None
        for case in cases:
            if case.lacks:
                print(f"{case.name}: {Outcome.NOT_RUN}; {_lack(case)}")
                if case.name not in known:
                    _record(Result(case.name, Outcome.NOT_RUN, note=_lack(case)))
        if tested:
            jobs = [selection.job_of(case, known.get(case.name)) for case in runnable]
            Runner(tested, LOGS, _record).run(jobs, options.minutes)


def _report_blockers() -> bool:
    names = selection.blockers(results.load())
    for name in names:
        print(f"{name} has failed, which blocks a release")
    return bool(names)


def _gate(options: argparse.Namespace) -> int:
    chosen, head = _choose(options.names, is_gate=True), product.commit_of("HEAD")
    if options.list:
        return _list_states(chosen, head)
    _run(selection.open_cases(chosen, {} if options.again else results.load(), head), head, options)
    known = results.load()
    passed = len(GATE) - len(selection.open_cases(_choose([], is_gate=True), known, head))
    print(f"\n{passed} of the gate's {len(GATE)} cases have passed with the product of {head}")
    remaining = selection.open_cases(chosen, known, head)
    for case in remaining:
        print(f"{case.name}: {_state(case, known.get(case.name), head)}")
    return int(_report_blockers() or bool(remaining))


def _soak(options: argparse.Namespace) -> int:
    cases = selection.soak_order(_choose(options.names, is_gate=False), results.load())
    head = product.commit_of("HEAD")
    if options.list:
        return _list_states(cases, head)
    _run(cases, head, options)
    judged = {name for name, result in results.load().items() if result.has_verdict}
    print(f"\n{sum(case.name in judged for case in cases)} of these {len(cases)} cases have a verdict")
    return int(_report_blockers())


def _cases_for_changes(since: str | None) -> list[Case]:
    """Without those that this machine cannot run on the test build."""
    files = product.changed_files(since or product.default_base())
    cases = selection.exercising(_choose([], is_gate=True), files)
    print(f"changed files: {len(files)}; cases of the gate that exercise them: {len(cases)}")
    for case in cases:
        if case.lacks or case.needs_package:
            reason = _lack(case) if case.lacks else "needs a package, which is built if CASES names the case"
            print(f"{case.name}: left out; {reason}")
    return [case for case in cases if not case.lacks and not case.needs_package]


def _run_unrecorded(cases: list[Case], seed: int | None) -> dict[str, Outcome]:
    _require_root()
    head = product.commit_of("HEAD")
    outcomes: dict[str, Outcome] = {}
    # The largest come first, so that the small ones fill the cores to the end.
    jobs = [
        Job(case, random.choice(selection.FRESH_SEEDS) if seed is None else seed)
        for case in sorted(cases, key=lambda case: -case.cores)
    ]
    with campaign.claim(UNRECORDED_LOGS, remedy="wait for it"):
        _make("setup-interop", "build-tests")
        if any(case.needs_package or case.laboratory == "containers" for case in cases):
            _make("setup-cases")
        print(f"the logs are in {UNRECORDED_LOGS}")
        for needs_package, provide in ((False, package.none), (True, package.of_checkout)):
            if group := [job for job in jobs if job.case.needs_package == needs_package]:
                Runner(provide(head), UNRECORDED_LOGS, lambda run: outcomes.update({run.case: run.outcome})).run(group)
    return outcomes


def _try_cases(options: argparse.Namespace) -> int:
    cases = _choose(options.names, is_gate=None) if options.names else _cases_for_changes(options.since)
    if options.list:
        return _list(cases, lambda case: _lack(case) if case.lacks else "needs a package" * case.needs_package)
    if not cases:
        print("nothing to run; name cases with CASES=..., or an earlier commit with OPTIONS='--since COMMIT'")
        return 0
    runnable = [case for case in cases if not case.lacks]
    outcomes = _run_unrecorded(runnable, options.seed) if runnable else {}
    remaining = [case for case in cases if outcomes.get(case.name) is not Outcome.PASSED]
    print(f"\n{len(cases) - len(remaining)} of {len(cases)} cases have passed; nothing was recorded")
    for case in remaining:
        print(f"{case.name}: {outcomes.get(case.name) or f'{Outcome.NOT_RUN}; {_lack(case)}'}")
    return int(bool(remaining))


def main() -> int:
    """Returns 1 if a case has not passed, or something blocks a release. Exits with 2 if the cases could not start."""
    options = _options()
    # A shell starts a background job with this signal ignored, but the runner ends its cases with it.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    is_recorded = options.action is not _try_cases
    name = "release-check" if is_recorded else "cases"
    with command.running(name, [subprocess.CalledProcessError], "repeat the command to resume" * is_recorded):
        return options.action(options) or 0


if __name__ == "__main__":
    sys.exit(main())
