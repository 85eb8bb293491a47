"""One host of a reference cluster: its boots, its services, and what its witness last saw."""

import json
import signal
import threading
import time
from collections.abc import Callable
from enum import IntEnum
from pathlib import Path
from typing import Any

from lab.cluster.host_log import HostLog
from lab.cluster.installation import DROP_INS, SHIM
from lab.cluster.journal import Journal
from lab.cluster.services import Services
from lab.cluster.syslog import Entry, Syslog
from lab.harness import Host, Output, System

SERVICES = {
    "relay": "ringbridge-relay",
    "guard": "ringbridge-guard",
    "corosync": "corosync",
    "pacemaker": "pacemaker",
    "qdevice": "corosync-qdevice",
}
UNLOCKED = "prlimit --memlock=0 setpriv --bounding-set=-ipc_lock,-sys_resource corosync -f"
"""Without these capabilities corosync cannot lock its memory, which would be most of the cost of a start."""
COROSYNC2_SERVICE = "Type=simple\nEnvironment=COROSYNC_OPTIONS=-p\nExecStop=\n"
"""corosync 2 has no `sched_rr` setting, and notifies systemd only if it was built to."""
STATUS_TIMEOUT = 20
"""Far more than the 3 s that `status` promises, so that only a hang counts, and never a slow machine."""


def document(output: Output) -> dict[str, Any]:
    """The JSON object that a command printed, or an empty one. Whether that is malformed is for the judge to say."""
    try:
        return dict(json.loads(output.text))
    except (ValueError, TypeError):
        return {}


class Excuse(IntEnum):
    """For how long a fault may cost a node its membership, as it would without Ringbridge."""

    NONE = 0
    UNTIL_RECOVERY = 1
    """The fault passes, and the node should come back by itself."""
    UNTIL_RESTART = 2
    UNTIL_REPAIR = 3


class WitnessView:
    """Follows a witness's log, so that the laboratory can wait for a membership without running a tool. The judge reads the log anew."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._offset = 0
        self.members: set[int] = set()
        """The nodes whose witnesses are in the process group."""
        self.ring: set[int] = set()
        self.changes = 0
        """How many rings, groups and disconnections the witness has logged."""
        self.changed = 0.0
        self.delivered = 0.0

    def update(self) -> "WitnessView":
        """Reads the lines that were added."""
        with self._path.open("a+b") as file:
            file.seek(self._offset)
            lines = file.read().split(b"\n")[:-1]
        for line in lines:
            self._offset += len(line) + 1
            moment, kind, *rest = line.decode().split()
            if kind == "message":
                self.delivered = float(moment)
                continue
            self.changed = float(moment)
            self.changes += 1
            if kind in ("group", "disconnected"):
                self.members = {int(node) for word in rest for node in word.split(",")}
            if kind in ("ring", "disconnected"):
                self.ring = {int(node) for word in rest[1:] for node in word.split(",")}
        return self

    def forget(self) -> None:
        """The host lost power, so its witness cannot log the disconnection."""
        self.update()
        self.members, self.ring, self.changed = set(), set(), time.time()


class Node:
    """A node, and what the operator has done to it."""

    def __init__(self, number: int, host: Host, journal: Journal, syslog: Syslog) -> None:
        self.number = number
        self.host = host
        self.upgraded = False
        self.has_ringbridge = False
        """Whether the drop-ins are installed."""
        self.is_wanted = False
        """Whether the operator wants its cluster stack to run."""
        self.excuse = Excuse.NONE
        self.cannot_start = False
        """Whether a fault keeps a corosync that starts now out of the ring."""
        self.blocks_bypass = False
        """Whether a port is closed that the relays need for their bypass."""
        self.repairs: list[Callable[[], None]] = []
        """Undo the faults that last until the next boot."""
        self.is_broken = False
        """Whether the host stays off when fencing restores its power."""
        self.pending_boot: threading.Timer | None = None
        """The boot that follows its fencing."""
        self.times_fenced = 0
        self.boots = 0
        self.volume = host.disk / "volume"
        """Holds the database."""
        self.log = HostLog(self._add_to_syslog)
        self.services = Services(host, None, self._report)
        self._syslog = syslog
        self._journal = journal
        self._view = WitnessView(host.disk / "var/log/witness.log")

    def _report(self, unit: str, text: str) -> None:
        self._journal.record("service", node=self.number, unit=unit, text=text)

    def _add_to_syslog(self, priority: int, program: str, pid: int, text: str) -> None:
        if self.host.is_on:
            self._syslog.add(Entry(time.time(), self.number, self.boots, priority, program, pid, text))

    @property
    def view(self) -> WitnessView:
        """What its witness sees now."""
        return self._view.update()

    def runs(self, process: str) -> bool:
        """Whether the service of a process, as scripts name it, is active."""
        return self.services.is_active(SERVICES[process])

    def relays(self) -> list[int]:
        """The process IDs of the service's relay and of the guard's stand-in."""
        return [process.pid for process in self.host.processes() if process.arguments[1:2] == ["relay"]]

    def signal(self, process: str, number: signal.Signals) -> None:
        """Signals a process, as scripts name it."""
        if process == "relay":
            self.host.signal(self.relays(), number)
        else:
            self.services.signal(SERVICES[process], number)

    def run_status(self, cluster: bool = False) -> Output:
        """Runs `ringbridge status --json`, with or without `--cluster`."""
        return self.host.run("ringbridge", "status", "--json", *["--cluster"] * cluster, timeout=STATUS_TIMEOUT)

    def status(self, cluster: bool = False) -> tuple[int, dict[str, Any]]:
        """The exit status of `ringbridge status`, and its document."""
        output = self.run_status(cluster)
        return output.code, document(output)

    def crm_mon(self) -> str:
        """Pacemaker's status as XML. Pacemaker 1.1 has only the older option."""
        output = self.host.run("crm_mon", "--output-as=xml")
        return self.host.run("crm_mon", "--as-xml").text if "unrecognized option" in output.errors else output.text

    def drop(self, matches: dict[str, str]) -> Callable[[], None]:
        """Drops the packets that match at each nftables hook, ahead of the reassembly of fragments. Returns what ends that."""
        table = f"table inet fault{time.monotonic_ns()}"
        chains = "".join(
            f"chain {hook} {{ type filter hook {hook} priority -450; {match} drop; }}\n"
            for hook, match in matches.items()
        )
        self.host.configure_network("nft", "-f", "-", given=f"{table} {{\n{chains}}}\n")
        # Declaring the table first lets its deletion be repeated.
        self.repairs.append(lambda: self.host.configure_network("nft", "-f", "-", given=f"{table}\ndelete {table}\n"))
        return self.repairs[-1]

    def write(self, path: str, text: str) -> None:
        """Writes a file of the running host."""
        self.host.path(path).parent.mkdir(parents=True, exist_ok=True)
        self.host.path(path).write_text(text)

    def plug(self, network: int, is_plugged: bool) -> None:
        """Plugs in or pulls a cable."""
        self.host.cable(network, is_plugged)
        self.log.carrier(network, is_plugged)

    def write_corosync_files(self, configuration: str, key: bytes) -> None:
        """Installs corosync.conf and authkey, whether the host is on or off."""
        directory = self.host.disk / "etc/corosync"
        (directory / "corosync.conf").write_text(configuration)
        (directory / "authkey").write_bytes(key)
        (directory / "authkey").chmod(0o400)

    def boot(self, system: System, networks: int) -> None:
        """Boots with no service running."""
        self.power_off()
        self.host.boot(system)
        self.boots += 1
        self._syslog.listen(self.host.path("/dev/log"), self.number, self.boots)
        self.log.booted(networks)
        self.services = Services(self.host, system.prefix, self._report, self.log)
        self.drop_in("corosync", "lab.conf", f"ExecStart=\nExecStart={UNLOCKED} $COROSYNC_OPTIONS\n")
        self._journal.record("boot", node=self.number, upgraded=self.upgraded)
        if system.prefix:
            self.drop_in("corosync", "corosync2.conf", COROSYNC2_SERVICE)
            self.drop_in("pacemaker", "corosync2.conf", f"Environment=LD_PRELOAD={SHIM}\n")
        self.drop_in("pacemaker", "lab.conf", "Environment=PCMK_logfile=/var/log/pacemaker/pacemaker.log\n")
        for unit in ("corosync", "pacemaker") if self.has_ringbridge else ():
            text = self.host.path(f"/{DROP_INS}/{unit}-ringbridge.conf").read_text()
            self.write(f"/etc/systemd/system/{unit}.service.d/ringbridge.conf", text)

    def start_program(self, name: str, command: str) -> None:
        """Runs a command as a service until the next boot. Its output is in /var/log/NAME.log."""
        self.write(f"/usr/lib/systemd/system/{name}.service", f"ExecStart={command}\n")
        self.services.start(name)

    def start_witness(self, message_size: int) -> None:
        """Starts the CPG client, which waits for corosync."""
        self.start_program("witness", f"/usr/bin/witness {self.number} {message_size}")

    def drop_in(self, unit: str, name: str, text: str) -> None:
        """Installs a drop-in until the next boot."""
        self.write(f"/run/systemd/system/{unit}.service.d/{name}", f"[Service]\n{text}")

    def power_off(self) -> None:
        """Cuts the power."""
        self.pending_boot = None
        self.services.end()
        self.host.power_off()
        self._view.forget()
        self.forget_faults()

    def forget_faults(self) -> None:
        """A boot or a repair has undone them."""
        self.repairs, self.cannot_start, self.blocks_bypass = [], False, False

    def want(self, is_wanted: bool) -> None:
        """Tells the judge whether the node should be a member from now on."""
        self.is_wanted = is_wanted
        self._journal.record("wanted", node=self.number, value=is_wanted)
        if not is_wanted:
            self.manage(False)

    def manage(self, is_managed: bool) -> None:
        """Tells the judge whether Pacemaker should be online on the node from now on."""
        self._journal.record("managed", node=self.number, value=is_managed)

    def impair(self, excuse: Excuse) -> None:
        """Tells the judge that the node may be lost."""
        self.excuse = max(self.excuse, excuse)
        self._journal.record("impaired", node=self.number, value=True)

    def recover(self) -> None:
        """Tells the judge that the node has no excuse any more."""
        self.excuse = Excuse.NONE
        self._journal.record("impaired", node=self.number, value=False)
