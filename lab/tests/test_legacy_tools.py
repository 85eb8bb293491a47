"""The stand-ins must keep the traps that no transcript shows in full. The sources are cited in lab/legacy."""

import re
import unittest
from pathlib import Path

from lab.legacy.ccsd import Document
from lab.legacy.system import Generation
from lab.tests.old_nodes import OldCluster


class VoteTests(unittest.TestCase):
    def test_the_kernel_refuses_votes_without_a_quorum_and_forgets_them_in_a_reboot(self):
        cluster = OldCluster(self, Generation.RHEL4)
        cluster.set_members("node1")
        self.assertEqual(cluster.run("node1", "cman_tool votes -v 1")[0], 1)
        self.assertEqual(cluster.run("node1", "cman_tool votes -v 2")[0], 0)
        self.assertIn("   1    2    3   M   node1", cluster.run("node1", "cman_tool nodes")[1])
        cman = cluster.nodes["node1"].cman
        cman.tell("leave")
        cman.join()
        self.assertIn("   1    1    3   M   node1", cluster.run("node1", "cman_tool nodes")[1])


class CcsdTests(unittest.TestCase):
    def setUp(self):
        self.cluster = OldCluster(self, Generation.RHEL4)

    def write(self, version):
        for name in self.cluster.nodes:
            self.cluster.path(name).write_text(self.cluster.file(version))

    def served(self, name):
        descriptor = self.cluster.run(name, "ccs_test connect force")[1].split()[-1]
        answer = self.cluster.run(name, f"ccs_test get {descriptor} /cluster/@config_version")[1]
        self.assertEqual(self.cluster.run(name, f"ccs_test disconnect {descriptor}")[0], 0)
        return int(re.findall(r"<(\d+)>", answer)[0])

    def disks(self):
        return [Document.read(self.cluster.path(name)).version for name in self.cluster.nodes]

    def restart(self, *names):
        for action in ("stop", "start"):
            for name in names:
                self.assertEqual(self.cluster.run(name, f"/etc/init.d/ccsd {action}")[0], 0)
        return [self.served(name) for name in names]

    def test_it_does_not_read_the_disk_again(self):
        self.write(8)
        self.assertEqual(self.served("node1"), 7)

    def test_a_late_restart_puts_the_former_file_back_on_every_disk(self):
        self.write(8)
        self.assertEqual(self.restart("node1", "node2") + self.restart("node3"), [7, 7, 7])
        self.assertEqual(self.disks(), [7, 7, 7])

    def test_the_new_file_stays_if_all_stop_before_any_starts(self):
        self.write(8)
        self.assertEqual(self.restart(*self.cluster.nodes), [8, 8, 8])
        self.assertEqual(self.disks(), [8, 8, 8])

    def test_without_quorum_only_a_newer_file_wins(self):
        self.cluster.set_members("node1")
        self.cluster.path("node1").write_text(self.cluster.file(8))
        self.assertEqual(self.restart("node1") + [self.served("node2")], [8, 8])

    def test_it_rewrites_the_file_of_the_same_version(self):
        self.cluster.path("node1").write_text(self.cluster.file(7, has_services=False))
        self.restart("node1")
        self.assertEqual(self.cluster.path("node1").read_text(), self.cluster.file(7).replace(" />", "/>"))

    def test_an_update_reaches_the_kernel_only_in_rhel5(self):
        for generation, version in ((Generation.RHEL4, 7), (Generation.RHEL5, 8)):
            self.cluster = OldCluster(self, generation)
            self.cluster.path("node1", "/tmp/new").write_text(self.cluster.file(8))
            self.assertEqual(self.cluster.run("node1", "ccs_tool update /tmp/new")[0], 0)
            self.assertEqual((self.disks(), self.served("node3")), ([8, 8, 8], 8))
            self.assertIn(f"config {version}", self.cluster.run("node2", "cman_tool version")[1])

    def test_a_member_that_has_the_version_refuses_an_update(self):
        self.cluster.nodes["node2"].cman.ccsd.commit(Document(self.cluster.file(8)))
        self.cluster.path("node1").write_text(self.cluster.file(8))
        self.assertEqual(self.cluster.run("node1", "ccs_tool update /etc/cluster/cluster.conf")[0], 1)
        self.assertEqual(self.served("node1"), 7)

    def test_the_kernel_takes_any_version(self):
        self.assertEqual(self.cluster.run("node1", "cman_tool version -r 3"), (0, ""))
        self.assertEqual(self.cluster.run("node3", "cman_tool version"), (0, "5.0.1 config 3\n"))


class LeaveTests(unittest.TestCase):
    def test_which_stop_lowers_the_quorum(self):
        for generation, argument, expected in (
            (Generation.RHEL4, "remove", 3),
            (Generation.RHEL5, "", 2),
            (Generation.RHEL5, "remove", 3),
            (Generation.RHEL6, "", 3),
            (Generation.RHEL6, "remove", 2),
        ):
            with self.subTest(generation=generation, argument=argument):
                cluster = OldCluster(self, generation)
                for script in reversed(generation.init_scripts):
                    self.assertEqual(
                        cluster.run("node3", f"/etc/init.d/{script} stop {argument * (script == 'cman')}")[0], 0
                    )
                self.assertEqual(cluster.expected, expected)

    def test_a_killed_rgmanager_keeps_its_lockspace(self):
        cluster = OldCluster(self, Generation.RHEL4)
        for line in ("killall -9 clurgmgrd", "/etc/init.d/rgmanager stop", "/etc/init.d/fenced stop"):
            self.assertEqual(cluster.run("node3", line)[0], 0)
        self.assertIn("2 active subsystems", cluster.run("node3", "cman_tool leave")[1])


class KernelServicesTests(unittest.TestCase):
    def setUp(self):
        self.cluster = OldCluster(self, Generation.RHEL4)

    def listing(self):
        return self.cluster.run("node1", "cat /proc/cluster/services")[1]

    def test_it_is_that_of_the_transcript(self):
        transcript = (Path(__file__).parents[1] / "legacy/transcripts/rhel4.txt").read_text()
        self.assertIn(f"services\n{self.listing()}[exit 0]", transcript.replace("[1 3 2]", "[1 2 3]"))

    def test_the_fence_domain_recovers_while_it_has_a_victim(self):
        self.cluster.set_members("node1", "node2")
        self.assertRegex(self.listing(), r"Fence Domain:.* recover 2 -\n\[1 2\]")
