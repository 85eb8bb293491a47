"""What the runner knows about a case."""

import os
from dataclasses import dataclass
from enum import Enum

from lab.release_check.product import Part

WHOLE_MACHINE = float("inf")
PACKAGE_IF_ANY = '${PACKAGE:+--package "$PACKAGE"}'
"""For a laboratory that runs the test build unless it is given a package."""


class Need(Enum):
    """A variable that must name something which neither the repository nor Debian 12 has."""

    RINGBRIDGE_DAEMON = "corosync 2.4"
    RINGBRIDGE_PACEMAKER = "Pacemaker 1.1"
    RINGBRIDGE_RELEASE = "an earlier release's package"
    RINGBRIDGE_CMAN2005 = "the cman daemon of 2005"
    RINGBRIDGE_KERNEL = "Linux 2.6.9 with cman"
    RINGBRIDGE_RHEL6 = "RHEL 6's daemons"
    RINGBRIDGE_PYTHON = "Python 2.4 or 2.6"
    RINGBRIDGE_AGENTS = "rgmanager's agents"
    RINGBRIDGE_CIBS = "Pacemaker's test CIBs"
    RINGBRIDGE_COROSYNC = "corosync's git repository"


@dataclass(frozen=True)
class Case:
    name: str
    """LABORATORY/CASE"""
    command: str
    """For the shell, which has the executable $RINGBRIDGE, its $PACKAGE if any, its $COMMIT, a $SEED and an $OUTPUT."""
    parts: Part
    """Those that it exercises."""
    cores: float
    """What the runner sets aside for it."""
    minutes: float
    """Its timeout."""
    needs: tuple[Need, ...] = ()
    has_timers: bool = True
    """Otherwise no load can spoil it."""
    is_from_source: bool = False
    """It builds what it tests, and so does not run the package."""
    printed: str = ""
    """For a program that cannot import lab.figures: a pattern for its output, whose named groups are figures."""

    @property
    def laboratory(self) -> str:
        return self.name.partition("/")[0]

    @property
    def runs_laboratory(self) -> bool:
        return "python3 -m lab." in self.command

    @property
    def needs_package(self) -> bool:
        """The test build cannot stand in for it."""
        return self.laboratory == "package" or "$PACKAGE" in self.command.replace(PACKAGE_IF_ANY, "")

    @property
    def lacks(self) -> list[Need]:
        return [need for need in self.needs if not os.environ.get(need.name)]
