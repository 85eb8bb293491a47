"""Decides whether the reported violations name the fault."""

import json
from collections.abc import Set
from dataclasses import dataclass

from lab.conformance.fault import Fault, Sender


@dataclass(frozen=True)
class Violation:
    """What the program reports. It may know only the node's id, or only its address."""

    requirement: str
    node: int | None
    address: str | None

    def names(self, sender: Sender) -> bool:
        """Whether it identifies the sender, and says nothing about it that is wrong. The id 0 is no id."""
        is_right_node = not self.node or self.node in (sender.node, sender.alias)
        return bool(self.node or self.address) and is_right_node and self.address in (None, sender.address)

    def __str__(self) -> str:
        return f"{self.requirement} by node {self.node or '?'} at {self.address or '?'}"


def violations(output: str) -> set[Violation]:
    """Reads the statistic `requirements,json`. Nothing else depends on its format."""
    lines = [json.loads(line) for line in output.splitlines()]
    found = [line for line in lines if line["type"] == "violation"]
    return {Violation(line["requirement"], line.get("node"), line.get("address")) for line in found}


@dataclass(frozen=True)
class Verdict:
    """Of one faulty recording. What the unaltered capture is accused of too counts neither for nor against it."""

    fault: Fault
    reported: Set[Violation]
    control: Set[Violation]

    @property
    def new(self) -> Set[Violation]:
        """The violations that the fault has caused."""
        return self.reported - self.control

    @property
    def _of_sender(self) -> set[str]:
        def requirements(found: Set[Violation]) -> set[str]:
            return {each.requirement for each in found if each.names(self.fault.sender)}

        return requirements(self.reported) - requirements(self.control)

    @property
    def is_caught(self) -> bool:
        """Whether a violation names the right node and the right requirement."""
        return not self._of_sender.isdisjoint((self.fault.requirement, *self.fault.same_rule))

    @property
    def names_only_the_node(self) -> bool:
        """Whether the right node is accused, but only of something else."""
        return bool(self._of_sender) and not self.is_caught

    @property
    def blames_another_node(self) -> bool:
        """This can be so even if the fault is caught."""
        return any((each.node or each.address) and not each.names(self.fault.sender) for each in self.new)
