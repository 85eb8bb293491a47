"""The Python 2 under which the scripts for old nodes are tested (docs/internals/testing.md)."""

import os
import sys
import unittest
from pathlib import Path

from lab.harness import REPOSITORY, LaboratoryError

VARIABLE = "RINGBRIDGE_PYTHON"
INSTALLED = REPOSITORY / ".build/python2/bin/python2.7"


def old_python() -> Path:
    """The interpreter that the variable names, or else that of `scripts/setup`. Without one, a test is skipped."""
    program = Path(os.environ.get(VARIABLE) or INSTALLED)
    if os.access(program, os.X_OK):
        return program.resolve()
    problem = f"{program} is missing: run `scripts/setup long` with micromamba on the PATH, or set {VARIABLE}"
    if os.environ.get("CI") or os.environ.get(VARIABLE):
        raise LaboratoryError(problem)
    raise unittest.SkipTest(problem)


class WithPython3(unittest.TestCase):
    """Tests that run a script with `python`. A subclass that begins with `WithPython2` repeats them."""

    python = sys.executable


class WithPython2(WithPython3):
    @classmethod
    def setUpClass(cls) -> None:
        cls.python = str(old_python())
        super().setUpClass()
