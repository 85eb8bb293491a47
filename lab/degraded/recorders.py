"""Draws imperfect recorders from a seed."""

from collections.abc import Sequence
from dataclasses import dataclass
from enum import Enum
from random import Random

from lab.degraded.frames import Frame

LOSSES = (0, 0.01, 0.05, 0.2)
LATEST_START = 0.7
"""As a share of the capture's duration."""
GREATEST_DRIFT = 50e-6


class Network(Enum):
    """A vantage point other than a single host."""

    BOTH = "both sides"
    LEGACY = "the legacy side"
    RING = "the ring"


@dataclass(frozen=True)
class Recorder:
    """What one file has of a capture."""

    place: Network | bytes
    start: int
    loss: float
    dropped: frozenset[int]
    offset: float
    drift: float

    def __str__(self) -> str:
        place = self.place.value if isinstance(self.place, Network) else f"host {self.place.hex()}"
        return f"{place} from frame {self.start}, {self.loss:.0%} lost, clock {self.offset:+.3f} s"

    def sees(self, frame: Frame) -> bool:
        """Whether it would have the frame if it lost none."""
        if frame.number < self.start:
            return False
        if isinstance(self.place, bytes):
            return frame.passes(self.place)
        return self.place is Network.BOTH or frame.is_legacy == (self.place is Network.LEGACY)

    def record(self, frames: Sequence[Frame], spared: range) -> list[Frame]:
        """Loses no frame whose number is in `spared`."""
        dropped = self.dropped.difference(spared)
        return [frame for frame in frames if self.sees(frame) and frame.number not in dropped]


def _recorder(random: Random, frames: Sequence[Frame], is_skewed: bool) -> Recorder:
    host = random.choice(sorted({frame.sender for frame in frames if frame.is_legacy and frame.sender}))
    places: list[Network | bytes] = [Network.BOTH, host, Network.LEGACY, Network.RING]
    delay = random.choice((0, random.uniform(0, LATEST_START))) * (frames[-1].time - frames[0].time)
    loss = random.choice(LOSSES)
    return Recorder(
        place=random.choices(places, (4, 4, 1, 1))[0],
        start=next(frame.number for frame in frames if frame.time - frames[0].time >= delay),
        loss=loss,
        dropped=frozenset(frame.number for frame in frames if random.random() < loss),
        offset=random.choice((-1, 1)) * 10 ** random.uniform(-2, 3) if is_skewed else 0,
        drift=random.uniform(-GREATEST_DRIFT, GREATEST_DRIFT) if is_skewed else 0,
    )


def draw(random: Random, frames: Sequence[Frame]) -> list[Recorder]:
    """One recorder, or two whose clocks differ."""
    return [_recorder(random, frames, is_skewed=index > 0) for index in range(random.randint(1, 2))]
