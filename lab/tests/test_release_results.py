"""How long a result counts, what runs next, and that docs/evidence.md shows the recorded results."""

import contextlib
import fnmatch
import random
import re
import tempfile
import unittest
from dataclasses import replace
from pathlib import Path
from unittest import mock

from lab.harness import REPOSITORY, LaboratoryError
from lab.outages.judge.figures import EVERYTHING, Figures
from lab.outages.judge.verdict import Grade
from lab.release_check import evidence, product, results, selection
from lab.release_check.cases import OUTAGE_FIGURES, all_cases
from lab.release_check.claims import CLAIMS, GATE, STATED_FAILURES
from lab.release_check.results import Outcome, Result

CASES = all_cases()
NAMED = {case.name: case for case in CASES}
VERSION = "Sources/Command/ringbridge/Version.swift"


class TrackedFileTests(unittest.TestCase):
    def test_the_evidence_shows_the_results(self):
        page = evidence.PAGE.read_text()
        remedy = "run `python3 -m lab.release_check evidence`"
        self.assertEqual(page, evidence.render(page, CASES, results.load()), remedy)

    def test_every_case_belongs_to_a_claim(self) -> None:
        """Otherwise the page would not list it as not tested."""
        self.assertEqual([case.name for case in CASES if not evidence.owner(case.name)], [])

    def test_a_claim_with_a_row_says_what_was_tried_and_found(self) -> None:
        for claim in (claim for claim in CLAIMS if claim.table):
            self.assertTrue(claim.found, claim.id)
            self.assertEqual([text for text in (claim.tried, *claim.found) if not text.endswith(".")], [], claim.id)

    def test_an_entry_by_hand_never_replaces_a_failure_of_the_runner(self):
        failed = Result("case", Outcome.FAILED, time="1", figures={"damage": 1})
        for outcome in (Outcome.PASSED, Outcome.FAILED):
            entered = Result("case", outcome, time="2", by_hand=True)
            for order in ([failed, entered], [entered, failed]):
                with tempfile.TemporaryDirectory() as directory:
                    for result in order:
                        results.add(result, Path(directory, "results"))
                    self.assertEqual(results.load(Path(directory, "results")), {"case": failed})

    def test_every_name_is_that_of_one_case(self):
        self.assertEqual(len(NAMED), len(CASES))
        by_hand = {claim.id for claim in CLAIMS if claim.by_hand}
        self.assertEqual({*GATE, *STATED_FAILURES, *results.load()} - NAMED.keys() - by_hand, set())
        for pattern in (pattern for claim in CLAIMS for pattern in claim.soak):
            self.assertTrue(fnmatch.filter(NAMED, pattern), pattern)

    def test_a_claim_that_has_passed_has_all_its_figures(self):
        known = results.load()
        for claim in CLAIMS:
            own = [known.get(name) for name in claim.gate or [claim.id]]
            if all(result and result.outcome is Outcome.PASSED for result in own):
                self.assertEqual(claim.figures - {name for result in own for name in result.figures}, set())

    def test_the_gate_runs_only_the_package(self):
        self.assertEqual([name for name in GATE if NAMED[name].is_from_source or "make " in NAMED[name].command], [])

    def test_the_limits_state_each_accepted_failure(self):
        limits = " ".join((REPOSITORY / "docs/limitations.md").read_text().split())
        self.assertEqual([name for name, words in STATED_FAILURES.items() if not words or words not in limits], [])

    def test_the_outage_judges_figures_are_read(self):
        figures = Figures()
        figures.add(EVERYTHING, Grade.RIGHT, has_false_fact=True, is_healthy=False)
        found = re.search(OUTAGE_FIGURES, str(figures), re.DOTALL)
        self.assertEqual([found[name] for name in ("right", "wrong", "reports", "false")], ["1", "0", "1", "1"])


class RowTests(unittest.TestCase):
    CHANGELOG = (
        "## 1.11.0\n\nNot released.\n\n## 1.10.0\n\nCommit bbbbbbb, today. Tests ran on its candidates 1234567 and\n"
        "eeeeeee.\n\n## 1.9.0\n\nCommit aaaaaaa, then."
    )

    def rows(self, claim: str, *known: Result) -> list[str]:
        """The claim's row, and then its line under "Not tested", as far as it has them."""
        page = evidence.render(evidence.PAGE.read_text(), CASES, {result.case: result for result in known})
        return [line for line in page.splitlines() if f"CASES={claim}`" in line]

    def test_a_failure_withdraws_the_claim(self) -> None:
        passed = Result("bridged/failover", Outcome.PASSED, figures={"deliveries": 1234})
        spoiled = Result("bridged/takeover", Outcome.SPOILED, figures={"deliveries": 1})
        row, untested = self.rows("one-quorum", passed, spoiled)
        self.assertRegex(row, "Only 1 of the 4 cases has a result. No service ran twice.* 1,234 deliveries")
        self.assertIn("| 3 of 4 |", untested)
        row, _ = self.rows("one-quorum", passed, replace(spoiled, outcome=Outcome.FAILED))
        self.assertIn("1 of the 2 passed. **The case `bridged/takeover` failed.**", row)
        self.assertNotIn("No service ran twice", row)

    def test_only_a_judged_failure_is_called_admitted(self) -> None:
        failed = Result("comparison/3+0-any-power", Outcome.FAILED, figures={"faults": 4, "no_worse": 3})
        with mock.patch.dict(STATED_FAILURES, {failed.case: "words"}):
            self.assertIn('admit this: "words"', self.rows("single-faults", failed)[0])
            self.assertNotIn("admit this", self.rows("single-faults", replace(failed, figures={}))[0])

    def test_a_claim_without_a_result_is_only_listed_as_not_tested(self) -> None:
        self.assertEqual(self.rows("fuzz"), ["| Fuzzing | 1 of 1 | `make soak CASES=fuzz` |"])

    def test_a_measurement_does_not_pass_and_keeps_its_figures_after_a_failure(self) -> None:
        names = ("comparison/3+0-any-power", "comparison/3+0-any-hang")
        for outcome in (Outcome.PASSED, Outcome.FAILED):
            known = [Result(name, outcome, figures={"faults": 4, "no_worse": 3}) for name in names]
            row, _ = self.rows("single-faults", *known)
            self.assertIn("6 of 8 faults", row)
            self.assertNotIn("passed", row)
            self.assertEqual("failed" in row, outcome is Outcome.FAILED)

    def test_a_result_names_its_release(self) -> None:
        releases = evidence.Releases(self.CHANGELOG)
        for commit, version, name in (
            ("aaaaaaa12345", "1.9.0", "1.9.0"),
            ("ccccccc12345", "1.9.0", "between 1.9.0 and 1.10.0"),
            ("ccccccc12345", "1.10.0", "after 1.10.0"),
            ("ccccccc12345", "1.11.0", "a candidate for 1.11.0"),
            ("eeeeeee12345", "1.10.0", "a candidate for 1.10.0"),
            ("ccccccc12345", "", "commit ccccccc"),
        ):
            self.assertEqual(releases.name(Result("a", Outcome.PASSED, commit=commit, version=version)), name)

    def test_a_row_counts_the_cases_of_each_release_oldest_first(self) -> None:
        releases = evidence.Releases(self.CHANGELOG)
        self.enterContext(mock.patch.object(evidence, "Releases", return_value=releases))
        known = [
            Result("migration/cutover-killed-driver", Outcome.PASSED, commit="ddddddd", version="1.10.0", by_hand=True),
            Result("migration/cutover-failed-start", Outcome.PASSED, commit="bbbbbbb", version="1.10.0"),
            Result("migration/cutover-dead-node", Outcome.PASSED, commit="bbbbbbb", version="1.10.0"),
            Result("migration/rhel6-lost-quorum", Outcome.PASSED, commit="ccccccc", version="1.9.0"),
            Result("migration/first-no-volume-list", Outcome.PASSED, commit="aaaaaaa", version="1.9.0"),
        ]
        self.assertIn(
            "| 1 case with 1.9.0; 1 case between 1.9.0 and 1.10.0; 2 cases with 1.10.0; 1 case after 1.10.0, by hand |",
            self.rows("one-owner", *known)[0],
        )
        self.assertIn("| 1.10.0 |", self.rows("one-owner", *known[1:3])[0])


class FingerprintTests(unittest.TestCase):
    def commit(self, path, text):
        file = self.checkout / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
        for command in ("init -q", "add .", "-c user.name=test -c user.email=test@localhost commit -qm change"):
            product.git(*command.split(), checkout=self.checkout)
        head = product.commit_of("HEAD", self.checkout)
        names = ("bridged/failover", "regressions/latch", "migration/bridge-upgrade")
        return {name[0]: product.fingerprint(head, NAMED[name].parts, self.checkout) for name in names}

    def test_a_change_voids_only_the_cases_that_exercise_it(self):
        self.checkout = Path(self.enterContext(tempfile.TemporaryDirectory()))
        before = self.commit(VERSION, 'static let number = "1"\n')
        for path, text, voided in (
            (VERSION, 'static let number = "2"\n', ""),
            ("docs/evidence.md", "", ""),
            ("packaging/README.md", "", ""),
            ("Sources/Upgrade/UpgradeDriver/Nodes/Hook.swift", "", "m"),
            ("Sources/Bridge/Sides/BridgeEngine.swift", "", "bm"),
            ("Sources/Relay/RingRelay/RelayEngine.swift", "", "r"),
            ("Sources/Protocols/CmanNode/CmanNode.swift", "", "brm"),
            (VERSION, 'static let number = "2"\nexit(1)', "brm"),
        ):
            after = self.commit(path, text)
            self.assertEqual("".join(initial for initial in after if after[initial] != before[initial]), voided, path)
            before = after

    def test_changes_count_whether_they_are_committed_or_not(self) -> None:
        self.checkout = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for path in ("Makefile", "edited", "deleted", "untouched"):
            self.commit(path, "RELEASE = -O\n")
        base = product.commit_of("HEAD", self.checkout)
        self.commit("committed", "")
        for path in ("Makefile", "edited", "new"):
            (self.checkout / path).write_text("RELEASE = -O\nhelp:\n")
        (self.checkout / "deleted").unlink()
        self.assertEqual(product.changed_files(base, self.checkout), ["committed", "deleted", "edited", "new"])
        (self.checkout / "Makefile").write_text("RELEASE = -Onone\n")
        self.assertIn("Makefile", product.changed_files(base, self.checkout))

    def test_every_pattern_matches_a_file(self):
        files = product.git("ls-files").splitlines()
        for pattern in (pattern for patterns in product.OWNERS.values() for pattern in patterns):
            self.assertTrue(fnmatch.filter(files, pattern), pattern)


class SelectionTests(unittest.TestCase):
    def test_only_a_current_pass_closes_a_case(self):
        case = NAMED["bridged/failover"]
        passed = Result(case.name, Outcome.PASSED, parts=product.fingerprint("HEAD", case.parts))
        self.assertEqual(selection.open_cases([case], {case.name: passed}, "HEAD"), [])
        others = [replace(passed, outcome=outcome) for outcome in Outcome if outcome is not Outcome.PASSED]
        for result in (*others, replace(passed, parts="other")):
            self.assertEqual(selection.open_cases([case], {case.name: result}, "HEAD"), [case])

    def test_the_soak_runs_failed_then_new_then_old_cases(self):
        cases = [replace(CASES[0], name=name) for name in ("c/recent", "c/old", "a/1", "a/2", "b/1", "c/failed")]
        known = [
            Result("c/recent", Outcome.PASSED, "2"),
            Result("c/old", Outcome.PASSED, "1"),
            Result("c/failed", Outcome.FAILED, "3"),
            Result("a/1", Outcome.SPOILED, "4"),
        ]
        order = selection.soak_order(cases, {result.case: result for result in known})
        self.assertEqual([case.name for case in order], ["c/failed", "a/1", "b/1", "a/2", "c/old", "c/recent"])

    def test_a_change_chooses_the_cases_that_exercise_it(self) -> None:
        cases = [NAMED[name] for name in ("bridged/failover", "migration/bridge-upgrade", "decoder/fixtures")]
        for file, chosen in (
            ("Sources/Bridge/Sides/BridgeEngine.swift", "bm"),
            ("Sources/Decoder/Dissection/Dissection.swift", "d"),
            ("Sources/Protocols/CmanNode/CmanNode.swift", "bmd"),
            ("lab/migration/cases.py", "m"),
            ("lab/tests/test_bridged.py", ""),
            ("docs/upgrade/bridge.md", ""),
        ):
            self.assertEqual("".join(case.name[0] for case in selection.exercising(cases, [file])), chosen, file)

    def test_only_cases_that_install_the_package_need_one(self) -> None:
        names = ("bridged/failover", "machines/upgrade", "package/installation", "source/reproducible", "source/fuzz")
        self.assertEqual([NAMED[name].needs_package for name in names], [False, True, True, True, False])

    def test_a_failed_case_keeps_its_seed(self):
        self.assertEqual(selection.job_of(CASES[0], Result("a", Outcome.FAILED, seed=5)).seed, 5)
        self.assertNotEqual(selection.job_of(CASES[0], Result("a", Outcome.PASSED, seed=5)).seed, 5)

    def test_a_failure_blocks_unless_it_is_stated_and_harmless(self):
        known = {name: Result(name, Outcome.FAILED, figures={"damage": name == "c"}) for name in "abc"}
        with mock.patch.dict(STATED_FAILURES, b="words", c="words"):
            self.assertEqual(selection.blockers(known | {"d": Result("d", Outcome.NOT_RUN)}), ["a", "c"])

    def test_a_stated_failure_does_not_excuse_a_run_that_ended_before_its_judge(self):
        with mock.patch.dict(STATED_FAILURES, a="words"):
            self.assertEqual(selection.blockers({"a": Result("a", Outcome.FAILED)}), ["a"])


class ResultFileTests(unittest.TestCase):
    def setUp(self):
        self.file = Path(self.enterContext(tempfile.TemporaryDirectory()), "results")
        self.failed = Result("a", Outcome.FAILED, "2", load=1.5, figures={"writes": 3}, note="ä\n", discarded=["x"])
        results.add(self.failed, self.file)

    def test_only_a_later_verdict_replaces_a_failure(self):
        for outcome, time in ((Outcome.SPOILED, "3"), (Outcome.NOT_RUN, "3"), (Outcome.PASSED, "1")):
            results.add(Result("a", outcome, time), self.file)
            self.assertEqual(results.load(self.file), {"a": self.failed})
        results.add(Result("a", Outcome.PASSED, "3"), self.file)
        self.assertIs(results.load(self.file)["a"].outcome, Outcome.PASSED)

    def test_a_file_from_another_editor_is_read(self):
        self.file.write_text(self.file.read_text() + "\n", encoding="utf-8-sig", newline="\r\n")
        self.assertEqual(results.load(self.file), {"a": self.failed})

    def test_a_damaged_line_is_refused_or_still_a_failure(self):
        sound = self.file.read_bytes()
        for seed in range(500):
            chance = random.Random(seed)
            place = chance.randrange(len(sound))
            self.file.write_bytes(sound[:place] + chance.randbytes(1) + sound[place + chance.randrange(4) :])
            with contextlib.suppress(LaboratoryError):
                self.assertEqual([each.outcome for each in results.load(self.file).values()], [Outcome.FAILED], seed)
