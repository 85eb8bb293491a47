"""Parsers that misread one field, to show that the vectors expose each of them."""

import functools
import re
from collections import defaultdict
from collections.abc import Iterator
from typing import NamedTuple

from lab.vectors import document
from lab.vectors.case import Case
from lab.vectors.parser import Message
from lab.vectors.reader import Flaw, Kind, Order, Place, Reader, without_indices

HEADERS = re.compile(
    r"(totem(\.recovered)?\.(magic|version|type|encapsulated|endian_detector|nodeid|target_nodeid)|totempg\..*|header\..*"
    r"|knet\.(?!link|time|size).*|groupd\..*|cman\.(target_port|source_port|sequence|ack|cluster|flags|source_id"
    r"|target_id|tgtport|srcport|srcid|tgtid|cmd))"
)
"""A parser reads these before it knows the message, so a mistake in one is the same mistake in all messages."""


class Mistake(NamedTuple):
    field: str
    name: str
    shift: int = 0
    size: int = 0
    """Added to the size."""
    is_swapped: bool = False


class Misreader(Reader):
    """It finds all other fields where they are, so that only the one value can give it away."""

    def __init__(self, data: bytes, order: Order, mistake: Mistake) -> None:
        super().__init__(data, order)
        self.mistake = mistake

    def bytes_at(self, place: Place) -> bytes:
        if without_indices(place.path) != self.mistake.field or place.kind == Kind.PADDING:
            return super().bytes_at(place)
        wrong = place._replace(offset=place.offset + self.mistake.shift, size=place.size + self.mistake.size)
        found = super().bytes_at(wrong)
        return found[::-1] if self.mistake.is_swapped else found


def mistakes(places: list[Place], index: int) -> Iterator[Mistake]:
    place = places[index]
    mistake = functools.partial(Mistake, without_indices(place.path))
    yield mistake("a byte early", shift=-1)
    yield mistake("a byte late", shift=1)
    if index > 0:
        yield mistake("swapped with the one before", shift=-places[index - 1].size)
    if index + 1 < len(places):
        yield mistake("swapped with the one after", shift=places[index + 1].size)
    if place.kind == Kind.INTEGER:
        yield from (mistake(f"as {size} bytes", size=size - place.size) for size in (1, 2, 4, 8) if size != place.size)
    else:
        # The last byte of a text may be its NUL.
        yield mistake("too short", size=-2 if place.kind == Kind.TEXT else -1)
    if place.kind in (Kind.BYTES, Kind.ADDRESS):
        yield mistake("too long", size=1)
    if place.size > 1 and place.kind in (Kind.INTEGER, Kind.ADDRESS):
        yield mistake("in the other byte order", is_swapped=True)


def layout_of(message: str, field: str) -> str:
    if HEADERS.fullmatch(field):
        return "any header's"
    return "the service manager's" if message.startswith("cman.sm-") else message


def outcome(result: list[Message] | Flaw) -> object:
    """What a user's test compares."""
    return None if isinstance(result, Flaw) else [(name, fields) for name, fields, _ in result]


def survivors(dialect: str, cases: list[Case]) -> tuple[int, list[str]]:
    """How many mistakes were tried, for each field of each message, and those that no vector exposes."""
    results = {case: document.read(dialect, case) for case in cases}
    trials: dict[tuple[str, str, str], dict[Case, Mistake]] = defaultdict(dict)
    for case, result in results.items():
        for name, _, places in [] if isinstance(result, Flaw) else result:
            done = set()
            for index, place in enumerate(places):
                if place.kind != Kind.PADDING and (field := without_indices(place.path)) not in done:
                    done.add(field)
                    for mistake in mistakes(places, index):
                        trials[layout_of(name, field), field, mistake.name][case] = mistake
    invalid = [case for case, result in results.items() if isinstance(result, Flaw)]

    def exposes(case: Case, mistake: Mistake) -> bool:
        misread = document.read(dialect, case, functools.partial(Misreader, mistake=mistake))
        return outcome(misread) != outcome(results[case])

    return len(trials), [
        " ".join(key)
        for key, tried in trials.items()
        if not any(exposes(*trial) for trial in tried.items())
        and not any(exposes(case, next(iter(tried.values()))) for case in invalid)
    ]
