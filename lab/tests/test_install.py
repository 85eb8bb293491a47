"""`make install` gives a program that works outside the checkout."""

import subprocess
import tempfile
import unittest
from pathlib import Path

from lab.conversion.files import program
from lab.harness import REPOSITORY


def install(*variables):
    command = ["make", "install", f"PROGRAM={program()}", *variables]
    return subprocess.run(command, cwd=REPOSITORY, capture_output=True, text=True, umask=0o077, check=False)


class InstallTests(unittest.TestCase):
    def setUp(self):
        self.stage = Path(self.enterContext(tempfile.TemporaryDirectory(suffix=" stage")))

    def test_the_files_go_below_destdir_and_name_only_the_prefix(self):
        prefix = self.stage / "opt/cluster"
        (prefix / "man").mkdir(parents=True)
        (prefix / "share").mkdir(mode=0o700)
        (prefix / "share/man").symlink_to("../man")
        done = install("PREFIX=/opt/cluster", f"DESTDIR={self.stage}")
        self.assertEqual(done.returncode, 0, done.stderr)
        for unit in ("lib/systemd/system/ringbridge-relay.service", "share/ringbridge/dlm-ringbridge.conf"):
            self.assertIn("=/opt/cluster/bin/ringbridge ", (prefix / unit).read_text())
        self.assertTrue((prefix / "man/man1/ringbridge.1.gz").is_file())
        self.assertTrue((prefix / "share/doc/ringbridge/CHANGELOG.md").is_file())
        self.assertTrue((prefix / "share/ringbridge/vectors/corosync-3.json").is_file())
        self.assertTrue((prefix / "share/doc/ringbridge/docs/schema/vectors-1.json").is_file())
        modes = [(prefix / path).stat().st_mode & 0o777 for path in ("share", "bin", "bin/ringbridge")]
        self.assertEqual(modes, [0o700, 0o755, 0o755])
        verify = [prefix / "bin/ringbridge", "fixtures", "verify", "cman-kernel/01-form-join-leave"]
        self.assertIn("1 passed", subprocess.check_output(verify, cwd="/", text=True))

    def test_a_relative_prefix_is_refused(self):
        self.assertIn("absolute path", install("PREFIX=local", f"DESTDIR={self.stage}/").stderr)
        self.assertEqual(list(self.stage.iterdir()), [])
