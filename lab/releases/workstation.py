"""Runs a real `ringbridge upgrade` on a copy of a stored plan. Its ssh and its hooks lead to a model of the cluster."""

import contextlib
import functools
import io
import json
import shutil
import socket
import socketserver
import subprocess
import tempfile
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from lab.releases.agent import Agent, shell_replies
from lab.releases.model import Model
from lab.releases.points import Point, write_files

HOOKS = (
    *("check", "healthy", "prepare", "before-standby", "snapshot", "upgrade-system"),
    *("before-online", "after-node", "serving", "convert-data", "restore-system"),
)
"""In the order of their first calls."""
UNKNOWN_HOOKS = {
    "159edb5": ("check", "prepare", "before-standby", "before-online", "serving", "convert-data"),
    "c602605": ("serving", "convert-data"),
    "ccf11bb": ("convert-data",),
}
"""Under a release that did not know one of these names, a site may have used it for any other script."""
HOOK_FAILURE = 7
SSH_FAILURE = 255
LONGEST = 600
"""After so many seconds a command counts as hung."""


def build_stand_in(directory: Path) -> Path:
    """Compiles stand-in.c."""
    program = directory / "stand-in"
    subprocess.run(["cc", "-Wall", "-Werror", "-o", program, Path(__file__).with_name("stand-in.c")], check=True)
    return program


class Workstation:
    """With `has_example_hooks`, the hooks are those that the release shipped. Their node scripts are not run."""

    def __init__(self, point: Point, home: Path, stand_in: Path, has_example_hooks: bool) -> None:
        self.model = Model(point)
        self.plan = home / "plan"
        self.failing_hook: str | None = None
        self.environment = {"PATH": f"{home}/bin:/usr/bin:/bin", "STAND_IN_SOCKET": str(home / "socket")}
        self._home = home
        self._release = point.release.name
        self._calls: list[str] = []
        self._errors: list[Exception] = []
        self._lock = threading.Lock()
        self._is_restoring = False

        files = point.plan_files()
        self._cib = files["cib.xml"].decode()
        # The directory of the hooks is the only path of the workstation in a plan.
        if hooks := json.loads(files["plan.json"]).get("hooks"):
            plan = files["plan.json"].replace(b"\\/", b"/")
            files["plan.json"] = plan.replace(f'"{hooks}"'.encode(), f'"{home}/hooks"'.encode())
        self.plan.mkdir(mode=0o700)
        write_files(self.plan, files)

        write_files(home, {"ssh_config": b""})
        (home / "bin").mkdir(mode=0o700)
        (home / "bin/ssh").symlink_to(stand_in)
        if has_example_hooks:
            shutil.copytree(point.release / "hooks", home / "hooks")
            for path in (home / "hooks", *(home / "hooks").iterdir()):
                path.chmod(0o700)
            # The recorded plan has this hook too.
            if "after-node" in json.loads(files["plan.json"]).get("hookNames", []):
                shutil.copy(stand_in, home / "hooks/after-node")
            # upgrade-system sleeps between two questions to the node.
            (home / "bin/sleep").symlink_to("/bin/true")
        else:
            (home / "hooks").mkdir(mode=0o700)
            for name in HOOKS:
                shutil.copy(stand_in, home / "hooks" / name)
                (home / "hooks" / name).chmod(0o700)

    def run(self, program: Path, arguments: list[str]) -> tuple[int, list[dict[str, Any]], list[str]]:
        """Returns the exit status, the JSON objects that were printed, and the calls of hooks."""
        self._calls = []
        done = subprocess.run(
            [program, "upgrade", *arguments],
            cwd=self._home,
            env=self.environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            timeout=LONGEST,
            check=False,
        )
        if self._errors:
            raise self._errors[0]
        objects = [json.loads(line) for line in done.stdout.splitlines()] if "--json" in arguments else []
        return done.returncode, objects, self._calls

    def serve(self, connection: socket.socket, *_: object) -> None:
        """Answers one run of the stand-in."""
        try:
            with connection.makefile("rb") as reader:
                words = [_word(reader) for _ in range(int(_word(reader)))]
                variables = sorted(iter(functools.partial(_word, reader), ""))
                is_ssh = Path(words[0]).name == "ssh"
                status = self._ssh(words, variables, reader, connection) if is_ssh else self._hook(words, variables)
                connection.sendall(bytes([0, status]))
        except (ConnectionError, EOFError):
            pass
        except Exception as error:  # `run` raises it in the test's thread.
            self._errors.append(error)

    def _note(self, words: list[str], variables: list[str]) -> None:
        self._calls.append(f"{' '.join(words)}; {' '.join(variables)}".replace(f"{self._home}/", "~/"))

    def _hook(self, words: list[str], variables: list[str]) -> int:
        name = Path(words[0]).name
        self._note([name, *words[1:]], variables)
        if name in UNKNOWN_HOOKS.get(self._release, ()):
            self.model.harm.append(f"the script {name} was run as a hook")
        if name == self.failing_hook or (name == "healthy" and not self._is_healthy(variables)):
            return HOOK_FAILURE
        if name in ("upgrade-system", "restore-system"):
            with self._lock:
                self.model.boot(words[1], is_upgraded=name == "upgrade-system")
        return 0

    def _is_healthy(self, variables: list[str]) -> bool:
        """The strictest answer that the release's manual allowed: no node can be spared while one is in standby."""
        is_told = any(variable.startswith("RINGBRIDGE_STANDBY=") for variable in variables)
        return (is_told and self._release != "159edb5") or not any(map(self.model.is_in_standby, self.model.nodes))

    def _ssh(self, words: list[str], variables: list[str], reader: io.BufferedReader, connection: socket.socket) -> int:
        name = words[words.index("--") + 1].rpartition("@")[2]
        if name not in self.model.nodes:
            return SSH_FAILURE
        if "bash -s" in words[-1]:
            # The script of an example hook ends with the call of one function.
            function = reader.read().decode().splitlines()[-1].split()[0]
            self._note([function, name], variables)
            connection.sendall(self._example_function(function, name))
            return 0
        if words[-1].endswith("'exec sh'"):
            for reply in shell_replies(reader):
                connection.sendall(reply.encode())
            return 0
        if "read -r size" in words[-1]:
            reader.read()
            connection.sendall(_empty_archive().replace(b"\0", b"\xff"))
            return 0
        agent = Agent(self.model, name, f"{socket.gethostname()}:{self.plan}", self._cib)
        for line in reader:
            with self._lock:
                reply = agent.answer(line.decode())
            connection.sendall(reply.encode())
        return 0

    def _example_function(self, function: str, name: str) -> bytes:
        if function in ("start_job", "merge_snapshots"):
            self._is_restoring = function == "merge_snapshots"
        if function == "systemd-run":
            with self._lock:
                self.model.boot(name, is_upgraded=not self._is_restoring)
        return {"job_state": b"exited\n", "follow_job": b"following\nstatus=0\n"}.get(function, b"")


def _empty_archive() -> bytes:
    """What old_archive.py sends for a node without files."""
    data = bytes(1024)
    summary = {"mark": "", "isSupplement": False, "bytes": len(data), "entries": 0, "unreadable": {}, "unsettled": {}}
    frames = (data, json.dumps(summary).encode())
    return b"\nringbridge-stream\n" + b"".join(
        (kind << 24 | len(frame)).to_bytes(4) + frame for kind, frame in enumerate(frames)
    )


def _word(reader: io.BufferedReader) -> str:
    word = bytearray()
    while (byte := reader.read(1)) != b"\0":
        if not byte:
            raise EOFError
        word += byte
    return word.decode()


@contextlib.contextmanager
def workstation(point: Point, stand_in: Path, has_example_hooks: bool = False) -> Iterator[Workstation]:
    """A workstation in a temporary directory."""
    with tempfile.TemporaryDirectory() as name:
        home = Path(name).resolve()
        station = Workstation(point, home, stand_in, has_example_hooks)
        handler: Any = station.serve
        with socketserver.ThreadingUnixStreamServer(str(home / "socket"), handler) as server:
            server.daemon_threads = True
            threading.Thread(target=server.serve_forever, args=(0.01,)).start()
            try:
                yield station
            finally:
                server.shutdown()
