"""One run of the real driver, whose programs this process answers and breaks."""

import contextlib
import enum
import json
import os
import select
import socket
import subprocess
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from lab.harness import LaboratoryError
from lab.sweep.calls import DONE, RUN, WORKSTATION, Breakage, Call, Fault, Reply, failure
from lab.sweep.machines import LIBRARY, ORIGINALS, PATH
from lab.sweep.model import programs, system
from lab.sweep.model.state import Cluster

# The run ends with its standard input. That ends its PID namespace, and so every process on the nodes.
LAUNCH = """for node in ../node?; do mount -n -t proc -o subset=pid proc "$node/real/proc" || exit; done
{ LD_PRELOAD=$0 "$@" </dev/null; LD_PRELOAD=$0 /bin/true exit $?; } & read -r _"""
QUIET_MILLISECONDS = 60
"""If nothing else happens for this long while a tool hangs, the clocks advance."""
SCRIPT_PATIENCE = 400
NODE_PATIENCE = 2000
"""For so many seconds only the nodes' clocks advance. An answer that comes by then is still fresh for the driver."""
FOR_EVER = 20_000
WAIT_SECONDS = 5
REAL_SILENCE = 30
REAL_TIMEOUT = 600
NOT_FOUND = 127


class Stop(enum.Enum):
    REACHED = enum.auto()
    """What the caller was waiting for has happened."""
    WAITING = enum.auto()
    """The driver sleeps at a closed gate, and the run can go on."""
    ENDED = enum.auto()
    HANGING = enum.auto()
    """Nothing has ended the tool that hangs, or a script loops."""


@dataclass
class Observations:
    calls: dict[str, Call] = field(default_factory=dict)
    replies: dict[str, set[Reply]] = field(default_factory=dict)
    """Both are by the name of the call."""
    has_struck: bool = False
    has_moved: bool = False
    """Whether the driver has left the gate at which it was, or has given up a connection."""


class Run:
    def __init__(self, cluster: Cluster, words: Sequence[str]) -> None:
        self.cluster = cluster
        self._observed = Observations()
        self.status: int | None = None
        self.output = ""
        self.objections: set[str] = set()
        """The checks that the driver has named since it last got further."""
        self._fault: Fault | None = None
        self._machines = machines = cluster.machines
        self._pending: list[tuple[socket.socket, Call]] = []
        self._waiter: socket.socket | None = None
        self._sleepers: dict[socket.socket, float] = {}
        self._hanging: dict[int, socket.socket] = {}
        self._hang_seconds = 0
        self._status_sockets: dict[tuple[str, str], socket.socket] = {}
        """By node and unit."""
        self._poll = select.poll()
        self._hosts = {listener.fileno(): host for host, listener in machines.sockets.items()}
        for number in self._hosts:
            self._poll.register(number, select.POLLIN)
        layer = machines.scratch / "layer"
        command = [layer / LIBRARY, layer / "usr/bin/ringbridge", "upgrade", *words]
        variables = {"PATH": f"{Path(__file__).parent}:{PATH}", "SWEEP_CLOCKS": str(machines.driver_clocks.path)}
        self._update_nodes()
        with (machines.top / "output").open("w") as output:
            self._process = subprocess.Popen(
                ["unshare", "--pid", "--fork", "--mount-proc", "sh", "-c", LAUNCH, *map(str, command)],
                cwd=machines.files,
                env=variables,
                stdin=subprocess.PIPE,
                stdout=output,
                stderr=output,
            )

    @property
    def last_words(self) -> str:
        last = "".join(self.output.splitlines()[-1:])
        if not last.startswith("{"):
            return self.output
        event = json.loads(last)
        seen = [f"[{each.get('check')}] {each.get('node')}: {each['text']}" for each in event.get("seen", [])]
        return "; ".join(seen) or str(event.get("summary", last))

    def close(self) -> None:
        self._process.communicate()
        self._read_output()
        self.break_tool(None)
        for listener in self._machines.sockets.values():
            with contextlib.suppress(BlockingIOError):
                while True:
                    listener.accept()[0].close()
        for connection in filter(
            None, [self._waiter, *self._sleepers, *dict(self._pending), *self._status_sockets.values()]
        ):
            connection.close()

    def break_tool(self, fault: Fault | None) -> Observations:
        """Repairs the one that was broken. The result fills up until the next call."""
        self._observed = Observations()
        self._hang_seconds = 0
        for number in list(self._hanging):
            self._end_hang(number)
        for each, suffixes in ((self._fault, (".gone", "")), (fault, ("", ".gone"))):
            if each and each.breakage is Breakage.MISSING:
                # A hook may have replaced the system, or has yet to install the tool.
                with contextlib.suppress(FileNotFoundError):
                    os.rename(*(self._machines.path(each.call.host, each.call.path + end) for end in suffixes))
                    self._observed.has_struck = each is fault
        self._fault = fault
        return self._observed

    def advance(self, has_happened: Callable[[], bool]) -> Stop:
        """Serves the run until it stops. `has_happened` is asked before each call is answered."""
        last_call = time.monotonic()
        deadline = last_call + REAL_TIMEOUT
        if self._waiter:
            self._send(self._waiter, RUN)
            self._waiter = None
        while time.monotonic() < deadline:
            if has_happened():
                return Stop.REACHED
            if self.status is not None:
                return Stop.ENDED
            if self._waiter:
                return Stop.WAITING
            is_spinning = self._observed.has_struck and time.monotonic() > last_call + REAL_SILENCE
            if is_spinning or self._hang_seconds > FOR_EVER:
                return Stop.HANGING
            if self._pending:
                self._serve(*self._pending.pop(0))
                last_call = time.monotonic()
            else:
                self._receive()
        raise LaboratoryError(f"the run has not ended; its last command was `{self.cluster.log[-1:]}`")

    def _receive(self) -> None:
        events = self._poll.poll(QUIET_MILLISECONDS)
        for number, _ in events:
            if number in self._hanging:
                self._end_hang(number)
            elif number in self._hosts:
                self._accept_call(self._hosts[number])
            else:
                self._report_status(number)
        if not events and self._process.poll() is not None:
            raise LaboratoryError(f"the driver did not start: {self._read_output()}")
        if not events and self.cluster.state.has_reloaded:
            self._machines.send_heartbeats()
        if self._hanging and not events:
            step = max(WAIT_SECONDS, self._hang_seconds)
            self._hang_seconds += step
            self._machines.node_clocks.advance(monotonic=step)
            if self._hang_seconds > NODE_PATIENCE:
                self._machines.driver_clocks.advance(monotonic=step)
                self._observed.has_moved = True
        for connection in [each for each, end in self._sleepers.items() if end <= self._node_time()]:
            del self._sleepers[connection]
            self._send(connection, DONE)

    def _accept_call(self, host: str) -> None:
        connection = self._machines.sockets[host].accept()[0]
        with connection.makefile("rb") as stream:
            fields = stream.read().decode(errors="replace").split("\0")
        if len(fields) > 1:
            self._pending.append((connection, Call(host, fields[0], fields[1], fields[2:])))
        else:
            # The program has been killed.
            connection.close()

    def _report_status(self, number: int) -> None:
        for (name, unit), listener in self._status_sockets.items():
            if listener.fileno() == number:
                with listener.accept()[0] as connection, contextlib.suppress(ConnectionError):
                    connection.sendall(programs.status(self.cluster, self.cluster.state.nodes[name], unit))

    def _update_nodes(self) -> None:
        self.cluster.update_kernels()
        wanted = {(node.name, unit) for unit in programs.SOCKETS for node in self.cluster.running(unit)}
        for name, unit in wanted ^ self._status_sockets.keys():
            path = self._machines.path(name, programs.SOCKETS[unit])
            path.unlink(missing_ok=True)
            if (name, unit) in wanted:
                path.parent.mkdir(exist_ok=True)
                self._status_sockets[name, unit] = listener = socket.socket(socket.AF_UNIX)
                listener.bind(str(path))
                listener.listen()
                self._poll.register(listener, select.POLLIN)
            else:
                self._poll.unregister(self._status_sockets[name, unit])
                self._status_sockets.pop((name, unit)).close()

    def _node_time(self) -> float:
        return time.monotonic() + self._machines.node_clocks.monotonic

    def _end_hang(self, number: int) -> None:
        self._poll.unregister(number)
        self._hanging.pop(number).close()

    def _serve(self, connection: socket.socket, call: Call) -> None:
        if call.tool == "ringbridge":
            self._send(connection, Reply(self._machines.version) if call.words == ["--version"] else RUN)
        elif call.path.startswith(ORIGINALS):
            self._send(connection, RUN)
        elif call.host == WORKSTATION and "/hooks/" not in call.path:
            self._serve_driver(connection, call)
        elif call.tool == "usleep":
            self._machines.node_clocks.advance(monotonic=1)
            self._send(connection, RUN)
        else:
            self._serve_tool(connection, call)

    def _serve_driver(self, connection: socket.socket, call: Call) -> None:
        if call.tool == "true":
            self._read_output()
            self.status = int(call.words[1])
            self.cluster.log.append(f"{WORKSTATION}: exit {self.status}")
        elif call.tool == "usleep":
            self._read_output()
            if self.objections:
                self._waiter = connection
                return
            self._machines.driver_clocks.advance(wall=WAIT_SECONDS)
        self._send(connection, RUN)

    def _serve_tool(self, connection: socket.socket, call: Call) -> None:
        name = call.name
        self.cluster.log.append(call.line)
        self._observed.calls.setdefault(name, call)
        breakage = self._fault.breakage if self._fault and self._fault.call.name == name else None
        self._observed.has_struck |= breakage is not None
        if call.tool != "sleep":
            self._hang_seconds = 0
        if breakage is Breakage.HANGS:
            self._hanging[connection.fileno()] = connection
            self._poll.register(connection, select.POLLHUP)
        elif breakage is Breakage.FAILS:
            self._send(connection, failure(f"{call.tool}: Input/output error"))
        elif breakage is Breakage.MISSING:
            self._send(connection, failure(f"{call.tool}: command not found", NOT_FOUND))
        elif call.tool == "sleep" and self._hanging and 0 < self._hang_seconds < SCRIPT_PATIENCE:
            # A script measures its deadline by counting these.
            self._hang_seconds += 1
            self._send(connection, DONE)
        elif call.tool == "sleep":
            self._sleepers[connection] = self._node_time() + float(call.words[0])
        else:
            reply = system.answer(self.cluster, call)
            self._update_nodes()
            self._observed.replies.setdefault(name, set()).add(reply)
            self._send(connection, breakage.distort(reply) if breakage else reply)

    @staticmethod
    def _send(connection: socket.socket, reply: Reply) -> None:
        with connection, contextlib.suppress(ConnectionError):
            connection.sendall(reply.encode())

    def _read_output(self) -> str:
        known = len(self.output)
        self.output = (self._machines.top / "output").read_text()
        for line in self.output[known:].splitlines():
            event = json.loads(line) if line.startswith("{") else {}
            self._observed.has_moved |= event.get("event") in ("gate", "step")
            if event.get("event") in ("waiting", "gate", "step") or "seen" in event:
                self.objections = {each.get("check", "") for each in event.get("seen", [])}
        return self.output
