"""What really happened in a recording: what was done, what the daemons logged, and what reached the capture."""

import gzip
import json
import math
import re
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from lab.outages.judge.traffic import Packet, packets

HEALTHY = {"nothing", "planned-stop", "planned-restart", "rolling-restart", "join", "reload"}
HEALTHY |= {"planned-move", "maintenance", "planned-reboot", "upgrade", "disabled"}
IN_MESSAGES = {"monitor-fails", "monitor-hangs", "starts-nowhere", "stop-fails", "old-feature-set", "newer-cib"}
IN_MESSAGES |= {"missing-agent", "forgotten-ban"}
"""The faults that Pacemaker's messages state, if the capture is readable."""
IN_PACEMAKER = IN_MESSAGES | {"fence-request", "pacemaker-crash", "uplink-lost", "rejected-config"}
IN_PACEMAKER |= {"old-schema", "started-at-boot"}
"""The faults that the ring has no part in."""
COMPLICATIONS = {"fence-race": "isolation", "fencing-fails": "power-loss", "short-token": "timeouts"}
"""Scenarios that are a form of another fault."""
SERVICE_PERIOD = 2
"""A service that has written nothing for this many seconds is down."""
SECOND_FAULT = "second-fault"
IN_FLIGHT = 0.7
"""For how many seconds after a fault's time a packet may still pass, because setting the fault up takes time."""
BOOT_TIME = 2
"""A host writes its first lines up to so many seconds before its boot is noted as complete."""
ROUTINE = re.compile(r"pmtud: (PMTUD link change|Global data MTU|Starting PMTUD)|Resetting MTU")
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


def _is_handed_over(program: str, form: str) -> bool:
    """Whether a program's lines are among the evidence. Only corosync and Pacemaker have log files of their own."""
    if program == "corosync" or program.startswith("pacemaker"):
        return True
    return form != "file" and program in ("corosync-qdevice", "kernel", "systemd")


def _of_second_fault(document: dict[str, Any], time: float) -> dict[str, Any]:
    """The same recording, as if the second fault were its only one."""
    second = document["plan"]["second"]
    plan = document["plan"] | {"cause": second["cause"], "victims": [second["victim"]], "start": "before"}
    events = [event for event in document["events"] if event["action"] != SECOND_FAULT]
    return document | {"plan": plan, "fault": time, "events": events}


def _times(document: dict[str, Any], action: str, host: int) -> list[float]:
    return [event["time"] for event in document["events"] if event["action"] == action and host in event["hosts"]]


def _cause(document: dict[str, Any]) -> str:
    """A node that is fenced before its pause ends has hung."""
    cause: str = document["plan"]["cause"]
    victim = document["plan"]["victims"][0]
    fenced = min((fence["time"] for fence in document["fences"] if fence["node"] == victim), default=math.inf)
    if cause == "pause" and fenced < min(_times(document, "resume", victim), default=math.inf):
        return "hang"
    return COMPLICATIONS.get(cause, cause)


def _has_log(document: dict[str, Any], host: int, given: Sequence[dict[str, Any]]) -> bool:
    """Whether a host's log has any line from before its next boot. A log that was just rotated may have none."""
    rotated = min(_times(document, "rotate", host), default=None)
    booted = min((time for time in _times(document, "boot", host) if time > document["fault"]), default=math.inf)
    lines = (entry for entry in given if entry["host"] == host)
    return rotated is None or any(rotated <= entry["time"] < booted - BOOT_TIME for entry in lines)


class Truth:
    """`document` is a recording's truth.json."""

    def __init__(self, document: dict[str, Any], traffic: Sequence[Packet]) -> None:
        plan = document["plan"]
        self.seed: int = plan["seed"]
        self.cause = _cause(document)
        self.scenario: str = plan["cause"]
        self.variant: int = plan["variant"]
        self.victim: int = plan["victims"][0]
        self.victims: set[int] = set(plan["victims"])
        self.nodes = set(range(1, plan["nodes"] + 1))
        self.recorder: int = plan["recorder"]
        self.start: str = plan["start"]
        self.transport: str = plan["transport"]
        self.is_corosync2: bool = plan["daemon"].startswith("2.")
        self.is_encrypted: bool = plan["cipher"] != "none"
        self.has_key: bool = plan["has_key"]
        self.has_config: bool = plan["has_config"]
        self.has_archive = bool(plan["archive"])
        self.logs_show_host: bool = plan["logs"][self.victim - 1]["form"] != "file"
        """Whether the victim's log has the lines of systemd and the kernel."""
        self.fenced: set[int] = {fence["node"] for fence in document["fences"]}
        self.fenced_by: set[tuple[int, int]] = {(fence["node"], fence["by"]) for fence in document["fences"]}
        self.hosts: dict[str, int] = {
            address: int(number) for number, host in document["hosts"].items() for address in host["addresses"]
        }
        self.numbers: dict[str, int] = {host["name"]: int(number) for number, host in document["hosts"].items()}
        self.strangers = {int(number) for number, host in document["hosts"].items() if host["role"] == "stranger"}
        self.stopped: set[int] = {
            host for event in document["events"] if event["action"] == "stop" for host in event["hosts"]
        }
        """The nodes that were stopped cleanly."""

        fault = document["fault"]
        end = next((event["time"] for event in document["events"] if event["action"] == SECOND_FAULT), math.inf)
        self.second = Truth(_of_second_fault(document, end), traffic) if end < math.inf else None
        """The fault that hit a bystander later. What follows it is no evidence of the first."""
        runs = document["service"]
        self.service_hosts: set[int] = {run["node"] for run in runs}
        self.restarts: set[int] = {run["node"] for run in runs if fault < run["first"] < end}
        """The nodes on which the service was started after the fault."""
        self.is_service_down = all(run["last"] < document["end"] - SERVICE_PERIOD for run in runs)
        """When the recording ends."""
        self.absent: set[int] = set(document["absent"])
        """The nodes that are no working members when the recording ends."""
        log = [entry for entry in document["log"] if entry["host"] in self.nodes]
        self.quorum = quorum(
            log, min([fault, *(event["time"] for event in document["events"] if event["action"] == "stop")])
        )
        given = [entry for entry in log if _is_handed_over(entry["program"], plan["logs"][entry["host"] - 1]["form"])]
        self.lines: list[str] = [
            entry["text"] for entry in given if fault <= entry["time"] < end and not ROUTINE.search(entry["text"])
        ]
        """What the logs that are handed over say since the fault."""
        self.has_victims_log = _has_log(document, self.victim, given)
        self.aborted: set[int] = {entry["host"] for entry in log if "Can't store blackbox" in entry["text"]}
        """The nodes whose corosync has aborted as a consequence of the fault. Its signal handler finds the blackbox switched off."""

        self.far = self.nodes - self.victims if self.recorder in self.victims else self.victims
        """The nodes on the other side of the fault, as seen from the recorder."""
        self.has_traffic = any(packet.kind == "udp" for packet in traffic)
        # What a node sends after its fencing and boot says nothing about the fault.
        fences = [fence["time"] for fence in document["fences"] if fence["node"] in self.far and fence["time"] > fault]
        later = [packet for packet in traffic if fault + IN_FLIGHT < packet.time < min([*fences, end])]
        self.from_far = {packet.kind for packet in later if self.hosts.get(packet.source) in self.far}
        self.to_far = {packet.kind for packet in later if self.hosts.get(packet.destination) in self.far}

    @property
    def is_healthy(self) -> bool:
        """Whether nothing but planned work was done."""
        return self.cause in HEALTHY

    @property
    def was_race(self) -> bool:
        """Whether two nodes had each other's power cut."""
        return any((by, node) in self.fenced_by for node, by in self.fenced_by if node != by)

    @property
    def is_opaque(self) -> bool:
        """Whether the capture shows only addresses, sizes and times."""
        return self.is_encrypted and not self.has_key

    def is_hidden(self, source: str) -> bool:
        """Whether the fault is above the ring, and `source` cannot show it."""
        is_stated = self.cause in IN_MESSAGES and not self.is_opaque
        return source == "packets" and self.cause in IN_PACEMAKER and not is_stated

    @property
    def leaves_damage(self) -> bool:
        """Whether the service is down in the end, or a node that was not left stopped on purpose."""
        intended = self.stopped if self.cause in ("too-many-stopped", "qdevice") else set()
        return not self.is_healthy and (self.is_service_down or bool(self.absent - intended))

    def logged(self, text: str) -> bool:
        """Whether a node has logged `text` since the fault."""
        return any(text in line for line in self.lines)

    def __str__(self) -> str:
        victims = ",".join(map(str, sorted(self.victims)))
        given = "opaque" if self.is_opaque else "readable"
        cluster = f"{len(self.nodes)} nodes, {self.transport}{' (corosync 2)' * self.is_corosync2}"
        capture = f"on {self.recorder} from {self.start}, {given}{', config' * self.has_config}"
        then = f", then {self.second.cause} {self.second.victim}" if self.second else ""
        return f"{self.scenario} {victims}{then}; {cluster}; {capture}"


def read(directory: Path) -> Truth:
    """Reads a recording."""
    capture = gzip.decompress((directory / "capture.pcap.gz").read_bytes())
    return Truth(json.loads((directory / "truth.json").read_text()), list(packets(capture)))
