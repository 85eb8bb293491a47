"""node1 dies with the services at the first hold. The administrator then runs what the driver advises."""

import re
import shlex
from enum import StrEnum

from lab.machines.cman.course import Course
from lab.machines.errors import StepError
from lab.machines.evidence import CLUSTER, Kind
from lab.machines.machine import Machine

_PLAN = "first"
_IMPATIENT = 20
"""The driver's --timeout in seconds, while it waits for the dead node."""


class Death(StrEnum):
    """Which old node dies."""

    LAST = "last"
    ONE_OF_TWO = "one-of-two"
    """The other one loses its quorum, so its fenced waits."""

    @property
    def nodes(self) -> int:
        return 2 if self is Death.LAST else 3


class DeathCourse(Course):
    """Ends when the clients are served again."""

    async def lose_old_node(self, death: Death) -> Machine:
        """Returns a node that runs a service."""
        site = self._site
        victim = site.nodes[0]
        names = [service.name for service in site.services]
        await self._plan(_PLAN)
        await self._drive("apply", _PLAN, outcome="held")
        if victim not in (await site.owners(names)).values():
            raise StepError(f"{victim.name} runs no service")
        site.recorder.event(victim.name, Kind.FAULT, "power cut")
        await victim.power_off()
        _, result = await self._call_to_end("apply", _PLAN, f"--timeout={_IMPATIENT}")
        advised = re.findall("`ringbridge upgrade ([^`]*)`", result.get("remedy", ""))
        outlet = site.share / f"{victim.name}.outlet"
        if death is Death.ONE_OF_TWO:
            outlet.write_text("off")
            advised = [line for line in advised if "--confirm-fenced" in line]
        if not advised:
            raise StepError(f"no command is advised: {result}")
        site.recorder.event(CLUSTER, Kind.NOTE, f"advised: {advised[0]}")
        status, result = await self._call_to_end(*shlex.split(advised[0]))
        site.recorder.event(CLUSTER, Kind.NOTE, f"exit {status}: {result.get('summary')}")
        if result.get("outcome") not in ("held", "waiting"):
            raise StepError(f"`{advised[0]}` exited with {status}: {result}")
        owners = await site.owners(names)
        if outlet.read_text() != "off":
            raise StepError(f"{victim.name} was switched on")
        return owners[names[0]]
