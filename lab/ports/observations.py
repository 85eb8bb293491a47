"""What the programs of one cluster observe, and the comparison of two clusters."""

from collections import defaultdict
from typing import NamedTuple


class Stream(NamedTuple):
    """cman fixes the order within a stream, and none between streams."""

    node: int
    port: int
    peer: int
    is_answer: bool = False


Observations = defaultdict[Stream, list[str]]
CLOSED = "closed"


def differences(expected: Observations, found: Observations) -> list[str]:
    """One line for each stream that differs. A control that has observed nothing proves nothing."""
    if not any(expected.values()):
        return ["the programs have observed nothing under cman"]
    return [
        f"{stream}: {expected[stream]} under cman, {found[stream]} with the bridge"
        for stream in sorted({*expected, *found})
        if expected[stream] != found[stream]
    ]
