"""The judge of degraded captures rejects wrong answers, and the program gives right ones."""

import os
import random
import sys
import tempfile
import unittest
from pathlib import Path

from lab.degraded import frames, grades, judge, laws, views
from lab.degraded.faults import MEASURED, OTHERS, Fault
from lab.degraded.grades import Grade
from lab.harness import REPOSITORY, run

MESSAGE = judge.Message(node=2, legacy_frame=5, surroundings=range(1, 9))
FAILED = {"type": "summary", "verdict": "bad"}
LAW_SEEDS = range(1, 7)
ONCE_BROKEN = {
    "heavy-loss-then-split": (2, 5, 112, 123, 314),
    "loss-then-split": (109, 115, 312, 406),
    "loss-pause-split-udpu": (103, 111, 120, 407),
    "loss-20-to-link-1": (3, 111, 130, 307),
    "loss-40-from-link-0": (304, 308),
    "loss-15-both-links": (202,),
    "delay-15-both": (219,),
    "delay-70-from": (130,),
}
"""The seeds with which a recording has broken a law, one for each kind of fault."""


def _passage(outcome: str, node: int = 2) -> judge.Record:
    return {"type": "message", "node": node, "outcome": outcome}


class DegradedTests(unittest.TestCase):
    def test_faults_and_critical_findings_are_accusations(self) -> None:
        report = {"findings": [{"severity": level, "summary": level} for level in ("critical", "notice")]}
        passages = [_passage("lost"), _passage("not-checked"), FAILED]
        self.assertEqual(judge.accusations(passages, report), ["critical", "message lost"])

    def test_only_the_altered_message_may_fail(self) -> None:
        altered = _passage("altered")
        self.assertTrue(judge.is_found(MESSAGE, [altered, FAILED]))
        self.assertFalse(judge.is_found(MESSAGE, [altered, {"verdict": "good"}]))
        for wrong in ([_passage("not-checked")], [_passage("altered", node=3)], [altered, _passage("lost")]):
            self.assertFalse(judge.is_found(MESSAGE, [*wrong, FAILED]))

    def test_the_program_accuses_nobody(self) -> None:
        answer = run([sys.executable, "-m", "lab.degraded", "--seeds", "10"])
        self.assertEqual(answer.code, 0, answer.text + answer.errors)


def _report(*findings: tuple[str, list[int], list[int]], is_sound: bool = False) -> judge.Record:
    entries = [
        {"severity": "warning", "cause": cause, "summary": cause, "nodes": nodes, "addresses": [], "links": links}
        for cause, nodes, links in findings
    ]
    return {"findings": entries, "end": {"is_ring_sound": is_sound}}


class LawTests(unittest.TestCase):
    def test_only_the_true_cause_with_its_node_and_link_is_right(self) -> None:
        fault = Fault("lossy", 2, links=(1,), loss=10)
        right = ("packet-loss", [2], [1])
        for report, expected in (
            (_report(right), Grade.RIGHT),
            (_report(), Grade.UNDECIDED),
            (_report(("packet-loss", [1, 2], [1])), Grade.UNDECIDED),
            (_report(("packet-loss", [2], [])), Grade.UNDECIDED),
            (_report(("packet-loss", [3], [1])), Grade.WRONG),
            (_report(("packet-loss", [2], [0])), Grade.WRONG),
            (_report(("slow-link", [2], [1])), Grade.WRONG),
            (_report(right, ("unknown", [1], [])), Grade.WRONG),
            (_report(is_sound=True), Grade.WRONG),
        ):
            self.assertEqual(grades.grade(report, fault), expected, report)
        self.assertEqual(grades.grade(_report(("unknown", [], [])), Fault("sound")), Grade.WRONG)

    def test_a_node_without_a_known_address_is_blamed_too(self) -> None:
        report = _report(("undecided", [1, 2], []))
        report["findings"][0]["addresses"] = ["10.30.0.1", "10.30.1.1"]
        self.assertEqual(grades.grade(report, Fault("lossy", 2, loss=10)), Grade.UNDECIDED)
        self.assertEqual(grades.grade(report, Fault("lossy", 3, loss=10)), Grade.WRONG)

    def test_no_node_is_down_after_an_even_split(self) -> None:
        fault = Fault("split", cut_off=(3, 4), size=4)
        for state, expected in (("running", Grade.RIGHT), ("unknown", Grade.RIGHT), ("down", Grade.WRONG)):
            report = _report(("partition", [3, 4], []))
            report["end"]["nodes"] = [{"name": "node 3", "state": state}]
            self.assertEqual(grades.grade(report, fault), expected)

    def test_a_service_that_runs_must_not_be_called_down(self) -> None:
        running, down, unknown = (
            {"end": {"services": [{"name": "db", "state": state}]}} for state in ("running", "down", "unknown")
        )
        self.assertEqual(grades.newly_down(running, down), ["db"])
        self.assertEqual(grades.newly_down(running, unknown) + grades.newly_down(down, down), [])

    def test_the_views_that_once_broke_a_law_keep_it(self) -> None:
        for fault in MEASURED + OTHERS:
            for seed in ONCE_BROKEN.get(fault.name, ()):
                with self.subTest(fault=fault.name, seed=seed), tempfile.TemporaryDirectory() as scratch:
                    recording = laws.OUTAGES / "links" / fault.name
                    self.assertEqual(list(laws.fault_trial(fault, recording, seed, Path(scratch))), [])

    def test_logs_on_another_clock_do_not_blame_the_end_that_has_no_capture(self) -> None:
        fault = next(each for each in MEASURED if each.name == "loss-40-from-link-0")
        view = views.View((views.Capture(1, 1500), views.Capture(2, 1500)), logs=((1, 1), (2, 1), (3, 1)))
        with tempfile.TemporaryDirectory() as scratch:
            report = laws.analyze(*view.write(laws.OUTAGES / "links" / fault.name, Path(scratch)))
        self.assertEqual(list(grades.mistakes(report, fault)), [])

    def test_captures_without_a_common_packet_do_not_mislead(self) -> None:
        fault = next(each for each in OTHERS if each.name == "loss-pause-split-udpu")
        for offset in (-20, -8, 20):
            view = views.View((views.Capture(2), views.Capture(4, offset)))
            with self.subTest(offset=offset), tempfile.TemporaryDirectory() as scratch:
                report = laws.analyze(*view.write(laws.OUTAGES / "links" / fault.name, Path(scratch)))
                self.assertEqual(list(grades.mistakes(report, fault)), [])

    def test_logs_that_end_during_a_split_show_no_working_path_and_no_dead_node(self) -> None:
        for name, view in (
            ("loss-pause-split-udpu", views.View((), logs=((2, 0.93), (4, 0.87)))),
            ("loss-pause-split-udpu", views.View((), logs=((1, 1), (4, 0.97), (2, 0.72), (3, 0.89)))),
            ("loss-pause-split", views.View((), logs=((4, 0.95), (2, 1)))),
            ("heavy-loss-then-split", views.View((views.Capture(3),), logs=((3, 1),))),
        ):
            fault = next(each for each in OTHERS if each.name == name)
            with self.subTest(fault=name, view=str(view)), tempfile.TemporaryDirectory() as scratch:
                report = laws.analyze(*view.write(laws.OUTAGES / "links" / name, Path(scratch)))
                self.assertEqual(list(grades.mistakes(report, fault)), [])

    def test_a_missing_file_is_named_and_leaves_no_sound_ring(self) -> None:
        """Each capture of a sound ring is cut into six files of about 8 s."""
        recording = laws.OUTAGES / "links/sound"
        with tempfile.TemporaryDirectory() as scratch:
            files = []
            for capture in sorted(recording.glob("*.pcap.gz")):
                whole = frames.read(capture)
                for part in range(6):
                    files.append(Path(scratch, f"{capture.stem}{part}"))
                    frames.write(files[-1], whole[len(whole) * part // 6 : len(whole) * (part + 1) // 6], 0, 0)
            for missing in (None, *files[1:5], *files[7:11], *files[13:17]):
                with self.subTest(missing=missing):
                    given = [str(file) for file in files if file != missing]
                    report = laws.analyze("--key", str(recording / "authkey"), *given)
                    self.assertEqual(report["end"]["is_ring_sound"], missing is None)
                    self.assertEqual([each["kind"] for each in report["findings"]], ["recording-gap"] * bool(missing))

    def test_a_capture_of_another_network_continues_no_file(self) -> None:
        """Its clock puts it just after the other one, and it has no datagram."""
        seeds = ("--seeds", "2439891..2439891")
        answer = run([sys.executable, "-m", "lab.degraded", *seeds, "Tests/Captures/bridge/rollback.pcap.gz"])
        self.assertEqual(answer.code, 0, answer.text + answer.errors)

    def test_hellos_that_the_recorder_has_lost_are_no_outage(self) -> None:
        seeds = ("--seeds", "5133594..5133594")
        answer = run([sys.executable, "-m", "lab.degraded", *seeds, "Tests/Captures/bridge/slow-rollback.pcap.gz"])
        self.assertEqual(answer.code, 0, answer.text + answer.errors)

    def test_a_member_whose_answer_the_recorder_has_lost_is_not_dropped(self) -> None:
        """In that part of the capture, node 2 leaves cleanly and joins again."""
        whole = frames.read(REPOSITORY / "Tests/Captures/bridge/slow-rollback.pcap.gz")
        legacy = [frame for frame in whole if frame.is_legacy and frame.number >= 733]
        with tempfile.TemporaryDirectory() as scratch:
            path = Path(scratch, "thinned.pcap")
            for seed in range(40):
                chance = random.Random(seed)
                frames.write(path, [frame for frame in legacy if chance.random() > 0.2], 0, 0)
                summaries = [each["summary"] for each in laws.analyze(str(path))["findings"]]
                self.assertEqual([each for each in summaries if "was dropped" in each], [], seed)

    def test_the_program_keeps_the_laws(self) -> None:
        sample = os.environ.get("RINGBRIDGE_SAMPLE", "")
        for seed in LAW_SEEDS if sample == "all" else [LAW_SEEDS[int(sample or 0) % len(LAW_SEEDS)]]:
            answer = run([sys.executable, "-m", "lab.degraded.laws", "--seeds", str(seed)])
            self.assertEqual(answer.code, 0, answer.text + answer.errors)
