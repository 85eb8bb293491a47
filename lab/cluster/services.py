"""Stands in for systemd on a host in namespaces, so that the installed units and drop-ins decide what starts and restarts.

It obeys Wants, Requires, AssertPathExists, Type=notify, Environment, RuntimeDirectory, StateDirectory, ExecStartPre, ExecStart, ExecStop,
KillMode, Restart, RestartSec, RestartPreventExitStatus and SuccessExitStatus. A session stands for the service's control group. It confines
nothing; the machines run the real systemd.
"""

import contextlib
import re
import select
import shlex
import signal
import socket
import subprocess
import threading
import time
from collections import defaultdict
from collections.abc import Callable
from pathlib import Path

from lab.cluster.host_log import HostLog
from lab.harness import Host

CLEAN_SIGNALS = (signal.SIGHUP, signal.SIGINT, signal.SIGTERM, signal.SIGPIPE)
TIMEOUT = 90
"""systemd's default for a start and for a stop, in seconds."""
UNIT_PATH = ("/etc/systemd/system", "/run/systemd/system", "/usr/lib/systemd/system")
READY_PATIENCE = 20
"""For how many seconds a start waits for a service's notice. The service may still send it later."""

# Reports the session and the process id, and later the exit status. It detaches because nsenter would stop along with a stopped child.
SUPERVISOR = 'log=$1; shift; "$@" >> "$log" 2>&1 & echo $$ $!; wait $!; echo $?'


class Unit:
    """The settings of a service, from its unit file and drop-ins."""

    def __init__(self, *texts: str) -> None:
        self._values: dict[str, list[str]] = defaultdict(list)
        for key, value in re.findall(r"^(\w+)=(.*)$", "\n".join(texts), re.MULTILINE):
            self._values[key] = [*self._values[key], value.strip()] if value.strip() else []

    def lines(self, key: str) -> list[str]:
        """Every assignment of a key."""
        return self._values[key]

    def words(self, key: str) -> list[str]:
        """The words of every assignment."""
        return " ".join(self._values[key]).split()

    def last(self, key: str, default: str) -> str:
        """The assignment that counts, for a key with one value."""
        return [default, *self._values[key]][-1]

    def failed_assertion(self, exists: Callable[[str], bool]) -> str | None:
        """The first AssertPathExists that forbids a start."""
        return next(
            (line for line in self.lines("AssertPathExists") if exists(line.removeprefix("!")) == line.startswith("!")),
            None,
        )

    @property
    def signal_for_the_rest(self) -> signal.Signals | None:
        """What the service's other processes get when its main process has ended."""
        return {"control-group": signal.SIGTERM, "mixed": signal.SIGKILL}.get(self.last("KillMode", "control-group"))

    def is_clean_exit(self, code: int) -> bool:
        """Whether systemd counts an end with `code` (128 + N for signal N) as a success."""
        return code == 0 or code - 128 in CLEAN_SIGNALS or str(code) in self.words("SuccessExitStatus")

    def restart_delay(self, code: int) -> float | None:
        """After how many seconds systemd restarts a service that ended with `code` (128 + N for signal N); None for never."""
        policy = self.last("Restart", "no")
        if str(code) in self.words("RestartPreventExitStatus") or not (
            policy == "always" or (policy == "on-failure" and not self.is_clean_exit(code))
        ):
            return None
        delay = self.last("RestartSec", "100ms")
        return float(delay.rstrip("ms")) / (1000 if delay.endswith("ms") else 1)


class _Process:
    def __init__(self, session: int, pid: int) -> None:
        self.session = session
        self.pid = pid
        self.is_ready = False
        self.has_ended = threading.Event()
        """Set when no process of the service is left."""
        self.is_stopping = False
        self.starts_again = False


class Services:
    """The services of one boot of a host."""

    def __init__(
        self, host: Host, prefix: Path | None, report: Callable[[str, str], None], log: HostLog | None = None
    ) -> None:
        self._log = log or HostLog(lambda *_: None)
        self._host = host
        self._prefix = prefix
        self._report = report
        self._processes: dict[str, _Process] = {}
        self._starting: dict[str, threading.Lock] = defaultdict(threading.Lock)
        self._is_over = False
        self.restarts = True
        """Whether `Restart` is obeyed."""
        self.is_awake = threading.Event()
        """Cleared while the host is paused."""
        self.is_awake.set()

    def end(self) -> None:
        """The host loses power."""
        self._is_over = True
        self.is_awake.set()

    def unit_file(self, name: str) -> Path | None:
        """The file that defines a service. That of a masked one is a link to /dev/null."""
        return next(
            (path for directory in UNIT_PATH if (path := self._host.path(f"{directory}/{name}.service")).exists()), None
        )

    def unit(self, name: str) -> Unit:
        """The settings of a service, as they are installed now. A masked one has none."""
        with contextlib.suppress(OSError):
            if (file := self.unit_file(name)) and file.is_file():
                drop_ins = [
                    path
                    for directory in UNIT_PATH
                    for path in self._host.path(f"{directory}/{name}.service.d").glob("*.conf")
                ]
                return Unit(*(path.read_text() for path in [file, *sorted(drop_ins, key=lambda path: path.name)]))
        return Unit()

    def _title(self, name: str) -> str:
        description = self.unit(name).last("Description", "")
        return f"{name}.service - {description}" if description else f"{name}.service"

    def _related(self, name: str, key: str) -> list[str]:
        names = [word.removesuffix(".service") for word in self.unit(name).words(key)]
        return [other for other in names if other.startswith(("ringbridge", "corosync"))]

    @property
    def names(self) -> list[str]:
        """The services that have been started in this boot."""
        return list(self._processes)

    def main_pid(self, name: str) -> int:
        """The ID that the host gave the main process of a service at its last start."""
        return self._processes[name].pid

    def is_active(self, name: str) -> bool:
        """Whether the service has a process."""
        process = self._processes.get(name)
        return process is not None and not process.has_ended.is_set() and not self._is_over

    def is_ready(self, name: str) -> bool:
        """Whether the service has completed its start."""
        return self.is_active(name) and self._processes[name].is_ready

    def is_stopping(self, name: str) -> bool:
        """Whether a stop has begun and the service still has a process."""
        return self.is_active(name) and self._processes[name].is_stopping

    def start(self, name: str) -> bool:
        """`systemctl start`: whether the service is ready afterwards."""
        # A start job waits for the jobs of the units that it is ordered after, such as the deferred stop of a relay.
        for earlier in () if self.is_active(name) else self._related(name, "After"):
            if (process := self._processes.get(earlier)) and process.is_stopping:
                process.has_ended.wait(READY_PATIENCE)
        for wanted in self._related(name, "Wants"):
            self.start(wanted)
        if not all(self.start(required) for required in self._related(name, "Requires")):
            return False
        with self._starting[name]:
            if self.is_active(name):
                return self.is_ready(name)
            unit = self.unit(name)
            if self._is_over or not unit.lines("ExecStart"):
                return False
            try:
                if assertion := unit.failed_assertion(lambda path: self._host.path(path).exists()):
                    self._report(name, f"AssertPathExists={assertion} failed")
                    return False
                return all(self._execute(name, unit, line) for line in unit.lines("ExecStartPre")) and self._launch(
                    name, unit
                )
            except OSError:
                if self._is_over:
                    return False
                raise

    def _command(self, unit: Unit, line: str) -> list[str]:
        environment = dict(word.split("=", 1) for word in unit.words("Environment"))
        words = [
            part
            for word in shlex.split(line)
            for part in (environment.get(word[1:], "").split() if word[0] == "$" else [word])
        ]
        if self._prefix and (replacement := self._prefix / "sbin" / Path(words[0]).name).exists():
            words[0] = str(replacement)
        return [*unit.words("Environment"), *words]

    def _execute(self, name: str, unit: Unit, line: str) -> bool:
        if asked := re.fullmatch(r"\S*systemctl is-active --quiet (\S+)\.service", line):
            return self.is_ready(asked[1])
        output = self._host.run("env", *self._command(unit, line.lstrip("-+")), timeout=TIMEOUT)
        self._report(name, f"{line}: exit status {output.code} {(output.text + output.errors).strip()}")
        return output.code == 0 or line.startswith("-")

    def _launch(self, name: str, unit: Unit) -> bool:
        environment = [f"NOTIFY_SOCKET=/run/{name}.notify"]
        for key, parent in (("Runtime", "/run"), ("State", "/var/lib")):
            for directory in unit.words(f"{key}Directory"):
                self._host.path(f"{parent}/{directory}").mkdir(exist_ok=True)
                environment.append(f"{key.upper()}_DIRECTORY={parent}/{directory}")
        address = self._host.path(f"/run/{name}.notify")
        address.unlink(missing_ok=True)
        notices = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        notices.bind(str(address))
        command = ["env", *environment, *self._command(unit, unit.last("ExecStart", ""))]
        supervisor = subprocess.Popen(
            [*self._host.enter, "setsid", "-f", "bash", "-c", SUPERVISOR, name, f"/var/log/{name}.log", *command],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            text=True,
        )
        assert supervisor.stdout
        supervisor.wait()
        if not (identifiers := supervisor.stdout.readline().split()):
            notices.close()
            return False
        process = self._processes[name] = _Process(*map(int, identifiers))
        process.is_ready = unit.last("Type", "simple") != "notify"
        self._report(name, "started")
        self._log.systemd(f"Started {self._title(name)}.")
        threading.Thread(target=self._supervise, args=(name, process, supervisor), daemon=True).start()
        listener = threading.Thread(target=self._await_notice, args=(process, notices), daemon=True)
        listener.start()
        listener.join(READY_PATIENCE)
        return self.is_ready(name)

    def _await_notice(self, process: _Process, notices: socket.socket) -> None:
        with notices:
            while not (process.is_ready or process.has_ended.is_set() or self._is_over):
                process.is_ready = bool(select.select([notices], [], [], 0.05)[0]) and b"READY=1" in notices.recv(4096)

    def _members(self, process: _Process) -> list[int]:
        return [other.pid for other in self._host.processes() if other.session == process.session != other.pid]

    def _end_the_rest(self, name: str, process: _Process) -> None:
        """systemd starts a service again only when its control group is empty."""
        if (number := self.unit(name).signal_for_the_rest) and (rest := self._members(process)):
            self._report(name, f"{number.name} to the remaining processes {rest}")
            self._host.signal(rest, number)
            deadline = time.monotonic() + TIMEOUT
            while not self._is_over and (rest := self._members(process)):
                if time.monotonic() > deadline:
                    self._host.signal(rest, signal.SIGKILL)
                time.sleep(0.02)

    def _supervise(self, name: str, process: _Process, supervisor: "subprocess.Popen[str]") -> None:
        assert supervisor.stdout
        with supervisor.stdout:
            code = supervisor.stdout.readline().strip()
        process.is_ready = False
        if code and not self._is_over:
            self._report(name, f"ended with status {code}")
            self._log.ended(name, int(code), self.unit(name).is_clean_exit(int(code)))
            self._end_the_rest(name, process)
            if process.is_stopping:
                self._log.systemd(f"Stopped {self._title(name)}.")
        process.has_ended.set()
        if self._is_over or not code:
            return
        if process.starts_again:
            self.start(name)
        elif self.restarts and (delay := self.unit(name).restart_delay(int(code))) is not None:
            time.sleep(delay)
            self.is_awake.wait()
            if not process.is_stopping:
                self.start(name)

    def signal(self, name: str, number: signal.Signals) -> None:
        """Signals the service's main process."""
        if self.is_active(name):
            self._host.signal([self._processes[name].pid], number)

    def abandon(self, name: str) -> None:
        """The service is not restarted when its present process ends."""
        if self.is_active(name):
            self._processes[name].is_stopping = True

    def dependents(self, name: str) -> list[str]:
        """The active services that stop along with `name`."""
        return [
            other
            for other in list(self._processes)
            if self.is_active(other) and name in self._related(other, "Requires")
        ]

    def stop(self, name: str, patience: float, then_start: bool = False) -> bool:
        """`systemctl stop` or `restart`: whether the process ended within `patience` seconds. The job goes on if it has not."""
        if not all(self.stop(other, patience) for other in self.dependents(name)):
            return False
        process, was_active = self._processes.get(name), self.is_active(name)
        if process:
            process.is_stopping, process.starts_again = True, then_start and was_active
        if not (process and was_active):
            return self.start(name) if then_start else True
        unit = self.unit(name)
        self._log.systemd(f"Stopping {self._title(name)}...")
        for line in unit.lines("ExecStop"):
            self._execute(name, unit, line)
        self._host.signal(
            self._members(process) if unit.signal_for_the_rest is signal.SIGTERM else [process.pid], signal.SIGTERM
        )
        return process.has_ended.wait(patience)
