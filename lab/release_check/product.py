"""The parts of the product, and whether they differ between two commits."""

import contextlib
import functools
import hashlib
import re
import subprocess
from enum import Flag, auto
from fnmatch import fnmatchcase
from pathlib import Path

from lab.harness import REPOSITORY, LaboratoryError


class Part(Flag):
    COMMON = auto()
    """Every case exercises this part, which has each file that no other part claims."""
    BRIDGE = auto()
    RELAY = auto()
    DECODER = auto()
    ANALYSIS = auto()
    CHECKS = auto()
    """`convert`, `check` and `rehearse`, and what `status` knows about Pacemaker."""
    DRIVER = auto()
    MONITOR = auto()
    INSTALLER = auto()


EVERYTHING = ~Part(0)
_COMMAND = "Sources/Command/ringbridge/"
_VERSION = f"{_COMMAND}Version.swift"
_INSTALLER = ("scripts/install-*", "scripts/collect-*", "scripts/components", "scripts/version")
_PRODUCT = (
    *("Sources/*", "Plugins/*", "packaging/*", "fixtures/*", "captures/*", "Package.swift", "Makefile"),
    *("scripts/package", "scripts/compiler-options", "scripts/embed-files", *_INSTALLER),
)
OWNERS = {
    Part.DRIVER: (
        *("Sources/Upgrade/Upgrade*", "Sources/Upgrade/CmanTools/*", "Sources/Upgrade/ModelClusters/*"),
        *(f"{_COMMAND}Upgrade*Command.swift", f"{_COMMAND}DriverOptions.swift"),
        *("packaging/hooks/*", "packaging/ansible/*"),
    ),
    Part.CHECKS: ("Sources/Upgrade/*", "Sources/Simulator/*", f"{_COMMAND}Conver*", f"{_COMMAND}Check*"),
    Part.BRIDGE: ("Sources/Bridge/*",),
    Part.RELAY: ("Sources/Relay/*",),
    Part.DECODER: (
        *("Sources/Decoder/*", "Sources/Conformance/*", "fixtures/*", "captures/*"),
        *(f"{_COMMAND}Decode*", f"{_COMMAND}Fixtures/*"),
    ),
    Part.ANALYSIS: ("Sources/Outages/*", f"{_COMMAND}Analyze*"),
    Part.MONITOR: ("Sources/Command/MonitorProgram/*", "packaging/monitoring/*"),
    Part.INSTALLER: (*_INSTALLER, f"{_COMMAND}Manual/*", "Sources/Command/Demo*", "Sources/Command/ringbridge-demo/*"),
}
"""The first part with a matching pattern has the file."""
_RELEVANT_LINES = {
    _VERSION: r"^(?!.*(?:static let number|///)).*",
    "Makefile": r"^.*\bRELEASE\b.*",
}
"""Of these files, only the matching lines decide how the program behaves."""


def part_of(path: str) -> Part | None:
    """None for pages, tests and laboratories."""
    if path.endswith(".md") or not any(fnmatchcase(path, pattern) for pattern in _PRODUCT):
        return None
    owners = (part for part, patterns in OWNERS.items() if any(fnmatchcase(path, each) for each in patterns))
    return next(owners, Part.COMMON)


def git(*words: str, checkout: Path = REPOSITORY) -> str:
    done = subprocess.run(["git", *words], cwd=checkout, capture_output=True, text=True, check=False)
    if done.returncode:
        raise LaboratoryError(f"`git {' '.join(words)}` failed: {done.stderr.strip()}")
    return done.stdout


def commit_of(revision: str, checkout: Path = REPOSITORY) -> str:
    return git("rev-parse", "--verify", "--short=12", f"{revision}^{{commit}}", checkout=checkout).strip()


def uncommitted_files() -> list[str]:
    return [entry[3:] for entry in git("status", "--porcelain", "--no-renames", "-uall", "-z").split("\0")[:-1]]


def version_of(commit: str) -> str:
    return "".join(re.findall(r'static let number = "(.*)"', git("show", f"{commit}:{_VERSION}")))


def _relevant(path: str, text: str) -> str:
    return "\n".join(re.findall(_RELEVANT_LINES[path], text, re.MULTILINE))


def default_base(checkout: Path = REPOSITORY) -> str:
    """The branch that this one follows, or else the one that a clone starts from."""
    for revision in ("@{upstream}", "origin/HEAD"):
        with contextlib.suppress(LaboratoryError):
            return commit_of(revision, checkout)
    return "HEAD"


def changed_files(base: str, checkout: Path = REPOSITORY) -> list[str]:
    """Those that differ, committed or not, from the commit at which the checkout's history has left that of `base`."""
    fork = git("merge-base", commit_of(base, checkout), "HEAD", checkout=checkout).strip()

    def matters(path: str) -> bool:
        if path not in _RELEVANT_LINES or not (checkout / path).exists():
            return True
        before = git("show", f"{fork}:{path}", checkout=checkout)
        return _relevant(path, before) != _relevant(path, (checkout / path).read_text(encoding="utf-8"))

    listed = git("diff", "--name-only", "--no-renames", "-z", fork, "--", checkout=checkout)
    listed += git("ls-files", "--others", "--exclude-standard", "-z", checkout=checkout)
    return sorted(filter(matters, listed.split("\0")[:-1]))


@functools.cache
def _files(commit: str, checkout: Path) -> list[tuple[Part, str]]:
    files = []
    for entry in git("ls-tree", "-rz", commit, checkout=checkout).split("\0")[:-1]:
        path = entry.partition("\t")[2]
        if path in _RELEVANT_LINES:
            entry = _relevant(path, git("show", f"{commit}:{path}", checkout=checkout))
        if part := part_of(path):
            files.append((part, entry))
    return files


@functools.cache
def fingerprint(commit: str, parts: Part, checkout: Path = REPOSITORY) -> str:
    """Depends only on the content of these parts, so it survives a rebase and needs no history."""
    entries = [entry for part, entry in _files(commit, checkout) if part in parts | Part.COMMON]
    return hashlib.sha256("\0".join(entries).encode()).hexdigest()[:12]
