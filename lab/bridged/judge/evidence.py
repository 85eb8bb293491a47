"""What a run has left behind, and what the judge finds in it."""

import json
from bisect import bisect_left
from collections import defaultdict
from dataclasses import dataclass, field
from datetime import datetime
from enum import StrEnum
from functools import cached_property
from pathlib import Path
from typing import Any, NamedTuple, Self

from lab.legacy.crashes import fatal_packets

Event = dict[str, Any]

FRESH = 3
"""At a checkpoint, the latest delivery or write may be that many seconds old."""


class Check(StrEnum):
    """The rules of docs/internals/bridged-cluster.md."""

    STUCK = "stuck"
    SERVICE_TWICE = "service-twice"
    WRONG_SIDE = "wrong-side"
    SERVICE_DOWN = "service-down"
    SERVICE_INTERRUPTED = "service-interrupted"
    NOT_FENCED = "not-fenced"
    HEALTHY_NODE_FENCED = "healthy-node-fenced"
    FENCED_TWICE = "fenced-twice"
    PASSWORD_SHOWN = "password-shown"
    SILENT_LOSS = "silent-loss"
    WRONG_DELIVERY = "wrong-delivery"
    NO_TRAFFIC = "no-traffic"
    PROXY_EXPELLED = "proxy-expelled"
    WRONG_STATUS = "wrong-status"
    TWO_BRIDGES = "two-bridges"
    NO_TAKEOVER = "no-takeover"
    KERNEL_CRASH = "kernel-crash"
    NO_CONSOLE = "no-console"
    SOCKET_OVERFLOW = "socket-overflow"
    NEGATIVE_ID = "negative-id"
    KERNEL_EXPELLED = "kernel-expelled"
    WRONG_VOTES = "wrong-votes"
    NO_EFFECT = "no-effect"


class Finding(NamedTuple):
    """One violation."""

    time: float
    check: Check
    text: str


class Line(NamedTuple):
    """A line of a client's log. guest/traffic.py describes them."""

    time: float
    kind: str
    words: list[str]


class ConsoleLine(NamedTuple):
    """What a guest has printed, or a host has logged."""

    time: float
    text: str


class Write(NamedTuple):
    """A record of a service."""

    time: float
    node: int
    started: float
    """When the process that wrote it started."""


@dataclass
class Evidence:
    """The laboratory's journal, and what the clients, the services and the bridge wrote."""

    journal: list[Event]
    traffic: dict[int, list[Line]]
    writes: dict[str, list[Write]]
    bridge_log: str
    consoles: dict[tuple[int, int], list[ConsoleLine]] = field(default_factory=dict)
    """Of live kernels, by node and boot."""
    fatal_packets: list[str] = field(default_factory=list)
    """What emulated nodes have logged instead of crashing."""
    syslogs: dict[int, list[ConsoleLine]] = field(default_factory=dict)

    @classmethod
    def read(cls, directory: Path) -> Self:
        """Reads the directory of a run."""
        journal = [json.loads(line) for line in _lines(directory / "journal.ndjson")]
        traffic = {
            _number(path.parents[2].name): [
                Line(float(time), kind, words) for time, kind, *words in map(str.split, _lines(path))
            ]
            for path in directory.glob("*/var/log/traffic.log")
        }
        writes = {
            path.name.removeprefix("records-"): [
                Write(float(time), _number(host), float(started))
                for time, host, started in map(str.split, _lines(path))
            ]
            for path in directory.glob("shared/records-*")
        }
        paths = [*directory.glob("bridge/var/log/*log"), *directory.glob("node*/var/log/ringbridge-bridge*")]
        logs = [path.read_text(errors="replace") for path in paths]
        consoles = {
            (_number(path.parents[2].name), int(path.stem.removeprefix("console-"))): [
                ConsoleLine(float(time), text) for time, _, text in (line.partition(" ") for line in _lines(path))
            ]
            for path in directory.glob("*/var/log/console-*.log")
        }
        syslogs = {
            _number(path.parents[2].name): [
                ConsoleLine(datetime.fromisoformat(time).timestamp(), text)
                for time, _, text in (line.partition(" ") for line in path.read_bytes().decode().split("\n")[:-1])
            ]
            for path in directory.glob("node*/var/log/syslog")
        }
        return cls(journal, traffic, writes, "".join(logs), consoles, fatal_packets(directory), syslogs)

    def events(self, *kinds: str) -> list[Event]:
        """The journal's events of these kinds, oldest first."""
        return [event for event in self.journal if event["event"] in kinds]

    def next_time(self, after: float, *kinds: str, **details: object) -> float:
        """When the next such event happened; infinity if none did."""
        times = (event["time"] for event in self.events(*kinds) if details.items() <= event.items())
        return next((time for time in times if time >= after), float("inf"))

    @cached_property
    def _deliveries(self) -> dict[tuple[int, int], list[float]]:
        times = defaultdict(list)
        for receiver, lines in self.traffic.items():
            for line in lines:
                if line.kind == "message":
                    times[int(line.words[0]), receiver].append(line.time)
        return times

    def has_delivery(self, sender: int, receiver: int, start: float, end: float) -> bool:
        """Whether a message of `sender` reached `receiver` in that time."""
        times = self._deliveries.get((sender, receiver), [])
        return bisect_left(times, start) < bisect_left(times, end)


def _lines(path: Path) -> list[str]:
    return path.read_text().splitlines()


def _number(host: str) -> int:
    return int(host.removeprefix("node"))
