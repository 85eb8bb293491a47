"""The parts of the reference cluster that need no host."""

import tempfile
import threading
import unittest
from pathlib import Path
from xml.etree import ElementTree

from lab.campaign import draw as campaign
from lab.cluster import corosync_conf
from lab.cluster.cib import Cib
from lab.cluster.host_log import HostLog
from lab.cluster.power import PowerSwitch
from lab.cluster.shape import CLIENT, QUORUM_SERVER, SERVICE, TOKENS, Shape
from lab.driver import cib as driver_cib
from lab.driver import draw as driver
from lab.driver.cases import CASES


class Seeds(unittest.TestCase):
    def test_every_seed_has_fencing_and_some_have_a_database(self):
        for shapes in (
            [campaign.draw(seed, has_corosync2=True).shape for seed in range(300)],
            [driver.draw(seed, has_corosync2=True).layout for seed in range(300)],
        ):
            self.assertTrue(all(shape.pacemaker for shape in shapes))
            self.assertEqual({shape.postgresql for shape in shapes}, {False, True})
            self.assertEqual({shape.noise for shape in shapes}, {False, True})
            self.assertEqual({shape.token for shape in shapes}, TOKENS.keys())

    def test_no_two_hosts_share_an_address(self):
        for shape in (Shape(nodes=16), Shape(nodes=16, reversed=True), Shape(nodes=16, ipv6=True)):
            hosts = [*shape.members, QUORUM_SERVER, CLIENT, SERVICE]
            self.assertEqual(len({shape.address(host) for host in hosts}), len(hosts))

    def test_a_database_needs_pacemaker(self):
        self.assertRaises(ValueError, Shape, postgresql=True)


class Files(unittest.TestCase):
    def test_paths_nest_and_none_is_left_out(self):
        text = corosync_conf.section("quorum", {"two_node": None, "device.model": "net", "device.net.tls": "off"})
        self.assertEqual(text, "quorum {\n\tdevice {\n\t\tmodel: net\n\t\tnet {\n\t\t\ttls: off\n\t\t}\n\t}\n}\n")

    def test_two_nodes_have_two_node_or_a_device(self):
        for qdevice in (False, True):
            text = corosync_conf.reference(Shape(nodes=2, qdevice=qdevice), is_knet=True).text()
            self.assertEqual(("two_node: 1" in text, "ffsplit" in text), (not qdevice, qdevice))

    def test_only_the_survivor_of_two_nodes_has_a_fence_delay(self):
        cib = Cib(Shape(nodes=2, pacemaker=True))
        cib.add_fence_devices(survivor=2)
        delays = {pair.get("id"): pair.get("value") for pair in cib.root.iterfind(".//nvpair[@name='pcmk_delay_base']")}
        self.assertEqual(delays, {"fence-node1-pcmk_delay_base": "0", "fence-node2-pcmk_delay_base": "3"})

    def test_the_ids_of_every_cib_are_unique(self):
        for name, plan in CASES.items():
            root = ElementTree.fromstring(driver_cib.first_cib(plan.layout))
            ids = [element.get("id") for element in root.iterfind(".//*[@id]")]
            self.assertEqual(len(ids), len(set(ids)), name)


class Hosts(unittest.TestCase):
    def test_systemd_tells_a_signal_from_an_exit_status(self):
        lines = []
        log = HostLog(lambda priority, program, pid, text: lines.append(text))
        log.ended("corosync", 137, is_clean=False)
        log.ended("corosync", 8, is_clean=False)
        self.assertEqual(lines[0], "corosync.service: Main process exited, code=killed, status=9/KILL")
        self.assertEqual(lines[3], "corosync.service: Failed with result 'exit-code'.")

    def test_the_power_switch_confirms_a_request_only_after_it_has_acted(self):
        calls = []
        has_acted = threading.Event()
        with tempfile.TemporaryDirectory() as directory:
            request = Path(directory, "power/pcmk-1,pcmk-2,reboot,17")

            def fence(*arguments):
                calls.append((*arguments, request.exists()))
                has_acted.set()

            switch = PowerSwitch(Path(directory), fence)
            request.touch()
            has_acted.wait(60)
            switch.close()
            self.assertEqual(calls, [("pcmk-1", "pcmk-2", True, True)])
            self.assertFalse(request.exists())
