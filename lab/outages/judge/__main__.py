"""Judges `ringbridge analyze` on the recordings of `python3 -m lab.outages`. See docs/internals/outage-judge.md."""

import argparse
import os
import sys
from collections.abc import Iterator
from pathlib import Path

from lab.outages.judge.answers import Analyser, AnalysisError, Finding, parse
from lab.outages.judge.facts import false_facts
from lab.outages.judge.figures import CAPTURES, EVERYTHING, INPUTS, LOGS, ONE_CAPTURE, Figures
from lab.outages.judge.truth import Truth, read
from lab.outages.judge.verdict import Grade, judge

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
    parser.add_argument("--only", choices=INPUTS, help="judge one kind of input")
    parser.add_argument("--all", action="store_true", help="also print the reports that are not wrong")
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


def _inputs(directory: Path, truth: Truth) -> Iterator[tuple[str, list[str], bool]]:
    """The kind of each input, its captures, and whether it has the logs. Emulated members of cman write none."""
    captures, has_logs = list(truth.captures), (directory / "logs").exists()
    yield EVERYTHING, captures, has_logs
    if has_logs:
        yield LOGS, [], True
        yield CAPTURES, captures, False
    for node in sorted(set(truth.captures.values())):
        yield ONE_CAPTURE, [name for name in captures if truth.captures[name] == node], False


def _judge(directory: Path, truth: Truth, options: argparse.Namespace, figures: Figures) -> None:
    """Prints what was wrong."""
    for kind, captures, has_logs in _inputs(directory, truth):
        if options.only not in (None, kind):
            continue
        name = f"seed-{truth.seed}, " + (f"node {truth.captures[captures[0]]}" if kind == ONE_CAPTURE else kind)
        try:
            text = Analyser(options.program).report(directory, captures, has_logs)
            report, findings = parse(text)
        except AnalysisError as error:
            print(f"{name}: no report ({truth})\n    {error}")
            figures.add(kind, Grade.WRONG, has_false_fact=False, is_healthy=not truth.faults)
            continue
        if options.keep:
            (options.keep / f"{name}.json").write_text(text)
        verdict = judge(findings, truth, is_called_good=report["end"]["verdict"] == "good")
        false = false_facts(report, truth)
        figures.add(kind, verdict.grade, bool(false), is_healthy=not truth.faults)
        if options.all or false or verdict.grade is Grade.WRONG:
            print(f"{name}: {verdict.grade} ({truth})")
            for finding in (finding for finding in findings if finding.severity != "notice"):
                print(f"    {'FALSE ' * (finding in verdict.false_findings)}{_describe(finding)}")
            print("".join(f"    FALSE FACT {fact}\n" for fact in false), end="")


def main() -> int:
    """Returns 0 if all figures meet their targets, 1 if one does not, and 2 if the recordings or the program are unusable."""
    options = _options()
    figures, loads = Figures(), []
    try:
        if options.keep:
            options.keep.mkdir(parents=True, exist_ok=True)
        for directory in (recording for given in options.directories for recording in _recordings(given)):
            try:
                truth = read(directory)
            except (ValueError, KeyError, TypeError, EOFError) as error:
                raise ValueError(f"{directory} is damaged ({error!r}): remove it, and record its seed again") from error
            loads.append(truth.load)
            _judge(directory, truth, options, figures)
    except (OSError, ValueError) as error:
        print(f"judge: {error}", file=sys.stderr)
        return 2
    print(f"{len(loads)} recordings, at a load of {min(loads):.1f} to {max(loads):.1f}\n{figures}")
    return 0 if figures.meets_targets else 1


if __name__ == "__main__":
    sys.exit(main())
