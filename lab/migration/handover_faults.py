"""The faults that strike during a handover. Each function returns the last line of the `apply` that follows."""

import threading
import time
from collections.abc import Callable

from lab.cluster.cluster import START_TIME
from lab.cluster.waiting import wait_until
from lab.driver.administrator import DIRECTORY
from lab.driver.command import Command, Line
from lab.migration.administrator import IMPATIENT, Administrator, Stuck, expect, stop_at
from lab.migration.configuration import SERVICES
from lab.migration.site import Site

HANDOVER = ("validate", "disable-service", "remove-service", "start-service", "monitor-service")
AUTOSTART_TIME = 10
"""For how many seconds a rebooted node may start services before the driver resumes."""
HUNG = "/tmp/hung"
OVERRIDES = "/usr/local/sbin"
"""The first directory in root's PATH."""


def _fail_handover(administrator: Administrator, fault: Callable[[], object], is_between: bool = False) -> None:
    """The fault strikes after the first service has been validated, or else after its handover.

    The driver is stopped before that, so that only the handover has the short timeout.
    """
    expect(administrator.drive("apply", react=stop_at(HANDOVER[-1 if is_between else 0])), outcome="killed")
    moment = {"step": HANDOVER[-1], "state": "done"} if is_between else {"step": "disable-service"}
    pending = [fault]

    def react(_: Command, line: Line) -> None:
        if moment.items() <= line.items() and pending:
            pending.pop()()

    result = administrator.drive("apply", timeout=IMPATIENT, react=react)
    if pending:
        raise Stuck(f"the driver has not reached {moment}: {result}")
    expect(result, outcome="failed")


def fail_action(administrator: Administrator, is_start: bool) -> Line:
    """The services' init scripts cannot start on the new side, or else cannot stop on the old one."""
    site = administrator.site
    flags = " ".join(f"/tmp/{service.name}-cannot-{'start' if is_start else 'stop'}" for service in SERVICES)

    def on_side(script: str) -> None:
        for node in site.side(upgraded=is_start):
            site.shell(node, script)

    def break_scripts() -> None:
        site.journal.record("fault")
        on_side(f"touch {flags}")

    _fail_handover(administrator, break_scripts)
    if is_start:
        administrator.checkpoint(upgraded=False, crossings=0)
    else:
        # A second attempt makes rgmanager call the service disabled.
        expect(administrator.drive("apply", timeout=IMPATIENT), outcome="failed")
    on_side(f"rm {flags}")
    if not is_start:
        for name, _, _ in SERVICES:
            on_side(f"clusvcadm -d {name}; clusvcadm -e {name}")
    site.journal.record("repaired")
    if not is_start:
        # The failed stop has begun a return to rgmanager, which ends first.
        expect(administrator.drive("apply"), outcome="failed", summary="An earlier handover was being undone.")
        administrator.checkpoint(upgraded=False, crossings=0)
    return administrator.drive("apply")


def silence_node(administrator: Administrator) -> Line:
    """An old node keeps running, but stops answering ssh."""
    repairs: list[Callable[[], None]] = []

    def silence() -> None:
        administrator.site.journal.record("fault")
        repairs.append(administrator.site.side(upgraded=False)[-1].drop({"input": "tcp dport 22"}))

    _fail_handover(administrator, silence)
    administrator.checkpoint(upgraded=False, crossings=0)
    repairs.pop()()
    administrator.site.journal.record("repaired")
    return administrator.drive("apply")


def hang_node(administrator: Administrator) -> Line:
    """From the first `clusvcadm` on, that command and every `sleep` block on an old node. Its sshd still answers."""
    site = administrator.site
    node = site.side(upgraded=False)[-1]
    for tool, trigger in (("clusvcadm", f"touch {HUNG}"), ("sleep", "")):
        original = site.shell(node, f"command -v {tool}").text.strip()
        wait = f"while [ -e {HUNG} ]; do /bin/sleep 1; done"
        node.write(f"{OVERRIDES}/{tool}", f'#!/bin/sh\n{trigger}\n{wait}\nexec {original} "$@"\n')
        site.shell(node, f"chmod +x {OVERRIDES}/{tool}")
    site.journal.record("fault")
    result = administrator.drive("apply")
    expect(result, outcome="failed")
    # The node still answers queries, so a driver that has stopped waiting for the command finds it running.
    if "an earlier step is still running" not in str(result):
        raise Stuck(f"the driver has not noticed the hang: {result}")
    site.shell(node, f"rm {OVERRIDES}/clusvcadm {OVERRIDES}/sleep {HUNG}")
    site.journal.record("repaired")
    return administrator.drive("apply")


def lose_node(administrator: Administrator, is_between: bool) -> Line:
    """The last old node dies at the start of the first handover, or else between the two."""
    site = administrator.site
    _fail_handover(administrator, lambda: site.crash(site.side(upgraded=False)[0]), is_between)
    [node] = site.side(upgraded=False)
    site.journal.record("confirmed", node=node.number)
    return administrator.drive("apply", f"--confirm-fenced={node.host.name}")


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


def kill_everywhere(administrator: Administrator) -> Line:
    """The old node reboots after each kill of the driver."""
    site = administrator.site
    killer = _Killer(site)
    while (result := administrator.drive("apply", react=killer.react)).get("outcome") == "killed":
        site.reboot(site.side(upgraded=False)[0])
        time.sleep(AUTOSTART_TIME)
    if len(killer.steps) < len(HANDOVER) * len(SERVICES):
        raise Stuck(f"after the kills in {sorted(killer.steps)}, the driver ended with {result}")
    return result
