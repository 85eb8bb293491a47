"""The check of the driver's output accepts excerpts of a real run, and rejects each change for the worse."""

import unittest

from lab.full_upgrade.output import Texts, faults

HEALTHY = Texts(
    plan="ok    packages            postgresql-15 (for pgsqld) stays installed\n",
    apply="""\
nginx and web-ip  db2   db1  12 s, at its ports
19:04:08  db1: remove the bans
19:04:19  db1: the hook's log is /mnt/shop/hooks/2-upgrade-system-1.log
19:07:19  db1: Setting up pacemaker (3.0.0-2) ... (3 min 1 s)
19:07:33  db1: waiting for the node to reboot (3 s, 9 min 58 s left)
19:08:19  db1: leave standby
db-ip and pgsqld  db1   db2  at most 11 s
nginx and web-ip  db1   db2  6 s, at its ports
""",
    finish="""\
This work remains:
  - Reindex these databases of pgsqld on db2 now, because the new glibc may sort text differently: postgres.
  - Check that postgresql-15 (for pgsqld) still gets updates, because it has kept its version from the old release.
""",
)


def faults_after(old: str, new: str) -> list[str]:
    texts = Texts(*(text.replace(old, new) for text in HEALTHY))
    return list(faults(texts, {"pgsqld": [10.7], "nginx": [9.1, 3.0]}, ["postgres"]))


class OutputTests(unittest.TestCase):
    def test_a_healthy_run_passes_whatever_apt_prints(self) -> None:
        self.assertEqual(faults_after("Setting up", "dpkg: warning:"), [])

    def test_each_deviation_is_one_fault(self) -> None:
        for old, new in (
            ("stays installed", "would be removed"),
            ("ok ", "ok " * 40),
            ("postgres.", "template1."),
            ("Check that postgresql-15", "Check that nginx"),
            ("remove the bans", "unban"),
            ("leave standby", "pgsqld is not in sync (its promotion score is -1000)"),
            ("11 s\n", "11 s\ndb-ip  -  -  1 s, at its ports\n"),
            ("at most 11 s", "at most 2 s"),
        ):
            self.assertEqual(len(faults_after(old, new)), 1, new)
