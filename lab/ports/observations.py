"""What the programs of one cluster observe, and the comparison of two clusters."""

from collections import defaultdict
from itertools import takewhile
from operator import eq
from typing import NamedTuple


class Stream(NamedTuple):
    """cman fixes the order within a stream, and none between streams."""

    node: int
    port: int
    peer: int
    is_answer: bool = False


Observations = defaultdict[Stream, list[str]]
CLOSED = "closed"
LONGEST_TEXT = 256
"""Of a longer message, `ringbridge node` reports only the length and the hash."""
SHOWN = 8


def digest(text: str) -> str:
    """A short text itself, or else its length and its FNV-1a hash."""
    if len(text) <= LONGEST_TEXT:
        return text
    value = 0x811C9DC5
    for byte in text.encode():
        value = (value ^ byte) * 0x01000193 & 0xFFFFFFFF
    return f"{len(text)}:{value:08x}"


def _describe(expected: list[str], found: list[str]) -> str:
    equal = len(list(takewhile(bool, map(eq, expected, found))))
    return f"after {equal}, {expected[equal:][:SHOWN]} under cman, {found[equal:][:SHOWN]} with the bridge"


def differences(expected: Observations, found: Observations) -> list[str]:
    """One line for each stream that differs. A control that has observed nothing proves nothing."""
    if not any(expected.values()):
        return ["the programs have observed nothing under cman"]
    return [
        f"{stream}: {_describe(expected[stream], found[stream])}"
        for stream in sorted({*expected, *found})
        if expected[stream] != found[stream]
    ]
