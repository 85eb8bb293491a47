"""Takes a cluster through a patch run with a fault, and then through the commands that the driver advises."""

import shutil
import threading
import time
from pathlib import Path

from lab.campaign.trial import Outcome, Result, repeat_while_spoiled
from lab.cluster.database import TIMEOUT
from lab.cluster.installation import Installation
from lab.cluster.waiting import wait_until
from lab.driver.command import Line
from lab.driver.plan import Plan
from lab.driver.run import cluster
from lab.driver.site import Site
from lab.figures import report_figures
from lab.judge.evidence import read
from lab.patching.harm.administrator import LAST_WRITES, Administrator
from lab.patching.harm.cases import Harm
from lab.patching.strikes import control, faults, judge
from lab.patching.strikes.cases import SETTLE, Ending, Fault, Moment, Strike

PLAN = "patch0"


class Striker:
    """Strikes the node that has the primary by then, or else node2."""

    def __init__(self, strike: Strike, site: Site) -> None:
        self.time: float | None = None
        self.victim = control.VICTIM
        self.load = faults.Load(has_primary=False, has_writer=False)
        self.timer = threading.Timer(strike.delay, self._strike)
        self._case = strike
        self._site = site
        self._has_followed = False

    def react(self, line: Line) -> None:
        """Starts the timer at the case's moment."""
        self._has_followed |= (line.get("step"), line.get("state")) == ("follow", "done")
        moment = self._case.moment
        is_due = f"{line.get('step')}:{line.get('state')}" == moment
        if is_due and (moment is Moment.SWITCHOVER or line.get("node") == "node2") and not self.timer.ident:
            self.timer.start()

    def _strike(self) -> None:
        primary, writer = faults.placement(self._site)
        if primary not in (None, judge.LAST_NODE):
            self.victim = primary or self.victim
        # What is moving, or about to, may be on its way to the victim.
        is_moving = self._case.moment is Moment.SWITCHOVER
        has_writer = writer in (self.victim, None) or (is_moving and writer == judge.LAST_NODE)
        self.load = faults.Load(
            is_moving,
            has_writer,
            is_followed=self._has_followed or not is_moving,
            is_promoted=primary == self.victim or not is_moving,
        )
        self.time = time.time()
        faults.inflict(self._case.fault, self._site, self.victim)


def conduct(strike: Strike, installation: Installation, directory: Path, keeps_everything: bool) -> Result:
    """Keeps the evidence in `directory`, unless there is nothing in it to look at."""
    result = repeat_while_spoiled(lambda: _attempt(strike, installation, directory), directory)
    if not (result.needs_a_look or keeps_everything):
        shutil.rmtree(directory)
    return result


def _attempt(strike: Strike, installation: Installation, directory: Path) -> Result:
    with cluster(Plan(strike.layout), installation, directory) as (site, _):
        administrator = Administrator(Harm("nothing", strike.layout), site, directory)
        administrator.prepare()
        faults.prepare(site, winner=control.VICTIM)
        if strike.demotes_slowly:
            faults.slow_demotion(site)
        delays = _delays(site)
        striker = Striker(strike, site)
        administrator.plan(PLAN)
        status, result = administrator.call(f"apply {PLAN} --timeout 120 --settle {SETTLE}", striker.react)
        if not striker.timer.ident:
            return Result(
                Outcome.FAIL, [f"the run ended before the fault: {result.get('summary')} {result.get('seen')}"]
            )
        striker.timer.join()
        administrator.result = result
        time.sleep(LAST_WRITES)
        end = time.time()
        was_fenced = site.servers[striker.victim].times_fenced > 0
        advised = administrator.run_as_root()
        has_given_up_writes = "To give up all writes" in result.get("remedy", "")
        if advised and "repeat the command" in result.get("remedy", "").lower():
            administrator.result = administrator.call(f"apply {PLAN} --timeout 120")[1]
        await_return(site, striker.victim)
        if strike.fault is not Fault.PORT:
            # The node looks sound again, and the driver must remember.
            clean_up(site)
            administrator.result = administrator.call(f"apply {PLAN} --timeout 30")[1]
        updated = administrator.updated
        site.record_rows()
        advised += _go_on(Ending.FINISH if has_given_up_writes else strike.ending, administrator, site, striker.victim)
        has_former_delays = _delays(site) == delays
        time.sleep(LAST_WRITES)
        last = time.time()
    evidence = read(directory)
    if spoiled := evidence.events("spoiled"):
        return Result(Outcome.SPOILED, [spoiled[0]["text"]])
    facts = judge.Facts(
        cost=faults.cost(directory, striker.time or end, end),
        victim=striker.victim,
        was_fenced=was_fenced,
        other_fences=[event["node"] for event in evidence.events("fence") if event["node"] != striker.victim],
        status=status,
        message=" ".join(
            [result.get("summary", ""), *(f"{s.get('node')}: {s['text']}" for s in result.get("seen", []))]
        ),
        updated=updated,
        advised=advised,
        has_former_delays=has_former_delays,
        is_served=max(faults.cost(directory, last - 1, last).outages.values()) < LAST_WRITES,
    )
    stock = control.measure(strike, striker.load, installation, directory.parent / "controls")
    findings = list(judge.check(strike, facts, stock))
    report_figures(writes=len(evidence.writes), **facts.cost.figures)
    figures = [str(strike), f"driver: {facts.cost}", f"control: {stock}", facts.message]
    return Result(Outcome.FAIL if findings else Outcome.PASS, findings + figures)


def _go_on(ending: Ending, administrator: Administrator, site: Site, victim: int) -> list[tuple[str, int]]:
    """The administrator repairs the firewall, and takes one of the advised ways."""
    node = site.servers[victim]
    while node.repairs:
        node.repairs.pop()()
    clean_up(site)
    done = []
    if line := administrator.advice("--abandon-retreat"):
        status, administrator.result = administrator.call(line)
        done.append((line, status))
        ending = Ending.FINISH
    if line := administrator.advice(ending):
        done.append((line, administrator.call(f"{line} --timeout 120")[0]))
    return done


def await_return(site: Site, victim: int) -> None:
    """The update may have left the cluster stack disabled at boot."""
    site.await_boots()
    node = site.servers[victim]
    node.host.run("systemctl", "start", "corosync.service", "pacemaker.service", timeout=TIMEOUT)
    wait_until(lambda: f'name="node{victim}" id="{victim}" online="true"' in site.servers[1].crm_mon(), TIMEOUT, 2)


def clean_up(site: Site) -> None:
    for option in ("--wait", "--cleanup", "--wait"):
        site.servers[1].host.run("crm_resource", option, timeout=TIMEOUT)


def _delays(site: Site) -> list[str]:
    host = site.servers[1].host
    return [host.run("crm_resource", "-r", f"fence-node{node}", "-g", "pcmk_delay_base").text for node in site.nodes]
