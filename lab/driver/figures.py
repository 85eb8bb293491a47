"""What a run reports besides its verdict."""

from pathlib import Path

from lab.driver.command import Line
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
