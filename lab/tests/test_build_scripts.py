"""scripts/setup on systems with each package manager, and scripts/check-imports on trees that break its rule."""

import runpy
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from lab.harness import REPOSITORY

LACKS_PCAP = '[ "$2" != libpcap ] || [ -e "$PATH/installed" ]'
INSTALLS = 'echo "$@"; : > "$PATH/installed"'


def setup(purpose, programs, user=1000):
    """Runs it with stand-ins for the programs that it asks, and nothing else on the PATH."""
    present = {"swift": "", "git": "", "clang": "", "pkg-config": "", "id": f"echo {user}"}
    with tempfile.TemporaryDirectory() as directory:
        for name in ("bash", "dirname"):
            Path(directory, name).symlink_to(shutil.which(name))
        for name, body in (present | programs).items():
            Path(directory, name).write_text(f"#!/bin/sh\n{body}\n")
            Path(directory, name).chmod(0o755)
        command = [REPOSITORY / "scripts/setup", purpose]
        result = subprocess.run(command, env={"PATH": directory}, capture_output=True, text=True, check=False)
        return result.returncode, result.stdout + result.stderr


class SetupTests(unittest.TestCase):
    def test_the_libraries_are_enough_without_a_package_manager(self):
        for user in (0, 1000):
            self.assertEqual(setup("build", {}, user), (0, ""))

    def test_a_user_is_told_the_command_for_the_system(self):
        for managers, advice in [
            (["apt-get", "dpkg", "dnf"], "sudo apt-get install libpcap-dev\n"),
            (["dnf"], "sudo dnf install libpcap-devel ("),
            (["zypper", "apt-get"], "sudo zypper install libpcap-devel\n"),
            ([], "missing libpcap;"),
        ]:
            with self.subTest(managers):
                status, output = setup("build", dict.fromkeys(managers, INSTALLS) | {"pkg-config": LACKS_PCAP})
                self.assertEqual(status, 2)
                self.assertIn(advice, output)

    def test_root_gets_only_what_is_missing(self):
        result = setup("build", {"zypper": INSTALLS, "pkg-config": LACKS_PCAP}, user=0)
        self.assertEqual(result, (0, "--non-interactive install --no-recommends libpcap-devel\n"))

    def test_an_installation_counts_only_if_the_library_is_then_found(self):
        for dnf in ("exit 0", "exit 1"):
            status, output = setup("build", {"dnf": dnf, "pkg-config": LACKS_PCAP}, user=0)
            self.assertEqual(status, 2)
            self.assertIn("libpcap-devel", output)

    def test_a_missing_tool_of_the_tests_is_named_and_stops_nothing(self):
        status, output = setup("test", {"xz": "", "bzip2": "", "python3": ""})
        self.assertEqual(status, 0)
        self.assertIn("skipped without zstd;", output)


def import_errors(importer, imported):
    targets = [
        {"name": "A", "path": f"{importer}/A", "target_dependencies": ["B"]},
        {"name": "B", "path": f"{imported}/B"},
    ]
    return list(runpy.run_path(str(REPOSITORY / "scripts/check-imports"))["upward_imports"](targets))


class ImportTests(unittest.TestCase):
    def test_imports_may_lead_down(self):
        self.assertEqual(import_errors("Sources/Bridge", "Sources/Core"), [])
        self.assertEqual(import_errors("Tests/Bridge", "Sources/Simulator"), [])

    def test_imports_may_not_lead_up_or_sideways(self):
        for importer, imported in [
            ("Sources/Core", "Sources/Bridge"),
            ("Sources/Bridge", "Sources/Relay"),
            ("Sources/Bridge", "Sources/Simulator"),
            ("Tests/Core", "Tests/Relay"),
            ("Other/Elsewhere", "Sources/Core"),
        ]:
            with self.subTest(importer=importer, imported=imported):
                self.assertEqual(len(import_errors(importer, imported)), 1)
