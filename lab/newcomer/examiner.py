"""Shows the judge the cluster after each stage of a run. A finding ends the run only if it cannot go on."""

import time
from pathlib import Path

from lab.conversion.simulation import require
from lab.figures import report_figures
from lab.newcomer import judge
from lab.newcomer.administrator import PLAN
from lab.newcomer.container import Container
from lab.newcomer.services import TILL, Service
from lab.newcomer.till_site import UNRELATED_FILE, TillSite

_RECOVERY_TIME = 120


class Examiner:
    def __init__(self, site: TillSite) -> None:
        self.site = site
        self.findings: list[str] = []
        self._start = self._stage_start = time.time()
        self._local_since = 0.0
        self._lost: dict[str, set[int]] = {}
        self._snapshots: dict[Container, tuple[Path, str]] = {}

    def say(self, text: str) -> None:
        print(f"{time.time() - self._start:4.0f} s  {text}", flush=True)

    def find(self, text: str) -> None:
        self.say(f"FINDING: {text}")
        self.findings.append(text)

    def begin(self) -> None:
        self._stage_start = time.time()
        self.say("the old cluster serves its clients")

    def has_snapshot(self, node: Container) -> bool:
        return node in self._snapshots

    def give_snapshot(self, node: Container) -> None:
        snapshot = self.site.map_snapshot(node)
        self._snapshots[node] = snapshot, judge.digest(snapshot)
        self.say(f"{node.name} has a snapshot")

    def give_original(self, node: Container) -> None:
        self._check_snapshots("before its removal")
        self.site.map_original(node)
        del self._snapshots[node]

    def cut_power(self, node: Container) -> None:
        node.host.power_off()
        self.excuse_local_writes()

    def excuse_local_writes(self) -> None:
        """After a fault, the local files stay behind, as with any cluster manager, so only later writes count there."""
        # The client may not have logged its last write yet.
        self._local_since = time.time() + 1

    def check(self, stage: str) -> None:
        silent = self.site.unserved(seconds=_RECOVERY_TIME)
        for service in self.site.services:
            if service.name not in silent:
                self._check_ledger(stage, service, service, 0)
        if TILL.name not in silent:
            self._check_ledger(stage, TILL, TILL._replace(name="local"), self._local_since)
        self._report_pauses(stage)
        self._check_snapshots(f"during {stage}")
        require(not silent, f"after {stage}, the clients of {', '.join(silent)} are not served")
        require(not self.site.wrongly_fenced, f"running nodes were fenced: {self.site.wrongly_fenced}")

    def check_archive(self) -> None:
        if archive := judge.archive_with(self.site.shared / PLAN, UNRELATED_FILE, self.site.unrelated_digest):
            self.say(f"{UNRELATED_FILE} is in {archive.relative_to(self.site.shared)}")
        else:
            report_figures(damage=1)
            self.find(f"{UNRELATED_FILE} was erased, and is in no archive of the plan")

    def sum_up(self) -> None:
        writes = sum(len(self.site.acknowledged(service.name)) for service in self.site.services)
        lost = sum(map(len, self._lost.values()))
        report_figures(writes=writes, lost=lost, damage=lost)
        self.say(f"{writes} writes were acknowledged, and the ledgers have lacked {lost}")

    def _check_ledger(self, stage: str, service: Service, reader: Service, since: float) -> None:
        # The log is read first, so that it has no write that is younger than the ledger's copy.
        acknowledged = self.site.acknowledged(service.name)
        known = self._lost.setdefault(reader.name, set())
        if lost := sorted(set(judge.lost_writes(acknowledged, self.site.stored(reader), since)) - known):
            known.update(lost)
            ledger = f"the {'shared' if reader == service else 'local'} ledger of {service.name}"
            self.find(f"after {stage}, {ledger} lacks {len(lost)} acknowledged writes, from {lost[0]} to {lost[-1]}")

    def _check_snapshots(self, moment: str) -> None:
        """A mount for a service changes at least the superblock."""
        changed = [node.name for node, (file, digest) in self._snapshots.items() if judge.digest(file) != digest]
        report_figures(damage=len(changed))
        require(not changed, f"{' and '.join(changed)} has mounted its snapshot or written to it {moment}")

    def _report_pauses(self, stage: str) -> None:
        start, self._stage_start = self._stage_start, time.time()
        texts = []
        for name, *_ in self.site.services:
            seconds = judge.pauses(self.site.acknowledged(name).values(), start, self._stage_start)
            report_figures(longest_outage=max(seconds, default=0))
            texts.append(f"{name} {', '.join(f'{pause:.1f} s' for pause in seconds) or 'none'}")
        owner = self.site.owner()
        self.say(f"after {stage}, till is on {owner.name if owner else 'no node'}; pauses: {'; '.join(texts)}")
