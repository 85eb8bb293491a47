"""The stored points of an upgrade: the plan's directory and the state of the cluster after one command of a release."""

import json
import re
import subprocess
from dataclasses import asdict, dataclass
from functools import cache
from pathlib import Path
from typing import Any, Self

from lab.harness import REPOSITORY

RELEASED = REPOSITORY / "Tests/Command/CompatibilityTests/Released"


@dataclass
class System:
    """What a node's own tools say of its operating system."""

    release: str
    corosync: str
    corosync_features: list[str]
    pacemaker: str
    feature_set: str


@dataclass
class Node:
    """One node, as the laboratory saw it."""

    id: int
    is_upgraded: bool
    boot_id: str
    addresses: list[str]
    active: list[str]
    enabled: list[str]
    masked: list[str]
    files: dict[str, str]
    """The SHA-256 of each file in /etc/corosync."""
    has_drop_ins: bool
    is_committed: bool
    """Whether the relay's completion record is in the phase `committed`."""
    owner: dict[str, str] | None
    """The content of owner.json."""


@dataclass
class State:
    """The whole cluster."""

    nodes: dict[str, Node]
    settings: dict[str, str]
    """The CIB's name-value pairs, by `ELEMENT OWNER NAME`, and the scores of its location constraints."""
    primary: str | None = None
    """The node on which the database is promoted, if the cluster has one."""

    @classmethod
    def read(cls, path: Path) -> Self:
        """The inverse of `write`."""
        stored = json.loads(path.read_text())
        nodes = {name: Node(**node) for name, node in stored["nodes"].items()}
        return cls(nodes, stored["settings"], stored.get("primary"))

    def write(self, path: Path) -> None:
        """Stores it as JSON."""
        write_json(path, asdict(self))


def location_key(resource: str, node: str, role: str | None) -> str:
    """The key of a location constraint in `State.settings`."""
    return f"rsc_location {resource} {node} {role or 'Started'}"


def write_json(path: Path, value: Any) -> None:
    """Indents objects, but keeps each list of plain values on one line."""
    text = json.dumps(value, indent=1, sort_keys=True)
    path.write_text(re.sub(r'\[(\n +"[^\n]*)+\n *\]', lambda match: json.dumps(json.loads(match[0])), text) + "\n")


def read_files(directory: Path) -> dict[str, bytes]:
    """All files below `directory`, by relative path."""
    return {str(path.relative_to(directory)): path.read_bytes() for path in directory.rglob("*") if path.is_file()}


def write_files(directory: Path, files: dict[str, bytes]) -> None:
    """Writes `files` for their owner alone, as the driver does. A checkout does not keep modes."""
    for name, content in sorted(files.items()):
        path = directory / name
        path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        path.write_bytes(content)
        path.chmod(0o600)


@dataclass(frozen=True)
class Point:
    """A directory RELEASE/upgrades/CASE/NN-NAME. Its `plan` has only the files that changed since the point before."""

    path: Path

    def __str__(self) -> str:
        return f"{self.release.name}/{self.case.name}/{self.path.name}"

    @property
    def case(self) -> Path:
        """The directory of all points of this upgrade."""
        return self.path.parent

    @property
    def release(self) -> Path:
        """The directory of the release that was recorded."""
        return self.case.parents[1]

    @property
    def siblings(self) -> list["Point"]:
        """All points of this upgrade, in order."""
        return points_of(self.case)

    def plan_files(self) -> dict[str, bytes]:
        """The whole directory of the plan."""
        files: dict[str, bytes] = {}
        for point in self.siblings:
            if point.path <= self.path:
                files |= read_files(point.path / "plan")
                if (deleted := point.path / "deleted.json").exists():
                    for name in json.loads(deleted.read_text()):
                        del files[name]
        return files

    @property
    def has_cluster(self) -> bool:
        """False for a move from cman, of which only the plan is stored."""
        return (self.path / "cluster.json").exists()

    @property
    def transcripts(self) -> Path:
        """Of the points with a cluster, only one set has this file."""
        return self.path / "transcripts.json"

    def state(self) -> State:
        """The cluster at this point."""
        return State.read(self.path / "cluster.json") if self.has_cluster else State({}, {})

    def systems(self) -> dict[str, System]:
        """The `old` system, and the `new` one if a node ever booted it."""
        stored = json.loads((self.case / "systems.json").read_text()) if self.has_cluster else {}
        return {name: System(**system) for name, system in stored.items()}


def points_of(case: Path) -> list[Point]:
    """The points of one upgrade, in order."""
    return [Point(path) for path in sorted(case.glob("[0-9][0-9]-*"))]


@cache
def unpacked() -> Path:
    """The directory with the files of all releases."""
    return Path(subprocess.check_output([REPOSITORY / "scripts/released"], text=True).strip())


def all_points(release: str = "*") -> list[Point]:
    """The points of all upgrades of `release`."""
    return [point for case in sorted(unpacked().glob(f"{release}/upgrades/*")) for point in points_of(case)]
