"""How the operator turns the answer of `status` into steps."""

import unittest
from unittest import mock

from lab.campaign.cluster import Stack
from lab.campaign.operator import Operator


def problem(kind, text=""):
    return {"next": {"action": "fix"}, "problemKinds": [kind], "problems": [text]}


def follow(*answers):
    """The steps that the journal records when node2 gives these answers in turn. node1 runs nothing but corosync."""
    nodes = {number: mock.Mock(number=number, excuse=0) for number in (1, 2)}
    nodes[1].relays.return_value = []
    nodes[1].runs.side_effect = "corosync".__eq__
    nodes[2].status.side_effect = [(0, {"nextStep": "", **answer}) for answer in answers]
    cluster = mock.Mock(stack=Stack.RINGBRIDGE, nodes=nodes, healthy=list(nodes.values()))
    with mock.patch("time.sleep"):
        Operator(cluster, None, None).advice()
    return cluster.journal.record.call_args.kwargs["steps"]


class OperatorTests(unittest.TestCase):
    def test_the_action_decides(self):
        self.assertEqual(follow({"next": {"action": "upgrade", "node": 1}}), ["upgrade 1"])
        self.assertEqual(follow({"next": {"action": "stop-relays"}}), ["retire-relay 1", "retire-relay 2"])
        self.assertEqual(follow({"next": {"action": "wait"}}), [])

    def test_the_kind_of_the_first_problem_decides_the_remedy(self):
        self.assertEqual(follow(problem("quorum-device")), ["restart 1 qdevice"])
        self.assertEqual(follow(problem("pacemaker-stopped")), ["restart 1 pacemaker"])
        self.assertEqual(follow(problem("pacemaker-failure")), ["clean-up 2"])
        self.assertEqual(follow(problem("no-margin", "upgrade node1 with downtime")), [])
        self.assertEqual(follow(problem("relay", "UDP port 5406 is blocked from node1 to node2")), ["repair"])

    def test_a_passing_problem_is_waited_out(self):
        self.assertEqual(
            follow(problem("unknown"), problem("pacemaker-busy"), {"next": {"action": "upgrade", "node": 1}}),
            ["upgrade 1"],
        )

    def test_advice_that_it_does_not_know_is_recorded_as_such(self):
        for answer in (
            {"next": {"action": "dance"}},
            {"next": {"action": "upgrade", "node": 7}},
            problem("relay", "new"),
            problem("new"),
        ):
            self.assertIsNone(follow(answer))
