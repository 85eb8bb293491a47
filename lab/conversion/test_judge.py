"""Feeds the judge wrong conversions. It needs root and Pacemaker, so `make test-conversion` runs it."""

import re
import tempfile
import unittest
import xml.etree.ElementTree as ET
from pathlib import Path

from lab.conversion.expected import Cluster
from lab.conversion.files import CASES, ROOTS, check_corosync_conf, compare, convert
from lab.conversion.judge import Judge
from lab.conversion.simulation import Fault
from lab.schedulers.tools import Pacemaker

SWAP_MEMBERS = (r'(?s)(<primitive id="shop-lvm.*?</primitive>)(.*?</primitive>)', r"\2\1")
PROMOTE_AT_ONCE = (r'(?s)"Unpromoted"(.*)<rsc_order[^>]*then-action="promote"[^>]*>', r'"Started"\1')
# Case, pattern, replacement, and the judge's complaint.
WRONG_CIBS = [
    ("order", "<group ", '<group size="2" ', "crm_verify failed"),
    ("order", *SWAP_MEMBERS, "shop starts"),
    ("order", 'type="link"', 'type="other"', "lacks a link"),
    ("order", 'type="quota"', 'type="other"', "loses its quotas"),
    ("order", 'value="24"', 'value="32"', "lacks"),
    ("order", '<nvpair id="rsc_defaults-meta-target-role".*', "", "is not held"),
    ("order", '<nvpair id="batch-meta-target-role".*', "", "starts without autostart"),
    ("domains", 'score="2000"', 'score="500"', "db is not on node2"),
    ("domains", '<rsc_location id="db-avoids.*', "", "db is probed"),
    ("domains", '<nvpair id="mail-meta-resource-stickiness".*', "", "mail is not on"),
    ("domains", 'threshold" value="3"', 'threshold" value="2"', "after failure 2"),
    ("domains", 'on-fail="stop"', "", "after failure 1"),
    ("domains", "<rsc_order.*", "", "app starts without service:db"),
    ("fencing", 'value="15s"', 'value="0s"', "node1 is fenced differently"),
    ("fencing", "node2:2", "node2:1", "node2 is fenced differently"),
    ("fencing", 'enabled" value="true"', 'enabled" value="false"', "is not fenced"),
    ("fencing", 'value="Started"', 'value="Stopped"', "is disabled"),
    ("nfs", 'name="provides"', 'name="offers"', "is not unfenced"),
    ("applications", 'name="pcmk_on_action"', 'name="other"', "node3 is fenced differently"),
    ("storage", *PROMOTE_AT_ONCE, "DRBD is not held"),
    ("storage", '<rsc_colocation id="web-with.*', "", "without its storage"),
    ("storage", 'value="shared"', 'value="exclusive"', "web starts after"),
    ("storage", 'operation="lt"', 'operation="gt"', "is cut off"),
    ("machines", '<rsc_colocation id="mail-with-gfs2.*', "", "without its storage"),
    ("applications", r"(?s)<rsc_colocation.*</rsc_colocation>", "", "is not alone"),
]


class JudgeTests(unittest.TestCase):
    def setUp(self) -> None:
        self.work = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.pacemaker = Pacemaker(ROOTS[0].resolve(), self.work)

    def _converted(self, case: str, file: str) -> str:
        if not (self.work / case).exists():
            convert(CASES / f"{case}.conf", self.work / case).check_returncode()
        return (self.work / case / file).read_text()

    def test_wrong_cibs(self) -> None:
        for case, pattern, replacement, complaint in WRONG_CIBS:
            right = self._converted(case, "cib.xml")
            wrong = ET.fromstring(re.sub(pattern, replacement, right))
            with self.subTest(pattern):
                with self.assertRaisesRegex(Fault, complaint):
                    Judge(Cluster(CASES / f"{case}.conf"), wrong, self.pacemaker).check()
                with self.assertRaisesRegex(Fault, "another CIB"):
                    compare(ET.fromstring(right), wrong)

    def test_wrong_corosync_confs(self) -> None:
        right = self._converted("nfs", "corosync.conf")
        changes = [("votes: 3", "votes: 1", "node1 differs"), ("21000", "3000", "token"), ("aes256", "rot13", "cipher")]
        for old, new, complaint in changes:
            with self.subTest(old), self.assertRaisesRegex(Fault, complaint):
                check_corosync_conf(Cluster(CASES / "nfs.conf"), right.replace(old, new), self.pacemaker)
