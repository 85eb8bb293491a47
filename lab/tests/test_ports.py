"""The comparison of programs' observations, and their scripts."""

import unittest
from collections import defaultdict

from lab.ports.observations import CLOSED, Observations, Stream, differences, digest
from lab.ports.script import Action, draw


def seen(*texts: str, node: int = 1) -> Observations:
    return defaultdict(list, {Stream(node, 11, 3): list(texts)})


class PortTests(unittest.TestCase):
    def test_only_equal_observations_pass(self) -> None:
        self.assertEqual(differences(seen("1", "2"), seen("1", "2")), [])
        for wrong in (seen("2"), seen("2", "1"), seen("1", "1", "2"), seen("1", CLOSED, "2"), seen("1", "2", node=2)):
            self.assertTrue(differences(seen("1", "2"), wrong))
        self.assertTrue(differences(seen(), seen()))

    def test_every_byte_of_a_long_message_counts(self) -> None:
        texts = ["." * 1480, "." * 1479, "." * 1479 + "x", "x" + "." * 1479]
        self.assertEqual(len(set(map(digest, texts))), len(texts))

    def test_a_script_uses_only_bound_ports_and_closes_them(self) -> None:
        for seed in range(50):
            bound: set[tuple[int, int]] = set()
            for step in (step for step in draw(seed) if step.port):
                self.assertEqual((step.node, step.port) in bound, step.action is not Action.BIND)
                if step.action in (Action.BIND, Action.CLOSE):
                    bound ^= {(step.node, step.port)}
            self.assertEqual(bound, set())
