"""Hazards to data that must stop a handover and its rollback while the services still run."""

import contextlib
import json
from collections.abc import AsyncIterator, Callable

from lab.machines.cman.course import Choices, Course
from lab.machines.cman.features import PLAIN_DISK, QUORUM_DISK
from lab.machines.cman.judge import Moment
from lab.machines.cman.site import Site
from lab.machines.errors import StepError
from lab.machines.evidence import CLUSTER, Kind
from lab.machines.program import Program

FEATURES = ["plain-gfs2", "drbd"]
_PLAN = "first"
_TIMEOUT = 25
"""For how many seconds a closed gate waits."""
_STOPS = {"step disable-service", "step stop-service", "step stop"}
_IN_SYNC = "drbdadm dstate r0 | grep -x UpToDate/UpToDate"


class RefusalCourse(Course):
    """Tries each hazard at both holds, repairs it, and at last rolls back."""

    def __init__(self, site: Site, program: Callable[[], Program], choices: Choices) -> None:
        super().__init__(site, program, choices)
        self._old, self._new = site.nodes
        self._veto = site.directory / "veto"
        hook = site.directory / "hooks/healthy"
        hook.parent.mkdir()
        hook.write_text(f"#!/bin/sh\n[ ! -e '{self._veto}' ] || {{ echo the replica lags; exit 1; }}\n")
        hook.chmod(0o755)
        self._plan_options.append(f"--hooks={hook.parent}")

    async def _at_hold(self, moment: Moment) -> None:
        is_handed_over = moment is Moment.SECOND_HOLD
        onward = "rollback" if is_handed_over else "apply"
        # The start of a disk has all that identifies it.
        copy = f"dd of={QUORUM_DISK} bs=1M count=1 oflag=direct if="
        async with self._during(copy + PLAIN_DISK, repair=copy + "/dev/zero"):
            await self._expect_refusal(onward, "one-disk", QUORUM_DISK)
        async with self._during("drbdadm detach r0", repair="drbdadm attach r0"):
            await self._expect_refusal("rollback", "replication", "DRBD")
        await self._old.retry(_IN_SYNC)
        self._veto.touch()
        if not is_handed_over:
            await self._expect_refusal("apply", "healthy", "the replica lags")
        await self._expect_refusal("rollback", "healthy-in-rollback", "the replica lags")
        self._veto.unlink()
        if is_handed_over:
            async with self._during("/etc/init.d/rgmanager stop", repair="/etc/init.d/rgmanager start"):
                await self._expect_refusal("rollback", "rgmanager-runs", "rgmanager")

    @contextlib.asynccontextmanager
    async def _during(self, hazard: str, repair: str) -> AsyncIterator[None]:
        await self._old.run(hazard)
        yield
        await self._old.run(repair)

    async def _expect_refusal(self, verb: str, check: str, words: str) -> None:
        site = self._site
        names = [service.name for service in site.services]
        owners, events = await site.owners(names), site.recorder.evidence.events
        start = len(events)
        status, result = await self._call(verb, _PLAN, f"--timeout={_TIMEOUT}")
        reasons = [each["text"] for each in result.get("seen", []) if each.get("check") == check]
        if status != 1 or not any(words in reason for reason in reasons):
            raise StepError(f"`upgrade {verb}` was not refused by {check}: {json.dumps(result)}")
        if any(event.detail in _STOPS for event in events[start:]) or await site.owners(names) != owners:
            raise StepError(f"`upgrade {verb}` stopped something before {check} refused it")
        await self._new.run("systemctl is-active pacemaker")
        site.recorder.event(CLUSTER, Kind.NOTE, f"{verb} was refused: {reasons[0]}")
