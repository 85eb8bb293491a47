"""Judges the answers to a degraded capture of a healthy bridge."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any

from lab.degraded.frames import Frame
from lab.degraded.recorders import Recorder

Record = dict[str, Any]
FAULTS = ("lost", "doubled", "reordered", "altered", "invented")


@dataclass(frozen=True)
class Message:
    """A message that has crossed, like the one before it and the one after it from its sender."""

    node: int
    legacy_frame: int
    surroundings: range
    """The frames from the first of these three originals to the last of their copies."""


def messages(passages: Sequence[Record]) -> Iterator[Message]:
    """From the lines of `-z crossing,json` for the whole capture."""
    streams: dict[tuple[int, str], list[Record]] = defaultdict(list)
    for passage in passages:
        if passage["type"] == "message" and "frame" in passage:
            streams[passage["node"], passage["from"]].append(passage)
    for (node, side), stream in streams.items():
        stream.sort(key=lambda passage: passage["frame"])
        for before, own, after in zip(stream, stream[1:], stream[2:], strict=False):
            if all(passage["outcome"] == "crossed" for passage in (before, own, after)):
                frame = own["frame" if side == "legacy" else "copy_frame"]
                yield Message(node, frame, range(before["frame"], after["copy_frame"] + 1))


def is_in_sight(message: Message, frames: Sequence[Frame], recorder: Recorder) -> bool:
    """Whether the recorder sees the message's surroundings, apart from what native legacy nodes tell each other."""
    around = (frames[number - 1] for number in message.surroundings)
    return recorder.sees(frames[message.legacy_frame - 1]) and all(
        recorder.sees(frame) or (frame.is_legacy and frame.number >= recorder.start) for frame in around
    )


def accusations(passages: Sequence[Record], report: Record) -> list[str]:
    """The faults of the crossing check, and the critical findings of `analyze`."""
    faults = [f"{each['type']} {each['outcome']}" for each in passages if each.get("outcome") in FAULTS]
    critical = [finding["summary"] for finding in report["findings"] if finding["severity"] == "critical"]
    return sorted({*faults, *critical})


def is_found(message: Message, passages: Sequence[Record]) -> bool:
    """Whether the altered message is the only fault, and fails the check."""
    faults = [(each["node"], each["outcome"]) for each in passages if each.get("outcome") in FAULTS]
    return faults == [(message.node, "altered")] and passages[-1]["verdict"] == "bad"
