"""Seeded properties of how the record reads an old node's scripts and settings."""

import importlib
import json
import os
import random
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

from lab.harness import REPOSITORY

SCRIPTS = REPOSITORY / "Sources/Upgrade/UpgradeWorkstation/Systems/Scripts"
with mock.patch.multiple(sys, path=[str(SCRIPTS), *sys.path], dont_write_bytecode=True):
    node_text = importlib.import_module("node_text")
    old_needs = importlib.import_module("old_needs")

SEEDS = range(200)
FORMS = (". {}", 'FILE="{}"', "key = {} # why", "daemon --config={} &", "[ -f {} ]", "run -c{}", "open('{}')")


class RecordTextTests(unittest.TestCase):
    def test_a_path_is_found_among_any_bytes_but_not_in_a_comment(self):
        file = Path(self.enterContext(tempfile.TemporaryDirectory())) / "script"
        for seed in SEEDS:
            chance = random.Random(seed)
            spelling = chance.choice(("/opt/shop", "$top", "${top}", "${unset:-/opt/shop}"))
            lines = ["", "top=/opt/shop", "# /opt/comment", chance.choice(FORMS).format(f"{spelling}/{seed}.conf"), ""]
            text = chance.choice(("\n", "\r\n")).join(lines).encode()
            file.write_bytes(chance.randbytes(300) + text + chance.randbytes(300))
            paths = old_needs.PATHS.findall(node_text.expanded(str(file), {}))
            self.assertIn(f"/opt/shop/{seed}.conf", paths, seed)
            self.assertNotIn("/opt/comment", paths, seed)

    def test_any_name_stays_one_printable_string(self):
        for seed in SEEDS:
            name = os.fsdecode(bytes(random.Random(seed).choices(b'a/"\\\n\x1b\x00\xc3\xa9\xff,]', k=6)))
            [read] = json.loads(node_text.as_json([name]).encode())
            self.assertTrue(read.isprintable(), seed)
            self.assertEqual(read == name, name.isprintable(), seed)
