"""What really happened in a recording: what was done, what the daemons logged, and when each node sent."""

import gzip
import json
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import Any
from zoneinfo import ZoneInfo

from lab.outages.judge.captures import datagrams

HEALTHY = {"nothing", "planned-stop", "planned-restart", "rolling-restart", "join", "reload"}
HEALTHY |= {"planned-move", "maintenance", "planned-reboot", "upgrade", "disabled", "cold-start"}
IN_PACEMAKER = {"monitor-fails", "monitor-hangs", "starts-nowhere", "stop-fails", "old-feature-set", "newer-cib"}
IN_PACEMAKER |= {"missing-agent", "forgotten-ban", "fence-request", "pacemaker-crash", "uplink-lost"}
IN_PACEMAKER |= {"rejected-config", "old-schema", "started-at-boot"}
"""The faults that the ring has no part in."""
COMPLICATIONS = {"fence-race": "isolation", "fencing-fails": "power-loss", "short-token": "timeouts"}
"""Scenarios that are a form of another fault."""
SERVICE_PERIOD = 2
"""A service that has written nothing for this many seconds is down."""
CMAN_DETECTION = 26
MEMBERS = re.compile(r"\[QUORUM\] Members\[\d+\]:([ \d]*)")


@dataclass(frozen=True)
class Quorum:
    """What votequorum has logged since the cluster was first disturbed."""

    was_lost: bool
    was_split: bool
    """Whether two nodes had quorum at once, each without the other."""


def quorum(log: Sequence[dict[str, Any]], since: float) -> Quorum:
    """A node that starts has no quorum, so a node that never gets it counts as having lost it."""
    quorate: dict[int, bool] = {}
    members: dict[int, set[int]] = {}
    was_lost = was_split = False
    for entry in log:
        host, text = entry["host"], entry["text"]
        if "Using quorum provider" in text:
            quorate[host], members[host] = False, set()
        elif "This node is within the" in text:
            quorate[host] = "non-primary" not in text
            was_lost |= not quorate[host] and entry["time"] >= since
        elif found := MEMBERS.search(text):
            # votequorum logs the members after the change of quorum that they cause.
            members[host] = set(map(int, found[1].split()))
            rivals = [
                other for other, ring in members.items() if quorate.get(other) and ring and not ring & members[host]
            ]
            was_split |= quorate.get(host, False) and bool(rivals)
    return Quorum(was_lost or not all(quorate.values()), was_split)


@dataclass(frozen=True)
class Fault:
    """One thing that was done to the cluster."""

    cause: str
    victims: tuple[int, ...]
    time: float


class Truth:
    """`document` is a recording's truth.json, and `sent` has the times of each node's packets in its own captures."""

    def __init__(self, document: dict[str, Any], sent: Mapping[int, Sequence[float]]) -> None:
        plan = document["plan"]
        self.sent = sent
        self.seed: int = plan["seed"]
        self.scenario: str = plan["cause"]
        self.variant: int = plan["variant"]
        self.nodes = set(range(1, plan["nodes"] + 1))
        self.links = set(range(plan["links"]))
        self.transport: str = plan["transport"]
        self.is_cman = self.transport == "cman"
        token = (plan["token"] + plan["coefficient"] * (plan["nodes"] - 2)) / 1000
        self.detection: float = CMAN_DETECTION if self.is_cman else 2.2 * token
        """How many seconds the cluster needs to drop a silent node."""
        self.end: float = document["end"]
        self.load: float = document["load"]
        self.captures: dict[str, int] = document["captures"]
        self._events: list[dict[str, Any]] = document["events"]
        self.fences: list[dict[str, Any]] = document["fences"]
        self.fenced: set[int] = {fence["node"] for fence in self.fences}
        self.hosts: dict[str, int] = {
            address: int(number) for number, host in document["hosts"].items() for address in host["addresses"]
        }
        self.numbers: dict[str, int] = {host["name"]: int(number) for number, host in document["hosts"].items()}
        self.strangers = {int(number) for number, host in document["hosts"].items() if host["role"] == "stranger"}
        self.stopped = {node for node in self.nodes if self.times("stop", node)}
        """The nodes that were stopped cleanly."""
        self.log: list[dict[str, Any]] = [entry for entry in document["log"] if entry["host"] in self.nodes]
        began = document["fault"]
        self.faults = [] if self.scenario in HEALTHY else [self._fault(self.scenario, plan["victims"], began)]
        if second := plan["second"]:
            times = self.times("second-fault", second["victim"])
            self.faults += [self._fault(second["cause"], [second["victim"]], time) for time in times]
        runs = document["service"]
        self.service_hosts: set[int] = {run["node"] for run in runs}
        self.restarts: set[int] = {run["node"] for run in runs if began < run["first"]}
        """The nodes on which the service was started after the fault."""
        self.is_service_down = plan["pacemaker"] and all(run["last"] < self.end - SERVICE_PERIOD for run in runs)
        """When the recording ends."""
        self.absent: set[int] = set(document["absent"])
        """The nodes that are no working members when the recording ends."""
        stops = [event["time"] for event in self._events if event["action"] == "stop"]
        self.quorum = quorum(self.log, min([began, *stops]))
        zones = {style["zone"] for style in plan["logs"]} | {"UTC"}
        self.log_clocks = sorted(
            {
                offset + _zone_offset(zone, began)
                for zone in zones
                for offset in {0, *(style["offset"] for style in plan["logs"])}
            },
            key=abs,
        )
        """By how many seconds a report may be ahead that takes its times from the logs."""

    def _fault(self, cause: str, victims: Sequence[int], time: float) -> Fault:
        return Fault(COMPLICATIONS.get(cause, cause), tuple(victims), time)

    def times(self, action: str, host: int | None = None) -> list[float]:
        """When something was done, to `host` if one is given."""
        return [
            event["time"] for event in self._events if event["action"] == action and host in (None, *event["hosts"])
        ]

    def who_logged(self, pattern: str) -> set[int]:
        """The nodes with a line that matches."""
        return {entry["host"] for entry in self.log if re.search(pattern, entry["text"])}

    @property
    def was_race(self) -> bool:
        """Whether two nodes had each other's power cut."""
        pairs = {(fence["node"], fence["by"]) for fence in self.fences}
        return any((by, node) in pairs for node, by in pairs if node != by)

    def __str__(self) -> str:
        faults = ", then ".join(f"{fault.cause} {','.join(map(str, fault.victims))}" for fault in self.faults)
        return f"{faults or self.scenario}; {len(self.nodes)} nodes, {self.transport}"


def _zone_offset(zone: str, time: float) -> float:
    offset = datetime.fromtimestamp(time, ZoneInfo(zone)).utcoffset()
    return offset.total_seconds() if offset else 0.0


def read(directory: Path) -> Truth:
    """Reads a recording."""
    document = json.loads((directory / "truth.json").read_text())
    sent: dict[int, list[float]] = {}
    for name, node in document["captures"].items():
        own = document["hosts"][str(node)]["addresses"]
        packets = datagrams(gzip.decompress((directory / name).read_bytes()))
        sent.setdefault(node, []).extend(time for time, source in packets if source in own)
    return Truth(document, sent)
