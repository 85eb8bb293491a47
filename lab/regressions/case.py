"""A case of the regression suite, and the means by which it goes beyond its script."""

import contextlib
import json
import re
import shutil
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

from lab.campaign.cluster import Stack
from lab.campaign.plan import Plan, parse
from lab.campaign.procedure import STOP_RELAYS
from lab.campaign.run import Performance, run
from lab.campaign.trial import Outcome, Result, result_of
from lab.cluster.installation import Installation
from lab.cluster.node import Node
from lab.cluster.waiting import wait_until
from lab.figures import report_figures
from lab.harness import REPOSITORY

PROMTOOL = REPOSITORY / ".build/promtool"
"""`scripts/setup interop` unpacks it from Debian's prometheus package."""
SLACK = 30
"""Seconds that an expectation gets beyond the time in which a ring recovers. Only a case that fails waits that long."""


class UnmetError(Exception):
    """The product did not do what a case expects."""


class Stage:
    """A running cluster that has come through a case's script."""

    def __init__(self, performance: Performance) -> None:
        self.cluster = performance.cluster
        self._performance = performance

    def __getitem__(self, number: int) -> Node:
        return self.cluster.nodes[number]

    def play(self, script: str) -> None:
        """Takes more steps, under the eyes of the judge."""
        if not self._performance.perform(parse(f"{Plan(self.cluster.shape, ())}; {script}").steps):
            raise UnmetError(f"the cluster comes through `{script}`")

    def play_steadily(self, script: str) -> None:
        """Takes steps that must change no membership."""
        with self.steady():
            self.play(script)

    @contextlib.contextmanager
    def steady(self) -> Iterator[None]:
        """No healthy node may see a new ring, even one with the same members."""
        before = {node: node.view.changes for node in self.cluster.healthy}
        yield
        if changed := [node.host.name for node, changes in before.items() if node.view.changes != changes]:
            raise UnmetError(f"the membership does not change, but it did on {', '.join(changed)}")

    def wait(self, tokens: float) -> None:
        """Lets a number of token timeouts pass."""
        time.sleep(tokens * self.cluster.token)

    def expect(self, claim: str, condition: Callable[[], object]) -> None:
        """`condition` must come true. How soon is never part of a case."""
        if not self._await(condition):
            raise UnmetError(claim)

    def _await(self, condition: Callable[[], object]) -> bool:
        return wait_until(condition, self.cluster.recovery_time + SLACK, period=0.5)

    def expect_status(self, number: int, code: int, cluster: bool = False, **patterns: str) -> None:
        """`status` must come to exit with `code`, and each named field to match a regular expression, as text or JSON with sorted keys."""
        seen: list[object] = []

        def holds() -> bool:
            found, status = self[number].status(cluster)
            values = {key: status.get(key, "") for key in (*patterns, "problems")}
            texts = {
                key: value if isinstance(value, str) else json.dumps(value, sort_keys=True)
                for key, value in values.items()
            }
            seen[:] = found, texts
            return found == code and all(re.search(pattern, texts[key]) for key, pattern in patterns.items())

        if not self._await(holds):
            command = f"status{' --cluster' * cluster} on node{number}"
            raise UnmetError(
                f"{command} exits with {code} and has {patterns}, but it exits with {seen[0]} and has {seen[1]}"
            )

    def expect_bypass(self) -> None:
        """Every relay must come to advise its own end."""
        for number in self.cluster.nodes:
            self.expect_status(number, 0, progress="aside", nextStep=STOP_RELAYS)

    def start_by_hand(self, number: int, command: str) -> Callable[[], bool]:
        """Starts a command that no unit or drop-in applies to. Returns whether it still runs."""
        node, name = self[number], f"by-hand-{time.monotonic_ns()}"
        node.start_program(name, command)
        return lambda: node.services.is_active(name)


@dataclass(frozen=True)
class Case:
    """Passes if the judge finds nothing and the sequel's expectations are met. No control excuses anything."""

    name: str
    script: str
    sequel: Callable[[Stage], None] | None = None
    needs_promtool: bool = False

    def __str__(self) -> str:
        return str(self.plan)

    @property
    def plan(self) -> Plan:
        """What the script says."""
        return parse(self.script)

    def conduct(self, installation: Installation, directory: Path, keeps: bool) -> Result:
        """Keeps the evidence in `directory` unless the case passes."""
        unmet: list[str] = []

        def sequel(performance: Performance) -> None:
            try:
                if self.sequel:
                    self.sequel(Stage(performance))
            except UnmetError as error:
                unmet.append(f"expected: {error}")

        try:
            verdict = run(self.plan, Stack.RINGBRIDGE, installation, directory, sequel=sequel).verdict
        except Exception as error:  # One broken case must not end the suite.
            return result_of(error)
        report_figures(damage=verdict.is_damaged, answers=verdict.answers)
        lines = [*unmet, *dict.fromkeys(map(str, verdict.findings))]
        if verdict.spoiled and not verdict.is_damaged:
            return Result(Outcome.SPOILED, [verdict.spoiled, *lines])
        if not (lines or keeps):
            shutil.rmtree(directory)
        return Result(Outcome.FAIL if lines else Outcome.PASS, lines, answers=verdict.answers, unknown=verdict.unknown)


@dataclass(frozen=True)
class Steadily:
    """A sequel of steps that must change no membership."""

    script: str

    def __call__(self, stage: Stage) -> None:
        stage.play_steadily(self.script)


@dataclass(frozen=True)
class Each:
    """Sequels that share a cluster, because it is slow to start. Each leaves it as it was, so one that fails does not hide the next."""

    sequels: tuple[Callable[[Stage], None], ...]

    def __call__(self, stage: Stage) -> None:
        unmet = []
        for sequel in self.sequels:
            try:
                sequel(stage)
            except UnmetError as error:
                unmet.append(str(error))
        if unmet:
            raise UnmetError("\n    expected: ".join(unmet))
