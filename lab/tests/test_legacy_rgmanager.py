"""The model of rgmanager must keep the traps of the real one, or a careless driver would pass."""

import unittest

from lab.legacy.rgmanager import State
from lab.legacy.system import Generation
from lab.tests.old_nodes import OldCluster


class ResourceManagerTests(unittest.TestCase):
    def setUp(self):
        self.cluster = OldCluster(self, Generation.RHEL5)
        self.manager = self.cluster.manager

    def owners(self):
        return [node for service, node in self.cluster.running if service == "orders"]

    def interrupt_quorum(self):
        for members in (["node1"], self.cluster.ids):
            self.cluster.set_members(*members)
            self.manager.step()

    def publish_without_services(self):
        self.cluster.path("node1").write_text(self.cluster.file(8, has_services=False))
        self.assertEqual(self.cluster.run("node1", "ccs_tool update /etc/cluster/cluster.conf")[0], 0)

    def test_services_stop_when_quorum_dissolves(self):
        self.cluster.set_members("node1")
        self.manager.step()
        self.assertFalse(self.owners())

    def test_a_disabled_service_returns_with_quorum(self):
        self.assertEqual(self.manager.disable("orders"), 0)
        self.manager.step()
        self.assertFalse(self.owners())
        self.interrupt_quorum()
        self.assertTrue(self.owners())

    def test_a_removed_service_does_not(self):
        self.publish_without_services()
        for name in self.cluster.nodes:
            self.cluster.run(name, "/etc/init.d/rgmanager reload")
        self.manager.step()
        self.interrupt_quorum()
        self.assertFalse(self.owners())

    def test_a_new_version_is_noticed_late_unless_it_is_reloaded(self):
        self.publish_without_services()
        self.manager.step()
        self.assertIn("service:orders", self.cluster.run("node1", "clustat -x")[1])
        self.cluster.run("node1", "/etc/init.d/rgmanager reload")
        self.manager.step()
        self.assertFalse(self.owners())

    def test_a_failed_service_is_disabled_while_it_runs(self):
        self.cluster.path("node1", "/tmp/orders-cannot-stop").touch()
        self.assertEqual([self.manager.disable("orders") for _ in range(2)], [255, 237])
        self.assertIs(self.manager.groups["orders"].state, State.DISABLED)
        self.assertTrue(self.owners())

    def test_a_failover_waits_for_fencing(self):
        self.cluster.set_members("node2", "node3")
        self.manager.step()
        self.assertFalse(self.owners())
        self.cluster.domain.members.remove(self.cluster.nodes["node1"].cman)
        self.manager.step()
        self.assertEqual(self.owners(), ["node2"])
