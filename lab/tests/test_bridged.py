"""The plans of the bridged cluster, and its administrator's commands."""

import contextlib
import random
import unittest
from unittest import mock

from lab.bridged.administrator import EXCLUSION, INCLUSION
from lab.bridged.draw import FAULTS, draw
from lab.bridged.legacy_side import LegacySide
from lab.bridged.plan import Action, parse
from lab.harness import REPOSITORY


class PlanTests(unittest.TestCase):
    def test_a_script_repeats_its_seed(self):
        for seed in range(200):
            self.assertEqual(parse(str(draw(seed))), draw(seed))

    def test_seeds_upgrade_all_nodes_and_draw_each_fault_at_each_stage(self):
        drawn = set()
        for plan in map(draw, range(500)):
            upgraded = []
            for step in plan.steps:
                drawn.add((step.action, len(upgraded)))
                if step.action is Action.UPGRADE:
                    upgraded.append(int(step.argument))
            self.assertCountEqual(upgraded, plan.shape.members)
        self.assertEqual({(fault, stage) for fault in FAULTS for stage in range(4)} - drawn, {(Action.COLD_START, 0)})

    def test_wrong_scripts_are_refused(self):
        steps = ("crash 4", "crash", "cut-bridge -1", "hand-over db", "kill-bridge 1", "explode")
        for script in ("", "cluster nodes=2", "cluster ipv6", *(f"cluster; {step}" for step in steps)):
            with self.subTest(script), self.assertRaises(ValueError):
                parse(script)

    def test_a_damaged_script_is_refused_or_repeatable(self):
        for seed in range(500):
            chance = random.Random(seed)
            letters = list(str(draw(seed)))
            letters[chance.randrange(len(letters))] = chance.choice(" ;=.0x\n")
            plan = draw(seed)
            with contextlib.suppress(ValueError):
                plan = parse("".join(letters))
            self.assertEqual(parse(str(plan)), plan)


class AdministratorTests(unittest.TestCase):
    def test_its_commands_are_those_of_the_guide(self):
        guide = (REPOSITORY / "docs/upgrade/cman-to-corosync.md").read_text()
        for command in (*EXCLUSION, *INCLUSION):
            self.assertIn(command.format(id=1, name="node1"), guide)


class LegacySideTests(unittest.TestCase):
    def test_the_clients_stop_when_a_stand_in_crashes(self):
        side = LegacySide()
        with self.assertRaises(KeyError):
            side._repeat(mock.Mock(side_effect=KeyError))
        send = mock.Mock(side_effect=AssertionError("it still sends"))
        side._repeat(send)
        send.assert_not_called()
