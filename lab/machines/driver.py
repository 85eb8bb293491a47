"""Upgrades the cluster with `ringbridge upgrade` alone. The switch's namespace is the workstation, and reaches the guests with ssh."""

import asyncio
import json
from typing import Any

from lab.machines.errors import StepError
from lab.machines.evidence import CLUSTER, Kind
from lab.machines.guests import RING_ID, Guests
from lab.machines.images import NEW_RELEASE, Image
from lab.machines.machine import Machine
from lab.machines.mishaps import mishap_of
from lab.machines.plan import Method
from lab.machines.program import Program
from lab.machines.workstation import Workstation

# Seconds that one command of the driver may take. Its own gates give up much earlier.
_COMMAND_TIMEOUT = 3600
# The --timeout of the command that has to fail for a broken node.
_REFUSAL_TIMEOUT = 30

# What an upgrade in place keeps of the old system. The drop-in belongs to corosync 2's installation.
_SAVE_STATE = (
    "cd /; tar --create --file /lab/$(uname -n).tar --exclude corosync2.conf --ignore-failed-read"
    " etc/corosync etc/default/sbd etc/systemd/system opt var/lib/corosync var/lib/pacemaker var/lib/ringbridge*"
)
_RESTORE_STATE = (
    "cd /; rm -rf etc/corosync etc/systemd/system/*/sbd.service; "
    "tar --extract --file /lab/$(uname -n).tar; rm /lab/$(uname -n).tar"
)

_UNIT_STATES = "systemctl show --property=Id,ActiveState,UnitFileState corosync pacemaker sbd dlm"
_LEFTOVERS = (
    "find /etc/systemd /etc/corosync /opt /var/lib -name '*ringbridge*' -prune -print -o -name 'corosync-old*' -print;"
    "pgrep --list-full '^ringbridge' || true; ip rule | grep -Ev 'from all lookup (local|main|default)' || true"
)


class _Interrupted(Exception):
    """The administrator kills a driver that waits for a broken node."""


class Driver:
    def __init__(self, cluster: Guests, workstation: Workstation, program: Program, new: Image) -> None:
        self._cluster = cluster
        self._workstation = workstation
        self._program = program
        self._new = new
        self._nodes = {node.name: node for node in cluster.nodes}
        self._upgraded: list[str] = []
        self._away: str | None = None
        self._visited: str | None = None
        self._mishap = mishap_of(cluster)
        self._broken: Machine | None = None

    async def upgrade(self) -> None:
        cluster = self._cluster
        await self._mishap.prepare()
        await cluster.on_all(self._workstation.admit)
        await cluster.on_all(lambda node: node.run("systemctl --no-reload enable corosync pacemaker"))
        unit_states = await cluster.nodes[0].run(_UNIT_STATES)

        # A system upgrade that fails ends the run at once, instead of after the driver's timeout.
        tasks = [asyncio.create_task(self._drive()), asyncio.create_task(self._upgrade_systems())]
        try:
            for task in (await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED))[0]:
                task.result()
        finally:
            for task in tasks:
                task.cancel()
        await cluster.on_all(lambda node: self._verify(node, unit_states))

    async def _drive(self) -> None:
        cluster, workstation = self._cluster, self._workstation
        options = [
            "--ssh",
            "root@node1",
            "--ssh-config",
            workstation.ssh_config,
            "--hooks",
            workstation.hooks,
            "--output",
            "plan",
            *self._program.options,
        ]
        result = await self._command("plan", *options, "--release", NEW_RELEASE, "--pacemaker", "3", "--seeds", "1")
        if result.get("method") != cluster.plan.method:
            raise StepError(f"`upgrade plan` chose the method {result.get('method')} instead of {cluster.plan.method}")
        cluster.recorder.event(CLUSTER, Kind.FORECAST, json.dumps(result.get("forecast", [])))

        is_relay = cluster.plan.method is Method.RELAY
        await self._expect(["apply", "plan"], "held", upgraded=1)
        await self._expect(["apply", "plan"], "held", upgraded=cluster.plan.nodes - 1)
        await self._expect(
            ["apply", "plan", "--past-point-of-no-return"],
            "upgraded" if is_relay else "finished",
            upgraded=cluster.plan.nodes,
        )
        if is_relay:
            ring = await cluster.nodes[0].run(RING_ID)
            await self._expect(["finish", "plan"], "finished", upgraded=cluster.plan.nodes)
            # Had the relays still been needed, corosync would lose the token in this time.
            await cluster.on_all(
                lambda writer: cluster.wait_for_records(writer, 2 * cluster.plan.stall_limit, count=cluster.plan.token),
                cluster.writers,
            )
            if await cluster.nodes[0].run(RING_ID) != ring:
                raise StepError("`upgrade finish` changed the membership")

    async def _expect(self, arguments: list[str], outcome: str, upgraded: int) -> None:
        try:
            result = await self._command(*arguments, is_patient=False)
        except _Interrupted:
            await self._repair(arguments)
            result = await self._command(*arguments)
        claims = {key: result.get(key, []) for key in ("interruptions", "notes")}
        self._cluster.recorder.event(CLUSTER, Kind.REPORT, json.dumps(claims))
        if self._broken:
            raise StepError(f"`upgrade {' '.join(arguments)}` succeeded although {self._broken.name} is broken")
        if (result.get("outcome"), len(self._upgraded)) != (outcome, upgraded):
            found = f"{json.dumps(result)} after upgrading {self._upgraded}"
            raise StepError(
                f"`upgrade {' '.join(arguments)}` should end as {outcome} after {upgraded} upgrades, "
                f"but printed {found}"
            )

    async def _repair(self, arguments: list[str]) -> None:
        """Sees the driver refuse to go on, and then repairs the broken node."""
        assert self._broken
        result = await self._command(*arguments, "--timeout", str(_REFUSAL_TIMEOUT), status=1)
        if result.get("outcome") != "failed" or not self._blames_broken_node(result):
            raise StepError(f"the driver should refuse {self._broken.name}, but printed {json.dumps(result)}")
        advice = " ".join([*(obstacle["text"] for obstacle in result["seen"]), result.get("remedy", "")])
        self._cluster.recorder.event(self._broken.name, Kind.NOTE, f"repairing after: {advice}")
        await self._mishap.repair(self._broken, advice)
        self._broken = None

    def _blames_broken_node(self, event: dict[str, Any]) -> bool:
        checks = {obstacle.get("check") for obstacle in event.get("seen", [])}
        return bool(self._broken and event.get("gate") == self._mishap.gate and checks & set(self._mishap.checks))

    async def _command(self, *arguments: str, status: int = 0, is_patient: bool = True) -> dict[str, Any]:
        """Runs a command of the driver that must exit with `status`, and returns the last object that it printed."""
        self._cluster.recorder.event(CLUSTER, Kind.NOTE, f"ringbridge upgrade {' '.join(arguments)}")
        objects: list[dict[str, Any]] = [{}]

        def receive(line: str) -> None:
            try:
                objects.append(json.loads(line))
            except ValueError:
                raise StepError(f"`upgrade {arguments[0]} --json` printed a line that is not JSON: {line}") from None
            self._follow(objects[-1])
            if not is_patient and self._blames_broken_node(objects[-1]):
                raise _Interrupted

        reply = await self._workstation.run(
            [str(self._program.path), "upgrade", *arguments, "--json"], receive, _COMMAND_TIMEOUT
        )
        if reply.status != status:
            raise StepError(
                f"`upgrade {arguments[0]}` exited with status {reply.status}: "
                f"{json.dumps(objects[-1])} {reply.output[-500:]}"
            )
        return objects[-1]

    def _follow(self, event: dict[str, Any]) -> None:
        """Excuses a node from writing while the driver works on it. The judge holds all other nodes to their duty."""
        recorder = self._cluster.recorder
        if event.get("event") == "waiting":
            recorder.event(event.get("node", CLUSTER), Kind.WAITING, event["text"])
        if event.get("event") != "step" or (node := event.get("node")) not in self._nodes:
            return
        if node != self._visited:
            self._visited = node
            recorder.event(node, Kind.VISIT)
        writes = self._nodes[node] in self._cluster.writers
        step = (event["step"], event["state"])
        if event["state"] == "started":
            recorder.event(node, Kind.NOTE, f"step {event['step']}")
        if step == ("standby", "started"):
            if self._away not in (None, node):
                raise StepError(f"the driver put {node} in standby before {self._away} was back")
            self._away = node
            if writes:
                recorder.event(node, Kind.RELEASED)
        elif step == ("end", "done") and node == self._away:
            self._away = None
            if writes:
                recorder.event(node, Kind.WRITING)

    async def _upgrade_systems(self) -> None:
        """Does the work of the hook upgrade-system, which returns while the old system still answers ssh."""
        async for name in self._workstation.hook_calls():
            if name in self._upgraded or name != self._away:
                raise StepError(
                    f"the driver called upgrade-system for {name}, which is already upgraded or was not put in standby"
                )
            self._upgraded.append(name)
            await self._upgrade_system(self._nodes[name])

    async def _upgrade_system(self, node: Machine) -> None:
        cluster = self._cluster
        await node.run("! pidof corosync pacemakerd sbd dlm_controld")
        if cluster.plan.reinstall:
            await node.shut_down()
            await cluster.install_system(node, self._new)
        else:
            await node.run(_SAVE_STATE)
            await node.shut_down()
            await node.boot(self._new)
            await node.run(_RESTORE_STATE)
            # This is the reboot after which units start, unless the driver has masked or disabled them.
            await node.shut_down()
            await node.boot(self._new, keeps_disk=True)
            await cluster.connect(node)
        if await self._mishap.strike(node, is_first=len(self._upgraded) == 1):
            self._broken = node
        await self._workstation.admit(node)

    async def _verify(self, node: Machine, unit_states: str) -> None:
        if leftovers := await node.run(_LEFTOVERS):
            raise StepError(f"the driver left on {node.name}: {leftovers}")
        if sorted((found := await node.run(_UNIT_STATES)).split()) != sorted(unit_states.split()):
            raise StepError(f"the units of {node.name} were {unit_states} before the upgrade, and are now {found}")
        await node.run("corosync-cfgtool -s | grep 'transport knet'; ! cibadmin --query --scope nodes | grep standby")
        await self._cluster.wait_for_membership(node)
