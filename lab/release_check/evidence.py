"""Writes the tables of docs/evidence.md from the results. The text around them is written by hand."""

import contextlib
import re
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from fnmatch import fnmatchcase

from lab.figures import Figures, combine
from lab.harness import REPOSITORY, LaboratoryError
from lab.release_check.case import Case
from lab.release_check.claims import CLAIMS, GATE, Claim
from lab.release_check.results import Outcome, Result

PAGE = REPOSITORY / "docs/evidence.md"
SHORT_COMMIT = 7


def cases_of(claim: Claim, cases: Sequence[Case]) -> list[Case]:
    soak = [case for case in cases if case.name not in GATE]
    chosen = [case for case in soak if any(fnmatchcase(case.name, pattern) for pattern in claim.soak)]
    return [case for case in cases if case.name in claim.gate] + chosen


def _table(headings: Sequence[str], rows: Iterable[Sequence[object]]) -> list[str]:
    lines = ["| " + " | ".join(map(str, row)) + " |" for row in (headings, *rows)]
    return [lines[0], "|---" * len(headings) + "|", *lines[1:]]


def _phrases(templates: Sequence[str], figures: Figures) -> list[str]:
    phrases = []
    for template in templates:
        with contextlib.suppress(KeyError):
            phrases.append(template.format_map(figures))
    return phrases


def _verdicts(names: Iterable[str], results: Mapping[str, Result]) -> list[Result]:
    return [results[name] for name in names if name in results and results[name].has_verdict]


def _row(claim: Claim, cases: Sequence[Case], results: Mapping[str, Result]) -> list[str]:
    own = cases_of(claim, cases)
    names = [claim.id] if claim.by_hand else [case.name for case in own]
    judged = _verdicts(names, results)
    figures = combine(result.figures for result in judged)
    passed = sum(result.outcome is Outcome.PASSED for result in judged)
    counts = [f"{passed} of {len(judged)} passed"] if judged else []
    if missing := set(names) - {result.case for result in judged}:
        needs = sorted({need.value for case in own if case.name in missing for need in case.needs})
        counts.append(f"{len(missing)} not run" + f" (needs {' and '.join(needs)})" * bool(needs and not judged))
    commits = sorted({result.commit[:SHORT_COMMIT] + ", by hand" * result.by_hand for result in judged})
    return [
        claim.text,
        claim.real,
        "; ".join([", ".join(counts), *_phrases(claim.result, figures)]),
        "; ".join(_phrases(claim.control, figures)) or "none",
        claim.by_hand or f"`make {'release-check' if claim.gate else 'soak'} CASES={claim.id}`",
        "; ".join(commits),
    ]


def _coverage(cases: Sequence[Case], results: Mapping[str, Result]) -> list[str]:
    def row(title: str, names: list[str]) -> list[object]:
        judged = [result for result in _verdicts(names, results) if not result.by_hand]
        counts = Counter(result.outcome for result in judged)
        verdicts = [counts[Outcome.PASSED], counts[Outcome.FAILED], len(names) - len(judged)]
        return [title, len(names), *verdicts, max((result.load for result in judged), default="")]

    soak = [case for case in cases if case.name not in GATE]
    rows = [row("**the gate**", sorted(GATE)), row("**the soak**", [case.name for case in soak])]
    for laboratory in sorted({case.laboratory for case in soak}):
        rows.append(row(f"`{laboratory}/*`", [case.name for case in soak if case.laboratory == laboratory]))
    failed = [f"- `{name}` has failed." for name in sorted(results) if results[name].outcome is Outcome.FAILED]
    headings = ("set", "cases", "passed", "failed", "no verdict", "highest load")
    return _table(headings, rows) + (["", *failed] if failed else [])


def render(page: str, cases: Sequence[Case], results: Mapping[str, Result]) -> str:
    """Replaces what stands between each `<!-- table NAME -->` and the next `<!-- end -->`."""
    tables = {"coverage": _coverage(cases, results)}
    for name in {claim.table for claim in CLAIMS}:
        rows = [_row(claim, cases, results) for claim in CLAIMS if claim.table == name]
        tables[name] = _table(("claim", "what was real", "result", "control", "command", "commit"), rows)
    for name, lines in tables.items():
        place = re.search(f"<!-- table {name} -->(.*?)<!-- end -->", page, re.DOTALL)
        if not place:
            raise LaboratoryError(f"{PAGE} has no place for a table: add <!-- table {name} --> and <!-- end -->")
        page = page[: place.start(1)] + "\n".join(["", "", *lines, "", ""]) + page[place.end(1) :]
    return page
