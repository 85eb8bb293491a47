"""Makes up the bytes that a layout asks for."""

import random
import string
from collections.abc import Callable, Mapping

from lab.vectors.reader import Flaw, Kind, Order, Place, Reader, without_indices

Given = Mapping[str, int | str | bytes | range | tuple[int, ...]]
"""Values by the end of a field's name. A range or a tuple offers a choice."""

ENTRIES = 2
PAYLOAD = 11


class Builder(Reader):
    """Walks a layout without checking it. What is not given is drawn: no byte is 0, and a field has none twice."""

    def __init__(self, draw: random.Random, order: Order, given: Given, *, fills_text: bool = False) -> None:
        super().__init__(b"", order)
        self.draw = draw
        self.given = given
        self.fills_text = fills_text

    def build(self, layout: Callable[[Reader], object]) -> bytes:
        layout(self)
        return self.data

    def lookup(self, path: str) -> int | str | bytes | None:
        """The longest given name wins, and one with indices wins over one without."""
        for name in (path, without_indices(path)):
            parts = name.split(".")
            for start in range(len(parts)):
                if (value := self.given.get(".".join(parts[start:]))) is not None:
                    return self.draw.choice(value) if isinstance(value, range | tuple) else value
        return None

    def noise(self, size: int) -> bytes:
        if size > 255:
            return bytes(self.draw.choices(range(1, 256), k=size))
        return bytes(self.draw.sample(range(1, 256), size))

    def letters(self, size: int) -> bytes:
        return "".join(self.draw.choices(string.ascii_lowercase, k=size)).encode()

    def bytes_at(self, place: Place) -> bytes:
        value = None if place.kind == Kind.PADDING else self.lookup(place.path)
        if isinstance(value, int):
            made = value.to_bytes(place.size, place.order, signed=value < 0)
        elif value is not None:
            made = value.encode() + b"\0" if isinstance(value, str) else value
        elif place.kind == Kind.TEXT:
            made = self.made_up_text(place)
        else:
            made = self.noise(place.size)
        if place.kind == Kind.PADDING:
            made = self.padding(made)
        made = (made + self.noise(max(0, place.size - len(made))))[: place.size]
        self.data += made
        return made

    def made_up_text(self, place: Place) -> bytes:
        if place.path.endswith((".value", "data_JOIN_REQ")) or self.places[-1].path.endswith("name_len"):
            # Another field has its length.
            return self.letters(place.size)
        return self.letters(place.size - 1 if self.fills_text else min(6, place.size - 1)) + b"\0"

    def padding(self, noise: bytes) -> bytes:
        """Stale memory, except where real senders have zeros."""
        previous = self.places[-1].path
        if previous.endswith((".ip", "knet.node", "knet.compress")):
            return bytes(len(noise))
        return b"\0" + noise[1:] if previous.endswith(".value") else noise

    def require(self, condition: bool, flaw: Flaw) -> None:
        pass

    def detect_order(self, offset: int, mark: int) -> Order:
        return self.order

    def remaining(self, name: str) -> int:
        size = self.lookup(f"size of {name}")
        return size if isinstance(size, int) else PAYLOAD

    def terminated(self, name: str) -> int:
        if isinstance(text := self.lookup(self.prefix + name), str):
            return len(text) + 1
        return 20 if self.fills_text else 7

    def has_entry(self, index: int) -> bool:
        return index < ENTRIES
