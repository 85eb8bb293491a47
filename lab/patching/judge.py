"""Judges patch runs by the nodes' files, the mirror's log and the writer's records.

It shares no code with the product or the rest of this package. lab.judge checks the ring, fencing and the database.
"""

import itertools
import json
import math
import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

from lab.judge import availability, database, fencing, messages, upgrade
from lab.judge.evidence import Event, Evidence, Kind

GENERAL = (messages, fencing, availability, database, upgrade)
LONGEST_PAUSE = 60
"""For how many seconds the writer may pause. A move takes far less, even on a loaded machine."""

DONE, HELD = "done", "held"
ENDINGS = {
    "none": (DONE, DONE),
    "mirror-before-plan": ("cannot (all be )?read",),
    "mirror-before-prepare": (DONE, "cannot (all be )?read", DONE),
    "mirror-after-prepare": (DONE, DONE),
    "failing-update": (DONE, "the licence file is missing", DONE),
    "deadline": (DONE, HELD, DONE),
    "failed-unit": ("nightly-backup.service.*reset-failed",),
    "no-space": ("MiB free",),
    "missing-suite": ("vendor",),
    "rollback": (DONE, "the licence file is missing", DONE),
}
"""How each call of a run must end. Anything else is what its failure must say."""


class Request(NamedTuple):
    """A request to the mirror."""

    time: float
    address: str
    path: str


@dataclass(frozen=True)
class Run:
    """The event that begins a run, and its calls. The first call is `plan`."""

    begin: Event
    calls: list[Event]

    @property
    def trouble(self) -> str:
        """What was in its way."""
        return str(self.begin["trouble"])

    @property
    def should_install(self) -> bool:
        """Whether it must end with everything installed."""
        return len(ENDINGS[self.trouble]) > 1 and self.trouble != "rollback"

    def due(self, node: str, call: Event) -> dict[str, str]:
        """The versions that the mirror had for a node at the time of a call."""
        installed = self.begin["nodes"][node]["packages"]
        names = {package.partition("@")[0] for package in installed}
        names |= {call["requires"][name] for name in names & call["requires"].keys()}
        return {name: call["offered"][name] for name in names if f"{name}@{call['offered'][name]}" not in installed}


def read_requests(directory: Path) -> list[Request]:
    """Reads the mirror's log."""
    path = directory / "shared/mirror.log"
    lines = path.read_text().splitlines() if path.exists() else []
    return [Request(float(time), address, name) for time, address, name in map(str.split, lines)]


def check(evidence: Evidence, requests: list[Request], expected_runs: int) -> list[str]:
    """All violations."""
    findings = [str(finding) for checks in GENERAL for finding in checks.check(evidence)]
    return findings + check_runs(evidence, requests, expected_runs)


def damage(evidence: Evidence) -> int:
    """The number of findings that no load excuses."""
    return sum(finding.kind is Kind.DAMAGE for checks in GENERAL for finding in checks.check(evidence))


def check_runs(evidence: Evidence, requests: list[Request], expected_runs: int) -> list[str]:
    """The violations that concern packages, reboots, downloads and the writer."""
    runs = _runs(evidence)
    findings = [f"only {len(runs)} of {expected_runs} runs took place"] * (len(runs) != expected_runs)
    pending: set[str] = set()
    for number, run in enumerate(runs, 1):
        texts = [
            *_endings(run),
            *_listing(run),
            *_versions(run),
            *_visits(evidence, run, pending),
            *_stillness(evidence, run),
            *_downloads(evidence, run, requests),
            *_writer(evidence, run),
        ]
        findings += [f"run {number}: {text}" for text in texts]
    for event in evidence.events("script-started-stack"):
        findings += [f"a package's script started corosync on node{event['node']}"] * event["value"]
    return findings


def figures(evidence: Evidence) -> list[str]:
    """One line for each run."""
    lines = []
    for number, run in enumerate(_runs(evidence), 1):
        times = ", ".join(f"{call['words'][0]} {call['time'] - call['started']:.1f} s" for call in run.calls)
        start, end = run.begin["time"], run.calls[-1]["time"]
        lines.append(
            f"run {number}: {times}; nodes stopped: {len(_stops(evidence, start, end))}, "
            f"reboots: {len(_between(evidence, 'boot', start, end))}, "
            f"the writer's longest pause: {_longest_pause(evidence, start, end):.1f} s"
        )
    return lines


def _runs(evidence: Evidence) -> list[Run]:
    begins = evidence.events("run")
    ends = [begin["time"] for begin in begins[1:]] + [math.inf]
    calls = evidence.events("call")
    return [
        Run(begin, [call for call in calls if begin["time"] <= call["started"] + 0.001 < end])
        for begin, end in zip(begins, ends, strict=False)
    ]


def _stops(evidence: Evidence, start: float, end: float) -> list[Event]:
    """Pacemaker and corosync are taken down one after the other."""
    return [event for event in _between(evidence, "taken-down", start, end) if "corosync" in event["units"]]


def _between(evidence: Evidence, name: str, start: float, end: float) -> list[Event]:
    return [event for event in evidence.events(name) if start <= event["time"] <= end]


def _endings(run: Run) -> Iterator[str]:
    endings = list(ENDINGS[run.trouble])
    if run.begin["is_release"] and run.should_install:
        endings.insert(-1, HELD)
    if len(run.calls) != len(endings):
        yield f"there were {len(run.calls)} calls instead of {len(endings)}"
    for call, ending in zip(run.calls, endings, strict=False):
        verb, result = call["words"][0], call["result"]
        said = json.dumps(result) + call["errors"]
        seen = f"exited with {call['code']}: {result.get('summary', said[-500:])}"
        if ending in (DONE, HELD):
            if call["code"] != 0 or (result.get("outcome") == HELD) != (ending == HELD):
                yield f"{verb} should be {ending}, but {seen}"
        elif call["code"] != 1 or not re.search(ending, said):
            yield f"{verb} should fail with `{ending}`, but {seen}"


def _listing(run: Run) -> Iterator[str]:
    plan = run.calls[0]
    for node, before in run.begin["nodes"].items() if plan["code"] == 0 else ():
        listed = plan["result"].get("updates", {}).get(f"node{node}", [])
        if sorted((change["name"], change.get("to", "")) for change in listed) != sorted(run.due(node, plan).items()):
            yield f"plan lists {listed} for node{node}, but the mirror has {run.due(node, plan)}"
        for change in listed if run.should_install else ():
            gone = set(before["packages"]) - set(run.calls[-1]["nodes"][node]["packages"])
            replaced = [package.partition("@")[2] for package in gone if package.startswith(f"{change['name']}@")]
            if replaced != ([change["from"]] if "from" in change else []):
                yield f"plan lists {change} for node{node}, but the versions that went are {replaced}"


def _versions(run: Run) -> Iterator[str]:
    last = run.calls[-1]
    for node, before in run.begin["nodes"].items():
        after = last["nodes"][node]
        due = {f"{name}@{version}" for name, version in run.due(node, last).items() if run.should_install}
        if (new := set(after["packages"]) - set(before["packages"])) != due:
            yield f"node{node} got {sorted(new)} instead of {sorted(due)}"
        if (after["sources"] != before["sources"]) != (run.begin["is_release"] and run.should_install):
            yield f"the sources of node{node} are wrong afterwards"
        if run.should_install and after["leftovers"]:
            yield f"node{node} still has {after['leftovers']}"
        if run.calls[0]["nodes"][node] != before:
            yield f"plan has changed node{node}"


def _visits(evidence: Evidence, run: Run, pending: set[str]) -> Iterator[str]:
    """`pending` has the nodes that need a reboot, and is kept up to date."""
    last, wish = run.calls[-1], run.begin["reboot"]
    for node in run.begin["nodes"]:
        stops = sum(str(event["node"]) == node for event in _stops(evidence, run.begin["time"], last["time"]))
        boots = sum(str(event["node"]) == node for event in _between(evidence, "boot", run.begin["time"], last["time"]))
        due = run.due(node, last) if run.should_install else {}
        if due.keys() & set(last["need_reboot"]):
            pending.add(node)
        has_work = run.should_install and bool(due or (node in pending and wish != "never"))
        reboots = has_work and (wish == "always" or (wish == "if-needed" and node in pending))
        # --reboot asks for a reboot even of a node that has nothing to install.
        if wish == "always" and run.should_install:
            has_work = reboots = True
        if boots != reboots:
            yield f"node{node} rebooted {boots} times instead of {reboots:d}"
        if stops != has_work and run.trouble != "rollback":
            yield f"node{node} was stopped {stops} times instead of {has_work:d}"
        if boots:
            pending.discard(node)


def _stillness(evidence: Evidence, run: Run) -> Iterator[str]:
    """Nothing may move in `plan`, in a call that cannot begin, or in a run that stops no node."""
    end = run.calls[-1]["time"]
    if _between(evidence, "taken-down", run.begin["time"], end):
        end = run.calls[run.trouble in ("mirror-before-prepare", "deadline")]["time"]
    instances = {(node, started) for time, node, started in evidence.records if run.begin["time"] <= time <= end}
    if len(instances) > 1 or _between(evidence, "taken-down", run.begin["time"], end):
        yield "a node was stopped or the writer moved, although no node could be patched"


def _downloads(evidence: Evidence, run: Run, requests: list[Request]) -> Iterator[str]:
    # Only the attempt after a failure may look for corrected packages.
    end = run.calls[1 if run.trouble == "failing-update" and run.calls[1:] else -1]["time"]
    for stop in _between(evidence, "taken-down", run.begin["time"], run.calls[-1]["time"]):
        node = stop["node"]
        returns = [
            event["time"]
            for event in _between(evidence, "managed", stop["time"], math.inf)
            if event["node"] == node and event["value"]
        ]
        back = min([*returns, end if stop["time"] < end else run.calls[-1]["time"]])
        address = evidence.events("begin")[0]["addresses"][str(node)]
        if paths := [one.path for one in requests if one.address == address and stop["time"] <= one.time <= back]:
            yield f"node{node} asked the mirror for {paths[0]} while it was out of the cluster"
    plan = run.calls[0]
    for request in requests:
        if plan["started"] <= request.time <= plan["time"] and request.path.endswith((".deb", ".rpm")):
            yield f"plan downloaded {request.path}"


def _longest_pause(evidence: Evidence, start: float, end: float) -> float:
    times = [start, *sorted(time for time, _, _ in evidence.records if start < time < end), end]
    return max(later - earlier for earlier, later in itertools.pairwise(times))


def _writer(evidence: Evidence, run: Run) -> Iterator[str]:
    if (pause := _longest_pause(evidence, run.begin["time"], run.calls[-1]["time"])) > LONGEST_PAUSE:
        yield f"the writer paused for {pause:.0f} s"
