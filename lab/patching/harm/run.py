"""Takes a cluster through a harmful patch run. The administrator runs only what the driver's messages advise."""

import itertools
import re
import shutil
import time
from pathlib import Path

from lab.campaign.trial import Outcome, Result, repeat_while_spoiled
from lab.cluster.installation import Installation
from lab.driver.command import Command, Line
from lab.driver.plan import Plan
from lab.driver.run import cluster
from lab.driver.site import Site
from lab.judge.evidence import read
from lab.patching.harm import judge
from lab.patching.harm.cases import Harm

HOOK = """#!/bin/sh -e
echo "${1#node}" >> /root/updated
ssh -- "$2" sh -e < /root/update
echo ringbridge-reboot no
"""
APPLY = "apply patch --settle 1 --timeout 60"
LAST_WRITES = 8
"""For how many seconds the clients go on after the last command."""


class Administrator:
    """Keeps each command's exit status and output."""

    def __init__(self, harm: Harm, site: Site, directory: Path) -> None:
        self.calls: list[tuple[int, list[Line]]] = []
        self._harm = harm
        self._site = site
        self._directory = directory

    def patch(self) -> list[int]:
        """Returns the nodes that got the update."""
        home = self._site.workstation.path("/root")
        (home / "update").write_text(self._harm.update)
        (home / "updated").touch()
        (home / "hooks").mkdir()
        (home / "hooks/upgrade-system").write_text(HOOK)
        (home / "hooks/upgrade-system").chmod(0o755)
        self._call("plan --ssh root@node1 --patch --hooks /root/hooks --order node2,node1 --output patch")
        line = APPLY
        result = self._call(line)
        for advice in (r"--confirm-fenced node\d+", "--accept primary") if self._harm.loses_peer else ():
            if option := re.search(advice, result.get("remedy", "")):
                line += f" {option[0]}"
                result = self._call(line)
        for command in result.get("commands", []):
            host = self._site.named(command["node"]).host
            host.run("sh", "-c", f"{command['command']} && crm_resource --wait", timeout=120)
        time.sleep(LAST_WRITES)
        return [int(number) for number in (home / "updated").read_text().split()]

    def _call(self, line: str) -> Line:
        stem = self._directory / f"{len(self.calls) + 1:03}-{line.split()[0]}"
        command = Command(self._site.workstation, f"ringbridge upgrade {line} --json", stem)
        self.calls.append((command.follow(self._cut_power if self._harm.loses_peer else None), command.lines))
        return command.lines[-1] if command.lines else {}

    def _cut_power(self, line: Line) -> None:
        if (line.get("step"), line.get("state")) == ("upgrade-system", "started"):
            with self._site.power:
                self._site.servers[1].is_broken = True
                self._site.servers[1].power_off()


def conduct(harm: Harm, installation: Installation, directory: Path, keeps_everything: bool) -> Result:
    """Keeps the evidence in `directory`, unless there is nothing in it to look at."""
    result = repeat_while_spoiled(lambda: _attempt(harm, installation, directory), directory)
    if not (result.needs_a_look or keeps_everything):
        shutil.rmtree(directory)
    return result


def _attempt(harm: Harm, installation: Installation, directory: Path) -> Result:
    with cluster(Plan(harm.layout), installation, directory) as (site, _):
        administrator = Administrator(harm, site, directory)
        start = time.time()
        updated = administrator.patch()
        end = time.time()
        site.record_rows()
    evidence = read(directory)
    if spoiled := evidence.events("spoiled"):
        return Result(Outcome.SPOILED, [spoiled[0]["text"]])
    lines = list(itertools.chain.from_iterable(lines for _, lines in administrator.calls))
    clients = {"writer": [(when, node) for when, node, _ in evidence.records if when > start]}
    if site.database:
        clients[site.database.resource] = [(when, node) for when, _, node in evidence.writes if when > start]
    rows = {row for answer in evidence.events("rows")[-1:] for row in answer["ids"] or []}
    facts = judge.Facts(
        updated=updated,
        status=administrator.calls[1][0],
        result=lines[-1],
        clients=clients,
        lost=[when for when, row, _ in evidence.writes if when < end and row not in rows],
        standby=next((line["time"] for line in lines if line.get("step") == "standby"), end),
        end=end,
    )
    findings = list(judge.check(harm, facts))
    figures = [
        f"{name}: paused {judge.longest_pause(writes):.1f} s, reported {judge.reported(facts.result, name):.1f} s"
        for name, writes in clients.items()
    ]
    figures += [f"{len(facts.lost)} of {len(evidence.writes)} writes lost"] if site.database else []
    figures += [obstacle["text"] for obstacle in facts.result.get("seen", [])]
    return Result(Outcome.FAIL if findings else Outcome.PASS, findings + figures)
