"""Reads named fields from bytes. The layouts are functions that call a `Reader`."""

import contextlib
import enum
import ipaddress
import re
from collections.abc import Iterator
from typing import Literal, NamedTuple

Order = Literal["little", "big"]
Value = int | str | list[int]
Fields = dict[str, Value]


class Flaw(enum.StrEnum):
    """Why a datagram is invalid."""

    TRUNCATED = "truncated"
    TYPE = "unknown-type"
    MAGIC = "wrong-magic"
    VERSION = "wrong-version"
    LIMIT = "over-limit"
    ADDRESS = "bad-address"
    LENGTHS = "lengths-differ"
    ENVELOPE = "bad-envelope"


class Invalid(Exception):
    """The datagram must be rejected."""

    def __init__(self, flaw: Flaw) -> None:
        super().__init__(flaw)
        self.flaw = flaw


class Kind(enum.Enum):
    INTEGER = enum.auto()
    TEXT = enum.auto()
    BYTES = enum.auto()
    ADDRESS = enum.auto()
    PADDING = enum.auto()


class Place(NamedTuple):
    """Where and how a field is read."""

    path: str
    kind: Kind
    offset: int
    size: int
    order: Order


def without_indices(path: str) -> str:
    return re.sub(r"\[\d+\]", "", path) if "[" in path else path


class Reader:
    """A cursor that collects the fields that it passes. Padding has no value."""

    def __init__(self, data: bytes, order: Order = "little") -> None:
        self.data = data
        self.order = order
        self.offset = 0
        self.fields: Fields = {}
        self.places: list[Place] = []
        self.prefix = ""

    def bytes_at(self, place: Place) -> bytes:
        self.require(place.offset >= 0 and 0 <= place.size <= len(self.data) - place.offset, Flaw.TRUNCATED)
        return self.data[place.offset : place.offset + place.size]

    def take(self, name: str, kind: Kind, size: int, order: Order | None = None) -> bytes:
        place = Place(self.prefix + name, kind, self.offset, size, order or self.order)
        found = self.bytes_at(place)
        self.places.append(place)
        self.offset += size
        return found

    def require(self, condition: bool, flaw: Flaw) -> None:
        if not condition:
            raise Invalid(flaw)

    def detect_order(self, offset: int, mark: int) -> Order:
        """The order in which the two bytes at `offset` from the cursor are `mark`."""
        found = self.data[self.offset + offset :][:2]
        self.require(len(found) == 2, Flaw.TRUNCATED)
        if int.from_bytes(found, "little") == mark:
            return "little"
        self.require(int.from_bytes(found, "big") == mark, Flaw.MAGIC)
        return "big"

    def remaining(self, name: str) -> int:
        """The size of the field `name`, which extends to the end."""
        return len(self.data) - self.offset

    def terminated(self, name: str) -> int:
        """The size of the text `name`, with its NUL."""
        end = self.data.find(0, self.offset)
        self.require(end >= 0, Flaw.TRUNCATED)
        return end + 1 - self.offset

    def has_entry(self, index: int) -> bool:
        """Whether a list that extends to the end has this entry."""
        return self.offset < len(self.data)

    def integer(self, name: str, size: int = 4, *, signed: bool = False, order: Order | None = None) -> int:
        value = int.from_bytes(self.take(name, Kind.INTEGER, size, order), order or self.order, signed=signed)
        # Many JSON readers round numbers above 2^53.
        self.fields[self.prefix + name] = str(value) if size == 8 else value
        return value

    def each(self, names: str, size: int = 4, *, signed: bool = False, stride: int = 0) -> None:
        """Consecutive integers, each padded to `stride` bytes."""
        for name in names.split():
            self.integer(name, size, signed=signed)
            self.pad(max(0, stride - size))

    def integers(self, name: str, size: int, count: int, *, signed: bool = False) -> list[int]:
        values = [int.from_bytes(self.take(name, Kind.INTEGER, size), self.order, signed=signed) for _ in range(count)]
        self.fields[self.prefix + name] = values
        return values

    def pad(self, size: int) -> None:
        if size:
            self.take("", Kind.PADDING, size)

    def raw(self, name: str, size: int | None = None) -> None:
        found = self.take(name, Kind.BYTES, self.remaining(name) if size is None else size)
        self.fields[self.prefix + name] = found.hex()

    def text(self, name: str, size: int | None = None) -> str:
        found = self.take(name, Kind.TEXT, self.terminated(name) if size is None else size)
        value = self.fields[self.prefix + name] = found.partition(b"\0")[0].decode("latin-1")
        return value

    def address(self, name: str, size: int = 4) -> None:
        found = self.take(name, Kind.ADDRESS, size)
        self.fields[self.prefix + name] = str(ipaddress.ip_address(found)) if len(found) == size else found.hex()

    @contextlib.contextmanager
    def inside(self, name: str) -> Iterator[None]:
        outer = self.prefix
        self.prefix += name + "."
        yield
        self.prefix = outer

    def entries(self, name: str, count: int | None = None) -> Iterator[int]:
        """Enters each entry of a list of structures; without a count, up to the end."""
        self.require(count is None or count >= 0, Flaw.TRUNCATED)
        index = 0
        while self.has_entry(index) if count is None else index < count:
            with self.inside(f"{name}[{index}]"):
                yield index
            index += 1

    def keep(self, name: str, used: int, slots: int) -> None:
        """Forgets the unused slots of a list of fixed size, which hold stale data."""
        self.require(0 <= used <= slots, Flaw.LIMIT)
        path = self.prefix + name
        if isinstance(values := self.fields.get(path), list):
            self.fields[path] = values[:used]
            return
        unused = tuple(f"{path}[{index}]" for index in range(used, slots))
        self.fields = {key: value for key, value in self.fields.items() if not key.startswith(unused)}
