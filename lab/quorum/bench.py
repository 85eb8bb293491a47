"""Hosts that run one experiment after another, because a boot costs more than an experiment."""

import re
import signal
from pathlib import Path

from lab.cluster.installation import named_corosync2
from lab.cluster.node import UNLOCKED
from lab.cluster.services import Services
from lab.cluster.waiting import wait_until
from lab.harness import REPOSITORY, Laboratory, LaboratoryError, System
from lab.quorum.answers import Answer, History, parse_answer, parse_history
from lab.quorum.draw import COROSYNC2, NETWORK, QUORUM_SERVER

COROSYNC = "corosync"
QDEVICE = "corosync-qdevice"
QNETD = "corosync-qnetd"
PATIENCE = 40
"""After how many seconds a state that has not come is given up."""


def system(daemon: str) -> System:
    """Debian 12, with corosync 2 on top if `daemon` asks for it."""
    prefix = named_corosync2() if daemon == COROSYNC2 else None
    if daemon == COROSYNC2 and not prefix:
        raise LaboratoryError(f"these seeds need corosync {COROSYNC2}: set RINGBRIDGE_DAEMON to its prefix")
    return System(REPOSITORY / ".build/debian/bookworm", prefix)


class Station:
    """A host and its services. None of them restarts."""

    def __init__(self, laboratory: Laboratory, number: int, daemon: str) -> None:
        self.address = NETWORK.address(number)
        self.host = laboratory.add_host(f"node{number}", number, [[NETWORK.interface_address(number, 0)]])
        self.host.boot(system(daemon))
        self.services = Services(self.host, system(daemon).prefix, self._report)
        self.exits: dict[str, int] = {}
        """The exit statuses of the services that have ended."""
        self._is_cut_off = False
        if f"'{daemon}'" not in (version := self.host.run("corosync", "-v").text):
            raise LaboratoryError(f"the table needs corosync {daemon}, but `corosync -v` says {version[:60]!r}")
        drop_ins = {
            # corosync 2 has -p in place of `sched_rr: no`.
            COROSYNC: f"ExecStart={UNLOCKED} -p\nExecStop=" if daemon == COROSYNC2 else f"ExecStart={UNLOCKED}",
            QDEVICE: "",
            QNETD: "Type=notify\nExecStart=corosync-qnetd -f -s off",
        }
        for unit, text in drop_ins.items():
            directory = self.host.path(f"/etc/systemd/system/{unit}.service.d")
            directory.mkdir(parents=True, exist_ok=True)
            (directory / "lab.conf").write_text(f"Type=simple\nRestart=no\n{text}\n")

    def _report(self, unit: str, text: str) -> None:
        if ended := re.fullmatch(r"ended with status (\d+)", text):
            self.exits[unit] = int(ended[1])

    def log(self, unit: str) -> str:
        """What a service has printed in this experiment."""
        path = self.host.disk / f"var/log/{unit}.log"
        return path.read_text(errors="replace") if path.exists() else ""

    def history(self) -> History:
        """The rings so far."""
        return parse_history(self.log(COROSYNC))

    def ask(self) -> Answer | None:
        """Runs corosync-quorumtool."""
        return parse_answer(self.host.run("corosync-quorumtool", "-s", "-i").text)

    def cut_off(self, others: list["Station"]) -> None:
        """Drops all packets to and from `others`. The quorum device's server stays reachable."""
        addresses = ", ".join(other.address for other in others)
        chains = "".join(
            f"chain {hook} {{ type filter hook {hook} priority 0; ip {field} {{ {addresses} }} drop; }}\n"
            for hook, field in (("input", "saddr"), ("postrouting", "daddr"))
        )
        self.host.configure_network("nft", "-f", "-", given=f"table ip partition {{\n{chains}}}\n")
        self._is_cut_off = True

    def clear(self) -> None:
        """Kills the daemons, and removes all that they and the experiment have left, such as the tracked expected_votes."""
        daemons = [
            process.pid for process in self.host.processes() if process.arguments and COROSYNC in process.arguments[0]
        ]
        self.host.signal(daemons, signal.SIGKILL)
        if not wait_until(lambda: not any(map(self.services.is_active, (COROSYNC, QDEVICE))), PATIENCE, period=0.05):
            raise LaboratoryError(f"the daemons of {self.host.name} do not end")
        for directory in ("/dev/shm", "/var/lib/corosync", "/var/log", "/run/corosync-qdevice"):
            for path in list(self.host.path(directory).rglob("*")):
                if not path.is_dir():
                    path.unlink()
        self.exits.clear()
        if self._is_cut_off:
            self.host.configure_network("nft", "delete", "table", "ip", "partition")
            self._is_cut_off = False


class Bench:
    """A network whose hosts have one version of corosync. They boot when they are first needed."""

    def __init__(self, directory: Path, daemon: str) -> None:
        self._laboratory = Laboratory(directory)
        self._daemon = daemon
        self._stations: dict[int, Station] = {}

    def station(self, number: int) -> Station:
        """The host with that number."""
        if number not in self._stations:
            self._stations[number] = Station(self._laboratory, number, self._daemon)
        return self._stations[number]

    def start_server(self) -> None:
        """Starts corosync-qnetd, unless it runs."""
        if not self.station(QUORUM_SERVER).services.start(QNETD):
            raise LaboratoryError("corosync-qnetd does not start")

    def close(self) -> None:
        """Ends all hosts."""
        for station in self._stations.values():
            station.services.end()
        self._laboratory.close()
