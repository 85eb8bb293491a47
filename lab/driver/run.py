"""Takes one plan to a result, and leaves the evidence in a directory."""

import contextlib
import shutil
import threading
import time
import traceback
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from lab.campaign.cluster import Stack, wait_until
from lab.campaign.installation import Installation
from lab.campaign.journal import Journal
from lab.campaign.observation import observe
from lab.campaign.trial import Outcome, Result
from lab.driver import figures, inventory
from lab.driver.administrator import Administrator
from lab.driver.plan import Ending, Plan
from lab.driver.runbook import Runbook
from lab.driver.site import Site
from lab.harness import Laboratory, LaboratoryError
from lab.judge import judge

ATTEMPTS = 3
"""How often a plan runs at most while its runs are spoiled. A failed run is never repeated."""
LAST_PACKETS = 2
"""For how many seconds the captures go on after a reload."""


@contextlib.contextmanager
def cluster(plan: Plan, installation: Installation, directory: Path) -> Iterator[tuple[Site, Administrator]]:
    """The old cluster, running. If the laboratory fails, its journal says so."""
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir(parents=True)
    (directory / "script").write_text(str(plan).replace("; ", "\n") + "\n")
    with Journal(directory) as journal:
        threading.excepthook = lambda failure: journal.record("spoiled", text=f"a thread failed: {failure.exc_value!r}")
        wishes = {
            "changes_system": plan.changes_system,
            "new_key": plan.encrypt or plan.new_key,
            "new_addresses": plan.new_addresses,
        }
        journal.record(
            "begin", shape=plan.layout.words(), method=plan.method, two_hops=plan.ending is Ending.TWO_HOPS, **wishes
        )
        with Laboratory(directory, plan.networks) as laboratory:
            site = Site(plan, installation, laboratory, journal)
            administrator = Administrator(site, directory)
            with site.running(directory, plan.networks if plan.method == "reload" else 0):
                try:
                    site.create(administrator.hooks.answer)
                    yield site, administrator
                finally:
                    journal.record("end")
                    site.close()


def _perform(site: Site, administrator: Administrator | Runbook) -> str:
    inventory.record(site, "before")
    outcome = "planned" if administrator.make_plan() else "refused"
    # sshd may still be ending the sessions.
    _await_rest(site)
    inventory.record(site, "planned")
    if outcome == "planned" and site.plan.ending not in (Ending.PLAN, Ending.TWO_HOPS):
        outcome = administrator.upgrade()
        _await_rest(site)
        inventory.record(site, "after")
    if site.plan.method == "reload":
        time.sleep(LAST_PACKETS)
    if managed := [site.servers[node.number] for node in site.healthy if node.runs("pacemaker")]:
        wait_until(lambda: site.is_managed(managed), 60, period=1)
    observe(site)
    return outcome


def _await_rest(site: Site) -> None:
    wait_until(
        lambda: (
            not any("step" in process.arguments for node in site.servers.values() for process in node.host.processes())
        ),
        20,
        0.25,
    )


@dataclass(frozen=True)
class Trial:
    """The settings that all plans of a call share."""

    installation: Installation
    keeps_everything: bool

    def conduct(self, plan: Plan, _: Stack, directory: Path) -> Result:
        """Keeps the evidence in `directory`, unless there is nothing in it to look at."""
        for _attempt in range(ATTEMPTS):
            if (result := self._attempt(plan, directory)).outcome is not Outcome.SPOILED:
                break
        if not (result.needs_a_look or self.keeps_everything):
            shutil.rmtree(directory)
        return result

    def _attempt(self, plan: Plan, directory: Path) -> Result:
        try:
            with cluster(plan, self.installation, directory) as (site, administrator):
                outcome = _perform(site, Runbook(site, directory) if plan.runbook else administrator)
            verdict = judge(directory)
        except LaboratoryError as error:
            return Result(Outcome.SPOILED, [str(error)])
        except Exception:  # One broken run must not end a campaign.
            return Result(Outcome.SPOILED, traceback.format_exc().splitlines())
        findings = list(map(str, verdict.findings))
        if verdict.spoiled and not verdict.is_damaged:
            return Result(Outcome.SPOILED, [verdict.spoiled, *findings])
        lines = [*findings, *figures.times(directory, administrator.lines)]
        return Result(
            Outcome.FAIL if findings else Outcome.PASS, lines, [f"{plan.method}: {outcome}", *figures.faults(directory)]
        )
