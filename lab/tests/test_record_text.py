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
from lab.old_python import WithPython2, WithPython3

SCRIPTS = REPOSITORY / "Sources/Upgrade/UpgradeWorkstation/Systems/Scripts"
with mock.patch.multiple(sys, path=[str(SCRIPTS), *sys.path], dont_write_bytecode=True):
    node_text = importlib.import_module("node_text")
    new_survey = importlib.import_module("new_survey")

SEEDS = range(200)
FORMS = (". {}", 'FILE="{}"', "key = {} # why", "daemon --config={} &", "[ -f {} ]", "run -c{}", "open('{}')")


class TextTests(WithPython3):
    def test_a_path_is_found_among_any_bytes_but_not_in_a_comment(self):
        directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        files = [str(directory / str(seed)) for seed in SEEDS]
        for seed in SEEDS:
            chance = random.Random(seed)
            spelling = chance.choice(("/opt/shop", "$top", "${top}", "${unset:-/opt/shop}"))
            lines = ["", "top=/opt/shop", "# /opt/comment", chance.choice(FORMS).format(f"{spelling}/{seed}.conf"), ""]
            text = chance.choice(("\n", "\r\n")).join(lines).encode()
            Path(files[seed]).write_bytes(chance.randbytes(300) + text + chance.randbytes(300))
        search = f"[PATHS.findall(node_text.expanded(file, {{}})) for file in {files}]"
        found = self.evaluate(SCRIPTS / "old_needs.py", search, "import node_text")
        for seed, paths in zip(SEEDS, found, strict=True):
            self.assertIn(f"/opt/shop/{seed}.conf", paths, seed)
            self.assertNotIn("/opt/comment", paths, seed)

    def test_any_name_stays_one_printable_string(self):
        names = [bytes(random.Random(seed).choices(b'a/"\\\n\x1b\x00\xc3\xa9\xff,]', k=6)) for seed in SEEDS]
        text = f"as_json([decode(binascii.a2b_hex(name)) for name in {[name.hex() for name in names]}])"
        written = self.evaluate(SCRIPTS / "node_text.py", f"binascii.b2a_hex(encode({text})).decode('ascii')")
        for name, read in zip(map(os.fsdecode, names), json.loads(bytes.fromhex(written)), strict=True):
            self.assertTrue(read.isprintable(), name)
            self.assertEqual(read == name, name.isprintable(), name)


class OldTextTests(WithPython2, TextTests):
    pass


class NewSystemTests(unittest.TestCase):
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
