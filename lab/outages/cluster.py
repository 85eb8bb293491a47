"""The hosts, daemons and switch of one recording."""

import contextlib
import os
import re
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path
from random import Random
from subprocess import DEVNULL
from typing import BinaryIO

from lab.campaign.installation import named_corosync2
from lab.harness import REPOSITORY, Host, Laboratory, LaboratoryError, System, run
from lab.outages.configuration import CIB, QUORUM_SERVER, Settings, common
from lab.outages.plan import COROSYNC2, DEBIAN13, Cause, Plan
from lab.outages.syslog import Syslog
from lab.quorum.bench import UNLOCKED

Stream = int | BinaryIO

TIMEOUT = 60
"""After how many seconds a state that has not come is given up."""
MEMBERS = re.compile(r"\[QUORUM\] Members\[\d+\]:([ \d]*)")


class SpoiledError(Exception):
    """Something happened that the plan does not explain, so the recording's truth is unknown."""


@dataclass(frozen=True)
class Event:
    """Something that was done to hosts."""

    time: float
    action: str
    hosts: tuple[int, ...]


def system(daemon: str, layer: Path) -> System:
    """The Debian system that has this corosync."""
    prefix = named_corosync2() if daemon == COROSYNC2 else None
    if daemon == COROSYNC2 and not prefix:
        raise LaboratoryError(f"these seeds need corosync {COROSYNC2}: set RINGBRIDGE_DAEMON to its prefix")
    root = REPOSITORY / ".build/debian" / ("trixie" if daemon == DEBIAN13 else "bookworm")
    if not root.is_dir():
        raise LaboratoryError(f"missing {root}: run `scripts/setup test`")
    return System(root, prefix, layers=(layer,))


class Cluster:
    """Hosts are known by their number, which for the cluster's nodes is the node ID."""

    def __init__(self, plan: Plan, laboratory: Laboratory, syslog: Syslog, layer: Path) -> None:
        self.plan = plan
        self.syslog = syslog
        self.hosts: dict[int, Host] = {}
        self.settings: dict[int, Settings] = {}
        self.events: list[Event] = []
        self._laboratory = laboratory
        self._layer = layer
        self._boots = 0
        self._daemons: dict[int, subprocess.Popen[bytes]] = {}
        self._started: dict[int, float] = {}
        self._children: list[subprocess.Popen[bytes]] = []
        self._delay_line: subprocess.Popen[bytes] | None = None

    def note(self, action: str, *hosts: int) -> None:
        """Adds an event."""
        self.events.append(Event(time.time(), action, hosts))

    def spawn(
        self, command: Sequence[str], stdin: Stream = DEVNULL, stdout: Stream = DEVNULL, stderr: Stream = DEVNULL
    ) -> "subprocess.Popen[bytes]":
        """Starts a program that ends with the laboratory."""
        self._children.append(subprocess.Popen(command, stdin=stdin, stdout=stdout, stderr=stderr, bufsize=0))
        return self._children[-1]

    def close(self) -> None:
        """Ends all hosts, and waits for their programs."""
        self._laboratory.close()
        for child in self._children:
            with child:
                child.kill()

    def add(self, number: int, settings: Settings, is_addressed: bool = True) -> None:
        """Boots a new host."""
        plan = self.plan
        interfaces = [
            [f"{plan.address(number, link)}/{64 if plan.ipv6 else 24}"] * is_addressed for link in range(plan.links)
        ]
        self.hosts[number] = self._laboratory.add_host(plan.name(number), number, interfaces)
        self.configure(number, settings)
        self.install_key(number, "common")
        if plan.pacemaker:
            (self.hosts[number].disk / "var/lib/pacemaker/cib").mkdir()
            (self.hosts[number].disk / "var/lib/pacemaker/cib/cib.xml").write_text(CIB)
        self.boot(number)

    def configure(self, number: int, settings: Settings) -> None:
        """Writes a host's corosync.conf."""
        self.settings[number] = settings
        (self.hosts[number].disk / "etc/corosync/corosync.conf").write_text(settings.text())

    def install_key(self, number: int, name: str) -> None:
        """Writes a host's authkey. Keys with the same name are equal."""
        path = self.hosts[number].disk / "etc/corosync/authkey"
        path.write_bytes(
            Random(f"{name} key {self.plan.seed}").randbytes(128 if self.plan.daemon == COROSYNC2 else 256)
        )
        path.chmod(0o400)

    def boot(self, number: int) -> None:
        """Boots a host, with no daemon running."""
        self.hosts[number].boot(system(self.settings[number].plan.daemon, self._layer))
        self._boots += 1
        self.syslog.listen(self.hosts[number].path("/dev/log"), number, self._boots)

    def start(self, number: int) -> None:
        """Starts corosync. Version 2 has -p in place of `sched_rr: no`."""
        self.note("start", number)
        self._started[number] = time.time()
        options = ["-p"] if self.settings[number].plan.daemon == COROSYNC2 else []
        self._daemons[number] = self.spawn([*self.hosts[number].enter, *UNLOCKED.split(), *options])

    def stop(self, number: int) -> None:
        """Stops corosync cleanly, in one of the two ways that its units use."""
        self.note("stop", number)
        if self.plan.variant % 2 and self.plan.daemon != COROSYNC2:
            self.hosts[number].run("corosync-cfgtool", "-H", "--force")
        else:
            self._daemons[number].terminate()
        try:
            self._daemons[number].wait(TIMEOUT)
        except subprocess.TimeoutExpired as error:
            raise SpoiledError(f"corosync does not stop on node {number}") from error

    def is_running(self, number: int) -> bool:
        """Whether the corosync that was last started on a host still runs."""
        return self._daemons[number].poll() is None

    def signaller(self, number: int, program: str = "corosync") -> Callable[[signal.Signals], None]:
        """Returns what signals a program of a host. That is cheap enough to be called several times a second."""
        processes = self._laboratory.ask("processes", host=self.hosts[number].name)["processes"]
        pids = [process["pid"] for process in processes if process["arguments"][:1] == [program]]
        if not pids:
            raise SpoiledError(f"{program} does not run on host {number}")

        def send(which: signal.Signals) -> None:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pids[0], which)

        return send

    def members(self, number: int) -> set[int]:
        """The membership that a node has logged last, since corosync started."""
        for entry in reversed(self.syslog.entries):
            if entry.host == number and entry.time >= self._started[number] and (found := MEMBERS.search(entry.text)):
                return set(map(int, found[1].split()))
        return set()

    def await_ring(self, nodes: Iterable[int]) -> None:
        """Waits until these nodes have a ring of their own."""
        ring = set(nodes)
        if not self.syslog.wait(lambda: all(self.members(node) == ring for node in ring), TIMEOUT):
            raise SpoiledError(
                f"nodes {sorted(ring)} do not form a ring: {[sorted(self.members(node)) for node in sorted(ring)]}"
            )

    def await_text(self, text: str) -> None:
        """Waits until some host has logged `text`."""
        if not self.syslog.wait(lambda: any(text in entry.text for entry in self.syslog.entries), TIMEOUT):
            raise SpoiledError(f"no host logs {text!r}")

    def bring_up(self, running: Sequence[int]) -> None:
        """Boots all nodes, and starts the cluster on those in `running`."""
        plan = self.plan
        for node in plan.members:
            if node not in self.hosts:
                self.add(node, common(plan))
        if plan.distance or plan.cause is Cause.SLOW_LINK:
            self._insert_delay_line()
        if plan.qdevice:
            self.add(QUORUM_SERVER, common(plan))
            self.spawn([*self.hosts[QUORUM_SERVER].enter, "corosync-qnetd", "-f", "-s", "off"])
        for node in running:
            self.start(node)
        self.await_ring(running)
        for node in running:
            if plan.qdevice:
                self.spawn([*self.hosts[node].enter, "corosync-qdevice", "-f"])
            if plan.pacemaker:
                self.spawn(
                    [*self.hosts[node].enter, "env", "PCMK_logfile=/var/log/pacemaker/pacemaker.log", "pacemakerd"]
                )
            if node in plan.senders:
                self.spawn(
                    [*self.hosts[node].enter, "witness", str(node), "4000" if plan.cause is Cause.MTU else "600"]
                )
        if plan.qdevice:
            self._await_device(running)
        if plan.pacemaker:
            self.await_text("-> S_IDLE")

    def _await_device(self, nodes: Sequence[int]) -> None:
        deadline = time.monotonic() + TIMEOUT
        for node in nodes:
            time.sleep(1)
            while (
                ",V,"
                not in self.hosts[node]
                .run("corosync-quorumtool", "-s", "-i")
                .text.partition("(local)")[0]
                .rpartition("\n")[2]
            ):
                if time.monotonic() > deadline:
                    raise SpoiledError(f"the quorum device does not vote for node {node}")
                time.sleep(1)

    def on_switch(self, *command: str, given: str = "") -> None:
        """Runs `ip` or `nft` on the switch."""
        if (output := run([*self._laboratory.switch, *command], given)).code:
            raise LaboratoryError(f"`{' '.join(command)}` failed on the switch: {output.errors.strip()}")

    def ports(self, hosts: Iterable[int], links: Iterable[int] | None = None) -> str:
        """The switch ports of hosts, on all networks unless `links` names some, as a set for nft."""
        networks = list(range(self.plan.links) if links is None else links)
        names = [
            "delayed" if self._delay_line and host == self.plan.victim else f"p{host}-{link}"
            for host in hosts
            for link in networks
        ]
        return "{ " + ", ".join(f'"{name}"' for name in names) + " }"

    def drop(self, *matches: str) -> None:
        """Has the switch drop the frames that match, and no others. No host sees that in its capture or its counters."""
        rules = "".join(f"{match} drop\n" for match in matches)
        chain = f"chain forward {{\ntype filter hook forward priority 0\n{rules}}}"
        self.on_switch("nft", "-f", "-", given=f"flush ruleset\ntable bridge fault {{\n{chain}\n}}\n")

    def _insert_delay_line(self) -> None:
        port = f"p{self.plan.victim}-0"
        commands = f"link add delayed type veth peer name line\nlink set {port} nomaster\nlink set delayed master br0 up\nlink set line up\n"
        self.on_switch("ip", "-batch", "-", given=commands)
        program = [sys.executable, "-IS", str(Path(__file__).with_name("delay.py")), port, "line"]
        self._delay_line = self.spawn(
            [*self._laboratory.switch, *program], stdin=subprocess.PIPE, stdout=subprocess.PIPE
        )
        assert self._delay_line.stdout
        if not self._delay_line.stdout.readline():
            raise LaboratoryError("the delay line does not start")
        self.delay(self.plan.distance)

    def delay(self, seconds: float) -> None:
        """Sets the delay to and from the victim."""
        assert self._delay_line and self._delay_line.stdin
        self._delay_line.stdin.write(f"{seconds}\n".encode())

    def capture(self, path: Path) -> "subprocess.Popen[bytes]":
        """Starts `tcpdump -i any` on the recording node, and returns once it listens. It goes on while the node's daemons are stopped."""
        network = self.hosts[self.plan.recorder].path("/proc/1/ns/net")
        command = [
            "nsenter",
            f"--net={network}",
            "tcpdump",
            "-Z",
            "root",
            "-i",
            "any",
            "-y",
            self.plan.link_type,
            "-w",
            "-",
        ]
        with path.open("wb") as file:
            tcpdump = self.spawn([*self._laboratory.switch, *command], stdout=file, stderr=subprocess.PIPE)
        assert tcpdump.stderr
        if not any(b"listening on" in line for line in tcpdump.stderr):
            raise LaboratoryError("tcpdump does not start")
        return tcpdump
