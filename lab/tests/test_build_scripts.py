"""The scripts of the build, on systems, toolchains and trees that differ from this one."""

import os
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


class CompilerOptionTests(unittest.TestCase):
    def options(self, kind, unknown):
        """The real compiler gets a misspelling of each option that matches `unknown`."""
        directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        compiler = directory / "swiftc"
        compiler.write_text(f'#!/bin/bash\nexec {shutil.which("swiftc")} "${{@/#{unknown}/-no-such-option}}"\n')
        compiler.chmod(0o755)
        environment = os.environ | {"PATH": f"{directory}:{os.environ['PATH']}"}
        command = [REPOSITORY / "scripts/compiler-options", kind]
        return subprocess.run(command, env=environment, capture_output=True, text=True, check=True)

    def test_only_a_rejected_option_is_left_out(self):
        result = self.options("debug", "-sil-verify-none")
        self.assertNotIn("-sil-verify-none", result.stdout)
        self.assertIn("-sil-verify-none", result.stderr)
        self.assertIn("-Xswiftc -Xfrontend -Xswiftc -disable-llvm-verify", result.stdout)

    def test_the_build_goes_on_without_any(self):
        self.assertEqual(self.options("debug", "-*").stdout.split(), [])

    def test_a_release_keeps_the_verifiers(self):
        command = subprocess.check_output(["make", "--dry-run", "build"], cwd=REPOSITORY, text=True)
        self.assertIn("-cross-module-optimization", command)
        self.assertNotIn("verify", command)

    def test_a_user_of_the_libraries_gets_no_unsafe_flags(self):
        manifest = subprocess.check_output(["swift", "package", "dump-package"], cwd=REPOSITORY, text=True)
        self.assertTrue("MemberImportVisibility" in manifest and "unsafeFlags" not in manifest)


class EmbeddingTests(unittest.TestCase):
    def setUp(self):
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def embed(self, files):
        for name, text in files.items():
            (self.directory / name).write_bytes(text.encode())
        command = [REPOSITORY / "scripts/embed-files", "files.swift", *files]
        return subprocess.run(command, cwd=self.directory, capture_output=True, check=False).returncode

    def test_the_program_has_the_same_bytes(self):
        files = {"a-b.sh": '\n\t"""# \\(x) \\#(x) \n é \\\n  \n\n', "c.js": ' no newline"', "d.css": ""}
        self.assertEqual(self.embed(files), 0)
        main = 'print(EmbeddedFiles.a_b_sh, EmbeddedFiles.c_js, EmbeddedFiles.d_css, separator: "|", terminator: "")'
        (self.directory / "main.swift").write_text(main)
        subprocess.run(["swiftc", "main.swift", "files.swift", "-o", "main"], cwd=self.directory, check=True)
        self.assertEqual(subprocess.check_output([self.directory / "main"]).decode(), "|".join(files.values()))

    def test_what_a_literal_would_change_is_refused(self):
        for text in ("a\r\n", '"""########', "\\########(x)"):
            self.assertEqual(self.embed({"a.sh": text}), 1, text)
