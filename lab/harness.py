"""Python binding of the harness. The Swift module `Laboratory` does the work, in a `ringbridge-lab` process."""

import contextlib
import json
import os
import subprocess
import threading
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Self

REPOSITORY = Path(__file__).resolve().parent.parent
BUILD = REPOSITORY / ".build-test" / "debug"
ANSWER_TIMEOUT = 120
TIMED_OUT = (124, 137)
"""The exit statuses of timeout(1)."""


class LaboratoryError(Exception):
    """The laboratory failed, which says nothing about the product."""


def harness_program() -> Path:
    """The harness that `make build-tests` built, or the one that RINGBRIDGE_LAB names."""
    program = Path(os.environ.get("RINGBRIDGE_LAB") or BUILD / "ringbridge-lab")
    if not os.access(program, os.X_OK):
        raise LaboratoryError(f"{program} is missing: run `make build-tests`, or set RINGBRIDGE_LAB")
    return program


@dataclass(frozen=True)
class System:
    """What a host boots."""

    root: Path | None = None
    """A Debian root; None for this machine."""
    prefix: Path | None = None
    """An installed corosync, which takes precedence over the root's."""
    layers: tuple[Path, ...] = ()
    """Directory trees that are copied over the root."""
    binds: tuple[Path, ...] = ()
    """Directories of this machine that the host has at the same path."""


@dataclass(frozen=True)
class Output:
    """The exit status of a command, and what it printed."""

    code: int
    text: str
    errors: str


@dataclass(frozen=True)
class Process:
    """A process of a host, with the IDs that the host gives it."""

    pid: int
    session: int
    arguments: list[str]


def run(arguments: Sequence[str], given: str = "") -> Output:
    """Runs a command to its end, with `given` as its standard input."""
    done = subprocess.run(arguments, input=given, capture_output=True, text=True, errors="replace", check=False)
    return Output(done.returncode, done.stdout, done.stderr)


class Laboratory:
    """A switch with one bridge per network, and its hosts. All of them end when the `with` block does."""

    def __init__(self, directory: Path, networks: int = 1) -> None:
        directory.mkdir(parents=True, exist_ok=True)
        self.shared = directory / "shared"
        """The directory that every host has at /mnt."""
        self._lock = threading.Lock()
        self._server = subprocess.Popen(
            [harness_program(), directory], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
        )
        try:
            self.switch: list[str] = self.ask("switch", networks=networks)["enter"]
            """Runs a program of this machine in the switch's network namespace."""
        except LaboratoryError:
            self.close()
            raise

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Ends all hosts."""
        with self._lock:
            if self._server.returncode is None:
                self._server.communicate()

    def ask(self, operation: str, **arguments: object) -> dict[str, Any]:
        """Sends one request to the harness."""
        assert self._server.stdin and self._server.stdout
        deadline = threading.Timer(ANSWER_TIMEOUT, self._server.kill)
        with self._lock:
            try:
                deadline.start()
                print(json.dumps({"op": operation, **arguments}, default=str), file=self._server.stdin, flush=True)
                answer: dict[str, Any] = json.loads(self._server.stdout.readline())
            except (OSError, ValueError) as error:
                raise LaboratoryError(f"the harness did not answer `{operation}`: {error}") from error
            finally:
                deadline.cancel()
        if "error" in answer:
            raise LaboratoryError(f"{operation}: {answer['error']}")
        return answer

    def add_host(self, name: str, number: int, interfaces: Sequence[Sequence[str]]) -> "Host":
        """Adds a host that is switched off. `interfaces` has the addresses of eth0, eth1 and so on, with prefix lengths."""
        return Host(self, name, Path(self.ask("add", host=name, number=number, interfaces=interfaces)["disk"]))


class Host:
    """A host in namespaces of its own. Only what is under `disk` survives a boot."""

    def __init__(self, laboratory: Laboratory, name: str, disk: Path) -> None:
        self.name = name
        self.disk = disk
        self.is_on = False
        self.enter: list[str] = []
        """Runs a program of the host's own system on the host."""
        self._laboratory = laboratory
        self.enter_network: list[str] = []
        """Runs a program of this machine in the host's network namespace."""
        self._init = 0

    def _ask(self, operation: str, **arguments: object) -> dict[str, Any]:
        return self._laboratory.ask(operation, host=self.name, **arguments)

    def boot(self, system: System) -> None:
        """Boots `system`, after cutting the power if the host is on."""
        self.power_off()
        answer = self._ask("boot", root=system.root, prefix=system.prefix, layers=system.layers, binds=system.binds)
        self._init, self.enter, self.enter_network = answer["init"], answer["enter"], answer["enterNetwork"]
        self.is_on = True

    def descend(self, pid: int) -> None:
        """Until the next boot, programs run in the PID and mount namespaces of this process of the host."""
        nested = {"--pid": "pid", "--mount": "mnt"}
        self.enter = [
            f"{option}={self.path(f'/proc/{pid}/ns/{nested[option]}')}" if option in nested else word
            for word in self.enter
            for option in [word.partition("=")[0]]
        ]

    def power_off(self) -> None:
        """Ends every process at once."""
        if self.is_on:
            self.is_on = False
            self._ask("power-off")

    def pause(self) -> None:
        """Stops every process, as a hypervisor does for a snapshot."""
        self._ask("pause")

    def resume(self) -> None:
        """Continues after `pause`."""
        self._ask("resume")

    def cable(self, network: int, plugged: bool) -> None:
        """Plugs or unplugs one network. The setting survives a boot."""
        self._ask("cable", network=network, plugged=plugged)

    def replug(self) -> None:
        """Deletes the interfaces and creates them again, as a network restart does with bonds and VLANs."""
        self._ask("replug")

    def processes(self) -> list[Process]:
        """The processes of the host, without zombies."""
        found = []
        with contextlib.suppress(OSError):
            for pid in filter(str.isdigit, os.listdir(self.path("/proc")) if self.is_on else ()):
                with contextlib.suppress(OSError):
                    state, _, _, session = self.path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")[2].split()[:4]
                    arguments = self.path(f"/proc/{pid}/cmdline").read_text(errors="replace").split("\0")[:-1]
                    if state not in b"ZX":
                        found.append(Process(int(pid), int(session), arguments))
        return found

    def signal(self, pids: Sequence[int], number: int) -> None:
        """Signals those of the processes that still exist."""
        if pids:
            self.run("kill", f"-{number:d}", *map(str, pids))

    def path(self, inside: str) -> Path:
        """Where this machine finds an absolute path of the running host."""
        return Path(f"/proc/{self._init}/root{inside}")

    def changed_files(self) -> list[str]:
        """The files and links of the root file system that the layers have added, or that have changed since."""
        # Only the parent of init still has the directory in which Boot.swift assembles the root.
        parent = Path(f"/proc/{self._init}/stat").read_bytes().rpartition(b")")[2].split()[1].decode()
        output = run(["find", f"/proc/{parent}/root/sys/upper", "-type", "f,l", "-printf", "/%P\\n"])
        if output.code:
            raise LaboratoryError(f"cannot list the changed files of {self.name}: {output.errors.strip()}")
        return output.text.splitlines()

    def run(self, *arguments: str, timeout: float = 10) -> Output:
        """Runs a program of the host's system. After a timeout, the exit status is in TIMED_OUT."""
        if not self.is_on:
            return Output(255, "", f"{self.name} is switched off")
        return run([*self.enter, "timeout", "-k", "1", str(timeout), *arguments])

    def configure_network(self, *arguments: str, given: str = "") -> None:
        """Runs `ip` or `nft` of this machine in the host's network namespace. It must succeed, unless the host loses power."""
        if self.is_on and (output := run([*self.enter_network, *arguments], given)).code and self.is_on:
            raise LaboratoryError(f"`{' '.join(arguments)}` failed on {self.name}: {output.errors.strip()}")
