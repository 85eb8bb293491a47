"""Judges `ringbridge analyze` on the recordings of `python3 -m lab.outages`. See docs/internals/outage-judge.md."""

import argparse
import os
import sys
from pathlib import Path

from lab.outages.judge.answers import Analyser, AnalysisError, Finding, parse
from lab.outages.judge.figures import RIGHT_PERCENT, Figures
from lab.outages.judge.truth import Truth, read
from lab.outages.judge.twins import twins
from lab.outages.judge.verdict import RIGHT, Outcome, Verdict, judge

SOURCES = ("packets", "logs", "both")
TEST_BUILD = Path(__file__).resolve().parents[3] / ".build-test/debug/ringbridge"


def _options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python3 -m lab.outages.judge", description=__doc__)
    parser.add_argument(
        "directories", type=Path, nargs="+", metavar="DIRECTORY", help="a recording, or a directory of recordings"
    )
    program = Path(os.environ.get("RINGBRIDGE") or TEST_BUILD)
    parser.add_argument(
        "--program", type=Path, default=program, help="the build to judge (default: RINGBRIDGE, or the test build)"
    )
    parser.add_argument("--only", choices=SOURCES, help="judge one source of evidence")
    parser.add_argument("--outcome-only", action="store_true", help="switch off the rules, and count only false calm")
    parser.add_argument("--all", action="store_true", help="also print the recordings that were diagnosed rightly")
    parser.add_argument("--keep", type=Path, metavar="DIRECTORY", help="keep the program's reports there")
    return parser.parse_args()


def _recordings(directory: Path) -> list[Path]:
    found = (
        [directory]
        if (directory / "truth.json").exists()
        else [path.parent for path in directory.glob("seed-*/truth.json")]
    )
    if not found:
        raise ValueError(f"{directory} has no recordings: make them with `python3 -m lab.outages`")
    return sorted(found, key=lambda path: (len(path.name), path.name))


def _describe(finding: Finding) -> str:
    blamed = " ".join(map(str, [*sorted(finding.nodes), *sorted(finding.addresses)]))
    parts = [" | ".join(sorted(finding.causes)), blamed, " ".join(sorted(finding.consequences))]
    return f"{finding.severity} [{'; '.join(filter(None, parts))}] {finding.summary!r}"


def _judge(analyser: Analyser, directory: Path, truth: Truth, source: str, options: argparse.Namespace) -> Verdict:
    """Prints what was wrong."""
    head = f"seed-{truth.seed} {source}"
    try:
        report = analyser.report(directory, source)
        if options.keep:
            (options.keep / f"seed-{truth.seed}-{source}.json").write_text(report)
        findings = parse(report)
    except AnalysisError as error:
        print(f"{head}: {Outcome.FAILED} ({truth})\n    {error}")
        return Verdict(Outcome.FAILED)
    verdict = judge(findings, truth, source)
    if verdict.is_falsely_calm:
        print(f"{head}: FALSE CALM ({truth})")
    if options.outcome_only:
        return verdict
    if options.all or verdict.false_criticals or verdict.outcome not in (*RIGHT, Outcome.QUIET, Outcome.INVISIBLE):
        print(f"{head}: {verdict.outcome} ({truth})")
        for finding in dict.fromkeys([*findings[: 2 if truth.second else 1], *verdict.false_criticals]):
            print(f"    {'FALSE ' * (finding in verdict.false_criticals)}{_describe(finding)}")
        if others := twins(truth, source):
            print(f"    the same evidence: {', '.join(sorted(others))}")
    return verdict


def main() -> int:
    """Returns 0 if all figures meet their targets, 1 if one does not, and 2 if the recordings or the program are unusable."""
    options = _options()
    try:
        recordings = [recording for directory in options.directories for recording in _recordings(directory)]
        analyser = Analyser(options.program, *["--outcome-only"] * options.outcome_only)
        figures = {source: Figures(RIGHT_PERCENT[source]) for source in SOURCES if options.only in (None, source)}
        if options.keep:
            options.keep.mkdir(parents=True, exist_ok=True)
        damaged = 0
        for directory in recordings:
            try:
                truth = read(directory)
            except (ValueError, KeyError, TypeError, EOFError) as error:
                raise ValueError(f"{directory} is damaged ({error!r}): remove it, and record its seed again") from error
            damaged += truth.leaves_damage
            for source in figures:
                figures[source].add(_judge(analyser, directory, truth, source, options), truth.is_healthy)
    except (AnalysisError, OSError, ValueError) as error:
        print(f"judge: {error}", file=sys.stderr)
        return 2
    print(f"{damaged} of {len(recordings)} recordings end with a node or the service down")
    if options.outcome_only:
        for source, each in figures.items():
            print(f"{source}: {each.false_calms} of them are calm")
        return 1 if any(each.false_calms or each.outages[Outcome.FAILED] for each in figures.values()) else 0
    for source, each in figures.items():
        print(f"{source}:\n{each}")
    return 0 if all(each.meets_targets for each in figures.values()) else 1


if __name__ == "__main__":
    sys.exit(main())
