"""Injects a plan's fault, and waits for the cluster to deal with it. Whether it did so safely is for the judge to say."""

import asyncio
import contextlib
import math

from lab.machines.cluster import Cluster
from lab.machines.errors import StepError
from lab.machines.evidence import Kind
from lab.machines.judge import fencing_completions, fencing_requests
from lab.machines.machine import Machine
from lab.machines.plan import FOLLOW_UPS, Cue, Fault

# Seconds between the end of corosync and the operator's command.
_REACTION_TIME = 2

# While this file exists, a relay that systemd restarts does not get past ExecStartPre.
_HOLD = "/run/lab-hold-relay"
_HOLD_RELAY = (
    f"touch {_HOLD}; mkdir -p /run/systemd/system/ringbridge-relay.service.d;"
    f"printf '%s\\n' '[Service]' 'ExecStartPre=/bin/sh -c \"while [ -e {_HOLD} ]; do sleep 0.2; done\"'"
    " > /run/systemd/system/ringbridge-relay.service.d/hold.conf; systemctl daemon-reload"
)


async def inject(cluster: Cluster, victim: Machine) -> None:
    plan, recorder = cluster.plan, cluster.recorder
    corosync = await _main_pid(victim, "corosync")
    if plan.fault is Fault.COROSYNC_KILLED:
        strike, release = f"kill -KILL {corosync}", ""
    elif plan.fault is Fault.RELAY_HANGS:
        relay = await _main_pid(victim, "ringbridge-relay")
        strike, release = f"kill -STOP {relay}", f"kill -CONT {relay}"
    else:
        await victim.run(_HOLD_RELAY)
        strike, release = f"kill -KILL {await _main_pid(victim, 'ringbridge-relay')}", f"rm {_HOLD}"
    corosync_ends = f"tail --pid={corosync} --sleep-interval=0.1 --follow /dev/null"

    log = recorder.evidence.log

    async def later(script: str, note: str) -> None:
        # The node may be reset first.
        with contextlib.suppress(StepError):
            reply = await victim.attempt(script, timeout=None)
            recorder.event(victim.name, Kind.NOTE, f"{note} (exit status {reply.status})")

    async def return_relay() -> None:
        if plan.relay_returns is Cue.FENCING:
            await cluster.wait(lambda: fencing_requests(log, victim.name), math.inf)
        elif not isinstance(plan.relay_returns, Cue):
            await asyncio.sleep(plan.relay_returns)
        # The guest waits for this cue itself, because systemd restarts corosync only a second later.
        await later(f"{corosync_ends}; {release}" if plan.relay_returns is Cue.GUARD else release, "the relay was released")

    recorder.event(victim.name, Kind.FAULT, str(plan.fault))
    await victim.run(strike)
    crash = asyncio.create_task(later(corosync_ends, "corosync has ended"))
    tasks = [crash]
    if plan.relay_returns is not Cue.NEVER:
        tasks.append(asyncio.create_task(return_relay()))
    if command := FOLLOW_UPS[plan.follow_up]:
        tasks.append(asyncio.create_task(later(f"{corosync_ends}; sleep {_REACTION_TIME}; {command}", f"the operator ran `{command}`")))

    try:
        # If neither happens in this time, the relay was back soon enough and the node is still a member.
        if await cluster.wait(lambda: crash.done() or fencing_requests(log, victim.name), plan.stall_limit):
            if not await cluster.wait(lambda: fencing_completions(log, victim.name), plan.fencing_limit):
                raise StepError(f"{victim.name} was not fenced within {plan.fencing_limit} s")
            recorder.event(victim.name, Kind.NOTE, "counts as fenced")
            # Meanwhile a victim that is still running shows whether it writes.
            await cluster.on_all(lambda node: cluster.wait_for_records(node, 2 * plan.stall_limit, count=8), cluster.nodes[:-1])
            await victim.power_off()
    finally:
        for task in tasks:
            task.cancel()


async def _main_pid(node: Machine, unit: str) -> int:
    pid = int(await node.run(f"systemctl show --property MainPID --value {unit}"))
    if pid == 0:
        raise StepError(f"{unit} is not running on {node.name}")
    return pid
