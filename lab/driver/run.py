"""Takes one plan to a result, and leaves the evidence in a directory."""

import contextlib
import shutil
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from lab.campaign.cluster import Stack
from lab.campaign.observation import observe
from lab.campaign.run import watching_threads
from lab.campaign.trial import Outcome, Result, repeat_while_spoiled
from lab.cluster.installation import Installation
from lab.cluster.journal import Journal
from lab.cluster.waiting import wait_until
from lab.driver import expected, figures, inventory, switchover
from lab.driver.administrator import Administrator
from lab.driver.plan import Ending, Plan
from lab.driver.runbook import Runbook
from lab.driver.site import Site
from lab.figures import report_figures
from lab.harness import Laboratory
from lab.judge import judge
from lab.judge.evidence import read

LAST_PACKETS = 2
"""For how many seconds the captures go on after a reload."""


@contextlib.contextmanager
def cluster(plan: Plan, installation: Installation, directory: Path) -> Iterator[tuple[Site, Administrator]]:
    """The old cluster, running. If the laboratory fails, its journal says so."""
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir(parents=True)
    (directory / "script").write_text(str(plan).replace("; ", "\n") + "\n")
    with Journal(directory) as journal, watching_threads(journal):
        wishes = {
            "changes_system": plan.changes_system,
            "new_key": plan.encrypt or plan.new_key,
            "new_addresses": plan.new_addresses,
            "order": plan.order,
            "failback": plan.failback,
            "before_online": plan.before_online,
        }
        journal.record(
            "begin", shape=plan.layout.words(), method=plan.method, two_hops=plan.ending is Ending.TWO_HOPS, **wishes
        )
        with Laboratory(directory, plan.networks) as laboratory:
            site = Site(plan, installation, laboratory, journal)
            if site.database:
                journal.record("database", resource=site.database.resource, followers=site.database.followers)
            administrator = Administrator(site, directory)
            with site.running(directory, plan.networks if plan.method == "reload" else 0):
                try:
                    site.create(administrator.hooks.answer)
                    yield site, administrator
                finally:
                    journal.record("end")
                    site.close()


def _perform(site: Site, administrator: Administrator | Runbook) -> str:
    if site.plan.manual_switchover:
        switchover.by_hand(site)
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
        wait_until(lambda: site.are_online(managed), 60, period=1)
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
        result = repeat_while_spoiled(lambda: self._attempt(plan, directory), directory)
        if not (result.needs_a_look or self.keeps_everything):
            shutil.rmtree(directory)
        return result

    def _attempt(self, plan: Plan, directory: Path) -> Result:
        with cluster(plan, self.installation, directory) as (site, administrator):
            outcome = _perform(site, Runbook(site, directory) if plan.runbook else administrator)
        result = judged(directory)
        if result.outcome is not Outcome.SPOILED:
            result.lines += figures.times(directory, administrator.lines) + figures.application(directory)
            result.known += [f"{plan.method}: {outcome}", *figures.faults(directory)]
        return result


def lost_key_race(directory: Path) -> bool:
    """Whether the ring broke although every node had loaded the same new key (docs/protocol/daemon-defects.md)."""
    keys = {path.read_bytes() for path in directory.glob("node*/etc/corosync/authkey")}
    logs = [path.read_text(errors="replace") for path in directory.glob("node*/var/log/corosync.log")]
    afterwards = [log.partition("crypto reconfigured")[2] for log in logs]
    is_broken = any("Unable to decrypt" in log and "A processor failed" in log for log in afterwards)
    return len(keys) == 1 and all(afterwards) and is_broken


def judged(directory: Path) -> Result:
    """What the judge and the list of expected failures make of a run."""
    verdict = judge(directory)
    report_figures(damage=verdict.is_damaged)
    if verdict.spoiled and not verdict.is_damaged:
        return Result(Outcome.SPOILED, [verdict.spoiled, *map(str, verdict.findings)])
    if verdict.findings and not verdict.is_damaged and lost_key_race(directory):
        return Result(Outcome.SPOILED, ["a corosync missed the change of key", *map(str, verdict.findings)])
    evidence = read(directory)
    names = {finding: expected.explain(finding, evidence) for finding in verdict.findings}
    lines = [f"{finding} ({name})" if name else str(finding) for finding, name in names.items()]
    if evidence.writes:
        # The client logs a pause only when it is over, and only if it took a second.
        unfinished = [event["time"] - evidence.writes[-1][0] for event in evidence.events("rows-asked")[-1:]]
        longest = max([0, *evidence.pauses, *unfinished])
        report_figures(writes=len(evidence.writes), longest_pause=longest)
        pause = f"{longest:.1f} s" if longest >= 1 else "below 1 s"
        lines.append(f"the client's longest pause was {pause}, in {len(evidence.writes)} writes")
    known = sorted({name for name in names.values() if name})
    outcome = Outcome.FAIL if None in names.values() else Outcome.EXPECTED if known else Outcome.PASS
    return Result(outcome, lines, known)
