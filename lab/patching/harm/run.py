"""Takes a cluster through a harmful patch run."""

import math
import re
import shutil
import time
from pathlib import Path

from lab.campaign.trial import Outcome, Result, repeat_while_spoiled
from lab.cluster.installation import Installation
from lab.driver.command import Line
from lab.driver.plan import Plan
from lab.driver.run import cluster
from lab.figures import report_figures
from lab.judge.actions import log_time
from lab.judge.evidence import read
from lab.patching.harm import judge
from lab.patching.harm.administrator import Administrator
from lab.patching.harm.cases import Accident, Harm

FAILURE = re.compile(r"^(\w+ +\d+ [\d:]+)(\.\d+) .*cib_perform_op.*_last_failure_0", re.MULTILINE)
"""How the CIB manager logs that it has recorded a failed action."""
WEB_LIMIT = re.compile(r"HTTP 200\), and must answer again within (\d+) s")


def conduct(harm: Harm, installation: Installation, directory: Path, keeps_everything: bool) -> Result:
    """Keeps the evidence in `directory`, unless there is nothing in it to look at."""
    result = repeat_while_spoiled(lambda: _attempt(harm, installation, directory), directory)
    if not (result.needs_a_look or keeps_everything):
        shutil.rmtree(directory)
    return result


def _attempt(harm: Harm, installation: Installation, directory: Path) -> Result:
    with cluster(Plan(harm.layout), installation, directory) as (site, _):
        administrator = Administrator(harm, site, directory)
        administrator.prepare()
        start = time.time()
        offset = start - time.monotonic()
        updated = administrator.patch()
        end = time.time()
        clock_step = end - time.monotonic() - offset
        site.record_rows()
    evidence = read(directory)
    if spoiled := evidence.events("spoiled"):
        return Result(Outcome.SPOILED, [spoiled[0]["text"]])
    clients = {"writer": [(when, node) for when, node, _ in evidence.records if when > start]}
    if site.database:
        clients[site.database.resource] = [(when, node) for when, _, node in evidence.writes if when > start]
    rows = {row for answer in evidence.events("rows")[-1:] for row in answer["ids"] or []}
    facts = judge.Facts(
        updated=updated,
        statuses=administrator.statuses,
        result={} if harm.manual_rounds else administrator.result,
        clients=clients,
        lost=[when for when, row, _ in evidence.writes if when < end and row not in rows],
        excused=administrator.excused,
        end=end,
        retreat_delay=_retreat_delay(directory, administrator.lines, start),
        announcement_delay=_announcement_delay(administrator.lines, administrator.peer_lost_at),
        standby=tuple(administrator.standby),
    )
    findings = list(judge.check(harm, facts))
    damage = sum(when < facts.excused for when in facts.lost)
    report_figures(writes=len(evidence.writes), lost=len(facts.lost), damage=damage)
    if harm.accident is Accident.PEER_TO_FENCE and not evidence.events("fence"):
        findings.append("the lost node was not fenced")
    if judge.is_spoiled_by_clock(clock_step, findings):
        return Result(Outcome.SPOILED, [f"the clock was stepped by {clock_step:.0f} s", *findings])
    figures = [f"{name}: {episode}" for name in clients for episode in judge.episodes(facts, name)]
    if facts.retreat_delay is not None:
        figures.append(f"the retreat began {facts.retreat_delay:.1f} s after the failure")
    if facts.announcement_delay is not None:
        figures.append(f"the outage was announced after {facts.announcement_delay:.1f} s")
    if harm.update.victim == "web":
        lines = [line.split() for log in directory.rglob("web-client.log") for line in log.read_text().splitlines()]
        errors = [float(when) for when, _, status, _ in lines if status != "200"]
        answers = [(float(when), int(host.removeprefix("node"))) for when, _, status, host in lines if status == "200"]
        limit = WEB_LIMIT.search(str(administrator.lines))
        findings += judge.check_web(float(limit[1]) if limit else None, errors, answers, clients["pgsqld"])
        figures += [f"web: paused {until - since:.1f} s" for since, until in judge.pauses(answers)]
    if harm.manual_rounds:
        seconds = judge.switchover_pauses(clients["pgsqld"])
        findings += judge.check_switchovers(harm.manual_rounds, seconds)
        for name, own in (("by hand", seconds[::2]), ("driver", seconds[1::2])):
            figures.append(f"{name}: paused {', '.join(f'{pause:.2f}' for pause in own)} s")
    figures += [f"{len(facts.lost)} of {len(evidence.writes)} writes lost"] if site.database else []
    figures += [obstacle["text"] for obstacle in facts.result.get("seen", [])]
    return Result(Outcome.FAIL if findings else Outcome.PASS, findings + figures)


def _announcement_delay(lines: list[Line], loss: float | None) -> float | None:
    if loss is None:
        return None
    times: list[float] = [line["time"] for line in lines if line.get("event") == "outage" and line["time"] > loss]
    return min(times, default=math.inf) - loss


def _retreat_delay(directory: Path, lines: list[Line], start: float) -> float | None:
    logs = "".join(path.read_text(errors="replace") for path in directory.glob("node*/var/log/pacemaker/pacemaker.log"))
    times = [log_time(stamp, start) + float(fraction) for stamp, fraction in FAILURE.findall(logs)]
    failures = [when for when in times if when > start]
    retreats = [line["time"] for line in lines if line.get("step") == "retreat"]
    return retreats[0] - min(failures) if failures and retreats else None
