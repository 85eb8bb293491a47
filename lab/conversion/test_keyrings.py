"""Runs the first two stages of a test start, with a last one that uses a keyring of this test.

It needs root, so `make test-conversion` runs it.
"""

import json
import platform
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from lab.harness import REPOSITORY

SCRIPTS = REPOSITORY / "Sources/Upgrade/UpgradeAgent/Scripts"
CALLS = """
import ctypes, subprocess, sys
call = ctypes.CDLL(None).syscall
ADD_KEY, REQUEST_KEY, KEYCTL, JOIN, READ, SESSION = 248, 249, 250, 1, 11, ctypes.c_long(-3)
"""
NODE = """
assert call(KEYCTL, JOIN, None) > 0
key = call(ADD_KEY, b"user", b"ticket", b"node", 4, SESSION)
subprocess.run(sys.argv[1:], check=True)
content = ctypes.create_string_buffer(8)
call(KEYCTL, READ, key, content, 8)
print(content.value.decode())
"""
SERVICE = """
key = call(REQUEST_KEY, b"user", b"ticket", None, 0)
print(key, call(KEYCTL, READ, SESSION, None, 0), call(ADD_KEY, b"user", b"ticket", b"test", 4, SESSION))
print("ticket" in open("/proc/keys").read())
"""


@unittest.skipUnless(platform.machine() == "x86_64", "the numbers of the system calls are those of x86-64")
class KeyringTests(unittest.TestCase):
    def test_a_service_neither_reads_nor_changes_the_keys_of_the_node(self) -> None:
        home = Path(self.enterContext(tempfile.TemporaryDirectory())) / "home"
        shutil.copytree(SCRIPTS, home / "stages")
        (home / "stages/trial.py").write_text(CALLS + SERVICE)
        request = {"timeLimit": 60, "sharedMounts": [], "services": [], "addresses": []}
        (home / "request.json").write_text(json.dumps(request))
        launch = ["env", f"PYTHONPATH={home}", sys.executable, "-B", "-m", "stages.launch", str(home)]
        command = ["unshare", "--net", sys.executable, "-c", CALLS + NODE, *launch]
        result = subprocess.run(command, capture_output=True, text=True, check=False)
        self.assertEqual(result.stdout.splitlines(), ["-1 -1 -1", "False", "node"], result.stderr)
