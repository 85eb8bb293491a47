"""Runs one case, and has it judged."""

import contextlib
import shutil
from dataclasses import dataclass
from pathlib import Path

from lab.bridged.configuration import PASSWORD
from lab.campaign.cluster import Stack
from lab.campaign.trial import Outcome, Result, repeat_while_spoiled
from lab.cluster.installation import Installation
from lab.cluster.journal import Journal
from lab.harness import Laboratory, LaboratoryError
from lab.migration import courses, judge
from lab.migration.administrator import Administrator, Stuck
from lab.migration.cases import Case
from lab.migration.configuration import SERVICES
from lab.migration.evidence import Evidence
from lab.migration.site import Site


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
            journal.record("case", services=[service.name for service in SERVICES], password=PASSWORD)
            site = Site(case, self.installation, laboratory, journal)
            with site.running(directory, networks=1), contextlib.closing(site):
                site.create()
                try:
                    courses.follow(Administrator(site, directory))
                    journal.record("finished")
                except (Stuck, LaboratoryError, OSError) as error:
                    journal.record("stuck", text=str(error))
        evidence = Evidence.read(directory)
        findings = judge.findings(evidence)
        return Result(Outcome.FAIL if findings else Outcome.PASS, [*findings, judge.figures(evidence)])
