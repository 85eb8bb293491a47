"""The judge of faulty recordings rejects wrong answers, and the recordings are what their faults say."""

import json
import os
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

from lab.conformance import draw
from lab.conformance.__main__ import FAULTS
from lab.conformance.fault import Fault, Sender
from lab.conformance.judge import Verdict, Violation, violations
from lab.conformance.recording import Recording
from lab.harness import run

FAULT = Fault("CMAN-3.1-3", "none", Sender(2, "10.0.0.2", alias=7), lambda *_: None, same_rule=("CMAN-2.2-1",))
RIGHT = Violation("CMAN-3.1-3", 2, "10.0.0.2")
OTHER_NODE = Violation("CMAN-3.1-3", 1, "10.0.0.1")


def _verdict(*reported, control=()):
    return Verdict(FAULT, set(reported), set(control))


class JudgeTests(unittest.TestCase):
    def test_the_id_or_the_address_names_the_sender(self):
        for node, address in ((2, "10.0.0.2"), (2, None), (None, "10.0.0.2"), (0, "10.0.0.2"), (7, "10.0.0.2")):
            with self.subTest(node=node, address=address):
                verdict = _verdict(Violation("CMAN-3.1-3", node, address))
                self.assertEqual((verdict.is_caught, verdict.blames_another_node), (True, False))

    def test_another_node_is_a_miss_and_is_counted(self):
        for node, address in ((1, "10.0.0.1"), (1, None), (None, "10.0.0.22"), (1, "10.0.0.2"), (2, "10.0.0.1")):
            with self.subTest(node=node, address=address):
                verdict = _verdict(Violation("CMAN-3.1-3", node, address))
                self.assertEqual((verdict.is_caught, verdict.blames_another_node), (False, True))

    def test_silence_and_a_violation_by_nobody_are_misses(self):
        self.assertFalse(_verdict().is_caught)
        self.assertFalse(_verdict(Violation("CMAN-3.1-3", 0, None)).is_caught)

    def test_another_requirement_counts_only_if_it_states_the_same_rule(self):
        self.assertTrue(_verdict(Violation("CMAN-2.2-1", 2, None)).is_caught)
        verdict = _verdict(Violation("CMAN-3.1-1", 2, None), OTHER_NODE)
        self.assertEqual((verdict.is_caught, verdict.names_only_the_node), (False, True))

    def test_accusing_everyone_is_counted(self):
        self.assertTrue(_verdict(RIGHT, OTHER_NODE).blames_another_node)

    def test_what_the_control_has_too_does_not_count(self):
        self.assertFalse(_verdict(RIGHT, control=[Violation("CMAN-3.1-3", 2, None)]).is_caught)
        self.assertFalse(_verdict(RIGHT, OTHER_NODE, control=[OTHER_NODE]).blames_another_node)

    def test_the_statistic_is_read(self):
        lines = [
            {"type": "violation", "requirement": "CMAN-3.1-3", "node": 2, "address": "10.0.0.2", "text": "node 3"},
            {"type": "violation", "requirement": "CMAN-1.5-2", "address": "fd77:1::3"},
            {"type": "summary", "good": ["CMAN-1.1-1"]},
        ]
        output = "\n".join(map(json.dumps, lines))
        self.assertEqual(violations(output), {RIGHT, Violation("CMAN-1.5-2", None, "fd77:1::3")})


class RecordingTests(unittest.TestCase):
    def setUp(self):
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def test_the_faults_are_those_of_the_draw(self):
        self.assertCountEqual([fault.requirement for fault in FAULTS], draw.drawn())

    def test_each_fault_changes_a_capture_that_has_its_sender(self):
        def contents(path):
            return [(each.source, each.destination, each.data) for each in Recording(path).datagrams]

        for fault in FAULTS:
            with self.subTest(fault.requirement):
                faulty = contents(fault.write(self.directory))
                self.assertFalse(faulty == contents(fault.original)[: len(faulty)])
                self.assertIn(fault.sender.address, {source for source, _, _ in faulty})

    def test_a_program_that_always_gives_the_same_answer_catches_nothing(self):
        program = self.directory / "ringbridge"
        lines = "\n".join(
            json.dumps({"type": "violation", "requirement": fault.requirement, "node": fault.sender.node})
            for fault in FAULTS
        )
        program.write_text(f"#!/bin/sh\necho '{lines}'\n")
        program.chmod(0o755)
        with mock.patch.dict(os.environ, RINGBRIDGE=str(program)):
            answer = run([sys.executable, "-m", "lab.conformance"])
        self.assertEqual(answer.code, 1, answer.errors)
        self.assertIn("\n0 of 40 caught", answer.text)
