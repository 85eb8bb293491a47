"""Checks what the driver has printed during a healthy upgrade."""

import itertools
import re
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

_WIDTH = 120
_RECONNECTION_TIME = 8
"""By how many seconds a client's pause may exceed the report: the timeouts of a write and a connection, and retries."""
_HOOK_OUTPUT = re.compile(r"^(\S+  db\d: the hook's log is .*\n)(?:\S+  db\d: .* \((?:\d+ \w+ ?)+\)\n)*", re.MULTILINE)
"""While a hook runs, the driver repeats its latest line with the time that has passed."""
_ALARM = re.compile(
    r"\b(fail|failed|error|(?<!To end the )warning|unknown|down|not in sync|not checked|score)\b", re.IGNORECASE
)
_KEPT = re.compile(r"Needed by the resources, and kept on db2, db1:[^.]*\spostgresql-15\b")
_INTERNAL_NAME = re.compile(r"\b(lose|unban|preconfigure|detach|retire|save-cib|move-services|start-corosync)\b")
_INTERRUPTION = re.compile(r"^(\S.*?)  +(?:db\d|-)  +(?:db\d|-)  +(?:at most )?(\d+) s", re.MULTILINE)


class Texts(NamedTuple):
    plan: str
    apply: str
    """All runs, with `status` between them."""
    finish: str


def faults(texts: Texts, pauses: Mapping[str, Sequence[float]], work: Sequence[str]) -> Iterator[str]:
    """`pauses` has those of the clients, by resource. `work` has the databases and files that need attention."""
    if not _KEPT.search(texts.plan):
        yield "`plan` does not say that postgresql-15 stays"
    if max(map(len, texts.plan.splitlines())) > _WIDTH:
        yield f"`plan` has a line of more than {_WIDTH} characters"
    remaining = re.split(r"[,.]?\s+", texts.finish.partition("This work remains")[2])
    for name in ("postgresql-15", *work):
        if name not in remaining:
            yield f"`finish` does not list {name}"
    own = _HOOK_OUTPUT.sub(r"\1", texts.apply) + texts.finish
    for line in own.splitlines():
        if _ALARM.search(line) or _INTERNAL_NAME.search(line):
            yield f"a healthy run prints: {line}"
    yield from _interruptions(own, pauses)


def _interruptions(text: str, pauses: Mapping[str, Sequence[float]]) -> Iterator[str]:
    """The database switches over once. nginx starts on the node that is upgraded first, and so moves twice."""
    rows = _INTERRUPTION.findall(text)
    if sorted(names for names, _ in rows) != ["db-ip and pgsqld", "nginx and web-ip", "nginx and web-ip"]:
        yield f"the three interruptions should have one row each, but the rows are {rows}"
    for resource, measured in pauses.items():
        reported = [int(seconds) for names, seconds in rows if resource in names]
        for pause, figure in itertools.zip_longest(sorted(measured)[::-1], sorted(reported)[::-1], fillvalue=0):
            if pause > figure + _RECONNECTION_TIME:
                yield f"the client of {resource} has paused for {pause} s, but the report says {figure} s"
