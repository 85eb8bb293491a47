import subprocess
import sys
import unittest

from lab.__main__ import programs
from lab.harness import REPOSITORY


def lab(*words):
    return subprocess.run(
        [sys.executable, "-m", "lab", *words], cwd=REPOSITORY, capture_output=True, text=True, check=False
    )


class FrontDoorTests(unittest.TestCase):
    def test_every_program_is_listed_with_a_description(self):
        listing = lab().stdout
        self.assertLessEqual({"bridged", "bridged.comparison", "outages.judge"}, programs().keys())
        for name, description in programs().items():
            self.assertTrue(description, name)
            self.assertIn(description, listing)

    def test_options_and_the_exit_status_are_those_of_the_program(self):
        self.assertIn("--runs", lab("bridged.comparison", "--help").stdout)
        result = lab("bridged.comparison", "no-such-case")
        self.assertEqual(result.returncode, 2)
        self.assertIn("name a case", result.stderr)

    def test_an_unknown_program_is_refused_with_the_choices(self):
        result = lab("bridge")
        self.assertEqual(result.returncode, 2)
        self.assertIn("bridged", result.stderr)
