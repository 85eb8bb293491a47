"""Takes a cluster through the runs of a case, as an administrator would, and leaves the evidence in a directory."""

import itertools
import shlex
import shutil
import time
from dataclasses import dataclass
from pathlib import Path

from lab.campaign.cluster import Stack
from lab.campaign.observation import observe
from lab.campaign.run import watching_threads
from lab.campaign.trial import Outcome, Result, repeat_while_spoiled
from lab.cluster.installation import Installation
from lab.cluster.journal import Journal
from lab.driver.command import WORKING_DIRECTORY, Command, Line
from lab.driver.installation import USER
from lab.figures import report_figures
from lab.harness import REPOSITORY, Laboratory
from lab.judge.evidence import read
from lab.patching import judge
from lab.patching.cases import Case, Run, Trouble
from lab.patching.harm import run as harmful
from lab.patching.harm.cases import Harm
from lab.patching.packages import Package
from lab.patching.site import PatchedSite, must_run
from lab.patching.strikes import run as strikes
from lab.patching.strikes import standby
from lab.patching.strikes.cases import Strike

HOOKS = REPOSITORY / "packaging/hooks"
TIMEOUTS = ("--settle", "1", "--timeout", "180")
REBOOT_OPTIONS = {"if-needed": [], "never": ["--no-reboot"], "always": ["--reboot"]}
SPARE_SOURCE = "/etc/apt/sources.list.d/vendor.list"


class Administrator:
    """Types the commands of docs/upgrade/patching.md, and repairs the trouble once it has stopped them."""

    def __init__(self, site: PatchedSite, directory: Path, uses_checkout: bool) -> None:
        assert site.mirror
        self._site = site
        self._mirror = site.mirror
        self._directory = directory
        self._uses_checkout = uses_checkout
        self._numbers = itertools.count(1)
        for name in ("patch", "apt"):
            # The nodes have no LVM.
            ignored = shutil.ignore_patterns("snapshot", "restore-system")
            shutil.copytree(HOOKS / name, site.workstation.path(f"/root/{name}"), ignore=ignored)

    def perform(self, run: Run, number: int) -> bool:
        """Returns whether another run can follow."""
        site, plan = self._site, f"{WORKING_DIRECTORY}/run{number}"
        self._mirror.publish(run.updates, "trixie" if run.is_release else "bookworm")
        site.journal.record(
            "run", trouble=run.trouble, reboot=run.reboot, is_release=run.is_release, nodes=site.describe()
        )
        self._set_trouble_for_plan(run.trouble, True)
        is_planned = self._call("plan", "--output", plan, *self._plan_options(run)) is not None
        self._set_trouble_for_plan(run.trouble, False)
        can_go_on = not is_planned or self._apply(run, plan)
        observe(site)
        return can_go_on

    def _plan_options(self, run: Run) -> list[str]:
        words = ["--ssh", f"{USER if self._site.layout.sudo else 'root'}@node1", "--seeds", "1"]
        if run.is_release:
            return [*words, "--hooks", "/root/apt", "--release", "debian-13"]
        return [*words, "--patch", *REBOOT_OPTIONS[run.reboot], *["--hooks", "/root/patch"] * self._uses_checkout]

    def _set_trouble_for_plan(self, trouble: Trouble, is_on: bool) -> None:
        site, node = self._site, self._site.servers[2]
        if trouble is Trouble.MIRROR_BEFORE_PLAN:
            self._mirror.set_away(is_on)
        elif trouble is Trouble.FAILED_UNIT:
            site.failed_units = {node.number: "nightly-backup.service"} if is_on else {}
        elif trouble is Trouble.NO_SPACE:
            # It stays, so this run is a case's last.
            must_run(node, "mount", "-n", "-t", "tmpfs", "-o", "size=1m", "small", "/var/cache")
        elif trouble is Trouble.MISSING_SUITE and is_on:
            node.write(SPARE_SOURCE, f"deb [trusted=yes] {site.url}/vendor bookworm main\n")
        elif trouble is Trouble.MISSING_SUITE:
            node.host.path(SPARE_SOURCE).unlink()

    def _apply(self, run: Run, plan: str) -> bool:
        apply = ["apply", plan, *TIMEOUTS]
        self._site.hides_mirror = run.trouble is Trouble.MIRROR_AFTER_PREPARE
        if run.trouble is Trouble.MIRROR_BEFORE_PREPARE:
            self._mirror.set_away(True)
            self._call(*apply)
            self._mirror.set_away(False)
        elif run.trouble is Trouble.FAILING_UPDATE:
            self._call(*apply)
            self._mirror.publish(Package(old.name, old.version + 1) for old in run.updates)
        elif run.trouble is Trouble.DEADLINE:
            self._call(*apply, "--deadline", "+5")
            apply += ["--deadline", "+60"]
        elif run.trouble is Trouble.ROLLBACK:
            self._call(*apply)
            return self._call("rollback", plan, *TIMEOUTS) is not None
        if run.is_release:
            # It holds after the first node.
            self._call(*apply)
            apply.append("--past-point-of-no-return")
        return self._call(*apply) is not None

    def _call(self, *arguments: str) -> Line | None:
        """Returns the result, or None after a failure."""
        site, started = self._site, time.time()
        stem = self._directory / f"{next(self._numbers):03}-{arguments[0]}"
        command = Command(site.workstation, f"ringbridge upgrade {shlex.join(arguments)} --json", stem)
        code = command.follow()
        result = command.lines[-1] if command.lines else {}
        site.journal.record(
            "call",
            words=arguments,
            started=started,
            code=code,
            result=result,
            errors=stem.with_suffix(".err").read_text(errors="replace"),
            offered={name: f"{package.version}-1" for name, package in self._mirror.offered.items()},
            requires={name: package.requires for name, package in self._mirror.offered.items() if package.requires},
            need_reboot=[name for name, package in self._mirror.offered.items() if package.needs_reboot],
            nodes=site.describe(),
        )
        return None if code else result


@dataclass(frozen=True)
class Trial:
    """The settings that all cases of a call share."""

    installation: Installation
    uses_checkout: bool
    """Whether the hooks come from packaging/hooks/patch, instead of from the program."""
    keeps_everything: bool

    def conduct(self, case: Case | Harm | Strike | standby.Crash, _: Stack, directory: Path) -> Result:
        """Keeps the evidence in `directory`, unless there is nothing in it to look at."""
        if isinstance(case, standby.Crash):
            return standby.conduct(case, self.installation, directory, self.keeps_everything)
        if isinstance(case, Strike):
            return strikes.conduct(case, self.installation, directory, self.keeps_everything)
        if isinstance(case, Harm):
            return harmful.conduct(case, self.installation, directory, self.keeps_everything)
        result = repeat_while_spoiled(lambda: self._attempt(case, directory), directory)
        if not (result.needs_a_look or self.keeps_everything):
            shutil.rmtree(directory)
        return result

    def _attempt(self, case: Case, directory: Path) -> Result:
        shutil.rmtree(directory, ignore_errors=True)
        directory.mkdir(parents=True)
        with Journal(directory) as journal, watching_threads(journal), Laboratory(directory) as laboratory:
            addresses = {number: case.layout.address(number) for number in case.layout.members}
            journal.record("begin", shape=case.layout.words(), addresses=addresses)
            site = PatchedSite(case, self.installation, laboratory, journal)
            with site.running(directory, 0):
                try:
                    site.create(lambda _: (1, "the laboratory serves no hooks\n"))
                    administrator = Administrator(site, directory, self.uses_checkout)
                    all(administrator.perform(run, number) for number, run in enumerate(case.runs, 1))
                finally:
                    journal.record("end")
                    site.close()
        evidence = read(directory)
        if spoiled := evidence.events("spoiled"):
            return Result(Outcome.SPOILED, [spoiled[0]["text"]])
        findings = judge.check(evidence, judge.read_requests(directory), len(case.runs))
        report_figures(writes=len(evidence.writes), damage=judge.damage(evidence))
        return Result(Outcome.FAIL if findings else Outcome.PASS, findings + judge.figures(evidence))
