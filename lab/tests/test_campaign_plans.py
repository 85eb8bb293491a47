"""Drawing, reading and shrinking plans."""

import random
import unittest
from dataclasses import fields

from lab.campaign.draw import draw
from lab.campaign.faults import Faults
from lab.campaign.operator import Operator
from lab.campaign.plan import LONGEST_SCRIPT, REMEDIES, VERBS, Plan, ScriptError, parse, step
from lab.campaign.procedure import Procedure
from lab.campaign.relay_faults import RelayFaults
from lab.campaign.reloads import Reloads
from lab.campaign.shrink import shrink
from lab.cluster.shape import Shape

PLANS = [draw(seed, has_corosync2=True) for seed in range(1000)]


class DrawingTests(unittest.TestCase):
    def test_a_seed_always_gives_the_same_plan(self):
        self.assertEqual([draw(seed, has_corosync2=True) for seed in range(50)], PLANS[:50])
        self.assertGreater(len(set(PLANS)), 990)

    def test_every_step_and_shape_is_drawn(self):
        self.assertEqual({step.verb for plan in PLANS for step in plan.steps}, VERBS.keys() - REMEDIES.keys())
        for field in fields(Shape):
            if field.name != "pacemaker":
                self.assertGreater(len({getattr(plan.shape, field.name) for plan in PLANS}), 1, field.name)
        self.assertTrue(all(plan.shape.pacemaker for plan in PLANS))
        self.assertEqual({plan.shape.nodes for plan in PLANS}, {2, 3, 4, 5})
        self.assertLessEqual({1000, 30_000}, {plan.shape.token for plan in PLANS})

    def test_corosync_3_gets_neither_key_nor_second_ring_over_udpu(self):
        for seed in range(200):
            plan = draw(seed, has_corosync2=False)
            self.assertEqual((plan.shape.rings, plan.shape.encrypted), (1, False))
            self.assertEqual(parse(str(plan)), plan)

    def test_every_step_has_one_implementation(self):
        for verb in VERBS.keys() - {"follow-advice"}:
            self.assertEqual(
                sum(
                    hasattr(actor, verb.replace("-", "_"))
                    for actor in (Procedure, Faults, RelayFaults, Reloads, Operator)
                ),
                1,
                verb,
            )


class ScriptTests(unittest.TestCase):
    def test_every_plan_reads_back(self):
        for plan in PLANS:
            self.assertEqual(parse(str(plan)), plan)

    def test_reads_a_file_as_editors_save_it(self):
        plan = Plan(Shape(nodes=2, pacemaker=True), (step("upgrade", 2), step("repair")))
        self.assertEqual(parse("\ufeffcluster  nodes=2\tpacemaker \r\n\r\nupgrade 2\r\nrepair;"), plan)

    def test_errors_name_the_remedy(self):
        for script, message in (
            ("", "starts with a line like"),
            ("cluster nodes=9", "between 2 and 5"),
            ("cluster fast", "use nodes=N"),
            ("cluster; explode 1", "use one of upgrade"),
            ("cluster nodes=2; upgrade 3", "cluster of 2 nodes"),
            ("cluster; unplug 1 1", "unplug takes"),
            ("cluster; pause 1 nan", "in token timeouts"),
            ("cluster" + "; repair" * LONGEST_SCRIPT, "the limit is"),
        ):
            with self.assertRaisesRegex(ScriptError, message):
                parse(script)

    def test_a_mutated_script_is_refused_or_reads_back(self):
        generator = random.Random(1)
        accepted = 0
        for plan in PLANS * 5:
            text = str(plan)
            start = generator.randrange(len(text))
            text = (
                text[:start]
                + generator.choice(["", ";", " ", "=", "9", "-1", "\0", "٣", "1e9"])
                + text[start + generator.randrange(3) :]
            )
            try:
                mutant = parse(text)
            except ScriptError:
                continue
            accepted += 1
            self.assertEqual(parse(str(mutant)), mutant)
        self.assertTrue(100 < accepted < 4900)


class ShrinkingTests(unittest.TestCase):
    PLAN = parse(
        "cluster nodes=5 token=5000 pacemaker multicast names; upgrade 2; upgrade 5; reload token; pause 2 0.7; repair"
    )

    @staticmethod
    def fails(plan):
        return plan.shape.multicast and {step("upgrade", 2), step("pause", 2, 0.7)} <= set(plan.steps)

    def test_keeps_only_what_the_failure_needs(self):
        self.assertEqual(
            str(shrink(self.PLAN, self.fails, 100)), "cluster nodes=3 token=2000 multicast; upgrade 2; pause 2 0.7"
        )

    def test_stays_within_its_budget(self):
        for budget in range(6):
            runs = []
            result = shrink(self.PLAN, lambda plan, runs=runs: runs.append(plan) or self.fails(plan), budget)
            self.assertEqual(len(runs), budget)
            self.assertTrue(self.fails(result))
