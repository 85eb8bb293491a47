"""Runs `ringbridge analyze` on a recording, and reads its findings."""

import json
import re
import subprocess
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

TIMEOUT = 300
SERVICE = "writer"
SETTINGS = ("key", "cipher", "hash", "crypto", "transport", "version", "port", "config_version", "nodelist", "timeouts")


class AnalysisError(Exception):
    """The program gave no usable answer."""


@dataclass(frozen=True)
class Finding:
    """What one finding claims."""

    severity: str
    causes: frozenset[str]
    """One cause, or the candidates. A mismatch has its setting after a colon."""
    nodes: frozenset[int] = frozenset()
    addresses: frozenset[str] = frozenset()
    links: frozenset[int] = frozenset()
    consequences: frozenset[str] = frozenset()
    summary: str = ""
    restarts: frozenset[int] = frozenset()
    """The nodes on which the service is said to have started."""
    is_service_down: bool = False
    """Whether the service is said to have stayed down."""
    is_decided: bool = True
    fenced: frozenset[int] = frozenset()
    """The nodes that are said to have been fenced."""
    names: frozenset[str] = frozenset()
    restart_names: frozenset[str] = frozenset()
    """Logs without a membership show no node IDs. These then stand for `nodes` and `restarts`."""


def _finding(finding: dict[str, Any]) -> Finding:
    causes = set(finding["candidates"] if finding["cause"] == "undecided" else [finding["cause"]])
    if "config-mismatch" in causes:
        settings = [finding["setting"]] if "setting" in finding else finding.get("settings") or SETTINGS
        causes = causes - {"config-mismatch"} | {f"config-mismatch:{setting}" for setting in settings}
    service = [each for each in finding.get("consequences", ()) if each.get("resource") == SERVICE]
    unnumbered = " ".join(each["summary"] for each in service if not each["nodes"])
    return Finding(
        finding["severity"],
        frozenset(causes),
        frozenset(finding.get("nodes", ())) - frozenset(finding.get("guessed_nodes", ())),
        frozenset(finding.get("addresses", ())),
        frozenset(finding.get("links", ())),
        frozenset(consequence["kind"] for consequence in finding.get("consequences", ())),
        finding["summary"],
        frozenset(node for each in service if each["kind"] == "resource-started" for node in each["nodes"]),
        any(each["kind"] == "resource-down" for each in service),
        is_decided=finding["cause"] != "undecided",
        fenced=frozenset(
            node for each in finding.get("consequences", ()) if each["kind"] == "node-fenced" for node in each["nodes"]
        ),
        names=frozenset(finding.get("names", ())),
        restart_names=frozenset(re.findall(r"started on (\S+), after", unnumbered)),
    )


def parse(text: str) -> tuple[dict[str, Any], list[Finding]]:
    """The report of `analyze --json`, and its findings in their order."""
    try:
        report = json.loads(text)
        return report, list(map(_finding, report["findings"]))
    except (ValueError, KeyError, TypeError) as error:
        raise AnalysisError(f"its output is not a report: {error!r}") from error


class Analyser:
    """A build of the program."""

    def __init__(self, program: Path) -> None:
        self._program = program

    def _run(self, *arguments: str | Path) -> str:
        command = [self._program, "analyze", *arguments]
        try:
            done = subprocess.run(
                command, stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="replace", timeout=TIMEOUT
            )
        except subprocess.TimeoutExpired as error:
            raise AnalysisError(f"no answer within {TIMEOUT} s") from error
        if done.returncode:
            raise AnalysisError(f"exit status {done.returncode}: {done.stderr.strip()[:200]}")
        return done.stdout

    def report(self, directory: Path, captures: Sequence[str], has_logs: bool) -> str:
        """What it prints about a part of a recording. It is never told which node recorded."""
        arguments: list[str | Path] = ["--json"]
        if (directory / "corosync.conf").exists():
            arguments += ["--config", directory / "corosync.conf"]
        if has_logs:
            files = sorted(path for path in (directory / "logs").rglob("*") if path.is_file())
            arguments += [word for path in files for word in ("--log", str(path))]
        if captures and (directory / "authkey").exists():
            arguments += ["--key", directory / "authkey"]
        return self._run(*arguments, *(directory / name for name in captures))
