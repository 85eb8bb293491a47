"""The plans of the bridged cluster, and its stand-ins for fenced and rgmanager."""

import contextlib
import random
import tempfile
import unittest
from pathlib import Path
from subprocess import CompletedProcess
from unittest import mock

from lab.bridged import configuration
from lab.bridged.administrator import EXCLUSION, INCLUSION
from lab.bridged.draw import FAULTS, draw
from lab.bridged.guest.stand_ins import Fenced, ResourceManager, View
from lab.bridged.plan import Action, BridgedShape, parse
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


class StandInTests(unittest.TestCase):
    """node1 runs `web`, node2 is its peer, and node3 is a proxy."""

    def setUp(self):
        shared = Path(self.enterContext(tempfile.TemporaryDirectory()))
        path = shared / "cluster.conf"
        path.write_text(configuration.cluster_conf(BridgedShape(), ["web"]))
        self.run_program = self.enterContext(mock.patch("subprocess.run", return_value=CompletedProcess([], 0)))
        self.views = {node: View(f"node{node}", {"node1", "node2", "node3"}, is_quorate=True) for node in (1, 2)}
        self.fenced = {node: Fenced(view, shared, path) for node, view in self.views.items()}
        self.managers = {node: ResourceManager(self.views[node], self.fenced[node], shared, path) for node in (1, 2)}
        self.assertEqual((self.step(1), self.step(2)), (["start"], []))

    def step(self, node):
        self.run_program.reset_mock()
        self.fenced[node].step()
        self.managers[node].step()
        return [call.args[0][-1] for call in self.run_program.call_args_list]

    def lose(self, node, name):
        self.views[node].members.remove(name)
        self.views[node].departed.add(name)

    def test_a_service_fails_over_only_after_fencing(self):
        self.lose(2, "node1")
        self.run_program.return_value.returncode = 1
        self.assertEqual(self.step(2), ["fence_lab"])
        self.assertIn("port=node1\n", self.run_program.call_args.kwargs["input"])
        self.run_program.return_value.returncode = 0
        self.assertEqual(self.step(2), ["fence_lab", "start"])

    def test_a_proxy_is_not_fenced(self):
        self.lose(1, "node3")
        self.assertEqual(self.step(1), [])

    def test_a_node_that_left_the_domain_is_not_fenced(self):
        self.fenced[1].leave()
        self.lose(2, "node1")
        self.assertEqual(self.step(2), ["start"])

    def test_without_quorum_services_stop_and_fencing_waits(self):
        self.lose(1, "node2")
        self.views[1].is_quorate = False
        self.assertEqual(self.step(1), ["stop"])
        self.views[1].is_quorate = True
        self.assertEqual(self.step(1), ["fence_lab", "start"])
