"""Writes the tables of docs/evidence.md from the results. The text around them is written by hand."""

import contextlib
import functools
import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from fnmatch import fnmatchcase

from lab.figures import Figures, combine
from lab.harness import REPOSITORY, LaboratoryError
from lab.release_check.case import Case
from lab.release_check.claims import CLAIMS, GATE, Claim
from lab.release_check.results import Outcome, Result
from lab.release_check.selection import excuse

PAGE = REPOSITORY / "docs/evidence.md"
CHANGELOG = REPOSITORY / "CHANGELOG.md"


class Releases:
    """Names the build of a result, from the changelog. An entry without a commit is not released yet."""

    def __init__(self, page: str) -> None:
        rows = re.findall(r"^## (\d+\.\d+\.\d+)\n\nCommit ([0-9a-f]{7,}),", page, re.MULTILINE)
        if not rows:
            raise LaboratoryError(f"{CHANGELOG} has no release: write `Commit HASH, DATE.` below its heading")
        self._commits: dict[str, str] = dict(sorted(rows, key=lambda row: _numbers(row[0])))
        self.latest = list(self._commits)[-1]
        self._candidates = tuple(re.findall(r"[0-9a-f]{7,}", " ".join(re.findall(r"its candidates ([^.]*)", page))))
        """They already have the number of their release."""

    def name(self, result: Result) -> str:
        for release, commit in self._commits.items():
            if result.commit.startswith(commit):
                return release
        if not result.version:
            return f"commit {result.commit[:7]}"
        if _numbers(result.version) > _numbers(self.latest) or result.commit.startswith(self._candidates):
            return f"a candidate for {result.version}"
        later = [release for release in self._commits if _numbers(release) > _numbers(result.version)]
        return f"between {result.version} and {later[0]}" if later else f"after {result.version}"

    def rank(self, result: Result) -> tuple[list[int], int]:
        """Sorts a release after its candidates, and before the builds that have followed it."""
        name = self.name(result)
        if name in self._commits:
            return _numbers(name), 0
        return _numbers(result.version), -1 if result.commit.startswith(self._candidates) else 1

    def is_recent(self, result: Result) -> bool:
        return _numbers(result.version) >= _numbers(self.latest)


def _numbers(version: str) -> list[int]:
    return [int(number) for number in re.findall(r"\d+", version)]


@functools.cache
def owner(name: str) -> Claim | None:
    """The claim that a case belongs to."""

    def has(claim: Claim) -> bool:
        return name in claim.gate if name in GATE else any(fnmatchcase(name, pattern) for pattern in claim.soak)

    return next(filter(has, CLAIMS), None)


def cases_of(claim: Claim, cases: Sequence[Case]) -> list[Case]:
    return [case for case in cases if owner(case.name) is claim]


def _table(headings: Sequence[str], rows: Iterable[Sequence[object]]) -> list[str]:
    lines = ["| " + " | ".join(map(str, row)) + " |" for row in (headings, *rows)]
    return [lines[0], "|---" * len(headings) + "|", *lines[1:]]


def _sentences(templates: Sequence[str], figures: Figures) -> list[str]:
    sentences = []
    for template in templates:
        with contextlib.suppress(KeyError):
            sentences.append(template.format_map(figures))
    return sentences


def _verdicts(names: Iterable[str], results: Mapping[str, Result]) -> list[Result]:
    return [results[name] for name in names if name in results and results[name].has_verdict]


def _names(claim: Claim, cases: Sequence[Case]) -> list[str]:
    return [claim.id] if claim.by_hand else [case.name for case in cases_of(claim, cases)]


def _command(claim: Claim) -> str:
    return claim.by_hand or f"`make {'release-check' if claim.gate else 'soak'} CASES={claim.id}`"


def _failures(failed: Sequence[Result]) -> Iterator[str]:
    for stated in dict.fromkeys(map(excuse, failed)):
        own = [f"`{result.case}`" for result in failed if excuse(result) == stated]
        yield f"**The case{'s' * (len(own) > 1)} {' and '.join(own)} failed.**"
        if stated:
            yield f'The [limits](limitations.md) admit this: "{stated}".'


def _count(claim: Claim, total: int, judged: int, passed: int) -> list[str]:
    """Only a claim with several cases has anything to count."""
    sentences = []
    if judged < total:
        sentences.append(f"Only {judged} of the {total} cases {'has' if judged == 1 else 'have'} a result.")
    if judged > 1 and not claim.is_measurement:
        if passed < judged:
            sentences.append(f"{passed} of the {judged} passed.")
        else:
            sentences.append("Both cases passed." if judged == 2 else f"All {judged} cases passed.")
    return sentences


def _builds(claim: Claim, judged: Sequence[Result], releases: Releases) -> str:
    """If the results come from several builds, these are listed oldest first, each with its number of cases."""
    counts = Counter(
        releases.name(result) + ", by hand" * (result.by_hand and not claim.by_hand)
        for result in sorted(judged, key=lambda result: (releases.rank(result), result.by_hand))
    )
    if len(counts) == 1:
        return next(iter(counts))
    return "; ".join(
        f"{count} case{'s' * (count > 1)} {'' if build.startswith(('between', 'after')) else 'with '}{build}"
        for build, count in counts.items()
    )


def _row(claim: Claim, total: int, judged: Sequence[Result], releases: Releases) -> list[str]:
    failed = [result for result in judged if result.outcome is Outcome.FAILED]
    sentences = _count(claim, total, len(judged), len(judged) - len(failed))
    if claim.is_measurement or not failed:
        sentences += _sentences(claim.found, combine(result.figures for result in judged))
    sentences += _failures(failed)
    builds = _builds(claim, judged, releases)
    return [f"**{claim.subject}.** {claim.tried}", " ".join(sentences), builds, _command(claim)]


def _coverage(cases: Sequence[Case], results: Mapping[str, Result], releases: Releases) -> list[str]:
    def row(title: str, names: list[str]) -> list[object]:
        judged = _verdicts(names, results)
        counts = Counter(result.outcome for result in judged)
        verdicts = [counts[Outcome.PASSED], counts[Outcome.FAILED], len(names) - len(judged)]
        return [title, len(names), *verdicts, sum(map(releases.is_recent, judged))]

    soak = [case for case in cases if case.name not in GATE]
    rows = [row("**the gate**", sorted(GATE)), row("**the soak**", [case.name for case in soak])]
    for laboratory in sorted({case.laboratory for case in soak}):
        rows.append(row(f"`{laboratory}/*`", [case.name for case in soak if case.laboratory == laboratory]))
    failed = [f"- `{name}` has failed." for name in sorted(results) if results[name].outcome is Outcome.FAILED]
    headings = ("set", "cases", "passed", "failed", "no result", f"results with {releases.latest} or later")
    return _table(headings, rows) + (["", *failed] if failed else [])


def _untested(cases: Sequence[Case], results: Mapping[str, Result]) -> list[str]:
    rows = []
    for claim in CLAIMS:
        names = _names(claim, cases)
        if missing := len(names) - len(_verdicts(names, results)):
            rows.append([claim.subject, f"{missing} of {len(names)}", _command(claim)])
    return _table(("subject", "cases without a result", "command"), rows) if rows else ["Every case has a result."]


def render(page: str, cases: Sequence[Case], results: Mapping[str, Result]) -> str:
    """Replaces what stands between each `<!-- table NAME -->` and the next `<!-- end -->`."""
    releases = Releases(CHANGELOG.read_text(encoding="utf-8"))
    tables = {"coverage": _coverage(cases, results, releases), "untested": _untested(cases, results)}
    rows: dict[str, list[list[str]]] = {claim.table: [] for claim in CLAIMS if claim.table}
    for claim in CLAIMS:
        names = _names(claim, cases)
        if claim.table and (judged := _verdicts(names, results)):
            rows[claim.table].append(_row(claim, len(names), judged, releases))
    for name, own in rows.items():
        tables[name] = _table(("what was tried", "what happened", "release", "command"), own)
    for name, lines in tables.items():
        place = re.search(f"<!-- table {name} -->(.*?)<!-- end -->", page, re.DOTALL)
        if not place:
            raise LaboratoryError(f"{PAGE} has no place for a table: add <!-- table {name} --> and <!-- end -->")
        page = page[: place.start(1)] + "\n".join(["", "", *lines, "", ""]) + page[place.end(1) :]
    return page
