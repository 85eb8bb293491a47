"""A handover and its rollback, in which both nodes try to mount GFS2 after each step that changes the storage."""

import json
from collections.abc import Callable, Sequence
from typing import Any

from lab.machines.cman import mounts
from lab.machines.cman.course import AWAITS_SYSTEM, Choices, Course
from lab.machines.cman.features import GFS2, GFS2_ON_DRBD, PLAIN_GFS2, Feature
from lab.machines.cman.judge import Expectation, Moment
from lab.machines.cman.site import Site
from lab.machines.errors import StepError
from lab.machines.evidence import CLUSTER, Kind
from lab.machines.program import Program

_STOPS = {
    "apply": (
        *("release-storage", "promote-replicas", "change-lock-tables"),
        *("share-volumes", "clear-volumes", "start-service"),
    ),
    "rollback": ("stop-service", "unshare-volumes", "demote-replicas", "restore-lock-tables", "restore-storage"),
}
_PLAN = "first"
_PLAIN_DIRECTORY = PLAIN_GFS2.services[0].directory
_REFUSAL_TIMEOUT = 20
"""For how many seconds a gate waits while the mount is held."""


def expectation(features: Sequence[Feature]) -> Expectation:
    """What this course must have tested with these features."""
    steps = {step for steps in _STOPS.values() for step in steps}
    if GFS2_ON_DRBD not in features:
        steps -= {"promote-replicas", "demote-replicas"}
        if GFS2 not in features:
            steps -= {"share-volumes", "clear-volumes", "unshare-volumes"}
    names = {name for feature in features for name in feature.gfs2}
    return Expectation(names, steps, activates_at_boot=GFS2 in features, holds_mount=PLAIN_GFS2 in features)


class StorageCourse(Course):
    """Ends when rgmanager serves again, and the driver asks for node2's old system."""

    def __init__(self, site: Site, program: Callable[[], Program], choices: Choices) -> None:
        super().__init__(site, program, choices)
        self._old, self._new = site.nodes

    async def roll_back(self) -> None:
        site = self._site
        await self._check_old_cluster()
        await self._hand_over(_PLAN)
        if self._choices.resets_old_node:
            await site.reset(self._old)
            await mounts.try_all(site, "late-reset")
        if PLAIN_GFS2 in site.features:
            await self._roll_back_while_held()
        while (reply := await self._call_to_end("rollback", _PLAN))[0] != AWAITS_SYSTEM:
            await self._fail(f"`upgrade rollback` exited with {reply[0]}: {json.dumps(reply[1])}")
        if self._new in (await site.owners([service.name for service in site.services])).values():
            raise StepError("a service stayed on the new side")
        # Pacemaker has stopped.
        await site.on_all(lambda node: mounts.try_on(site, node, Moment.END))

    async def _roll_back_while_held(self) -> None:
        site = self._site
        async with mounts.held(self._new, _PLAIN_DIRECTORY):
            # The gates before the first stop keep their time, because DRBD may have to reconnect.
            status, line = await self._call("rollback", _PLAN)
            if status is None:
                await self._after_kill(line["step"])
                status, _ = await self._call_to_end("rollback", _PLAN, f"--timeout={_REFUSAL_TIMEOUT}")
            site.recorder.event(CLUSTER, Kind.HELD_ROLLBACK, str(status))
            await site.on_all(lambda node: mounts.record_kernel(site, node, Moment.HELD))
            await site.on_all(lambda node: mounts.try_on(site, node, Moment.HELD))

    async def _at_hold(self, moment: Moment) -> None:
        await mounts.record_kernel(self._site, self._old, moment)
        await mounts.try_all(self._site, moment)

    def _stops_at(self, verb: str, line: dict[str, Any]) -> bool:
        if line.get("state") != "done" or line["step"] not in _STOPS.get(verb, ()):
            return False
        # A resumed run repeats some steps.
        is_first = (verb, line["step"]) not in self._killed
        self._killed.add((verb, line["step"]))
        return is_first

    async def _after_kill(self, step: str) -> None:
        site = self._site
        await mounts.try_all(site, step)
        if step == "release-storage":
            await site.reset(self._old)
            await mounts.record_kernel(site, self._old, Moment.RESET)
