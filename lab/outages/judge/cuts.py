"""Cuts the logs of recorded outages as people do, and judges `ringbridge analyze` on the parts.

A part need not show the cause. But it must not get a good verdict, nor a false critical finding.
"""

import argparse
import json
import re
import sys
import tempfile
from collections import Counter
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from lab.outages.judge.__main__ import TEST_BUILD, _describe, _recordings
from lab.outages.judge.answers import Analyser, AnalysisError, parse
from lab.outages.judge.truth import read
from lab.outages.judge.verdict import judge

GREP = re.compile("error|crit|warn|fenc", re.IGNORECASE)
TAIL = 50


def _syslog(entry: dict[str, Any], name: str) -> str:
    tag = entry["program"] + (f"[{entry['pid']}]" if entry["pid"] else "")
    text = entry["text"].replace("\n", "#012")
    return f"{datetime.fromtimestamp(entry['time'], UTC):%b %e %H:%M:%S} {name} {tag}: {text}\n"


def cuts(document: dict[str, Any]) -> Iterator[tuple[str, str, dict[str, list[str]]]]:
    """The kind and the name of each part, and its lines by node."""
    names = {int(number): host["name"] for number, host in document["hosts"].items() if host["role"] == "node"}

    def logs(program: str = "") -> dict[str, list[str]]:
        entries = [entry for entry in document["log"] if entry["program"].startswith(program)]
        return {
            name: [_syslog(entry, name) for entry in entries if entry["host"] == number]
            for number, name in names.items()
        }

    whole = logs()
    for name, lines in whole.items():
        yield "one node", name, {name: lines}
        yield "the last lines of one node", name, {name: lines[-TAIL:]}
    for program in ("corosync", "pacemaker"):
        yield "one program", program, logs(program)
    yield "grep", "all", {name: list(filter(GREP.search, lines)) for name, lines in whole.items()}
    yield "the last lines of each node", "all", {name: lines[-TAIL:] for name, lines in whole.items()}


def _report(analyser: Analyser, files: dict[str, list[str]]) -> str | None:
    """None if the part is refused, as an empty one is."""
    with tempfile.TemporaryDirectory(prefix="ringbridge-cut-") as directory:
        for name, lines in files.items():
            path = Path(directory, "logs", name, "messages")
            path.parent.mkdir(parents=True)
            path.write_text("".join(lines))
        try:
            return analyser.report(Path(directory), [], has_logs=True)
        except AnalysisError as error:
            if not str(error).startswith("exit status 2:"):
                raise
            return None


def main() -> int:
    """Returns 0 if no part gets a good verdict or a false critical finding, and 1 otherwise."""
    parser = argparse.ArgumentParser(prog="python3 -m lab.outages.judge.cuts", description=__doc__)
    parser.add_argument("directory", type=Path, help="a recording, or a directory of recordings")
    parser.add_argument("--program", type=Path, default=TEST_BUILD, help="the build to judge")
    parser.add_argument("--outages", type=int, default=20, help="how many of the recorded outages to cut")
    options = parser.parse_args()
    analyser = Analyser(options.program)
    recordings = [(path, read(path)) for path in _recordings(options.directory)]
    outages = [(path, truth) for path, truth in recordings if truth.faults and not truth.is_cman][: options.outages]
    counts: dict[str, Counter[str]] = {}
    for path, truth in outages:
        document = json.loads((path / "truth.json").read_text())
        for kind, name, files in cuts(document):
            report = _report(analyser, files)
            is_good = report is not None and json.loads(report)["end"]["verdict"] == "good"
            suspect = judge(parse(report)[1], truth).false_findings if report else ()
            false = [finding for finding in suspect if finding.severity == "critical"]
            counts.setdefault(kind, Counter()).update(parts=1, refused=not report, good=is_good, false=bool(false))
            for problem in ["GOOD VERDICT"] * is_good + [f"FALSE {_describe(finding)}" for finding in false]:
                print(f"seed-{truth.seed} ({truth}), {kind}, {name}: {problem}")
    print(f"{len(outages)} outages")
    for kind, count in counts.items():
        print(
            f"{kind}: {count['parts']} parts, {count['refused']:d} refused, {count['good']:d} with a good verdict, "
            f"{count['false']:d} with a false critical finding"
        )
    return int(any(count["good"] or count["false"] for count in counts.values()))


if __name__ == "__main__":
    sys.exit(main())
