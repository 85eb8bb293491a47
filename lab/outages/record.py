"""Records one plan, and decides whether the recording is what the plan says."""

import dataclasses
import gzip
import json
import re
import shutil
import struct
import time
from collections.abc import Sequence
from pathlib import Path

from lab.harness import Laboratory
from lab.outages import logs
from lab.outages.cluster import TIMEOUT, Cluster, SpoiledError
from lab.outages.configuration import LOG_FILE, QUORUM_SERVER
from lab.outages.faults import Fault
from lab.outages.plan import HEALTHY, Cause, Plan
from lab.outages.syslog import Entry, Syslog

LATENESS_LIMIT = 0.4
"""A machine that keeps a thread waiting for more seconds than this makes stalls of its own."""
FILE_HEADER, PACKET_HEADER = 24, struct.Struct("=IIII")

NO_NODE_FAILS = HEALTHY | {Cause.QDEVICE, Cause.TOO_MANY_STOPPED}
ONLY_VICTIMS_FAIL = {
    Cause.POWER_LOSS,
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
FAILED = re.compile(r"Failed to receive the leave message\. failed:([ \d]+)")


def unplanned(plan: Plan, entries: Sequence[Entry], fault: float) -> Entry | None:
    """The first message of a node that the plan does not explain."""
    for entry in entries:
        is_victim, is_calm = entry.host in plan.victims, entry.time < fault or plan.cause in NO_NODE_FAILS
        failed = {int(node) for found in FAILED.findall(entry.text) for node in found.split()}
        is_starved = bool(STARVED.search(entry.text)) and not (is_victim and plan.cause in VICTIM_LOGS_PAUSES)
        has_timed_out = is_calm and (bool(failed) or "A processor failed" in entry.text)
        has_lost_bystander = plan.cause in ONLY_VICTIMS_FAIL and not is_victim and not failed <= set(plan.victims)
        if entry.host in plan.members and (is_starved or has_timed_out or has_lost_bystander):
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


def _run(cluster: Cluster, capture: Path) -> float:
    """Returns when the capture began."""
    fault = Fault(cluster)
    fault.prepare()
    time.sleep(1)
    tcpdump = cluster.capture(capture)
    began, cluster.syslog.lateness = time.time(), 0.0
    time.sleep(cluster.plan.lead)
    fault.happen()
    tcpdump.terminate()
    summary = tcpdump.communicate(timeout=TIMEOUT)[1]
    if b"\n0 packets dropped by kernel" not in summary:
        raise SpoiledError(f"tcpdump has lost packets: {summary.decode().split()}")
    if cluster.syslog.lateness > LATENESS_LIMIT:
        raise SpoiledError(f"the machine stalled for {cluster.syslog.lateness:.1f} s")
    return began


def _node_logs(cluster: Cluster, entries: Sequence[Entry], host: int) -> logs.NodeLogs:
    plan, disk = cluster.plan, cluster.hosts[host].disk
    paths = (disk / LOG_FILE[1:], disk / "var/log/pacemaker/pacemaker.log")
    files = {path.name: path.read_text(errors="replace") for path in paths if path.exists()}
    own = [entry for entry in entries if entry.host == host]
    return logs.NodeLogs(plan.name(host), plan.logs[host - 1], own, files, cluster.settings[host].text())


def record(plan: Plan, scratch: Path, layer: Path) -> Path:
    """Runs the plan in the empty directory `scratch`, and returns the directory in it that holds the recording."""
    laboratory, syslog = Laboratory(scratch / "hosts", plan.links), Syslog()
    cluster = Cluster(plan, laboratory, syslog, layer)
    try:
        began = _run(cluster, scratch / "capture.pcap")
        # The logs are taken while all daemons run, so that they show nothing of the laboratory's end.
        end, entries, lateness = time.time(), sorted(syslog.entries, key=lambda entry: entry.time), syslog.lateness
        nodes = [_node_logs(cluster, entries, node) for node in plan.members]
    finally:
        cluster.close()
        syslog.close()
    fault = next(event.time for event in cluster.events if event.action == "fault")
    if entry := unplanned(plan, entries, fault):
        raise SpoiledError(f"node {entry.host} logged {entry.text.strip()!r}")
    start = {
        "before": began,
        "during": fault + plan.between(0.15, 0.8) * plan.detection,
        "after": fault + plan.detection + 1.5,
    }[plan.start]

    result = scratch / "recording"
    result.mkdir()
    (result / "capture.pcap.gz").write_bytes(
        gzip.compress(trim((scratch / "capture.pcap").read_bytes(), start), compresslevel=1)
    )
    for name, is_given in (("authkey", plan.has_key), ("corosync.conf", plan.has_config)):
        if is_given:
            shutil.copy(cluster.hosts[plan.recorder].disk / "etc/corosync" / name, result)
    logs.write(result / "logs", nodes, plan.archive, end)
    hosts = {
        host: {
            "name": plan.name(host),
            "addresses": [plan.address(host, link) for link in range(plan.links)],
            "role": "node" if host in plan.members else "qnetd" if host == QUORUM_SERVER else "stranger",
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
    }
    truth |= {"events": list(map(dataclasses.asdict, cluster.events)), "log": list(map(dataclasses.asdict, entries))}
    (result / "truth.json").write_text(json.dumps(truth) + "\n")
    return result
