"""Reads from pacemaker.log what Pacemaker has done to the resources."""

import re
from datetime import datetime
from typing import NamedTuple

RESULT = re.compile(
    r"^(\w+ +\d+ [\d:]+)(\.\d+)?.*\sResult of (start|stop|promote|demote|migrate_from)"
    r" operation for (\S+) on node(\d+): (?:ok|0 \(ok\))",
    re.MULTILINE | re.IGNORECASE,
)


class Action(NamedTuple):
    """A start, stop, promotion or demotion that has succeeded."""

    time: float
    task: str
    resource: str
    node: int


def log_time(stamp: str, start: float) -> float:
    """The time of a log line, which lacks the year, in a run that began at `start`."""
    begun = datetime.fromtimestamp(start)
    year = begun.year + (begun.month == 12 and stamp.startswith("Jan"))
    return datetime.strptime(f"{year} {stamp}", "%Y %b %d %H:%M:%S").timestamp()


def parse_actions(log: str, start: float) -> list[Action]:
    """The actions that one node's controller has logged. A migration ends with the resource started on its target."""
    return [
        Action(
            log_time(stamp, start) + float(fraction or 0), task.replace("migrate_from", "start"), resource, int(node)
        )
        for stamp, fraction, task, resource, node in RESULT.findall(log)
    ]
