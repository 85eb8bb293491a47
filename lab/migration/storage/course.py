"""Takes the cluster from the plan to the end. The administrator repairs a mistake only after the driver has run."""

from lab.cluster.cluster import START_TIME
from lab.driver.administrator import DIRECTORY
from lab.driver.installation import HOOKS
from lab.harness import LaboratoryError
from lab.migration.administrator import Administrator, Stuck, expect
from lab.migration.cases import Course
from lab.migration.storage.site import StorageSite

GATE_TIMEOUT = 90
"""--timeout in a case with a mistake. It ends a closed gate sooner, but is longer than any outage that would pass."""
RETURN_TIME = 30
"""For how many seconds the clients are watched after a failure, before and after the repair."""


class Upgrade:
    """One run."""

    def __init__(self, administrator: Administrator, site: StorageSite) -> None:
        self._administrator = administrator
        self._site = site
        case = site.case
        self._options = [f"--timeout={GATE_TIMEOUT}"] if case.first_mistake or case.last_mistake else []

    def follow(self) -> None:
        """The rows are counted however it ends."""
        site = self._site
        if not self._administrator.await_services(START_TIME):
            raise LaboratoryError("the old cluster does not start its services")
        try:
            self._hand_over()
            if site.case.course is Course.ROLLBACK:
                self._drive("rollback", outcome="rolled-back")
                self._administrator.checkpoint(upgraded=False, crossings=2)
                self._administrator.take_inventory()
            elif site.case.last_mistake or not site.case.first_mistake:
                self._finish()
        finally:
            site.record_rows()

    def _hand_over(self) -> None:
        options = ["--ssh=root@node1", f"--output={DIRECTORY}", f"--hooks={HOOKS}", "--old-programs-may-open-data=yes"]
        self._call("plan", *options, method="cutover")
        self._drive("apply", outcome="held", reason="first-node")
        self._drive("apply", outcome="held", reason="point-of-no-return")
        self._repair()
        self._administrator.checkpoint(upgraded=True, crossings=1)

    def _finish(self) -> None:
        site = self._site
        [owner] = site.side(upgraded=True)
        self._drive("apply", "--past-point-of-no-return", outcome="upgraded")
        self._repair()
        self._drive("finish", outcome="finished")
        self._administrator.checkpoint(upgraded=True, crossings=1)
        if site.case.course is Course.FAILOVER:
            site.crash(owner)
            self._administrator.await_services(START_TIME)
            self._administrator.checkpoint(upgraded=True, crossings=1)
        else:
            self._administrator.take_inventory()

    def _drive(self, verb: str, *options: str, **expected: str) -> None:
        self._call(verb, DIRECTORY, *self._options, *options, **expected)

    def _call(self, *words: str, **expected: str) -> None:
        """After a failure, it repairs the mistake and repeats the command."""
        result = self._administrator.call(*words)
        if self._administrator.code and self._repair():
            if words[0] == "plan":
                self._site.workstation.host.run("rm", "-rf", f"/var/log/{DIRECTORY}")
            result = self._administrator.call(*words)
        expect(result, **expected)

    def _repair(self) -> bool:
        self._administrator.await_services(RETURN_TIME)
        if (has_repaired := self._site.repair()) and not self._administrator.await_services(RETURN_TIME):
            raise Stuck("a service is still down after the repair")
        return has_repaired
