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
from lab.outages.judge.figures import Figures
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

    def test_a_row_counts_failures_and_marks_runs_by_hand(self):
        failed = Result("bridged/failover", Outcome.FAILED, commit="abc", by_hand=True, figures={"deliveries": 1234})
        spoiled = Result("bridged/takeover", Outcome.SPOILED, figures={"deliveries": 1})
        page = evidence.render(evidence.PAGE.read_text(), CASES, {each.case: each for each in (failed, spoiled)})
        self.assertRegex(page, "0 of 1 passed, 3 not run; 1,234 deliveries.*abc, by hand")
        self.assertIn("needs RHEL 6's daemons", page)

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
        text = "".join(f"{source}:\n{Figures(reports=5)}\n" for source in ("packets", "logs", "both"))
        self.assertEqual(re.search(OUTAGE_FIGURES, text, re.DOTALL)["both_reports"], "5")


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
