"""The Python 2 under which the scripts for old nodes are tested (docs/internals/testing.md)."""

import ast
import functools
import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from typing import Any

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


@functools.cache
def _definitions(script: Path) -> str:
    """The text of a script up to the first statement that would run it as a program."""
    text = script.read_text()
    for statement in ast.parse(text).body:
        if not isinstance(statement, ast.FunctionDef | ast.ClassDef) and "sys.argv" in ast.unparse(statement):
            return "".join(text.splitlines(keepends=True)[: statement.lineno - 1])
    return text


class WithPython3(unittest.TestCase):
    """Tests that run a script with `python`. A subclass that begins with `WithPython2` repeats them."""

    python = sys.executable

    def evaluate(self, script: Path, expression: str, preparation: str = "") -> Any:
        """The value of an expression among the definitions of a script, which may import the scripts beside it."""
        with tempfile.TemporaryDirectory() as directory:
            for module in script.parent.glob("*.py"):
                Path(directory, module.name).write_bytes(module.read_bytes())
            text = f"{_definitions(script)}\n{preparation}\nprint(repr({expression}))\n"
            Path(directory, script.name).write_text(text)
            command = [self.python, "-E", "-S", f"{directory}/{script.name}"]
            result = subprocess.run(command, capture_output=True, text=True, check=False)
        self.assertEqual((result.returncode, result.stderr), (0, ""))
        return ast.literal_eval(result.stdout)


class WithPython2(WithPython3):
    @classmethod
    def setUpClass(cls) -> None:
        cls.python = str(old_python())
        super().setUpClass()
