"""Runs one case, and has it judged."""

import shutil
from dataclasses import dataclass
from pathlib import Path

from lab.bridged.administrator import Stuck
from lab.bridged.judge import kernels
from lab.bridged.judge.evidence import Evidence
from lab.bridged.kernels.administrator import KernelAdministrator
from lab.bridged.kernels.cases import Case, Course
from lab.bridged.kernels.cluster import KernelCluster
from lab.bridged.kernels.image import Image
from lab.bridged.observer import Observer
from lab.campaign.cluster import Stack
from lab.campaign.trial import Outcome, Result, repeat_while_spoiled
from lab.cluster.installation import Installation
from lab.cluster.journal import Journal
from lab.figures import report_figures
from lab.harness import Laboratory, LaboratoryError


@dataclass(frozen=True)
class Trial:
    """The settings that all cases share."""

    installation: Installation
    image: Image
    keeps_everything: bool

    def conduct(self, case: Case, _: Stack, directory: Path) -> Result:
        """Any finding fails a case. It is repeated only if the cluster could not be started."""
        result = repeat_while_spoiled(lambda: self._attempt(case, directory), directory)
        if not (result.needs_a_look or self.keeps_everything):
            shutil.rmtree(directory)
        return result

    def _attempt(self, case: Case, directory: Path) -> Result:
        shutil.rmtree(directory, ignore_errors=True)
        self._run(case, directory)
        evidence = Evidence.read(directory)
        verdict = kernels.judge(evidence)
        report_figures(runs=1, damage=verdict.damage, **kernels.figures(evidence, verdict.findings))
        return Result(Outcome.FAIL if verdict.findings else Outcome.PASS, verdict.lines)

    def _run(self, case: Case, directory: Path) -> None:
        with Laboratory(directory) as laboratory, Journal(directory) as journal:
            cluster = KernelCluster(case.shape, self.installation, self.image, laboratory, journal)
            cluster.socket_bytes = case.socket_bytes
            with cluster.running(directory), Observer(cluster) as observer:
                administrator = KernelAdministrator(cluster, observer)
                has_begun = False
                try:
                    administrator.begin()
                    has_begun = True
                    administrator.settle()
                    case.follow(Course(cluster, administrator, case.kills))
                    journal.record("finished")
                except (Stuck, LaboratoryError, OSError) as error:
                    # A crashed or fenced node can make the laboratory fail, and a second attempt must not hide that.
                    if not (has_begun or isinstance(error, Stuck)):
                        raise
                    journal.record("stuck", text=str(error))
