"""Hosts on which commands run as an operator types them, with stand-ins for `systemctl` and `scp`."""

import contextlib
import re
import signal
import subprocess
import sys
import tempfile
import threading
from collections.abc import Callable, Collection, Iterator, Sequence
from pathlib import Path

from lab import harness
from lab.cluster.installation import must
from lab.cluster.services import Services
from lab.cluster.waiting import wait_until
from lab.driver.requests import Answer, Requests
from lab.driver.systemctl import Systemctl
from lab.scripting.network import Network, Program, build_client, check_requirements, with_libraries

PATIENCE = 180
"""Seconds for anything that has to happen. Only a run that fails waits for so long."""
CLIENT = "/usr/bin/cpg-client"
VERBS = ("start", "stop", "enable", "disable", "mask", "unmask", "daemon-reload")

# Hides this machine's packages and enabled units, and the disk's /var/lib/ringbridge, which dpkg could not purge.
SETUP = """
    for place in /var/lib /etc/systemd/system /etc/dpkg; do mount -n -t tmpfs tmpfs $place; done
    mkdir -p /run/systemd/system /var/lib/corosync /var/lib/dpkg /mnt/$HOSTNAME/srv
    mount -n --bind /mnt/$HOSTNAME/srv /srv
"""
SCP = """#!/bin/bash
# Stands in for `scp [-rp] FILE ... HOST:/srv/...`.
target=${!#}
exec cp "${@:1:$#-1}" "/mnt/${target%%:*}${target#*:}"
"""


class Failure(Exception):
    """Something did not hold."""


def require(condition: object, otherwise: str) -> None:
    if not condition:
        raise Failure(otherwise)


def eventually(check: Callable[[], object]) -> None:
    """Repeats `check` until it raises no Failure."""
    failures: list[Failure] = []

    def holds() -> bool:
        try:
            check()
        except Failure as failure:
            failures[:] = [failure]
            return False
        return True

    if not wait_until(holds, PATIENCE, period=0.2):
        raise failures[0]


class Host:
    """A running host. No service of it is restarted, so that a crash fails the script."""

    def __init__(self, host: harness.Host) -> None:
        self.name, self.file, self.changed_files = host.name, host.path, host.changed_files
        self.services = Services(host, None, self._report)
        self.services.restarts = False
        self._host = host
        self._systemctl = Systemctl(host, self.services)
        self._requests = Requests(host, self._answer)
        self.run(SETUP)

    def _report(self, unit: str, text: str) -> None:
        with (self._host.disk / "var/log/systemd.log").open("a") as log:
            print(f"{unit}: {text}", file=log)

    def _answer(self, words: list[str]) -> Answer:
        verb, *units = [word for word in words[1:] if word not in ("--quiet", "--system", "--now")]
        names = [unit.removesuffix(".service") for unit in units]
        if verb == "is-active":
            return 0 if all(map(self.services.is_active, names)) else 3, ""
        if verb not in VERBS:
            return 1, f"the stand-in for systemctl has no `{verb}`\n"
        units = [f"{name}.service" for name in names]
        code, text = self._systemctl.run(verb, *units)
        if "--now" in words and not code:
            return self._systemctl.run("start" if verb == "enable" else "stop", *units)
        return code, text

    def run(self, command: str, folder: str = "/") -> str:
        """What a line for the shell has printed. It must succeed."""
        shell = ["env", "-C", folder, "LC_ALL=C", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "bash", "-ec"]
        output = self._host.run(*shell, f"exec 2>&1; {command}", timeout=2 * PATIENCE)
        require(output.code == 0, f"{self.name}: `{command}` ended with {output.code}:\n{output.text}{output.errors}")
        return output.text

    def start(self, *arguments: str) -> Program:
        return Program(self._host, *arguments)

    def kill(self, service: str) -> None:
        """Sends SIGKILL to a service, and waits for its end."""
        self.services.signal(service, signal.SIGKILL)
        eventually(lambda: require(not self.services.is_active(service), f"{self.name}: {service} does not end"))

    def require_members(self, ids: Collection[int]) -> None:
        """The host's corosync has quorum, with these members."""
        answer = self.run("corosync-quorumtool")
        members = sorted(int(each) for each in re.findall(r"^ +(\d+) +1 ", answer, re.M))
        is_quorate = re.search(r"Quorate: +Yes", answer)
        require(members == sorted(ids) and is_quorate, f"{self.name}: no quorum of {sorted(ids)}:\n{answer}")

    def show_logs(self) -> None:
        for log in sorted(self._host.disk.glob("var/log/*.log")):
            print(f"--- {self.name}: {log.stem}", *log.read_text(errors="replace").splitlines()[-40:], sep="\n")

    def end(self) -> None:
        self.services.end()
        self._requests.close()


class Site:
    """The hosts of a network. They have `CLIENT`, and the files in `binds`."""

    def __init__(self, network: Network, folder: Path, binds: Sequence[Path]) -> None:
        self.folder, self.switch, self._network = folder, network.switch, network
        self.hosts: list[Host] = []
        self._system = harness.System(layers=(folder / "layer",), binds=tuple(binds))
        programs = folder / "layer/usr/bin"
        programs.mkdir(parents=True)
        build_client(folder / "layer" / CLIENT[1:])
        must("cc", "-o", programs / "systemctl", harness.REPOSITORY / "lab/driver/guest/ask-laboratory.c")
        (programs / "scp").write_text(SCP)
        (programs / "scp").chmod(0o755)

    def add_host(self, name: str, address: str) -> Host:
        self.hosts.append(Host(self._network.boot(name, [f"{address}/16"], self._system)))
        return self.hosts[-1]


@contextlib.contextmanager
def network(programs: Sequence[str], prefix: str | None = None) -> Iterator[Site]:
    """A site whose hosts can run `programs` and the corosync in `prefix`. A failure shows the logs, and exits."""
    check_requirements([*programs, *([f"{prefix}/sbin/corosync"] if prefix else [])])
    binds = [path for program in programs for path in with_libraries(program)] + ([Path(prefix)] if prefix else [])
    sys.stdout.reconfigure(line_buffering=True)  # type: ignore[union-attr]
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with tempfile.TemporaryDirectory(prefix="ringbridge-hosts-") as folder, Network(Path(folder)) as made:
        site = Site(made, Path(folder), binds)
        try:
            yield site
        except (Failure, harness.LaboratoryError, subprocess.SubprocessError, SystemExit) as failure:
            for host in site.hosts:
                host.show_logs()
            sys.exit(str(failure))
        finally:
            for host in site.hosts:
                host.end()


class Sender:
    """Gives a program the line `command(number)` ten times a second, from 1, until either of them stops."""

    def __init__(self, program: Program, command: Callable[[int], str]) -> None:
        self.count, self._stopped = 0, threading.Event()
        self._thread = threading.Thread(target=self._send, args=(program, command), daemon=True)
        self._thread.start()

    def _send(self, program: Program, command: Callable[[int], str]) -> None:
        with contextlib.suppress(BrokenPipeError):
            while not self._stopped.wait(0.1):
                program.say(command(self.count + 1))
                self.count += 1

    def stop(self) -> None:
        self._stopped.set()
        self._thread.join(PATIENCE)
