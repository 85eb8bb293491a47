"""`make measure-rates` runs every program of the laboratory that it names, whichever of them fails."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

from lab.harness import REPOSITORY

PYTHON = '#!/bin/sh\necho "$@"\n[ "$2" != "$FAILING" ]\n'
COMMANDS = [
    "-m lab.campaign --seeds 3..4",
    "-m lab.driver --seeds 3..4",
    "-m lab.outages --seeds 3..4 --output .build/outages/3..4",
    "-m lab.outages.judge .build/outages/3..4",
]


def measure(*variables, failing=""):
    with tempfile.TemporaryDirectory() as directory:
        python = Path(directory, "python3")
        python.write_text(PYTHON)
        python.chmod(0o755)
        environment = {"PATH": f"{directory}:{os.defpath}", "FAILING": failing}
        command = ["make", "--silent", "-o", "build-tests", "-o", "setup-interop", "measure-rates", *variables]
        result = subprocess.run(command, cwd=REPOSITORY, env=environment, capture_output=True, text=True, check=False)
        return result.returncode == 0, result.stdout.splitlines()


class MeasureRatesTests(unittest.TestCase):
    def test_it_passes_if_every_program_does(self):
        self.assertEqual(measure("SEEDS=3..4"), (True, COMMANDS))

    def test_it_fails_after_running_the_other_programs(self):
        for command in COMMANDS:
            with self.subTest(command):
                self.assertEqual(measure("SEEDS=3..4", failing=command.split()[1]), (False, COMMANDS))

    def test_it_needs_seeds(self):
        self.assertEqual(measure(), (False, []))
