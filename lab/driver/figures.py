"""What a run reports besides its verdict."""

import itertools
from pathlib import Path

from lab.driver.command import Line
from lab.figures import report_figures
from lab.judge.evidence import read


def faults(directory: Path) -> list[str]:
    """The faults that happened. One whose step never came up is not among them."""
    return [f"fault: {event['mishap']}" for event in read(directory).events("fault")]


def times(directory: Path, lines: list[Line]) -> list[str]:
    """How long `plan` took, and in a run without faults each visit to a node, less its hooks and its calls of systemctl."""
    evidence = read(directory)
    text = "".join(f"plan took {event['time'] - event['started']:.1f} s" for event in evidence.events("command")[:1])
    hooks = {event["call"]: event["time"] for event in evidence.events("hook")}
    foreign = [(hooks[event["call"]], event["time"]) for event in evidence.events("hook-ended")]
    foreign += [(event["started"], event["time"]) for event in evidence.events("systemctl")]
    starts = [event["started"] for event in evidence.events("command")]
    visits = []
    for line in [] if evidence.events("fault") else lines:
        if line.get("step") == "end":
            # A visit begins with the gate that follows the previous one, or with the command.
            start, end = max(moment for moment in starts if moment < line["time"]), line["time"]
            own = end - start - sum(last - first for first, last in foreign if start <= first < end)
            visits.append(f"{line['node']} {own:.1f} s")
            starts.append(end)
    return [text + (f"; without hooks and systemctl: {', '.join(visits)}" if visits else "")]


def application(directory: Path) -> list[str]:
    """How long a slowed replica needed, the cuts, and the client's longest pause beside that of a manual switchover."""
    evidence = read(directory)
    lines = []
    for fault in evidence.events("fault"):
        node, time = fault["node"], fault["time"]
        starts = [action.time for action in evidence.actions if action.node == node and action.task == "start"]
        started = min((start for start in starts if start > time), default=None)
        working = min((since for since, copies in evidence.copies if since > time and node in copies), default=None)
        if fault["mishap"] == "slow-replica" and started and working:
            lines.append(f"node{node} caught up in {working - started:.0f} s")
    if cuts := {(event["node"], event["step"]) for event in evidence.events("cut")}:
        objections = sum(event["value"] for event in evidence.events("mended"))
        report_figures(cut_steps=len(cuts), objections=objections)
        lines.append(f"the replication was cut at {len(cuts)} steps, and the driver objected {objections} times")
    for _ in evidence.events("manual-switchover"):
        begun = evidence.events("command")[0]["started"]
        times = [time for time, _, _ in evidence.writes]
        manual = max(end - start for start, end in itertools.pairwise(times) if end < begun)
        driven = max(end - start for start, end in itertools.pairwise(times) if end >= begun)
        lines.append(f"longest pause: {driven:.2f} s, and {manual:.2f} s by hand ({driven / manual:.2f} times)")
    return lines
