"""A laboratory with one network, and the programs on its hosts."""

import itertools
import os
import re
import shutil
import subprocess
import sys
import threading
import time
from collections.abc import Mapping, Sequence
from pathlib import Path

from lab.cluster.corosync_conf import CorosyncConf, Member
from lab.cluster.installation import must
from lab.harness import REPOSITORY, Host, Laboratory, LaboratoryError, System, harness_program, run

PROGRAM = os.path.abspath(os.environ.get("RINGBRIDGE", REPOSITORY / ".build/release/ringbridge"))
SCRIPT = Path(sys.argv[0]).name


def check_requirements(programs: Sequence[str]) -> None:
    """Ends the script if it lacks a tool, one of `programs`, root or the harness."""
    for needed in ("ip", "corosync", "nsenter", "unshare", "cc"):
        if not shutil.which(needed):
            sys.exit(f"{SCRIPT}: {needed} is missing (apt-get install corosync libcpg-dev iproute2 gcc)")
    for program in programs:
        if not os.access(program, os.X_OK):
            sys.exit(f"{SCRIPT}: {program} is missing; run make build")
    if os.geteuid() != 0:
        sys.exit(f"{SCRIPT}: needs root for network namespaces")
    try:
        harness_program()
    except LaboratoryError as error:
        sys.exit(f"{SCRIPT}: {error}")


def build_client(path: str | Path, *options: str) -> None:
    """Compiles the client of corosync's process groups."""
    must("cc", "-O2", "-o", path, REPOSITORY / "Tests/Command/InteropTests/Client/cpg-client.c", *options, "-lcpg")


def with_libraries(program: str) -> tuple[Path, ...]:
    """What a host must bind to run a program. It sees only the root file system of this machine, and not its /tmp."""
    libraries = map(Path, re.findall(r"=> (/.*) \(0x", run(["ldd", program]).text))
    root = os.stat("/").st_dev
    return Path(program), *(path for path in libraries if path.stat().st_dev != root or path.is_relative_to("/tmp"))


def corosync_conf(cluster: str, addresses: Mapping[int, str], **totem: object) -> CorosyncConf:
    """A ring of the nodes in `addresses`, by id; over udpu unless `totem` names another transport."""
    return CorosyncConf(
        {"cluster_name": cluster, "transport": "udpu", **totem},
        [Member([address], f"node{node}", node) for node, address in addresses.items()],
        logging={"to_stderr": "yes", "to_syslog": "no", "timestamp": "on"},
    )


class Network(Laboratory):
    """Unlike in other laboratories, a burst of packets crosses the switch as one datagram."""

    def __init__(self, directory: Path) -> None:
        super().__init__(directory)
        self._numbers = itertools.count(1)

    def boot(self, name: str, addresses: Sequence[str], system: System) -> Host:
        """Adds a host and boots it. The addresses have prefix lengths."""
        host = self.add_host(name, next(self._numbers), [addresses])
        host.boot(system)
        host.configure_network("ip", "link", "set", "eth0", "gso_max_segs", "65535")
        return host


class Program:
    """A process with a line interface, on a host or on this machine. It keeps each line with its time."""

    wrapper: Sequence[str] = ()
    """What every program is started with."""

    def __init__(self, host: Host | None, *arguments: str, processor: int | None = None) -> None:
        pinning = [] if processor is None else ["taskset", "-c", str(processor)]
        command = [*self.wrapper, *pinning, *(host.enter if host else ()), *arguments]
        self.process = subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT
        )
        self.lines: list[tuple[float, str]] = []
        self.changed = threading.Condition()
        self._host, self._arguments = host, arguments
        threading.Thread(target=self._read, daemon=True).start()

    def _read(self) -> None:
        for line in self.process.stdout or ():
            with self.changed:
                self.lines.append((time.monotonic(), line.decode(errors="replace").rstrip()))
                self.changed.notify_all()

    def say(self, text: str) -> None:
        assert self.process.stdin
        self.process.stdin.write((text + "\n").encode())
        self.process.stdin.flush()

    def wait(self, start: int, wanted: Sequence[str], seconds: float = 60) -> tuple[float, str]:
        """The first line from number `start` on that contains one of `wanted`, with its time."""
        limit = time.monotonic() + seconds
        with self.changed:
            while True:
                for moment, line in self.lines[start:]:
                    start += 1
                    if any(text in line for text in wanted):
                        return moment, line
                if not self.changed.wait(limit - time.monotonic()) and time.monotonic() > limit:
                    sys.exit(f"{SCRIPT}: {self._arguments}: no {wanted}; last lines: {self.lines[-5:]}")

    def nanoseconds(self) -> int:
        """Processor time so far, of all its threads."""
        pid = self.process.pid
        if self._host:
            # `process` is only the parent of a program on a host.
            pid = int(Path(f"/proc/{pid}/task/{pid}/children").read_text())
        return sum(int(path.read_text().split()[0]) for path in Path(f"/proc/{pid}/task").glob("*/schedstat"))

    def kill(self) -> None:
        """Sends SIGKILL, which the parent of a program on a host passes on."""
        self.process.kill()
        self.process.wait()
