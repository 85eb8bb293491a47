"""Crashes corosync alone on the primary's node, around the standby of the only replica.

The database goes on taking writes until its node is fenced, while the DC still lists that node as online.
"""

import re
import shutil
import signal
import threading
import time
from collections.abc import Iterator
from dataclasses import dataclass, replace
from pathlib import Path

from lab.campaign.trial import Outcome, Result, repeat_while_spoiled
from lab.cluster.database import TIMEOUT, require
from lab.cluster.installation import Installation
from lab.cluster.waiting import wait_until
from lab.driver.command import Line
from lab.driver.plan import Plan
from lab.driver.run import cluster
from lab.figures import report_figures
from lab.judge.evidence import read
from lab.patching.harm.administrator import LAST_WRITES, REPLICATION_DELAY, Administrator
from lab.patching.harm.cases import POSTGRESQL, Harm
from lab.patching.strikes import faults
from lab.patching.strikes.cases import DEFAULT_TOKEN
from lab.patching.strikes.judge import Cost
from lab.patching.strikes.run import PLAN, await_return, clean_up

LAYOUT = replace(POSTGRESQL, nodes=2, token=DEFAULT_TOKEN)
RARE_MONITOR = """
cibadmin --query --scope resources | sed '/role="Promoted"/s/interval="[^"]*"/interval="5min"/' |
    cibadmin --replace --scope resources --xml-pipe
crm_resource --wait
"""
USUAL_DEADTIME = "crm_attribute --name dc-deadtime --update 20s; crm_resource --wait"
"""With the laboratory's 3 s, a booting node would elect itself before its link is up, and be fenced again."""
GATE_TIMEOUT = 60
"""In seconds. It outlasts the boot of a fenced node."""


@dataclass(frozen=True)
class Crash:
    """One patch run. node2 is updated first."""

    replica: int
    moment: str
    """The driver's line about the replica's node from which the delay counts, as STEP:STATE."""
    delay: float
    is_unnoticed: bool = False
    """No monitor of the primary sees the replica's absence, and the replica is slow to connect again."""
    boots_at_once: bool = False
    """The fenced node is back before `apply` ends. The administrator then runs the first advised command."""

    def __str__(self) -> str:
        return (
            f"corosync crashes {self.delay:g} s after {self.moment} of node{self.replica}"
            + ", unnoticed" * self.is_unnoticed
        )


CASES = {
    "standby-crash-3": Crash(2, "standby:done", 0.5),
    "standby-crash-11": Crash(2, "online:done", 0, is_unnoticed=True),
    "standby-crash-12": Crash(2, "online:done", 3, is_unnoticed=True),
    "crash-and-return": Crash(1, "standby:done", 1.5, boots_at_once=True),
}


def check(cost: Cost, has_rows: bool, was_fenced: bool) -> Iterator[str]:
    """All violations. A replica that was still connected may lack the very last writes, as in any failover."""
    if not was_fenced:
        yield "the crash had no effect"
    if not has_rows:
        yield "the database has no primary at the end"
    if any(age > REPLICATION_DELAY for age in cost.lost):
        yield "a stale copy was promoted"


def check_last_words(result: Line, advised: str | None) -> Iterator[str]:
    """`result` is that of an `apply` during which the updated node was fenced, and has returned."""
    words = str([result.get("summary"), result.get("seen")])
    if not re.search(r"was fenced at \d\d:\d\d:\d\d", words):
        yield "the fence is not named"
    if "start it" in words or "--query-timeout" in words:
        yield "the advice is out of date"
    if not advised or "--accept" in advised:
        yield "the way back is not advised first"


def conduct(crash: Crash, installation: Installation, directory: Path, keeps_everything: bool) -> Result:
    """Keeps the evidence in `directory`, unless there is nothing in it to look at."""
    result = repeat_while_spoiled(lambda: _attempt(crash, installation, directory), directory)
    if not (result.needs_a_look or keeps_everything):
        shutil.rmtree(directory)
    return result


def _attempt(crash: Crash, installation: Installation, directory: Path) -> Result:
    # With a long token timeout, the driver sees the crash before Pacemaker does.
    layout = POSTGRESQL if crash.boots_at_once else LAYOUT
    with cluster(Plan(layout), installation, directory) as (site, _):
        administrator = Administrator(Harm("nothing", layout), site, directory)
        administrator.prepare()
        if crash.is_unnoticed:
            require(site.servers[1].host.run("sh", "-ec", RARE_MONITOR, timeout=TIMEOUT), "change the monitor")
        if crash.boots_at_once:
            require(site.servers[1].host.run("sh", "-ec", USUAL_DEADTIME, timeout=TIMEOUT), "set dc-deadtime")
        else:
            site.boot_time = faults.BOOT_TIME
        victim = next(node for node in site.servers.values() if node.number != crash.replica)
        timer = threading.Timer(crash.delay, victim.signal, ("corosync", signal.SIGKILL))

        def react(line: Line) -> None:
            moment = f"{line.get('step')}:{line.get('state')}"
            if crash.is_unnoticed and moment == "online:started":
                site.servers[crash.replica].drop({"output": f"tcp dport {faults.PORT}"})
            if (moment, line.get("node")) == (crash.moment, f"node{crash.replica}") and not timer.ident:
                timer.start()

        start = time.time()
        administrator.plan(PLAN)
        status, result = administrator.call(f"apply {PLAN} --timeout {GATE_TIMEOUT}", react)
        was_fenced = wait_until(lambda: victim.times_fenced > 0, GATE_TIMEOUT)
        findings: list[str] = []
        if crash.boots_at_once:
            administrator.result = result
            findings += check_last_words(result, advised := administrator.advice())
            if advised:
                administrator.call(advised)
            if administrator.updated != [victim.number]:
                findings.append("the update reached the last good node")
        else:
            await_return(site, victim.number)
            clean_up(site)
        time.sleep(LAST_WRITES)
        end = time.time()
        site.record_rows()
    evidence = read(directory)
    if spoiled := evidence.events("spoiled"):
        return Result(Outcome.SPOILED, [spoiled[0]["text"]])
    cost = faults.cost(directory, start, end)
    findings += check(cost, evidence.events("rows")[-1]["ids"] is not None, was_fenced)
    report_figures(writes=len(evidence.writes), **cost.figures)
    figures = [str(crash), f"{cost} of {len(evidence.writes)}", f"exit {status}: {result.get('summary')}"]
    return Result(Outcome.FAIL if findings else Outcome.PASS, findings + figures)
