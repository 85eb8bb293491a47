"""Runs one case, and has it judged."""

import contextlib
import shutil
from dataclasses import dataclass
from pathlib import Path

from lab.bridged import administrator as bridged
from lab.bridged.configuration import PASSWORD
from lab.campaign.cluster import Stack
from lab.campaign.trial import Outcome, Result, repeat_while_spoiled
from lab.cluster.installation import Installation
from lab.cluster.journal import Journal
from lab.figures import report_figures
from lab.harness import Laboratory, LaboratoryError
from lab.legacy.crashes import fatal_packets
from lab.migration import courses, judge
from lab.migration.administrator import Administrator, Stuck
from lab.migration.cases import Case
from lab.migration.evidence import Evidence
from lab.migration.kernels import judge as kernel_judge
from lab.migration.kernels.site import KernelSite
from lab.migration.site import Site
from lab.migration.storage import judge as storage_judge
from lab.migration.storage.configuration import SERVICES
from lab.migration.storage.course import Upgrade
from lab.migration.storage.site import StorageSite


@dataclass(frozen=True)
class Trial:
    """The settings that all cases share."""

    installation: Installation
    keeps_everything: bool

    def conduct(self, case: Case, _: Stack, directory: Path) -> Result:
        """Any finding fails a case. It is repeated only if the old cluster could not be started."""
        result = repeat_while_spoiled(lambda: self._attempt(case, directory), directory)
        if not (result.needs_a_look or self.keeps_everything):
            shutil.rmtree(directory)
        return result

    def _attempt(self, case: Case, directory: Path) -> Result:
        shutil.rmtree(directory, ignore_errors=True)
        with Laboratory(directory, case.shape.rings) as laboratory, Journal(directory) as journal:
            kind = StorageSite if case.has_storage else KernelSite if case.has_live_kernels else Site
            site = kind(case, self.installation, laboratory, journal)
            journal.record(
                "case",
                services=site.services,
                password=PASSWORD,
                volumes={service.mapping: service.name for service in SERVICES if case.has_storage},
                mistakes=[mistake.name for mistake in (case.first_mistake, case.last_mistake) if mistake],
                is_measured=case.is_measured,
            )
            with site.running(directory, networks=1), contextlib.closing(site):
                site.create()
                try:
                    if isinstance(site, StorageSite):
                        Upgrade(Administrator(site, directory), site).follow()
                    else:
                        courses.follow(Administrator(site, directory))
                    journal.record("finished")
                except (Stuck, bridged.Stuck, LaboratoryError, OSError) as error:
                    journal.record("stuck", text=str(error))
        if case.has_storage:
            run = storage_judge.Run.read(directory)
            findings, figures = storage_judge.findings(run), list(storage_judge.figures(run))
            totals = storage_judge.totals(run)
        else:
            evidence = Evidence.read(directory)
            findings, figures = judge.findings(evidence), [judge.figures(evidence)]
            totals = judge.totals(evidence)
        if case.has_live_kernels:
            verdict = kernel_judge.judge(directory)
            findings += verdict.findings
            figures.append(verdict.summary)
            totals |= verdict.totals
        findings += [f"kernel-crash: {text}" for text in fatal_packets(directory)]
        report_figures(damage=judge.damage(findings), **totals)
        return Result(Outcome.FAIL if findings else Outcome.PASS, findings + figures)
