"""The judge of `check` rejects a false pass, a false refusal and a missing report."""

import tempfile
import unittest
from pathlib import Path
from unittest import mock
from xml.etree import ElementTree

from lab.schedulers import judge

CIB = '<cib><configuration><nodes><node id="1" uname="node1"/></nodes></configuration></cib>'
HEALTHY = '<status><nodes><node type="member" online="true"/></nodes></status>'


class WrongAnswerTests(unittest.TestCase):
    def errors(self, truth, answer):
        """`answer` has the subjects of the failed checks, or the error of a `check` without a report."""
        failures = answer if isinstance(answer, str) else [{"subject": subject, "finding": ""} for subject in answer]
        pacemaker = mock.Mock()
        pacemaker.plan.return_value = None
        pacemaker.status.return_value = ElementTree.fromstring(HEALTHY)
        with (
            tempfile.TemporaryDirectory() as directory,
            mock.patch.multiple(judge, truth=mock.Mock(return_value=truth), check=mock.Mock(return_value=failures)),
        ):
            path = Path(directory, "cib.xml")
            path.write_text(CIB)
            verdict = judge.judge(path, Path("unused"), pacemaker, pacemaker, "2.1.5")
        return [error.partition(":")[0] for error in verdict.errors]

    def test_right_answers_pass(self):
        self.assertEqual(self.errors("same", []), [])
        self.assertEqual(self.errors("disrupts", ["scheduler"]), [])

    def test_a_difference_must_be_reported_as_one(self):
        for truth in ("rejects", "drops", "disrupts"):
            self.assertEqual(self.errors(truth, []), ["false pass"])
            self.assertEqual(self.errors(truth, ["fencing"]), ["false pass"])

    def test_a_refusal_needs_a_cause(self):
        for subject in ("scheduler", "cluster state", "constraints"):
            self.assertEqual(self.errors("same", [subject]), ["false refusal"])

    def test_no_report_is_no_pass(self):
        self.assertEqual(self.errors("same", "check exited with 2"), ["no report"])
