"""Records one plan, and decides whether the recording is what the plan says."""

import contextlib
import dataclasses
import gzip
import json
import math
import os
import re
import shutil
import struct
import time
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from lab.cluster.installation import Installation
from lab.cluster.journal import Journal
from lab.cluster.shape import CLIENT, QUORUM_SERVER
from lab.cluster.syslog import Entry
from lab.harness import Laboratory
from lab.outages import logs
from lab.outages.cluster import RecordedCluster
from lab.outages.cman import CmanCluster
from lab.outages.configuration import LOG_FILE
from lab.outages.faults import Fault
from lab.outages.plan import CMAN, HEALTHY, UPGRADES, Cause, Plan, SpoiledError

LOG_FILES = (LOG_FILE, "/var/log/pacemaker/pacemaker.log")
ROLES = {QUORUM_SERVER: "qnetd", CLIENT: "client"}
LATENESS_LIMIT = 0.4
"""A machine that keeps a thread waiting for more seconds than this makes stalls of its own."""
CMAN_LEAD = 6
"""In seconds. An idle member of kernel cman sends only every five."""
FILE_HEADER, PACKET_HEADER = 24, struct.Struct("=IIII")

NO_NODE_FAILS = HEALTHY | UPGRADES | {Cause.QDEVICE, Cause.TOO_MANY_STOPPED, Cause.UPLINK_LOST, Cause.FORGOTTEN_BAN}
NO_NODE_FAILS |= {Cause.MONITOR_FAILS, Cause.MONITOR_HANGS, Cause.STARTS_NOWHERE, Cause.STOP_FAILS, Cause.FENCE_REQUEST}
ONLY_VICTIMS_FAIL = {
    Cause.POWER_LOSS,
    Cause.FENCING_FAILS,
    Cause.REBOOT,
    Cause.CRASH,
    Cause.HANG,
    Cause.ISOLATION,
    Cause.KEY,
    Cause.CIPHER,
    Cause.HASH,
    Cause.PORT,
}
VICTIM_LOGS_PAUSES = {Cause.PAUSE, Cause.SHORT_PAUSE, Cause.OVERLOAD, Cause.TIMEOUTS}
"""A node with a far longer token timeout than its ring logs pauses on an idle machine too."""
STARVED = re.compile("was not scheduled|Process pause detected")
LOCKED_OUT = "is incompatible with DC's"
"""An upgraded node that is slow to find the others elects itself, and can then lock out a bystander."""
FAILED = re.compile(r"Failed to receive the leave message\. failed:([ \d]+)")


def unplanned(plan: Plan, entries: Sequence[Entry], fault: float, fenced: float = math.inf) -> Entry | None:
    """The first message of a node that the plan does not explain. What follows the time `fenced` is a consequence."""
    for entry in (entry for entry in entries if entry.time < fenced):
        is_victim, is_calm = entry.host in plan.victims, entry.time < fault or plan.cause in NO_NODE_FAILS
        failed = {int(node) for found in FAILED.findall(entry.text) for node in found.split()}
        may_log_pauses = plan.cause in VICTIM_LOGS_PAUSES if is_victim else plan.cause is Cause.SHORT_TOKEN
        is_starved = bool(STARVED.search(entry.text)) and not may_log_pauses
        has_timed_out = is_calm and (bool(failed) or "A processor failed" in entry.text)
        has_lost_bystander = plan.cause in ONLY_VICTIMS_FAIL and not is_victim and not failed <= set(plan.victims)
        is_locked_out = LOCKED_OUT in entry.text and not is_victim
        if entry.host in plan.members and (is_starved or has_timed_out or has_lost_bystander or is_locked_out):
            return entry
    return None


def trim(capture: bytes, start: float) -> bytes:
    """The pcap file that a tcpdump started at `start` would have written."""
    offset = FILE_HEADER
    while offset + PACKET_HEADER.size <= len(capture):
        seconds, microseconds, length, _ = PACKET_HEADER.unpack_from(capture, offset)
        if seconds + microseconds / 1e6 >= start:
            break
        offset += PACKET_HEADER.size + length
    return capture[:FILE_HEADER] + capture[offset:]


def _log_files(cluster: RecordedCluster, node: int) -> list[Path]:
    paths = (cluster.nodes[node].host.disk / name[1:] for name in LOG_FILES)
    return [path for path in paths if path.exists()]


def _rotate(cluster: RecordedCluster) -> None:
    """Rotates the daemons' own files as logrotate's `copytruncate` does."""
    nodes = [node for node in cluster.plan.members if cluster.plan.logs[node - 1].is_rotated]
    cluster.note("rotate", *nodes)
    for node in nodes:
        for path in _log_files(cluster, node):
            path.write_bytes(b"")


def _run(cluster: RecordedCluster, scratch: Path) -> float:
    """Returns when the captures began."""
    fault = Fault(cluster)
    fault.prepare()
    _rotate(cluster)
    cluster.tcpdumps.directory = scratch
    for node in cluster.nodes.values():
        cluster.tcpdumps.begin(node)
    began = time.time()
    cluster.syslog.lateness = 0.0
    time.sleep(cluster.plan.lead + CMAN_LEAD * (cluster.plan.daemon == CMAN))
    fault.happen()
    cluster.tcpdumps.finish()
    if cluster.lateness > LATENESS_LIMIT:
        raise SpoiledError(f"the machine stalled for {cluster.lateness:.1f} s")
    return began


def _first(cluster: RecordedCluster, action: str) -> float:
    return next(event.time for event in cluster.events if event.action == action)


def _node_logs(cluster: RecordedCluster, entries: Sequence[Entry], host: int) -> logs.NodeLogs:
    style = cluster.plan.logs[host - 1]
    files = {path.name: path.read_text(errors="replace") for path in _log_files(cluster, host)}
    since = _first(cluster, "rotate") if style.is_rotated else 0
    own = [entry for entry in entries if entry.host == host and entry.time >= since]
    return logs.NodeLogs(cluster.plan.name(host), style, own, files, cluster.settings[host].text())


def _fences(journal: Path) -> list[dict[str, Any]]:
    events = map(json.loads, journal.read_text().splitlines())
    return [{key: event[key] for key in ("time", "node", "by")} for event in events if event["event"] == "fence"]


def record(plan: Plan, scratch: Path, installation: Installation, discarded: Sequence[str]) -> Path:
    """Runs the plan in the empty directory `scratch`, and returns the directory in it that holds the recording.

    `discarded` has the reasons why earlier attempts were spoiled.
    """
    with Journal(scratch) as journal, Laboratory(scratch / "hosts", plan.links) as laboratory:
        cluster = (CmanCluster if plan.daemon == CMAN else RecordedCluster)(plan, installation, laboratory, journal)
        with contextlib.closing(cluster), cluster.running(scratch, networks=0):
            began = _run(cluster, scratch)
            # The logs are taken while all daemons run, so that they show nothing of the laboratory's end.
            end = time.time()
            events = list(cluster.events)
            load = os.getloadavg()[0]
            entries = sorted(cluster.syslog.entries, key=lambda entry: entry.time)
            lateness = cluster.lateness
            service = cluster.service_runs()
            absent = cluster.absent()
            nodes = [_node_logs(cluster, entries, node) for node in plan.members]
    fault = _first(cluster, "fault")
    fences = [fence for fence in _fences(scratch / "journal.ndjson") if fence["time"] <= end]
    fenced = fences[0]["time"] if fences else math.inf
    second = next((event.time for event in cluster.events if event.action == "second-fault"), math.inf)
    if entry := unplanned(plan, [entry for entry in entries if entry.time < second], fault, fenced):
        raise SpoiledError(f"node {entry.host} logged {entry.text.strip()!r}")
    frozen = {host for event in events if event.action == "freeze" for host in event.hosts}
    for entry in entries:
        if second <= entry.time < fenced and STARVED.search(entry.text) and entry.host not in frozen:
            raise SpoiledError(f"node {entry.host} logged {entry.text.strip()!r}")
    if fences and (fenced < fault or plan.cause in HEALTHY):
        raise SpoiledError(f"node {fences[0]['node']} was fenced without a fault")
    start = {
        "before": began,
        "during": fault + plan.between(0.15, 0.8) * plan.detection,
        "after": fault + plan.detection + 1.5,
    }[plan.start]

    result = scratch / "recording"
    result.mkdir()
    captures = {}
    for path, node in cluster.tcpdumps.files.items():
        # A node that has lost power before the captures were to begin has none.
        if len(packets := trim(path.read_bytes(), start)) > FILE_HEADER:
            captures[f"{path.name}.gz"] = node
            (result / f"{path.name}.gz").write_bytes(gzip.compress(packets, compresslevel=1))
    for name, is_given in (("authkey", plan.has_key), ("corosync.conf", plan.has_config)):
        if is_given:
            shutil.copy(cluster.hosts[plan.survivor].host.disk / "etc/corosync" / name, result)
    if plan.daemon != CMAN:
        logs.write(result / "logs", nodes, plan.archive, end)
    hosts = {
        host: {
            "name": plan.name(host),
            "addresses": [plan.address(host, link) for link in range(plan.links)],
            "role": "node" if host in plan.members else ROLES.get(host, "stranger"),
        }
        for host in sorted(cluster.hosts)
    }
    truth = {
        "plan": dataclasses.asdict(plan),
        "hosts": hosts,
        "start": start,
        "fault": fault,
        "end": end,
        "lateness": lateness,
        "load": load,
        "captures": captures,
        "fences": fences,
        "service": service,
        "absent": absent,
        "discarded": list(discarded),
    }
    truth |= {"events": list(map(dataclasses.asdict, events)), "log": list(map(dataclasses.asdict, entries))}
    (result / "truth.json").write_text(json.dumps(truth) + "\n")
    return result
