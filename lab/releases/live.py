"""Judges a case on a real cluster: the release begins the upgrade, and the current build may take over."""

import os
import shutil
from collections.abc import Callable
from pathlib import Path
from unittest import mock

from lab import harness
from lab.campaign import campaign
from lab.campaign.cluster import Stack
from lab.campaign.trial import Result
from lab.driver import installation, run
from lab.driver.administrator import Administrator
from lab.driver.command import Line
from lab.driver.site import Site
from lab.harness import LaboratoryError
from lab.migration import courses
from lab.migration import installation as migration_installation
from lab.migration import run as migration_run
from lab.migration.administrator import Administrator as MigrationAdministrator
from lab.migration.site import Site as MigrationSite
from lab.migration.storage.course import Upgrade
from lab.releases import moves
from lab.releases.cases import Case, Move
from lab.releases.recorder import AnySite, Recorder
from lab.releases.replacement import replace_bridges

VERBS = ("plan", "apply", "rollback", "finish")
"""The commands that leave a point."""
AtPoint = Callable[[AnySite, int, str], None]
"""It is called between two commands, with the number and the name of the point."""


def record(case: Case | Move, release: Path, evidence: Path, directory: Path) -> Result:
    """Lets the program `release` do the whole upgrade, and stores its points in `directory`."""
    recorder = Recorder(directory)
    return _conduct(case, release, evidence, lambda site, _, name: recorder.record(site, name))


def hand_over(case: Case | Move, release: Path, evidence: Path, point: int, current: Path) -> Result:
    """Installs `current` on all hosts after `point`. As after a package upgrade, relays and bridges keep running."""
    reached = []

    def replace_program(site: AnySite, number: int, name: str) -> None:
        if number == point:
            _install(current, installation.program(site.installation))
            if isinstance(case, Move) and case.restarts_bridges and isinstance(site, MigrationSite):
                replace_bridges(site, current, harness.run([str(current), "--version"]).text.strip())
            reached.append(name)

    # The hosts get the libraries of the program that this variable names, and a package's program has none.
    is_dynamic = "=>" in harness.run(["ldd", str(current)]).text
    with mock.patch.dict(os.environ, RINGBRIDGE=str(current if is_dynamic else release)):
        result = _conduct(case, release, evidence, replace_program)
    if not reached and not result.needs_a_look:
        raise LaboratoryError(f"the upgrade ended before point {point}")
    return result


def _install(program: Path, launcher: Path) -> None:
    copy = shutil.copy(program, launcher.with_name("new"))
    Path(copy).replace(launcher.with_name("ringbridge"))


def _name(number: int, verb: str, last: Line) -> str:
    """Names a point after the last line of its command."""
    if verb == "plan":
        name = "planned"
    elif last.get("event") == "result":
        name = "-".join(last[key] for key in ("outcome", "reason") if key in last)
    else:
        name = f"{verb}-killed-{'after' if last.get('state') == 'done' else 'in'}-{last.get('step')}"
    return f"{number:02}-{name}"


def _conduct(case: Case | Move, release: Path, evidence: Path, at_point: AtPoint) -> Result:
    if isinstance(case, Move):
        return _conduct_move(case, release, evidence, at_point)
    return _conduct_upgrade(case, release, evidence, at_point)


def _conduct_move(move: Move, release: Path, evidence: Path, at_point: AtPoint) -> Result:
    with campaign.claim(evidence) as scratch:
        installed = migration_installation.install(scratch, None)

        def follow(administrator: MigrationAdministrator) -> None:
            _install(release, installation.program(installed))
            for number, verb, last in moves.commands(move, administrator):
                at_point(administrator.site, number, _name(number, verb, last))

        class WithStorage(Upgrade):
            """A cluster with storage has a course of its own."""

            def follow(self) -> None:
                """The judge needs the rows."""
                try:
                    follow(self._administrator)
                finally:
                    self._site.record_rows()

        with mock.patch.object(courses, "follow", follow), mock.patch.object(migration_run, "Upgrade", WithStorage):
            trial = migration_run.Trial(installed, keeps_everything=False)
            return trial.conduct(move.cluster, Stack.RINGBRIDGE, evidence / "run")


def _conduct_upgrade(case: Case, release: Path, evidence: Path, at_point: AtPoint) -> Result:
    with campaign.claim(evidence) as scratch:
        # A user other than root starts the program from there.
        scratch.chmod(0o755)
        installed = installation.install(scratch, None)

        class Pausing(Administrator):
            """Calls `at_point` between two commands."""

            def __init__(self, site: Site, directory: Path) -> None:
                super().__init__(site, directory)
                self._points = 0
                _install(release, installation.program(installed))

            def plan_arguments(self) -> list[str]:
                """A patch run names no release."""
                words = super().plan_arguments()
                if case.is_patch_run:
                    index = words.index("--release")
                    words[index : index + 2] = ["--patch"]
                return words

            def _call(self, *arguments: str, is_driver: bool = False, is_second: bool = False) -> tuple[int, Line]:
                verb, *options = arguments
                if is_driver and case.rolls_back_after is not None and self._points >= case.rolls_back_after:
                    verb = "rollback"
                    options = [option for option in options if option != "--no-way-back"]
                code, last = super()._call(verb, *options, is_driver=is_driver, is_second=is_second)
                if verb in VERBS:
                    self._points += 1
                    at_point(self._site, self._points, _name(self._points, verb, last))
                return code, last

        with mock.patch.object(run, "Administrator", Pausing):
            return run.Trial(installed, keeps_everything=False).conduct(case.plan, Stack.RINGBRIDGE, evidence / "run")
