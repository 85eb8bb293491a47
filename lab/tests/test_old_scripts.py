"""Every script for old nodes loads under Python 2, and the probes without tests of their own answer alike there."""

import ast
import base64
import io
import os
import socket
import subprocess
import tarfile
import tempfile
import unittest
from pathlib import Path

from lab.harness import REPOSITORY
from lab.old_python import WithPython2, WithPython3

SOURCES = REPOSITORY / "Sources"
SANDBOX = ("causes", "data", "launch", "network", "runtime", "sandbox", "system", "trial")
ONLY_ON_NEW_SYSTEMS = ("new_*.py", *(f"UpgradeAgent/Scripts/{name}.py" for name in SANDBOX))
SCRIPTS = [path for path in sorted(SOURCES.rglob("*.py")) if not any(map(path.match, ONLY_ON_NEW_SYSTEMS))]
LATER_SYNTAX = (ast.With, ast.IfExp, ast.GeneratorExp, ast.Set, ast.SetComp, ast.DictComp)
LATER_FUNCTIONS = {"all", "any", "bytearray", "bytes", "format", "frozenset", "next", "reversed", "set", "sorted"}
LATER_METHODS = {"format", "partition", "rpartition", "rsplit"}


def is_too_new(node):
    """Python 2.7 accepts these, and Python 2.3 does not."""
    match node:
        case ast.Call(func=ast.Name(id=name)):
            return name in LATER_FUNCTIONS
        case ast.Call(func=ast.Attribute(attr="startswith" | "endswith"), args=[ast.Tuple(), *_]):
            return True
        case ast.Call(func=ast.Attribute(attr=name), keywords=keywords):
            return name in LATER_METHODS or (name == "sort" and bool(keywords))
        case ast.Try(handlers=[_, *_], finalbody=[_, *_]) | ast.ExceptHandler(name=str()) | ast.Constant(value=bytes()):
            return True
    return isinstance(node, LATER_SYNTAX) or bool(getattr(node, "decorator_list", None))


def is_ambiguous(node):
    """Python 2 takes such a literal for bytes, and fails when it meets decoded text."""
    return isinstance(node, ast.Constant) and isinstance(node.value, str) and not node.value.isascii() and not node.kind


def faulty_lines(text):
    return [node.lineno for node in ast.walk(ast.parse(text)) if is_too_new(node) or is_ambiguous(node)]


class SyntaxTests(unittest.TestCase):
    def test_no_script_needs_more_than_python_2_3(self):
        self.assertLessEqual({"devices.py", "listeners.py", "old_survey.py", "probe.py"}, {s.name for s in SCRIPTS})
        for script in SCRIPTS:
            with self.subTest(script.name):
                self.assertEqual(faulty_lines(script.read_text()), [])

    def test_later_forms_are_noticed(self):
        for text in ("a if b else c", "sorted(a)", "a.sort(key=b)", "a.endswith((b, c))", "b''", r"'\xfe'"):
            self.assertEqual(faulty_lines(text), [1], text)


class ScriptTests(WithPython3):
    def output(self, script, *arguments):
        [path] = SOURCES.rglob(script)
        command = [self.python, "-E", "-S", "-c", path.read_text(), *arguments]
        return subprocess.run(command, capture_output=True, check=True).stdout

    def test_every_script_compiles_and_loads(self):
        for script in SCRIPTS:
            with self.subTest(script.name):
                self.assertTrue(self.evaluate(script, f"bool(compile({script.read_text()!r}, 'script', 'exec'))"))

    def test_a_listener_is_shown_with_its_process(self):
        with socket.create_server(("127.0.0.1", 0)) as server:
            port = server.getsockname()[1]
            output = self.output("listeners.py", "/proc").decode(errors="replace")
        self.assertRegex(output, rf"(?m)^socket 7f000001 {port:04X}\nprocess \d+ python")
        self.assertTrue(output.endswith("\nend\n"), output)

    def test_a_sample_has_small_files_under_any_name(self):
        mount = Path(self.enterContext(tempfile.TemporaryDirectory()))
        files = {name: bytes(range(256)) for name in ("a.conf", "it's\n", "é", os.fsdecode(b"\xff"), "long" * 50)}
        for name, content in {**files, "stale.pid": b"1", "large": bytes(2 << 20)}.items():
            (mount / name).write_bytes(content)
        sample, end = self.output("sample.py", "", mount).split()
        with tarfile.open(fileobj=io.BytesIO(base64.b64decode(sample))) as archive:
            found = {Path("/", each.name): archive.extractfile(each).read() for each in archive if each.isfile()}
        self.assertEqual({path.name: content for path, content in found.items() if path.parent == mount}, files)
        self.assertEqual((found[Path("/run/ringbridge-sample/omitted")], end), (bytes(mount / "large"), b"end"))


class OldScriptTests(WithPython2, ScriptTests):
    pass
