"""The judge of degraded captures rejects wrong answers, and the program gives right ones."""

import sys
import unittest

from lab.degraded import judge
from lab.harness import run

MESSAGE = judge.Message(node=2, legacy_frame=5, surroundings=range(1, 9))
FAILED = {"type": "summary", "verdict": "bad"}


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
