"""A fault: which sender breaks which requirement in which stored capture."""

from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from lab.conformance.recording import CAPTURES, Recording

Edit = Callable[[Recording, "Sender"], None]


@dataclass(frozen=True)
class Sender:
    """The node at fault."""

    node: int
    address: str
    alias: int | None = None
    """Another id that its packets bear because of the fault."""


@dataclass(frozen=True)
class Fault:
    """All of it was fixed without knowledge of the checks. Do not adapt it to them."""

    requirement: str
    capture: str
    sender: Sender
    edit: Edit
    same_rule: tuple[str, ...] = ()
    """Other requirements that state this rule, perhaps for more messages."""
    key: str | None = None

    @property
    def original(self) -> Path:
        """The stored capture."""
        return CAPTURES / f"{self.capture}.pcap.gz"

    @property
    def description(self) -> str:
        """What the sender does wrong."""
        return (self.edit.__doc__ or "").partition("\n")[0]

    def write(self, directory: Path) -> Path:
        """Makes the faulty recording."""
        recording = Recording(self.original)
        self.edit(recording, self.sender)
        path = directory / f"{self.requirement}.pcap"
        recording.write(path)
        return path


class Faults(list[Fault]):
    """Collects the faults of a module."""

    def breaks(
        self, requirement: str, capture: str, sender: Sender, same_rule: tuple[str, ...] = (), key: str | None = None
    ) -> Callable[[Edit], None]:
        """Decorates an edit. The capture and the key are relative to captures/."""
        return lambda edit: self.append(Fault(requirement, capture, sender, edit, same_rule, key))
