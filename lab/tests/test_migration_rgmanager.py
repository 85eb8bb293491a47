"""The model of rgmanager must keep the traps of the real one, or a careless driver would pass."""

import unittest
from unittest.mock import Mock
from xml.etree import ElementTree

from lab.migration.legacy.fenced import FenceDomain
from lab.migration.legacy.rgmanager import ResourceManager, State


class ResourceManagerTests(unittest.TestCase):
    def setUp(self):
        self.running = set()
        self.can_stop = True
        self.domain = FenceDomain()
        self.manager = ResourceManager(self.domain, self.agents)
        self.nodes = [Mock(configuration=ElementTree.fromstring('<rm><service name="db"/></rm>')) for _ in range(2)]
        for node in self.nodes:
            self.domain.members.add(node)
            self.manager.start(node)
        self.manager.step()

    def agents(self, node, _, action):
        if action == "start":
            self.running.add(node)
        elif self.can_stop:
            self.running.discard(node)
        return action == "start" or self.can_stop

    def interrupt_quorum(self):
        for is_quorate in (False, True):
            for node in self.nodes:
                node.is_quorate = is_quorate
            self.manager.step()

    def test_a_disabled_service_returns_with_quorum(self):
        self.assertEqual(self.manager.disable("db"), 0)
        self.manager.step()
        self.assertFalse(self.running)
        self.interrupt_quorum()
        self.assertTrue(self.running)

    def test_a_removed_service_does_not(self):
        for node in self.nodes:
            node.configuration.clear()
        self.manager.step()
        self.interrupt_quorum()
        self.assertFalse(self.running)

    def test_a_failed_service_is_disabled_while_it_runs(self):
        self.can_stop = False
        self.assertEqual([self.manager.disable("db") for _ in range(2)], [255, 237])
        self.assertIs(self.manager.groups["db"].state, State.DISABLED)
        self.assertTrue(self.running)

    def test_a_relocation_to_a_stranger_goes_elsewhere(self):
        self.assertEqual(self.manager.relocate("db", "proxy"), 0)
        self.assertEqual(self.running, {self.nodes[1]})

    def test_a_failover_waits_for_fencing(self):
        self.nodes[0].is_quorate = False
        self.manager.step()
        self.assertFalse(self.running)
        self.domain.members.remove(self.nodes[0])
        self.manager.step()
        self.assertEqual(self.running, {self.nodes[1]})
