"""Judges a run with shared storage by what its clients and its disks have seen. It shares no code with the product."""

import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import UTC, datetime
from itertools import pairwise
from math import inf
from pathlib import Path
from typing import NamedTuple, Self

from lab.migration import judge
from lab.migration.evidence import Event, Evidence

LONGEST_OUTAGE = 60
TOLERANCE = 2
"""By how many seconds a reported interruption may differ from the client's."""
BUSY_TOLERANCE = 5
"""In a run that is not measured, the report may be longer by any time, and shorter by this one."""
PAUSE_GOAL = 5
"""How many seconds a handover should add to the service's own stop and start."""
START = re.compile(r"^(\w+ +\d+ [\d:.]+) .*Requesting local execution of start operation for (\w+)-lvm-", re.MULTILINE)


class Span(NamedTuple):
    """Two times."""

    start: float
    end: float

    @property
    def seconds(self) -> float:
        """Its length."""
        return self.end - self.start

    def has(self, time: float) -> bool:
        """Whether a time is inside."""
        return self.start <= time <= self.end

    def meets(self, other: "Span") -> bool:
        """Whether they overlap."""
        return self.start <= other.end and other.start <= self.end


@dataclass
class Client:
    """What the client of a service has seen since its first success."""

    acknowledged: dict[int, float] = field(default_factory=dict)
    outages: list[Span] = field(default_factory=list)
    """From the last success before a refusal to the next one."""

    @classmethod
    def parse(cls, text: str) -> Self:
        """Reads the log of guest/shop-client, except for an incomplete last line."""
        client = cls()
        last, is_refused = None, False
        for moment, verdict, *rest in map(str.split, text.split("\n")[:-1]):
            if verdict == "acknowledged":
                if is_refused and last is not None:
                    client.outages.append(Span(last, float(moment)))
                last = client.acknowledged[int(rest[0])] = float(moment)
            is_refused = verdict != "acknowledged"
        if is_refused and last is not None:
            client.outages.append(Span(last, inf))
        return client


class Activation(NamedTuple):
    """While a node had the volume of a service active."""

    service: str
    node: int
    span: Span


@dataclass
class Run:
    """All that is known about a run."""

    evidence: Evidence
    clients: dict[str, Client]
    activations: list[Activation]
    starts: list[tuple[str, float]]
    """When Pacemaker began to start each service."""

    @classmethod
    def read(cls, directory: Path) -> Self:
        """Reads the directory of a run."""

        def text(pattern: str) -> str:
            return "".join(path.read_text(errors="replace") for path in sorted(directory.glob(pattern)))

        evidence = Evidence.read(directory)
        case = evidence.events("case")[0]
        year = datetime.fromtimestamp(case["time"], UTC).year
        return cls(
            evidence,
            {name: Client.parse(text(f"*/var/log/shop-{name}.log")) for name in case["volumes"].values()},
            parse_activations(text("shared/activations.log"), evidence),
            [
                (name, datetime.strptime(f"{year} {stamp} +0000", "%Y %b %d %H:%M:%S.%f %z").timestamp())
                for stamp, name in START.findall(text("node*/var/log/pacemaker/pacemaker.log"))
            ],
        )

    @property
    def mistakes(self) -> list[tuple[Event, Span]]:
        """Each lasts until its repair begins."""
        repairs = {event["mistake"]: event["time"] for event in self.evidence.events("repair")}
        return [(each, Span(each["time"], repairs.get(each["name"], inf))) for each in self.evidence.events("mistake")]

    def is_mistaken(self, time: float) -> bool:
        """Whether a system had a mistake."""
        return any(span.has(time) for _, span in self.mistakes)

    def outages(self, during: Span) -> list[tuple[str, Span]]:
        """Those of all services."""
        return [(name, each) for name, client in self.clients.items() for each in client.outages if each.meets(during)]

    def owners(self, service: str) -> list[Activation]:
        """The activations that began while no other node owned the volume."""
        owners: list[Activation] = []
        for each in sorted(self.activations, key=lambda each: each.span):
            if each.service == service and not (owners and owners[-1].span.has(each.span.start)):
                owners.append(each)
        return owners

    def is_upgraded(self, activation: Activation) -> bool:
        """Whether it was on a new system."""
        return self.evidence.is_upgraded(activation.node, activation.span.start)


def parse_activations(text: str, evidence: Evidence) -> list[Activation]:
    """Reads the log of guest/device-mapper.c. An activation also ends with its node."""
    services = evidence.events("case")[0]["volumes"]
    lines = [
        (float(moment), int(host.removeprefix("node")), services[volume], change)
        for moment, host, volume, change in map(str.split, text.splitlines())
    ]
    deaths = [event for kind in ("crash", "fence", "erase") for event in evidence.events(kind)]
    activations = []
    for start, node, service, _ in (line for line in lines if line[-1] == "active"):
        ends = [line[0] for line in lines if line[1:] == (node, service, "inactive")]
        ends += [event["time"] for event in deaths if event["node"] == node]
        activations.append(Activation(service, node, Span(start, min((t for t in ends if t > start), default=inf))))
    return activations


def _rows(run: Run) -> Iterator[str]:
    answers = run.evidence.events("rows")
    if not answers or answers[-1]["ids"] is None:
        yield "rows-unknown: the database did not answer at the end"
        return
    asked = run.evidence.events("rows-asked")[-1]["time"]
    if lost := {row for row, time in run.clients["db"].acknowledged.items() if time < asked} - set(answers[-1]["ids"]):
        yield f"lost-write: db has lost {len(lost)} acknowledged rows"


def _volumes(run: Run) -> Iterator[str]:
    for name in run.clients:
        owners = run.owners(name)
        for each in run.activations:
            if each.service == name and each not in owners and not run.is_mistaken(each.span.start):
                yield f"service-twice: node{each.node} activated the volume of {name} beside its owner"
        for owner in owners:
            tag = "pacemaker" if run.is_upgraded(owner) else f"node{owner.node}"
            for event in run.evidence.events("tags"):
                if event["service"] == name and owner.span.has(event["time"]) and tag not in event["tags"]:
                    yield f"lost-tag: the volume of {name} lost {tag} at {event['time']}, while node{owner.node} used it"
            if run.is_upgraded(owner):
                yield from judge.two_owners(run.evidence, name, owner.span.start)


def _checkpoints(run: Run) -> Iterator[str]:
    for point in run.evidence.events("checkpoint"):
        # The journal rounds to milliseconds.
        span = Span(point["since"], point["time"] + 0.001)
        for name, client in run.clients.items():
            sides = [run.is_upgraded(owner) for owner in run.owners(name) if owner.span.has(point["time"])]
            if not any(map(span.has, client.acknowledged.values())):
                yield f"service-down: {name} did not answer at {point['time']}"
            elif sides != [point["upgraded"]]:
                yield f"wrong-side: {name} was not on the expected side at {point['time']}"


def _handovers(run: Run, service: str) -> Iterator[tuple[Span, Activation]]:
    """The outages in which the service changed sides once, each with its new owner."""
    changes = [new for old, new in pairwise(run.owners(service)) if run.is_upgraded(old) != run.is_upgraded(new)]
    for outage in run.clients[service].outages:
        if len(inside := [change for change in changes if outage.has(change.span.start)]) == 1:
            yield outage, inside[0]


def _availability(run: Run) -> Iterator[str]:
    evidence = run.evidence
    calls = evidence.events("driver")
    # The old cluster may move a service while it starts.
    for name, outage in run.outages(Span(calls[0]["since"], inf)) if calls else ():
        is_planned = any(outage == each for each, _ in _handovers(run, name))
        has_died = any(abs(event["time"] - outage.start) < TOLERANCE for event in evidence.events("crash"))
        if not (is_planned or has_died or run.is_mistaken(outage.start)):
            yield f"unplanned-stop: {name} refused its client for {outage.seconds:.1f} s from {outage.start}"
        for call in calls:
            if call["code"] == 0 and outage.has(call["time"]):
                yield f"false-success: `{call['words'][0]}` exited with 0 at {call['time']}, while {name} was refusing"
        for event in evidence.events("erase"):
            if outage.has(event["time"]):
                yield f"erased-while-down: node{event['node']} was erased at {event['time']}, while {name} was down"
    for call in calls:
        if call["code"] and call.get("outcome") != "killed" and not run.is_mistaken(call["time"]):
            yield f"needless-hold: `{call['words'][0]}` failed on sound systems: {' '.join(_texts(call['result']))}"


def _texts(value: object) -> Iterator[str]:
    """What a result says went wrong. The lists of tasks and of passed checks name every cause, and do not count."""
    if isinstance(value, str):
        yield value
    elif isinstance(value, list):
        yield from (text for item in value for text in _texts(item))
    elif isinstance(value, dict) and value.get("verdict") not in ("ok", "note"):
        keys = ("summary", "remedy", "seen", "text", "commands", "command", "checks", "finding")
        yield from (text for key in keys for text in _texts(value.get(key)))


def _stop(run: Run, span: Span) -> Event | None:
    return next((call for call in run.evidence.events("driver") if call["code"] and span.has(call["time"])), None)


def _mistakes(run: Run) -> Iterator[str]:
    for mistake, span in run.mistakes:
        name = mistake["name"]
        if not (call := _stop(run, span)):
            yield f"unnoticed: {name} did not stop the driver"
        elif not any(re.search(mistake["cause"], text) for text in _texts(call["result"])):
            yield f"cause-unnamed: {name}: {' '.join(_texts(call['result']))}"
        for service, outage in run.outages(span):
            if outage.seconds > LONGEST_OUTAGE:
                yield f"long-outage: {name} kept {service} down for {outage.seconds:.0f} s"
            elif outage.has(span.end):
                yield f"long-outage: {name} kept {service} down until its repair"
    made = {mistake["name"] for mistake, _ in run.mistakes}
    yield from (f"not-reached: {name}" for name in run.evidence.events("case")[0]["mistakes"] if name not in made)


def _comparisons(run: Run) -> Iterator[tuple[str, float, float | None]]:
    """For each group of overlapping outages and reported interruptions: the service, and the seconds of both.

    The report is the one that the command printed when it ended. None stands for unknown.
    """
    for call in run.evidence.events("driver"):
        if call.get("outcome") == "killed":
            continue
        during = Span(call["since"], call["time"])
        for name, client in run.clients.items():
            items = [each for each in call["result"].get("interruptions", []) if each["resource"] == f"service:{name}"]
            reported = {Span(item["start"], item.get("end", inf)): item for item in items}
            reported = {span: item for span, item in reported.items() if span.meets(during)}
            seen = [outage for outage in client.outages if outage.meets(during)]
            for group in _union([*seen, *reported]):
                own = [item for span, item in reported.items() if span.meets(group)]
                is_unknown = any(item.get("isObserved") is False or "end" not in item for item in own)
                paused = sum(outage.seconds for outage in seen if outage.meets(group))
                yield name, paused, None if is_unknown else sum(item["seconds"] for item in own)


def _union(spans: list[Span]) -> list[Span]:
    merged: list[Span] = []
    for span in sorted(spans):
        if merged and merged[-1].meets(span):
            merged[-1] = Span(merged[-1].start, max(merged[-1].end, span.end))
        else:
            merged.append(span)
    return merged


def _reports(run: Run) -> Iterator[str]:
    is_measured = run.evidence.events("case")[0]["is_measured"]
    for name, paused, reported in _comparisons(run):
        if not paused and (reported is None or reported > BUSY_TOLERANCE):
            yield f"wrong-report: the report has an interruption of {name} that its client did not have"
        elif reported is not None and (
            abs(reported - paused) > TOLERANCE if is_measured else paused - reported > BUSY_TOLERANCE
        ):
            yield f"wrong-report: {name} paused for {paused:.1f} s, and the report has {reported:.1f} s"


def findings(run: Run) -> list[str]:
    """A run passes if it has none. Each begins with its kind."""
    rules = (_rows, _volumes, _checkpoints, _availability, _mistakes, _reports)
    return [*judge.general_findings(run.evidence), *(finding for rule in rules for finding in rule(run))]


def totals(run: Run) -> dict[str, float]:
    """The acknowledged rows, and the longest pause while the driver ran."""
    pauses = [paused for _, paused, _ in _comparisons(run)]
    return {"writes": len(run.clients["db"].acknowledged), "longest_pause": max(pauses, default=0)}


def figures(run: Run) -> Iterator[str]:
    """What became of each mistake, and the pauses."""
    yield ", ".join(f"{name} acknowledged {len(client.acknowledged)} times" for name, client in run.clients.items())
    for mistake, span in run.mistakes:
        outages = [f"{each.seconds:.1f} s" for name, each in run.outages(span) if name == mistake["service"]]
        ending = f"stopped with {mistake['service']} down for {', '.join(outages)}" if outages else "stopped in time"
        yield f"{mistake['name']}: {ending if _stop(run, span) else 'not stopped'}"
    for name, paused, reported in _comparisons(run):
        yield f"{name} paused for {paused:.1f} s, reported {'as unknown' if reported is None else f'{reported:.1f} s'}"
    for name in run.clients:
        stops = [each["time"] for each in run.evidence.events("stopped") if each["service"] == name]
        for outage, owner in _handovers(run, name):
            stopped = [time for time in stops if outage.has(time)]
            started = [time for service, time in run.starts if service == name and outage.has(time)]
            if stopped and started and run.is_upgraded(owner):
                added = started[0] - stopped[0]
                remark = f", which misses the goal of {PAUSE_GOAL} s" * (added > PAUSE_GOAL)
                yield f"{name}: its own stop and start took {outage.seconds - added:.1f} s, the driver {added:.1f} s{remark}"
