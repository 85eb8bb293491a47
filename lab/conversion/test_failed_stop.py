"""A failed stop may have left storage mounted, so it must outlast every `failure-timeout`. This needs root."""

import tempfile
import unittest
import xml.etree.ElementTree as ET
from pathlib import Path

from lab.conversion.files import CASES, ROOTS, convert
from lab.conversion.simulation import Simulation, pairs
from lab.schedulers.tools import Pacemaker

SERVICE = "service:shop"
MUCH_LATER = "--set-datetime=2037-01-01 00:00:00Z"


class FailedStopTests(unittest.TestCase):
    def test_the_service_starts_nowhere_else(self) -> None:
        work = Path(self.enterContext(tempfile.TemporaryDirectory()))
        convert(CASES / "order.conf", work / "new").check_returncode()
        for root in ROOTS:
            with self.subTest(root.name):
                simulation = Simulation(Pacemaker(root.resolve(), work), ET.parse(work / "new/cib.xml").getroot())
                self.assertIn("failure-timeout", pairs(simulation.group(SERVICE), "meta_attributes"))
                simulation.set_role(SERVICE, "Started")
                simulation.advance()
                members = simulation.members(SERVICE)
                victim = next(name for name, each in members.items() if each.findall(".//op[@on-fail='block']"))
                simulation.fail(SERVICE, victim)
                node = simulation.node_of(SERVICE) or ""
                simulation.set_standby([node])
                simulation.advance(f"--op-inject={victim}_stop_0@{node}=1")
                for _ in range(2):
                    simulation.advance(MUCH_LATER)
                    self.assertEqual(simulation.expired, [])
                    self.assertEqual({host for name, host in simulation.running if name in members}, {node})
