"""Injects a plan's fault, and waits for the cluster to deal with it. Whether it did so safely is for the judge to say."""

import asyncio
import contextlib
import math

from lab.machines.errors import StepError
from lab.machines.evidence import Kind
from lab.machines.guests import Guests
from lab.machines.judge import fencing_completions, fencing_requests
from lab.machines.machine import STEP_TIMEOUT, Machine
from lab.machines.plan import FOLLOW_UPS, TOKEN, Cue, Fault, Moment

# Appears in the log when the follow-up begins. The guard can reset the node before that.
TYPED = "lab: the operator types"

# No relay can start from spoiled files, whether systemd or the guard starts it. Older packages save no settings.
_FOR_RELAY_FILES = (
    "for file in /run/ringbridge/relay-settings.json /etc/corosync/corosync-old.conf; do [ -e $file ] || continue"
)
_SAVE_FILES = f"{_FOR_RELAY_FILES}; cp $file /run/lab-${{file##*/}}; done"
_SPOIL_FILES = f"{_FOR_RELAY_FILES}; echo '}}' > $file; done"
_RESTORE_FILES = f"{_FOR_RELAY_FILES}; cat /run/lab-${{file##*/}} > $file; done"

# While this file exists, a relay that systemd restarts does not get past ExecStartPre.
_HOLD = "/run/lab-hold-relay"
_HOLD_RELAY = (
    f"touch {_HOLD}; mkdir -p /run/systemd/system/ringbridge-relay.service.d;"
    f"printf '%s\\n' '[Service]' 'ExecStartPre=/bin/sh -c \"while [ -e {_HOLD} ]; do sleep 0.2; done\"'"
    " > /run/systemd/system/ringbridge-relay.service.d/hold.conf; systemctl daemon-reload"
)


async def inject(cluster: Guests, victim: Machine) -> None:
    plan, recorder = cluster.plan, cluster.recorder
    corosync = await _main_pid(victim, "corosync")
    corosync_ends = f"tail --pid={corosync} --sleep-interval=0.05 --follow /dev/null"
    strike, release = await _prepare(plan.fault, victim, corosync)

    async def at(moment: Moment, script: str, note: str, *events: Kind) -> None:
        """Runs a script on the victim, unless the node is reset first. The events are recorded if the host gives the cue."""
        if moment is Cue.GUARD:
            # The guest waits for this cue itself, to lose no time.
            script = f"{corosync_ends}; {script}"
        else:
            if moment is Cue.FENCING:
                await cluster.wait(lambda: fencing_requests(recorder.evidence.log, victim.name), math.inf)
            else:
                await asyncio.sleep(math.inf if isinstance(moment, Cue) else moment)
            for kind in events:
                recorder.event(victim.name, kind, "by the operator")
        with contextlib.suppress(StepError):
            reply = await victim.attempt(script, timeout=None)
            recorder.event(victim.name, Kind.NOTE, f"{note} (exit status {reply.status})")

    recorder.event(victim.name, Kind.HARMLESS_FAULT if plan.is_harmless else Kind.FAULT, str(plan.fault))
    await victim.run(strike)
    crash = asyncio.create_task(at(Cue.GUARD, ":", "corosync has ended"))
    tasks = [crash, asyncio.create_task(at(plan.relay_returns, release, "the relay was released"))]
    if command := FOLLOW_UPS[plan.follow_up]:
        excuses = {"start": [], "reboot": [Kind.RELEASED, Kind.SHUTDOWN]}.get(plan.follow_up, [Kind.RELEASED])
        script = f"echo '{TYPED} {command}' > /dev/kmsg; {command}"
        tasks.append(asyncio.create_task(at(plan.follow_up_at, script, f"the operator ran `{command}`", *excuses)))

    try:
        if await _is_being_fenced(cluster, victim, crash):
            await _see_fencing_through(cluster, victim)
        elif plan.relay_returns is Cue.NEVER and not plan.is_harmless:
            raise StepError(f"no node began to fence {victim.name}, although its fault lasts")
        elif command and (crash.done() or not isinstance(plan.follow_up_at, Cue)):
            await _see_follow_up_through(cluster, victim, tasks[-1])
    finally:
        for task in tasks:
            task.cancel()


async def _prepare(fault: Fault | None, victim: Machine, corosync: int) -> tuple[str, str]:
    """Returns the script that injects the fault, and the one that lets the relay return."""
    if fault is Fault.COROSYNC_KILLED:
        return f"kill -KILL {corosync}", ":"
    relay = await _main_pid(victim, "ringbridge-relay")
    if fault is Fault.RESTART_STALLS:
        await victim.run(_HOLD_RELAY)
        return f"kill -KILL {relay}", f"rm {_HOLD}"
    await victim.run(_SAVE_FILES)
    # The relay is stopped first, because it follows edits of its files.
    hang = f"kill -STOP {relay}; {_SPOIL_FILES}"
    # systemd does not restart a relay that has refused its files.
    release = f"{_RESTORE_FILES}; kill -CONT {relay} || true; systemctl start --no-block ringbridge-relay"
    return hang if fault is Fault.RELAY_HANGS else f"{hang}; kill -KILL {relay}", release


async def _is_being_fenced(cluster: Guests, victim: Machine, crash: asyncio.Task[None]) -> bool:
    """Waits for as long as the other nodes can take to miss the victim: after the fault, and again after the end of its corosync."""

    def is_requested() -> bool:
        return bool(fencing_requests(cluster.recorder.evidence.log, victim.name))

    limit = cluster.plan.stall_limit
    return await cluster.wait(lambda: crash.done() or is_requested(), limit) and await cluster.wait(
        is_requested, limit + TOKEN
    )


async def _see_fencing_through(cluster: Guests, victim: Machine) -> None:
    plan = cluster.plan
    if not await cluster.wait(
        lambda: fencing_completions(cluster.recorder.evidence.log, victim.name), plan.fencing_limit
    ):
        raise StepError(f"{victim.name} was not fenced within {plan.fencing_limit} s")
    cluster.recorder.event(victim.name, Kind.NOTE, "counts as fenced")
    if victim.is_running:
        # Meanwhile the victim shows whether it writes.
        await cluster.on_all(
            lambda node: cluster.wait_for_records(node, 2 * plan.stall_limit, count=8), cluster.nodes[:-1]
        )
        await victim.power_off()


async def _see_follow_up_through(cluster: Guests, victim: Machine, typed: asyncio.Task[None]) -> None:
    """The victim is still a member, or has left cleanly, so the operator's command must have its usual effect."""
    follow_up = cluster.plan.follow_up
    if not await cluster.wait(typed.done, STEP_TIMEOUT):
        raise StepError(f"{victim.name}: `{FOLLOW_UPS[follow_up]}` did not finish in {STEP_TIMEOUT:g} s")
    if follow_up == "reboot":
        await victim.wait_until_down()
    elif follow_up == "stop":
        await victim.run("! mountpoint /srv/shared")
        await victim.power_off()
    else:
        await cluster.wait_for_records(victim, STEP_TIMEOUT)


async def _main_pid(node: Machine, unit: str) -> int:
    pid = int(await node.run(f"systemctl show --property MainPID --value {unit}"))
    if pid == 0:
        raise StepError(f"{unit} is not running on {node.name}")
    return pid
