"""Checks the statements of fact in a report, whatever it concludes from them."""

import math
import re
from collections.abc import Iterable, Iterator
from datetime import datetime
from itertools import pairwise
from typing import Any

from lab.outages.judge import history
from lab.outages.judge.history import Interval
from lab.outages.judge.truth import Truth

Record = dict[str, Any]

SLACK = 2.5
"""By how many seconds a time may be off: logs have whole seconds, and setting a fault up takes time."""
CONTACT = {"worked", "arrived"}
SILENCE = re.compile(r"node (\d+)(?: \([^)]*\))?(?:, where this was recorded,)? sent nothing for ([\d.]+) s")
STILL_HEARD = re.compile(r"other nodes still hear node (\d+)")


def _overlap(one: Interval, other: Interval) -> float:
    return min(one[1], other[1]) - max(one[0], other[0])


def _is_covered(period: Interval, parts: Iterable[Interval]) -> bool:
    reached, was_met = period[0], False
    for begin, end in sorted(parts):
        if begin <= reached <= end:
            reached, was_met = end, True
    return was_met and reached >= period[1]


class Facts:
    """The report's times are `ahead` seconds after the true ones."""

    def __init__(self, report: Record, truth: Truth, ahead: float) -> None:
        self._report, self._truth = report, truth
        self._start = datetime.fromisoformat(report["start"][:26] + "+00:00").timestamp() - ahead
        self._guessed = set(report.get("guessed_nodes", ()))

    def false(self) -> list[str]:
        """The statements that are false."""
        return [*self._contacts(), *self._events(), *self._rings(), *self._states(), *self._sentences()]

    def _node(self, host: Record) -> int | None:
        """None for a host that the report only guesses at, and for a stranger."""
        node = self._truth.hosts.get(host.get("address", "")) or self._truth.numbers.get(host.get("name", ""))
        node = node or (host.get("node") if host.get("node") not in self._guessed else None)
        return node if node in self._truth.nodes else None

    def _absences(self, node: int) -> list[Interval]:
        return history.downtimes(self._truth, node) + history.freezes(self._truth, node)

    def _contacts(self) -> Iterator[str]:
        for contact in self._report.get("contacts", ()):
            source, target = self._node(contact["from"]), self._node(contact["to"])
            if source and target and not self._is_contact_true(contact, source, target):
                yield f"contact from {source} to {target} {contact['state']} from {contact['at']} to {contact['until']}"

    def _is_contact_true(self, contact: Record, source: int, target: int) -> bool:
        truth, state, link = self._truth, contact["state"], contact.get("link")
        period = (self._start + contact["at"], self._start + contact["until"])
        forth = list(history.outages(truth, source, target, link))
        both = forth + list(history.outages(truth, target, source, link))
        if state in CONTACT:
            # A firewall drops what has arrived, and packets arrive at a host whose daemon has ended.
            is_firewall = any(fault.cause in history.UNTIL_A_BOOT for fault in truth.faults)
            broken = [each.period for each in (both if state == "worked" else forth) if each.is_certain]
            broken = [] if state == "arrived" and is_firewall else broken
            broken += history.downtimes(truth, source) + history.downtimes(truth, target) * (state == "worked")
            # Whatever ends sooner than the token times out need leave no trace in a log.
            noticed = [each for each in broken if each[1] - each[0] > truth.detection / 2]
            return all(_overlap(period, each) <= SLACK for each in noticed)
        reasons = [each.period for each in both] + self._absences(source) + self._absences(target)
        reasons += history.expulsions(truth, source) + history.expulsions(truth, target)
        # A link is given up late, and it returns only after ARP and some pongs.
        return _is_covered(period, [(begin - SLACK, end + truth.detection + SLACK) for begin, end in reasons])

    def _events(self) -> Iterator[str]:
        for event in self._report.get("events", ()):
            if (node := self._node(event["host"])) and not self._is_event_true(event, node):
                yield f"node {node} {event['kind']} at {event['at']}"

    def _is_event_true(self, event: Record, node: int) -> bool:
        truth = self._truth
        ends = [(begin, begin) for begin, _ in history.downtimes(truth, node)]
        starved = [(-math.inf, math.inf)] * (node in truth.who_logged("was not scheduled"))
        times = {
            "started": [(time, time + truth.detection) for time in truth.times("start", node)],
            "stopped": ends + [(time, time + truth.detection) for time in truth.times("stop", node)],
            "crashed": [] if node in truth.stopped and not truth.faults else ends,
            "booted": [(-math.inf, min(truth.times("start"))), *((time, time) for time in truth.times("boot", node))],
            "paused": history.freezes(truth, node) + starved,
            "fenced": [(fence["time"], fence["time"]) for fence in truth.fences if fence["node"] == node],
            "port-closed": history.downtimes(truth, node),
            "recording-ended": [(time, time) for time in truth.times("off", node)],
        }.get(event["kind"])
        first, last = (float(event[key] if key in event else event["at"]) for key in ("earliest", "until"))
        period = (self._start + first, self._start + last)
        return times is None or any(_overlap(period, each) >= -2 * SLACK for each in times)

    def _rings(self) -> Iterator[str]:
        logged = list(history.rings(self._truth))
        for ring in self._report["members"]:
            members, time = frozenset(ring["members"]), self._start + ring["at"]
            if members & self._guessed or not members <= self._truth.nodes:
                continue
            # Of the ring in which a capture begins, it shows only the members that send.
            is_first = not ring["joined"] and not ring["left"]
            fits = (when for when, _, each in logged if members == each or (is_first and members <= each))
            if not any(when <= time + self._truth.detection for when in fits):
                yield f"ring {ring['ring']} of {sorted(members)}"

    def _states(self) -> Iterator[str]:
        truth = self._truth
        end = self._start + self._report["duration"]
        for state in self._report["end"]["nodes"]:
            node = self._node({"node": state.get("node"), "name": state["name"], "address": state["name"]})
            if node and not self._is_state_true(state["state"], node, truth.end if self._report["logs"] else end):
                yield f"node {node} ends as {state['state']}"

    def _is_state_true(self, state: str, node: int, end: float) -> bool:
        truth = self._truth
        lately = (end - truth.detection - SLACK, end)
        if state == "running":
            return not _is_covered(lately, self._absences(node))
        if state == "stopped":
            return node in truth.stopped or node in truth.who_logged("exiting normally")
        # A node is also down if it runs, but the majority has gone on without it.
        rings = {host: members for time, host, members in history.rings(truth) if time <= end + SLACK}
        recent = [members for time, _, members in history.rings(truth) if lately[0] <= time <= end]
        is_left_out = any(node not in members for members in [*rings.values(), *recent])
        is_away = any(_overlap(lately, each) > 0 for each in self._absences(node))
        return state != "down" or is_away or is_left_out or node in truth.absent

    def _sentences(self) -> Iterator[str]:
        for finding in self._report["findings"]:
            for text in finding["details"]:
                if (found := SILENCE.search(text)) and not self._was_silent(int(found[1]), float(found[2])):
                    yield text
                if (found := STILL_HEARD.search(text)) and self._was_off(int(found[1]), finding):
                    yield text

    def _was_silent(self, node: int, seconds: float) -> bool:
        times = [*self._truth.sent.get(node, ()), self._truth.end]
        longest = max((later - earlier for earlier, later in pairwise(times)), default=math.inf)
        return node in self._guessed or longest >= seconds - SLACK or times[0] - self._start >= seconds - SLACK

    def _was_off(self, node: int, finding: Record) -> bool:
        time = self._start + finding["at"] + self._truth.detection / 2
        return _is_covered((time, time), history.downtimes(self._truth, node))


def false_facts(report: Record, truth: Truth) -> list[str]:
    """A statement may be on the clock of any log, unless the report has compared the logs with a capture."""
    remarks = [text for finding in report["findings"] for text in finding["details"]]
    is_compared = report["files"] and not any("their clocks were not compared" in text for text in remarks)
    clocks = [0.0] if is_compared else truth.log_clocks
    first, *others = (Facts(report, truth, ahead).false() for ahead in clocks)
    return [statement for statement in first if all(statement in each for each in others)]
