"""What happens in each case, from the plan to the end."""

import threading
import time
from collections.abc import Callable
from typing import assert_never

from lab.cluster.cluster import START_TIME
from lab.cluster.waiting import wait_until
from lab.driver.administrator import DIRECTORY
from lab.driver.command import Command, Line
from lab.harness import LaboratoryError
from lab.migration.administrator import IMPATIENT, Administrator, Reaction, Stuck, expect
from lab.migration.cases import Course
from lab.migration.configuration import SERVICES
from lab.migration.site import Site

HANDOVER = ("validate", "disable-service", "remove-service", "start-service", "monitor-service")
AUTOSTART_TIME = 10
"""For how many seconds a rebooted node may start services before the driver resumes."""


def follow(administrator: Administrator) -> None:
    """Takes a running old cluster through its case."""
    course = administrator.site.case.course
    if not administrator.await_services(START_TIME):
        raise LaboratoryError("the old cluster does not start its services")
    administrator.plan()
    expect(administrator.drive("apply"), outcome="held", reason="first-node")
    administrator.checkpoint(upgraded=False, crossings=0)
    match course:
        case Course.UPGRADE | Course.ROLLBACK:
            result = administrator.drive("apply")
        case Course.FAILED_START | Course.FAILED_STOP:
            result = _fail_action(administrator, is_start=course is Course.FAILED_START)
        case Course.SILENT_NODE:
            result = _silence_node(administrator)
        case Course.KILLED_DRIVER:
            result = _kill_everywhere(administrator)
        case Course.DEAD_NODE:
            _lose_node(administrator)
            return
        case _:
            assert_never(course)
    expect(result, outcome="held", reason="point-of-no-return")
    administrator.checkpoint(upgraded=True, crossings=1)
    if course is Course.ROLLBACK:
        expect(administrator.drive("rollback"), outcome="rolled-back")
        administrator.checkpoint(upgraded=False, crossings=2)
    else:
        expect(administrator.drive("apply", "--past-point-of-no-return"), outcome="upgraded")
        expect(administrator.drive("finish"), outcome="finished")
        administrator.checkpoint(upgraded=True, crossings=1)
    administrator.take_inventory()


def _stop_at(step: str) -> Reaction:
    def react(command: Command, line: Line) -> None:
        if line.get("step") == step:
            command.kill()

    return react


def _fail_handover(administrator: Administrator, fault: Callable[[], object]) -> None:
    """The fault strikes after the first service has been validated. Only the handover has the short timeout."""
    expect(administrator.drive("apply", react=_stop_at("validate")), outcome="killed")
    pending = [fault]

    def react(_: Command, line: Line) -> None:
        if line.get("step") == "disable-service" and pending:
            pending.pop()()

    result = administrator.drive("apply", timeout=IMPATIENT, react=react)
    if pending:
        raise Stuck(f"the driver has not begun the handover: {result}")
    expect(result, outcome="failed")


def _fail_action(administrator: Administrator, is_start: bool) -> Line:
    site = administrator.site
    flags = " ".join(f"/tmp/{service.name}-cannot-{'start' if is_start else 'stop'}" for service in SERVICES)

    def on_side(script: str) -> None:
        for node in site.side(upgraded=is_start):
            site.shell(node, script)

    _fail_handover(administrator, lambda: on_side(f"touch {flags}"))
    if is_start:
        administrator.checkpoint(upgraded=False, crossings=0)
    else:
        # A second attempt makes rgmanager call the service disabled.
        expect(administrator.drive("apply", timeout=IMPATIENT), outcome="failed")
    on_side(f"rm {flags}")
    if not is_start:
        for name, _, _ in SERVICES:
            on_side(f"clusvcadm -d {name}; clusvcadm -e {name}")
    return administrator.drive("apply")


def _silence_node(administrator: Administrator) -> Line:
    repairs: list[Callable[[], None]] = []

    def silence() -> None:
        repairs.append(administrator.site.side(upgraded=False)[-1].drop({"input": "tcp dport 22"}))

    _fail_handover(administrator, silence)
    administrator.checkpoint(upgraded=False, crossings=0)
    repairs.pop()()
    return administrator.drive("apply")


def _lose_node(administrator: Administrator) -> None:
    site = administrator.site

    def crash() -> None:
        [node] = site.side(upgraded=False)
        site.journal.record("crash", node=node.number)
        with site.power:
            node.is_broken = True
            node.power_off()

    _fail_handover(administrator, crash)
    [node] = site.side(upgraded=False)
    site.journal.record("confirmed", node=node.number)
    administrator.drive("apply", f"--confirm-fenced={node.host.name}")
    administrator.checkpoint(upgraded=True, crossings=1)


class _Killer:
    """Kills the driver in each handover step: for one service at its start, for the other after its first command."""

    def __init__(self, site: Site) -> None:
        self.steps: set[tuple[int, str]] = set()
        self._log = site.workstation.host.path(f"{DIRECTORY}/commands.ndjson")
        self._handovers = 0
        self._doomed: Command | None = None

    def react(self, command: Command, line: Line) -> None:
        if line.get("event") != "step" or line["step"] not in HANDOVER:
            return
        if (line["step"], line["state"]) == (HANDOVER[-1], "done"):
            self._handovers += 1
        if command is self._doomed:
            command.kill()
        elif line["state"] == "started" and (self._handovers, line["step"]) not in self.steps:
            self.steps.add((self._handovers, line["step"]))
            self._doomed = command
            if self._handovers:
                threading.Thread(target=self._kill_later, args=(command, self._log.stat().st_size), daemon=True).start()
            else:
                command.kill()

    def _kill_later(self, command: Command, size: int) -> None:
        wait_until(lambda: command.was_killed or self._log.stat().st_size > size, START_TIME, period=0.005)
        command.kill()


def _kill_everywhere(administrator: Administrator) -> Line:
    site = administrator.site
    killer = _Killer(site)
    while (result := administrator.drive("apply", react=killer.react)).get("outcome") == "killed":
        site.reboot(site.side(upgraded=False)[0])
        time.sleep(AUTOSTART_TIME)
    if len(killer.steps) < len(HANDOVER) * len(SERVICES):
        raise Stuck(f"after the kills in {sorted(killer.steps)}, the driver ended with {result}")
    return result
