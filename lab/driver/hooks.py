"""What the workstation's hooks ask of the laboratory: a snapshot, and a boot of the other system."""

import itertools
import threading
import time
from collections.abc import Callable

from lab.driver.faults import Faults
from lab.driver.plan import Ending, Mishap
from lab.driver.requests import Answer
from lab.driver.server import Server
from lab.driver.site import Site

REBOOT_DELAY = 2
"""For how many seconds the old system still answers after a late upgrade-system has returned."""
OUTLIVING = 4
"""For how many seconds a hook goes on after the driver was killed in it."""


class Hooks:
    """The hooks of one run."""

    def __init__(self, site: Site, faults: Faults, kill_driver: Callable[[], None]) -> None:
        self.hanging: list[threading.Event] = []
        """Setting one lets its hook go on."""
        self.is_planning = False
        """`plan` runs the hook `healthy` too, but the faults are meant for the upgrade."""
        self._site = site
        self._faults = faults
        self._kill_driver = kill_driver
        self._calls = itertools.count()

    def answer(self, words: list[str]) -> Answer:
        """Runs the hook that `words` name, for the node that they name."""
        name, node, call = words[1], self._site.named(words[2]), next(self._calls)
        self._site.journal.record("hook", name=name, node=node.number, call=call)
        mishaps = [] if self.is_planning else [fault.mishap for fault in self._faults.due(name, "in")]
        for mishap in mishaps:
            if mishap is not Mishap.OLD_SYSTEM:
                self._faults.record(mishap, node)
        release = threading.Event()
        # The administrator must know of the hanging hook before a killed driver is started again.
        self.hanging += [release] * (Mishap.HOOK_HANGS in mishaps)
        if Mishap.KILL_IN_HOOK in mishaps:
            self._kill_driver()
            time.sleep(OUTLIVING)
        if Mishap.HOOK_HANGS in mishaps:
            release.wait()
        if Mishap.STALE_REPLICA in mishaps:
            self._faults.spoil_replica(node)
        if Mishap.SLOW_REPLICA in mishaps:
            self._faults.slow_replica(node)
        application = self._site.application
        is_unhealthy = name == "healthy" and application is not None and not application.is_healthy()
        if not (fails := Mishap.HOOK_FAILS in mishaps or is_unhealthy):
            self._act(name, node, keeps_old_system=Mishap.OLD_SYSTEM in mishaps)
        self._site.journal.record("hook-ended", name=name, node=node.number, call=call, failed=fails)
        return (1, f"{name} fails as planned\n") if fails else (0, "")

    def _act(self, name: str, node: Server, keeps_old_system: bool) -> None:
        if name == "snapshot":
            with self._site.power:
                node.take_snapshot()
        elif name == "before-online" and self._site.application:
            if command := self._site.application.manual_command(node):
                self.prepare_former_primary(node, command)
        elif name == "restore-system":
            self.restore(node)
        elif name == "upgrade-system" and keeps_old_system:
            self._faults.record(Mishap.OLD_SYSTEM, node)
            self._site.boot(node)
            self._faults.repairs.append(lambda: self._complete(node))
        elif name == "upgrade-system" and self._site.plan.late_reboot:
            threading.Timer(REBOOT_DELAY, self.upgrade, [node]).start()
        elif name == "upgrade-system":
            self.upgrade(node)

    def prepare_former_primary(self, node: Server, command: str) -> None:
        """Does what the application asks of its administrator, and runs `command` as root."""
        application = self._site.application
        expected = application.manual_command(node) if application else None
        if application and expected:
            application.secure_data(node)
        code = node.host.run("sh", "-c", command, timeout=60).code
        self._site.journal.record("manual-step", node=node.number, command=command, expected=expected, code=code)

    def _complete(self, node: Server) -> None:
        """Upgrades the node by hand, unless the administrator rolls it back instead."""
        if self._site.plan.ending is not Ending.FAILURE and not node.runs("corosync"):
            self.upgrade(node)

    def upgrade(self, node: Server) -> None:
        """Boots the new system."""
        with self._site.power:
            if self._site.plan.reinstall:
                node.erase()
            node.upgraded = True
            self._site.boot(node)

    def restore(self, node: Server) -> None:
        """Boots the snapshot."""
        with self._site.power:
            node.restore_snapshot()
            node.upgraded = False
            self._site.boot(node)
