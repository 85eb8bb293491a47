"""Runs the README's commands with the executable that RINGBRIDGE names, or else with the test build.

A sample is an indented line that begins with `$`, and the output below it. In that output, a line `...` stands for any
number of lines, and ` ...` at the end of a line for the rest of it. A comment `# exits with N` gives the exit status.
"""

import os
import re
import shlex
import subprocess
import tempfile
import textwrap
import unittest
from pathlib import Path
from typing import NamedTuple

from lab.harness import BUILD, REPOSITORY

PROGRAM = Path(os.environ.get("RINGBRIDGE") or BUILD / "ringbridge").resolve()
INPUTS = ("captures", "fixtures", "Tests")
NEEDS_CLUSTER = ["ringbridge", "upgrade"]


class Sample(NamedTuple):
    words: list[str]
    status: int
    output: str


def samples(page):
    for command, output in re.findall(r"^    \$ (.*)\n((?:(?:    (?!\$ ).*)?\n)*)", page, re.M):
        status = re.search(r"# exits with (\d+)", command)
        shown = textwrap.dedent(output).strip("\n")
        yield Sample(shlex.split(command, comments=True), int(status[1]) if status else 0, shown)


def matches(shown, printed):
    def pattern(line):
        if line.strip() == "...":
            return r"(?:.*\n)*"
        return re.escape(line.removesuffix(" ...")) + (r".*\n" if line.endswith(" ...") else r"\n")

    return re.fullmatch("".join(map(pattern, shown.splitlines())), printed) is not None


def run(arguments):
    """As in the source tree, but what the command writes goes to a temporary directory."""
    with tempfile.TemporaryDirectory() as directory:
        for name in INPUTS:
            Path(directory, name).symlink_to(REPOSITORY / name)
        return subprocess.run(
            [PROGRAM, *arguments], cwd=directory, capture_output=True, encoding="utf-8", timeout=600, check=False
        )


class ReadmeTests(unittest.TestCase):
    def setUp(self):
        self.page = (REPOSITORY / "README.md").read_text(encoding="utf-8")
        self.offline = [sample for sample in samples(self.page) if sample.words[:2] != NEEDS_CLUSTER]

    def test_each_offline_command_prints_what_is_shown(self):
        self.assertTrue(PROGRAM.is_file(), f"{PROGRAM} is missing: run `make build-tests`, or set RINGBRIDGE")
        for words, status, shown in self.offline:
            with self.subTest(shlex.join(words)):
                self.assertEqual(words[0], "ringbridge")
                result = run(words[1:])
                self.assertEqual(result.returncode, status, result.stdout[-2000:] + result.stderr)
                self.assertTrue(matches(shown, result.stdout), f"shown:\n{shown}\nprinted:\n{result.stdout[:4000]}")

    def test_no_command_is_overlooked(self):
        commands = re.findall(r"^\s*(?:\$|ringbridge) ", self.page, re.M)
        self.assertEqual(len(list(samples(self.page))), len(commands))
        self.assertLessEqual({"decode", "crossing", "fixtures"}, {word for each in self.offline for word in each.words})

    def test_each_make_target_exists(self):
        targets = re.findall(r"^([\w-]+):", (REPOSITORY / "Makefile").read_text(), re.M)
        self.assertLessEqual(set(re.findall(r"(?:^    |`)make ([\w-]+)", self.page, re.M)), set(targets))

    def test_only_marked_omissions_match(self):
        printed = "one\ntwo words\nthree\n"
        for shown in (printed, "...\ntwo ...\n...", "one\n...\nthree"):
            self.assertTrue(matches(shown, printed), shown)
        for shown in ("", "one", "one\nthree", "...\ntwo\n...", "...\nthree\n...\none\n...", "o.e\n..."):
            self.assertFalse(matches(shown, printed), shown)
