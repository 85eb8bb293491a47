"""The check of the driver's output accepts excerpts of a real run, and rejects each change for the worse."""

import unittest

from lab.full_upgrade.output import Texts, faults

HEALTHY = Texts(
    plan="Needed by the resources, and kept on db2, db1: nginx-common, postgresql-15 and\n  resource-agents-paf.\n",
    apply="""\
nginx and web-ip  db2   db1  12 s, at its ports
19:04:08  db1: remove the bans
19:04:19  db1: the hook's log is /mnt/shop/hooks/2-upgrade-system-1.log
19:07:19  db1: Setting up pacemaker (3.0.0-2) ... (3 min 1 s)
19:08:19  db1: leave standby
db-ip and pgsqld  db1   db2  at most 11 s
nginx and web-ip  db1   db2  6 s, at its ports
""",
    finish="""\
This work remains:
  - These databases of pgsqld on db2 were created under another glibc: postgres. To end the warning about that, run it.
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
            ("postgresql-15 and", "nginx and"),
            ("nginx-common, ", "nginx-common, " * 9),
            ("postgres.", "template1."),
            ("Check that postgresql-15", "Check that nginx"),
            ("To end the warning", "A warning"),
            ("remove the bans", "unban"),
            ("leave standby", "pgsqld is not in sync (its promotion score is -1000)"),
            ("11 s\n", "11 s\ndb-ip  -  -  1 s, at its ports\n"),
            ("at most 11 s", "at most 2 s"),
        ):
            self.assertEqual(len(faults_after(old, new)), 1, new)
