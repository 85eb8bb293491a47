"""The files in vectors/ keep the promises of docs/reference/vectors.md."""

import copy
import functools
import importlib
import importlib.util
import json
import re
import subprocess
import sys
import unittest

from lab.conversion.files import program
from lab.harness import REPOSITORY
from lab.vectors import decoder, document, misreading, recorded, security, sober128, totem
from lab.vectors.parser import DIALECTS

vectors = functools.cache(document.load)

ALWAYS_SMALL = re.compile(r".* (ykd\.id (as [12] bytes|in the other byte order)|groupd\.level as 1 bytes)")
"""No datagram that the protocol allows could expose these."""


def find(dialect, name):
    return next(vector for vector in vectors(dialect) if vector["id"] == name)


def each_dialect(test):
    def run(self):
        for dialect in DIALECTS:
            with self.subTest(dialect):
                test(self, dialect)

    return run


class FileTests(unittest.TestCase):
    @each_dialect
    def test_a_file_is_what_the_parser_makes_of_its_datagrams(self, dialect):
        stored = [document.case_of(vector) for vector in vectors(dialect) if vector["origin"]["kind"] == "recorded"]
        text = document.text_of(dialect, [*document.constructed(dialect), *stored])
        self.assertTrue(text == document.path_of(dialect).read_text(), "run `python3 -m lab.vectors`")

    @each_dialect
    def test_a_recorded_datagram_is_in_the_frame_that_it_cites(self, dialect):
        datagrams = functools.cache(recorded.datagrams)
        cases = [case for case in map(document.case_of, vectors(dialect)) if case.frame]
        self.assertEqual(bool(cases), dialect in recorded.FIXTURES)
        for case in cases:
            self.assertEqual(datagrams(case.frame[0])[case.frame[1]], case.datagram, case.id)

    @each_dialect
    def test_ids_are_unique_and_requirements_exist(self, dialect):
        self.assertEqual(len({vector["id"] for vector in vectors(dialect)}), len(vectors(dialect)))
        page = (REPOSITORY / "docs/protocol/requirements.md").read_text()
        cited = {name for vector in vectors(dialect) for name in vector["requirements"]}
        self.assertEqual({name for name in cited if f"| {name} |" not in page}, set())

    @unittest.skipUnless(importlib.util.find_spec("jsonschema"), "python3-jsonschema is not installed")
    def test_the_files_follow_their_schema(self):
        schema = json.loads((REPOSITORY / "docs/schema/vectors-1.json").read_text())
        validator = importlib.import_module("jsonschema").Draft202012Validator(schema)
        for dialect in DIALECTS:
            content = json.loads(document.path_of(dialect).read_text())
            validator.validate(content)
        del content["vectors"][0]["fields"]
        self.assertFalse(validator.is_valid(content))

    def test_there_is_one_file_for_each_dialect_and_all_stay_below_5_mb(self):
        self.assertEqual(set(document.DIRECTORY.iterdir()), set(map(document.path_of, DIALECTS)))
        self.assertLess(sum(path.stat().st_size for path in document.DIRECTORY.iterdir()), 5_000_000)

    @each_dialect
    def test_misreading_any_one_field_fails_a_vector(self, dialect):
        tried, survivors = misreading.survivors(dialect, [document.case_of(vector) for vector in vectors(dialect)])
        self.assertGreater(tried, 500)
        self.assertEqual([mistake for mistake in survivors if not ALWAYS_SMALL.fullmatch(mistake)], [])

    def test_a_single_recorded_token_would_not_be_enough(self):
        tokens = (vector for vector in vectors(totem.CS3) if vector.get("message") == "totem.token")
        token = next(vector for vector in tokens if vector["origin"]["kind"] == "recorded")
        _, survivors = misreading.survivors(totem.CS3, [document.case_of(token)])
        self.assertIn("totem.token totem.seq as 2 bytes", survivors)

    def test_sober128_gives_the_stream_of_the_protocol_page(self):
        stream = sober128.stream(b"test key 128bits", bytes(4), 20)
        self.assertEqual(stream.hex(), "43500ccf89919f1daa377495f4b458c240378bbb")
        sealed = security.Security(security.Envelope.OPENAIS, "sober128", "sha1", b"alpha\0\0\0").seal(
            b"Totem test packet", bytes(range(16))
        )
        self.assertEqual(sealed[:20].hex(), "70eb33f1f037f7284991569a55ceb3a4ff88a75a")


class PageTests(unittest.TestCase):
    def setUp(self):
        page = (REPOSITORY / "docs/reference/vectors.md").read_text()
        self.code = page.partition("```python\n")[2].partition("```")[0]

    def execute(self, code):
        command = [sys.executable, "-I", "-c", code]
        return subprocess.run(command, cwd=document.DIRECTORY, capture_output=True, text=True, check=False)

    def test_the_example_passes_as_it_stands(self):
        self.assertLessEqual(len(self.code.splitlines()), 20)
        done = self.execute(self.code)
        self.assertRegex(done.stdout, r"^[1-9]\d+ vectors passed", done.stderr)

    def test_the_example_fails_with_a_wrong_parser(self):
        for right, wrong in (("seq, token_seq, aru,", "aru, token_seq, seq,"), ("<= 30", "<= 31"), ('">"', '"<"')):
            self.assertIn("AssertionError", self.execute(self.code.replace(right, wrong)).stderr, wrong)


class DecoderTests(unittest.TestCase):
    @each_dialect
    def test_the_decoder_agrees_with_every_vector(self, dialect):
        self.assertEqual(list(decoder.disagreements(dialect, vectors(dialect))), [])

    def test_the_comparison_notices_a_wrong_vector(self):
        token, nodeinfo = (copy.deepcopy(find(totem.CS3, name)) for name in ("token", "votequorum.nodeinfo"))
        token["fields"]["totem.aru"] += 1
        del nodeinfo["carries"][0]["fields"]["votequorum.votes"]
        wrong = [token, nodeinfo, find(totem.CS3, "join") | {"valid": False}]
        self.assertEqual(len(list(decoder.disagreements(totem.CS3, wrong))), 3)

    def test_every_message_of_the_decoder_has_a_vector_in_each_byte_order(self):
        listing = subprocess.check_output([program(), "dialects"], text=True)
        listed = dict(re.findall(r"^(\S+)\n(?:  .*\n)*?  messages +(.*)", listing, re.MULTILINE))
        self.assertEqual(tuple(listed), DIALECTS)
        for dialect, names in listed.items():
            for order in ("little", "big") if dialect in totem.DIALECTS else ("little",):
                valid = [vector for vector in vectors(dialect) if vector["valid"] and vector["byte_order"] == order]
                covered = {message["message"] for vector in valid for message in (vector, *vector["carries"])}
                # A host of either order sends the same bytes in these, and the Totem of 2005 has no groups.
                same = {"knet.ping", "knet.pong", "knet.pmtud-reply"} if order == "big" else set()
                groupless = {"totempg.message"} if dialect == totem.T2005 else set()
                self.assertEqual(set(names.split()) - covered - same - groupless, set(), (dialect, order))
