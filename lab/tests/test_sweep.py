"""The sweep of broken tools leaves no check out, and recognises a call in the next run."""

import unittest

from lab.sweep.calls import RUN, Breakage, Call, Mode, Reply
from lab.sweep.hazards import CHECKS, omissions


def name(host, *words):
    return Call(host, "/usr/bin/tool", "", list(words)).name


class SweepTests(unittest.TestCase):
    def test_every_check_has_a_hazard_or_a_reason(self):
        self.assertEqual(omissions(CHECKS.read_text()), [])

    def test_a_new_check_and_a_removed_one_are_noticed(self):
        added, removed = omissions(CHECKS.read_text().replace("one-owner", "two-owners"))
        self.assertIn("two-owners has no hazard", added)
        self.assertIn("no check one-owner", removed)

    def test_only_temporary_names_and_numbers_do_not_tell_calls_apart(self):
        first = name("node1", "/run/ringbridge-check.a1B2c3/cib.xml", "/proc/17/fd/4")
        self.assertEqual(first, name("node1", "/run/ringbridge-check.ZZZZZZ/cib.xml", "/proc/230/fd/4"))
        self.assertEqual(len({name("node1", "show"), name("node2", "show"), name("node1", "is-enabled")}), 3)

    def test_silence_and_a_notice_keep_the_exit_status(self):
        self.assertEqual(Breakage.SILENT.distort(Reply("stopped\n", 3)), Reply(status=3))
        self.assertEqual(Breakage.SILENT.distort(RUN).mode, Mode.RUN_SILENTLY)
        noticed = Breakage.NOTICE.distort(Reply("stopped\n", 3))
        self.assertEqual((noticed.status, noticed.text.splitlines()[1:]), (3, ["stopped"]))
