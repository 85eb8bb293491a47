"""The reference cluster of one recording: each host's settings, the switch's faults, and the captures."""

import re
import shutil
import subprocess
import sys
import time
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path
from random import Random
from subprocess import PIPE
from xml.etree.ElementTree import SubElement

from lab.cluster.cib import Cib
from lab.cluster.cluster import START_TIME, Cluster
from lab.cluster.installation import Installation
from lab.cluster.journal import Journal
from lab.cluster.node import Node
from lab.cluster.waiting import wait_until
from lab.harness import Host, Laboratory, LaboratoryError, System, run
from lab.outages.captures import Captures
from lab.outages.configuration import Settings, common
from lab.outages.plan import COROSYNC2, DEBIAN13, ON_THE_SERVICE, Cause, Plan, SpoiledError

PATIENCE = 60
"""How many seconds a state may take to come, beyond corosync's own timeouts."""
QUIET = 8
"""Pacemaker is at rest when it has logged nothing for this many seconds, which is longer than the fencing delay."""
MONITOR_TIMEOUT = 5
"""In seconds, where the service's monitor is made to hang."""
SWITCH_LATENCY = 6
"""In a fence race, the power switch takes this many seconds, so that the second request reaches it too."""
MEMBERS = re.compile(r"\[QUORUM\] Members\[\d+\]:([ \d]*)")
AGENTS = ("/usr/lib/ocf/resource.d/lab/writer", "/usr/sbin/fence_lab")


@dataclass(frozen=True)
class Event:
    """Something that was done to hosts."""

    time: float
    action: str
    hosts: tuple[int, ...]


class RecordedNode(Node):
    """A host whose loss of power is noted, whoever causes it."""

    before_power_off: Callable[[], None]

    def power_off(self) -> None:
        """Cuts the power."""
        if self.host.is_on:
            self.before_power_off()
        super().power_off()


class RecordedCluster(Cluster):
    """Hosts are known by their number, which for the cluster's nodes is the node ID."""

    def __init__(self, plan: Plan, installation: Installation, laboratory: Laboratory, journal: Journal) -> None:
        super().__init__(plan.shape, installation, laboratory, journal)
        self.plan = plan
        self.settings = dict.fromkeys(plan.members, common(plan))
        self.key_names = dict.fromkeys(plan.members, "common")
        """Keys with the same name are equal."""
        self.events: list[Event] = []
        self.patience = PATIENCE + 2 * plan.detection
        self._lateness_at_fencing: float | None = None
        self._started: dict[int, float] = {}
        self.tcpdumps = Captures(plan.link_type)
        self._delay_line: subprocess.Popen[bytes] | None = None
        self._delay = plan.distance

    def new_node(self, number: int, host: Host) -> Node:
        """What represents a host."""
        node = RecordedNode(number, host, self.journal, self.syslog)

        def before_power_off() -> None:
            self.note("off", number)
            # tcpdump runs outside the host, so the loss of power would not end it.
            self.tcpdumps.end(number)

        node.before_power_off = before_power_off
        return node

    def note(self, action: str, *hosts: int) -> None:
        """Adds an event."""
        self.events.append(Event(time.time(), action, hosts))

    def close(self) -> None:
        """Ends the programs that run on the switch."""
        self.tcpdumps.close()
        _kill(self._delay_line)

    def system(self, node: Node) -> System:
        """The Debian system that has the host's corosync."""
        daemon = self.settings[node.number].plan.daemon
        return self.installation.system(upgraded=daemon == DEBIAN13, old_wire=daemon == COROSYNC2)

    def configure(self, node: Node) -> None:
        """Installs the host's files, and starts what runs beside the cluster stack."""
        plan = self.plan
        self.write_files(node.number)
        # Their restart would start corosync again, and so undo a fault before the ring has noticed it.
        for unit in ("pacemaker", "corosync-qdevice"):
            node.drop_in(unit, "outage.conf", "Restart=no\n")
        for agent in map(node.host.path, AGENTS):
            shutil.copy(agent, f"{agent}.real")
            shutil.copy(Path(__file__).with_name("guest") / "faulty-agent", agent)
        if node.number in plan.senders:
            node.start_witness(4000 if plan.cause is Cause.MTU else 600)
        if node.number == plan.victim and (plan.distance or plan.cause is Cause.SLOW_LINK):
            self._insert_delay_line()

    def write_files(self, number: int) -> None:
        """Installs a host's corosync.conf and authkey."""
        size = 128 if self.plan.daemon == COROSYNC2 else 256
        key = Random(f"{self.key_names[number]} key {self.plan.seed}").randbytes(size)
        self.hosts[number].write_corosync_files(self.settings[number].text(), key)

    def add_stranger(self, number: int, settings: Settings, key_name: str, is_addressed: bool = True) -> None:
        """Boots a host that is no member."""
        self.settings[number] = settings
        self.key_names[number] = key_name
        self.boot(self.add_host(number, None if is_addressed else [[]] * self.shape.rings))

    def _cib(self) -> Cib:
        plan = self.plan
        cib = Cib(self.shape)
        # Without a survivor, no device has a delay.
        cib.add_fence_devices(survivor=0 if plan.cause is Cause.FENCE_RACE else plan.survivor)
        if plan.cause in ON_THE_SERVICE:
            preference = {"rsc": "writer", "node": plan.name(plan.victim), "score": "1000"}
            SubElement(cib.constraints, "rsc_location", preference, id="writer-on-victim")
        if plan.cause is Cause.UPLINK_LOST:
            location = SubElement(cib.constraints, "rsc_location", id="uplink", rsc="writer")
            rule = SubElement(location, "rule", id="uplink-rule", score="-INFINITY")
            SubElement(rule, "expression", id="uplink-lost", attribute="pingd", operation="eq", value="0")
        if plan.cause is Cause.FORGOTTEN_BAN:
            for name in (plan.name(node) for node in plan.members if node != plan.victim):
                ban = {"rsc": "writer", "node": name, "score": "-INFINITY"}
                SubElement(cib.constraints, "rsc_location", ban, id=f"cli-ban-writer-on-{name}")
        if plan.cause is Cause.MONITOR_HANGS:
            for monitor in cib.resources.iterfind("primitive[@id='writer']//op"):
                monitor.set("timeout", f"{MONITOR_TIMEOUT}s")
        return cib

    def break_agent(self, hosts: Iterable[int], action: str, reason: str) -> None:
        """Makes `action`, such as writer.stop, fail on these hosts. See guest/faulty-agent."""
        directory = self.laboratory.shared / "faults"
        directory.mkdir(exist_ok=True)
        for host in hosts:
            (directory / f"{self.plan.name(host)}.{action}").write_text(reason)

    def repair_agents(self) -> None:
        """Undoes `break_agent`."""
        shutil.rmtree(self.laboratory.shared / "faults")

    def service_runs(self) -> list[dict[str, float]]:
        """Each run of the service by its own records: the node, and the times of the first and the last record."""
        numbers = {self.plan.name(node): node for node in self.plan.members}
        runs: dict[tuple[str, str], dict[str, float]] = {}
        # One node of two that never meets the other has no quorum, and never starts the service.
        records = self.laboratory.shared / "records"
        for line in records.read_text().splitlines() if records.exists() else []:
            moment, name, started = line.split()
            runs.setdefault((name, started), {"node": numbers[name], "first": float(moment)})["last"] = float(moment)
        return list(runs.values())

    def bring_up(self, running: Sequence[int]) -> None:
        """Boots all nodes, and starts the cluster on those in `running`."""
        # The first node gets PostgreSQL's primary, so it must be one that runs.
        self.nodes = {number: self.nodes[number] for number in running} | self.nodes
        for node in self.nodes.values():
            self.boot(node)
        cib = self._cib()
        if len(running) < len(self.nodes):
            # The others stand for nodes that were shut down cleanly, which Pacemaker does not fence.
            cib.set_properties({"startup-fencing": "false"})
        if not (nodes := [self.nodes[number] for number in running]):
            return
        self.start(nodes, str(cib), lambda: self._is_ring(set(running)))
        if self.plan.qdevice and not wait_until(lambda: all(map(_has_device_vote, nodes)), START_TIME, period=1):
            raise SpoiledError("the quorum device does not vote")
        self.settle()

    def start_corosync(self, node: Node) -> bool:
        """Also adds an event."""
        self.note("start", node.number)
        self._started[node.number] = time.time()
        return super().start_corosync(node)

    def start_stack(self, number: int, ring: Iterable[int] = ()) -> None:
        """Starts corosync, and on a member Pacemaker too, once the nodes in `ring` have formed one."""
        node = self.hosts[number]
        if self.start_corosync(node) and number in self.nodes and self.plan.pacemaker:
            self.await_ring(ring)
            node.services.start("pacemaker")

    def stop_stack(self, number: int) -> None:
        """Stops Pacemaker and corosync cleanly."""
        node = self.nodes[number]
        self.note("stop", number)
        if not node.services.stop("corosync", self.patience) and not node.times_fenced:
            raise SpoiledError(f"the cluster stack does not stop on node {number}")

    def boot(self, node: Node) -> None:
        """After a node's first boot, also starts its stack if the plan has that enabled."""
        with self.power:
            is_first = not node.boots
            super().boot(node)
            if not is_first:
                self.note("boot", node.number)
                if node.number in self.nodes:
                    self.tcpdumps.begin(node)
                if self.plan.starts_at_boot:
                    self.start_stack(node.number)

    def _fence(self, sender: str, target: str, reboots: bool) -> None:
        if self._lateness_at_fencing is None:
            self._lateness_at_fencing = self.syslog.lateness
            if self.plan.cause is Cause.FENCE_RACE:
                time.sleep(SWITCH_LATENCY)
        super()._fence(sender, target, reboots)

    @property
    def lateness(self) -> float:
        """The machine's longest stall before the first fencing, in seconds. A later one cannot be the cause."""
        return self.syslog.lateness if self._lateness_at_fencing is None else self._lateness_at_fencing

    def members(self, number: int) -> set[int]:
        """The membership that a node has logged last, since corosync started."""
        started = self._started.get(number, time.time())
        for entry in reversed(self.syslog.entries):
            if entry.host == number and entry.time >= started and (found := self.members_in(entry.text)):
                return found
        return set()

    def members_in(self, line: str) -> set[int]:
        """The members that a line lists, if any."""
        found = MEMBERS.search(line)
        return set(map(int, found[1].split())) if found else set()

    def absent(self) -> list[int]:
        """The nodes that do not run both daemons, or that a running node lacks in its ring."""
        running = {number for number, node in self.nodes.items() if node.runs("corosync")}
        present = running.intersection(*map(self.members, running))
        managed = {number for number in present if self.nodes[number].runs("pacemaker") or not self.plan.pacemaker}
        return sorted(self.nodes.keys() - managed)

    def _is_ring(self, ring: set[int]) -> bool:
        return all(self.members(node) == ring for node in ring)

    def _count_fences(self) -> int:
        return sum(node.times_fenced for node in self.nodes.values())

    def await_ring(self, nodes: Iterable[int]) -> None:
        """Waits until these nodes have a ring of their own, or until fencing has intervened."""
        if self.plan.second:
            # Which rings two faults leave is not known beforehand.
            time.sleep(self.plan.detection)
            return
        ring = set(nodes)
        fences = self._count_fences()
        if not wait_until(lambda: self._is_ring(ring) or self._count_fences() > fences, self.patience):
            seen = [sorted(self.members(node)) for node in sorted(ring)]
            raise SpoiledError(f"nodes {sorted(ring)} do not form a ring: {seen}")

    def settle(self) -> None:
        """Waits for fencing, the boot and Pacemaker's recovery. Under a lasting fault, Pacemaker may never rest."""

        def is_at_rest() -> bool:
            running = {number for number, node in self.nodes.items() if node.runs("corosync")}
            # With a long token timeout, a fenced node stays in the ring for longer than Pacemaker is quiet.
            if any((self.members(number) & self.nodes.keys()) - running for number in running):
                return False
            # Without corosync, Pacemaker logs a failed connection every second.
            times = (
                entry.time
                for entry in reversed(self.syslog.entries)
                if entry.program == "kernel" or (entry.program.startswith("pacemaker") and entry.host in running)
            )
            last = next(times, 0)
            return time.time() - last > QUIET and not any(node.pending_boot for node in self.nodes.values())

        wait_until(is_at_rest, self.patience, period=0.5)
        self.await_boots()

    def on_switch(self, *command: str, given: str = "") -> None:
        """Runs `ip` or `nft` on the switch."""
        if (output := run([*self.laboratory.switch, *command], given)).code:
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

    def drop(self, *matches: str, table: str = "fault") -> None:
        """Has the switch drop the frames that match, and no others. No host sees that in its capture or counters."""
        rules = "".join(f"{match} drop\n" for match in matches)
        chain = f"chain forward {{\ntype filter hook forward priority 0\n{rules}}}"
        # Declaring the table first lets it be deleted even if it is new.
        name = f"table bridge {table}"
        self.on_switch("nft", "-f", "-", given=f"{name}\ndelete {name}\n{name} {{\n{chain}\n}}\n")

    def _insert_delay_line(self) -> None:
        """Each boot of the victim needs this, because it connects the port to the bridge again."""
        port = f"p{self.plan.victim}-0"
        commands = f"link set {port} nomaster\n"
        if not self._delay_line:
            commands += "link add delayed type veth peer name line\nlink set delayed master br0 up\nlink set line up\n"
        _kill(self._delay_line)
        self.on_switch("ip", "-batch", "-", given=commands)
        program = [sys.executable, "-IS", str(Path(__file__).with_name("delay.py")), port, "line"]
        self._delay_line = subprocess.Popen(
            [*self.laboratory.switch, *program], stdin=PIPE, stdout=PIPE, stderr=subprocess.DEVNULL, bufsize=0
        )
        assert self._delay_line.stdout
        if not self._delay_line.stdout.readline():
            raise LaboratoryError("the delay line does not start")
        self.delay(self._delay)

    def delay(self, seconds: float) -> None:
        """Sets the delay to and from the victim."""
        assert self._delay_line and self._delay_line.stdin
        self._delay = seconds
        self._delay_line.stdin.write(f"{seconds}\n".encode())


def _has_device_vote(node: Node) -> bool:
    text = node.host.run("corosync-quorumtool", "-s", "-i").text
    return ",V," in text.partition("(local)")[0].rpartition("\n")[2]


def _kill(process: "subprocess.Popen[bytes] | None") -> None:
    if process:
        with process:
            process.kill()
