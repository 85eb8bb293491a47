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
    new_survey = importlib.import_module("new_survey")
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

    def test_a_file_is_needed_while_a_pattern_includes_it(self):
        file = Path(self.enterContext(tempfile.TemporaryDirectory())) / "httpd.conf"
        question = {"subject": "/etc/httpd/conf.d/uploads.conf", "source": str(file)}
        lines = {
            "IncludeOptional conf.d/*.conf": True,
            "Include conf.d/uploads.conf": True,
            'Include "/etc/httpd/conf.d/*"': True,
            "# Include conf.d/*.conf": False,
            "Include sites/*.conf\n<Location /*>": False,
        }
        for line, is_needed in lines.items():
            file.write_text(line)
            self.assertEqual(new_survey.still_applies(question), is_needed, line)

    def test_only_another_password_is_a_lack(self):
        file = Path(self.enterContext(tempfile.TemporaryDirectory())) / "orders"
        file.write_text("DBPASS=autumn\nThreads=4\nProxyPass a\nproxy_pass b\nask_password = yes\n")
        [(name, digest)] = node_text.secrets_in(str(file)).items()
        question = {"subject": str(file), "names": [name], "digest": digest}
        for text, count in {'export DBPASS="autumn"\r\nThreads=8': 0, "#DBPASS=spring": 0, "DBPASS=spring": 1}.items():
            file.write_text(text)
            self.assertEqual(len(new_survey.secret(question)), count, text)

    def test_settings_must_still_lead_to_the_storage(self):
        directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (directory / "shares").mkdir()
        (directory / "shares/scans.conf").write_text("path = /srv/share/scans")
        question = {"subject": str(directory / "smb.conf"), "names": ["/srv/share"]}
        sound = ('path="/srv/share"', "include = shares/*.conf", f"!includedir {directory}/shares")
        for text in (*sound, "; path = /srv/share", "path = /srv/shared", "include = smb.conf"):
            (directory / "smb.conf").write_text(text)
            self.assertEqual(new_survey.storage(question) == [], text in sound, text)

    def test_any_name_stays_one_printable_string(self):
        for seed in SEEDS:
            name = os.fsdecode(bytes(random.Random(seed).choices(b'a/"\\\n\x1b\x00\xc3\xa9\xff,]', k=6)))
            [read] = json.loads(node_text.as_json([name]).encode())
            self.assertTrue(read.isprintable(), seed)
            self.assertEqual(read == name, name.isprintable(), seed)
