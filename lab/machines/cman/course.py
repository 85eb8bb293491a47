"""The administrator's part: a handover, its rollback, the whole upgrade, and then the loss of a node."""

import asyncio
import json
import random
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from lab.machines.cman.judge import Moment
from lab.machines.cman.site import Site
from lab.machines.errors import StepError
from lab.machines.evidence import CLUSTER, Kind
from lab.machines.machine import STEP_TIMEOUT, Machine
from lab.machines.program import Program

_COMMAND_TIMEOUT = 3600
_QUERY_TIMEOUT = 120
AWAITS_SYSTEM = 3
"""The driver's exit status."""
_ADVICE_TO_REBOOT = "must be rebooted"
_LONGEST_KILL_DELAY = 2.0
_RESETS = {"release-storage": ("node1",), "start-service": ("node1", "node2"), "restore-storage": ("node2",)}
"""The nodes that are reset after the driver has been killed in a step."""


@dataclass(frozen=True)
class Choices:
    """The command's options describe them."""

    kill_seed: int | None
    resets_old_node: bool
    probes_ports: bool
    pauses: bool


class _StopError(Exception):
    """Kills the driver before the laboratory reads another line."""


class Course:
    """Types `ringbridge upgrade`, and changes the systems when it asks for that."""

    def __init__(self, site: Site, program: Callable[[], Program], choices: Choices) -> None:
        self._site = site
        self._provide = program
        self._program = program()
        self._chance = None if choices.kill_seed is None else random.Random(choices.kill_seed)
        self._choices = choices
        self._killed: set[tuple[str, ...]] = set()
        self._plan_options: list[str] = []

    async def roll_back(self) -> None:
        """Goes as far as the point of no return, and back."""
        await self._check_old_cluster()
        await self._hand_over("first")
        if self._choices.resets_old_node:
            await self._site.reset(self._site.nodes[0])
        await self._drive("rollback", "first", outcome="rolled-back")
        await self._check_old_cluster()

    async def upgrade(self) -> None:
        site = self._site
        await self._hand_over("second")
        await self._drive("apply", "second", "--past-point-of-no-return", outcome="upgraded")
        await self._drive("finish", "second", outcome="finished")
        checks = ["test ! -e /opt/ringbridge-upgrade", *(feature.check_new for feature in site.features)]
        await site.on_all(lambda node: node.retry(";".join(checks)))

    async def fail_over(self) -> Machine:
        """Cuts the power of the node with the first service, and returns the survivor."""
        site = self._site
        victim = (await site.owners([service.name for service in site.services]))[site.services[0].name]
        site.recorder.event(victim.name, Kind.FAULT, "power cut")
        await victim.power_off()
        events = site.recorder.evidence.events
        await site.wait(lambda: any(event.kind is Kind.FENCED for event in events), STEP_TIMEOUT)
        await site.owners([service.name for service in site.services if service.only_node != victim.name])
        return next(node for node in site.nodes if node is not victim)

    async def _check_old_cluster(self) -> None:
        site = self._site
        await site.owners([service.name for service in site.services])
        checks = [f"chkconfig {name}" for name in site.init_scripts] + [each.check_old for each in site.features]
        checks.append("""clustat -x | grep 'local="1".* rgmanager="1"'""")
        await site.on_all(lambda node: node.retry(";".join(checks)))

    async def _plan(self, plan: str) -> None:
        site = self._site
        order = ",".join(reversed(site.names))
        options = ["--ssh=root@node1", f"--ssh-config={site.workstation.ssh_config}", f"--order={order}"]
        options += [*self._program.options, *self._plan_options]
        # A test start cannot see the file server that these services use.
        options += [f"--accept=test-start:{service.name}" for service in site.services if not service.storage]
        options.append("--old-programs-may-open-data=yes")
        if not self._choices.probes_ports:
            options.append("--accept=ports")
        await self._drive("plan", *options, f"--output={plan}", outcome=None)

    async def _hand_over(self, plan: str) -> None:
        site = self._site
        await self._plan(plan)
        for hold in (Moment.FIRST_HOLD, Moment.SECOND_HOLD):
            await self._drive("apply", plan, outcome="held")
            await self._at_hold(hold)
        names = [service.name for service in site.services if service.only_node != "node1"]
        owners = await site.owners(names)
        if stayed := [name for name in names if owners[name] not in site.upgraded]:
            raise StepError(f"{', '.join(stayed)} stayed on the old side")

    async def _drive(self, verb: str, *arguments: str, outcome: str | None) -> None:
        """Repeats a command after each change of a system."""
        site = self._site
        further: list[str] = []
        has_rebooted = False
        while True:
            status, result = await self._call_to_end(verb, *arguments, *further)
            if status == AWAITS_SYSTEM and not further:
                await (site.upgrade_system if verb == "apply" else site.restore_system)(site.node(result["node"]))
                further = ["--system-done"]
            elif status == 0 and outcome in (None, result.get("outcome")):
                return
            elif _ADVICE_TO_REBOOT in json.dumps(result) and not has_rebooted:
                has_rebooted = True
                await site.reset(site.nodes[0])
            else:
                await self._fail(f"`upgrade {verb}` exited with {status}: {json.dumps(result)}")

    async def _call_to_end(self, verb: str, *arguments: str) -> tuple[int, dict[str, Any]]:
        """Repeats a command after each kill."""
        while True:
            status, result = await self._call(verb, *arguments)
            if status is not None:
                return status, result
            await self._after_kill(result["step"])

    async def _at_hold(self, moment: Moment) -> None:
        self._site.recorder.event(CLUSTER, Kind.NOTE, moment)

    def _stops_at(self, verb: str, line: dict[str, Any]) -> bool:
        """Whether this line of the driver gets it killed at once."""
        return False

    async def _after_kill(self, step: str) -> None:
        for name in _RESETS.get(step, ()):
            await self._site.reset(self._site.node(name))

    async def _fail(self, text: str) -> None:
        if not self._choices.pauses:
            raise StepError(text)
        site = self._site
        site.recorder.event(CLUSTER, Kind.STEP_FAILED, text)
        marker = site.directory / "paused"
        marker.write_text(" ".join([*site.switch, "ssh", "-F", site.workstation.ssh_config]))
        site.recorder.event(CLUSTER, Kind.NOTE, f"{marker} has the command to log in; remove it to go on")
        while marker.exists():
            await asyncio.sleep(1)
        self._program = await asyncio.to_thread(self._provide)

    async def _call(self, verb: str, *arguments: str) -> tuple[int | None, dict[str, Any]]:
        """The exit status and the last line, or else None and the line that got the driver killed."""
        recorder = self._site.recorder
        lines: list[dict[str, Any]] = []
        fatal: list[dict[str, Any]] = []

        def receive(text: str) -> None:
            lines.append(line := json.loads(text))
            if self._stops_at(verb, line):
                fatal.append(line)
                raise _StopError
            if line.get("event") == "waiting":
                recorder.event(line.get("node", CLUSTER), Kind.WAITING, line["text"])
            if line.get("event") == "notice":
                recorder.event(line.get("node", CLUSTER), Kind.NOTE, line["text"])
            if line.get("state") != "started":
                return
            recorder.event(line.get("node", CLUSTER), Kind.NOTE, f"step {line['step']}")
            step = (verb, line["step"], line.get("node", ""))
            if self._chance and step not in self._killed:
                self._killed.add(step)
                delay = 0 if fatal else self._chance.uniform(0, _LONGEST_KILL_DELAY)
                killer.reschedule(asyncio.get_running_loop().time() + delay)
                fatal.append(line)

        command = [str(self._program.path), "upgrade", verb, *arguments, f"--query-timeout={_QUERY_TIMEOUT}", "--json"]
        try:
            async with asyncio.timeout(None) as killer:
                reply = await self._site.workstation.run(command, receive, _COMMAND_TIMEOUT)
        except (TimeoutError, _StopError):
            recorder.event(CLUSTER, Kind.KILLED, fatal[-1]["step"])
            return None, next((line for line in fatal if line["step"] in _RESETS), fatal[-1])
        return reply.status, lines[-1] if lines else {"errors": reply.output}
