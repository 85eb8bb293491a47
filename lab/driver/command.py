"""One call of `ringbridge upgrade` on the workstation."""

import contextlib
import fcntl
import json
import os
import select
import signal
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from lab.cluster.waiting import wait_until
from lab.harness import Host, LaboratoryError

Line = dict[str, Any]
WORKING_DIRECTORY = "/var/log"
"""It is on the workstation's disk, so the plan is part of the evidence."""
LONGEST = 1200
"""After so many seconds a call counts as hung."""


class Command:
    """A line for the shell. Its output goes to `stem` with the suffixes .out and .err."""

    def __init__(self, host: Host, line: str, stem: Path) -> None:
        self.lines: list[Line] = []
        self.was_killed = False
        self._stem = stem
        # The shell waits for a line, so that `follow` misses nothing.
        command = [*host.enter, "sh", "-c", f"echo; read -r _; cd {WORKING_DIRECTORY} && exec {line}"]
        with stem.with_suffix(".err").open("wb") as errors:
            self._process = subprocess.Popen(
                command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors, bufsize=0
            )
        assert self._process.stdout
        self._output = self._process.stdout
        if not self._output.read(1):
            raise LaboratoryError(f"no program starts on {host.name}")
        self._pid = _child(self._process.pid)
        self._handle = os.pidfd_open(self._pid)

    def kill(self) -> None:
        """SIGKILL for the driver alone, and not for its ssh clients or hooks."""
        if self._process.returncode is None:
            self.was_killed = True
            self._signal(signal.SIGKILL)

    def follow(self, react: Callable[[Line], None] | None = None) -> int:
        """Returns the exit status. While `react` handles a line, the driver stands just behind the write of that line."""
        if react:
            # The kernel itself sends the signal, before the write returns.
            fcntl.fcntl(self._output, fcntl.F_SETOWN, self._pid)
            fcntl.fcntl(self._output, fcntl.F_SETSIG, signal.SIGSTOP)
            fcntl.fcntl(self._output, fcntl.F_SETFL, os.O_ASYNC)
        assert self._process.stdin
        self._process.stdin.close()
        deadline, rest = time.monotonic() + LONGEST, b""
        with self._output, self._stem.with_suffix(".out").open("wb", buffering=0) as log:
            while True:
                if select.select([self._output], [], [], 1)[0]:
                    if not (data := self._output.read(1 << 16)):
                        break
                    log.write(data)
                    *complete, rest = (rest + data).split(b"\n")
                    if react:
                        wait_until(self._stands, 1, period=0.002)
                    for line in filter(None, map(_object, complete)):
                        self.lines.append(line)
                        if react and not self.was_killed:
                            react(line)
                elif self._process.poll() is not None:
                    break
                if time.monotonic() > deadline:
                    self._signal(signal.SIGKILL)
                self._signal(signal.SIGCONT if react else None)
        # Closing its end of the pipe has stopped the driver once more.
        self._signal(signal.SIGCONT)
        code = self._process.wait()
        os.close(self._handle)
        # `plan` may spread its one object over many lines.
        self.lines = self.lines or list(filter(None, [_object(self._stem.with_suffix(".out").read_bytes())]))
        return code

    def _signal(self, number: signal.Signals | None) -> None:
        with contextlib.suppress(OSError):
            signal.pidfd_send_signal(self._handle, number or 0)

    def _stands(self) -> bool:
        return _status(self._pid)[:1] in ([], ["T"], ["Z"])


def _status(pid: int | str) -> list[str]:
    """The state of a process, its parent, and so on."""
    try:
        return Path(f"/proc/{pid}/stat").read_text(errors="replace").rpartition(")")[2].split()
    except OSError:
        return []


def _child(parent: int) -> int:
    for pid in sorted(filter(str.isdigit, os.listdir("/proc")), key=int, reverse=True):
        if _status(pid)[1:2] == [str(parent)]:
            return int(pid)
    raise LaboratoryError("the workstation's shell has ended")


def _object(text: bytes) -> Line:
    try:
        value = json.loads(text)
    except ValueError:
        return {}
    return value if isinstance(value, dict) else {}
