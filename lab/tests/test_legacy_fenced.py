"""The model of fenced must tell a node that is still joining from one that has vanished."""

import unittest
from unittest import mock

from lab.legacy import fenced
from lab.legacy.system import Generation
from lab.tests.old_nodes import OldCluster


class FenceDomainTests(unittest.TestCase):
    def test_only_a_node_that_has_merged_can_vanish(self):
        old, new = (mock.Mock(members={name: 1}, **{"host.name": name}) for name in ("old", "new"))
        domain = fenced.FenceDomain()
        domain.members.add(old)

        def merge(condition, _):
            for node in (old, new):
                self.assertFalse(condition())
                domain.step()
                node.members = {"old": 1, "new": 2}
            self.assertTrue(condition())

        with mock.patch.object(fenced, "wait_until", merge), mock.patch.object(fenced, "_fence") as fence:
            domain.join(new)
            domain.step()
            fence.assert_not_called()
            new.is_active = False
            old.members = {"old": 1}
            domain.step()
            fence.assert_called_once_with(old, "new")


class FencingTests(unittest.TestCase):
    """node1 has the services."""

    def setUp(self):
        self.cluster = OldCluster(self, Generation.RHEL4)
        self.fence = self.enterContext(mock.patch.object(fenced, "_fence", return_value=True))

    def step(self):
        """The fences, as pairs of names, and the nodes that run services."""
        self.fence.reset_mock()
        self.cluster.domain.step()
        self.cluster.wait(0)
        fences = [(call.args[0].host.name, call.args[1]) for call in self.fence.call_args_list]
        return fences, {node for _, node in self.cluster.running}

    def test_a_service_fails_over_only_after_fencing(self):
        self.cluster.set_members("node2", "node3")
        self.fence.return_value = False
        self.assertEqual(self.step(), ([("node2", "node1")], set()))
        self.fence.return_value = True
        self.assertEqual(self.step(), ([("node2", "node1")], {"node2"}))

    def test_a_proxy_is_not_fenced(self):
        self.cluster.replace_by_proxy("node3")
        self.cluster.set_members("node1", "node2")
        self.assertEqual(self.step(), ([], {"node1"}))

    def test_without_quorum_services_stop_and_fencing_waits(self):
        self.cluster.set_members("node1")
        self.assertEqual(self.step(), ([], set()))
        self.cluster.set_members("node1", "node3")
        self.assertEqual(self.step()[0], [("node1", "node2")])

    def test_fencing_waits_for_the_end_of_a_transition(self):
        self.cluster.set_members("node1", "node2")
        for phase, fences in (("began", []), ("ended", [("node1", "node3")])):
            for cman in self.cluster.cmans():
                cman._apply({"event": "transition", "phase": phase})
            self.assertEqual(self.step()[0], fences)

    def test_an_expelled_node_stops_its_services(self):
        expelled = self.cluster.nodes["node1"].cman
        expelled._apply({"event": "left"})
        expelled._commands = None
        self.assertEqual(self.step(), ([], set()))

    def test_a_hung_node_does_not_hold_up_its_own_fencing(self):
        hung = self.cluster.nodes.pop("node1").cman
        self.cluster.set_members("node2", "node3")
        self.assertTrue(hung.is_quorate)
        self.assertEqual(self.step()[0], [("node2", "node1")])
