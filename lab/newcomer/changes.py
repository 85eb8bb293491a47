"""Draws mistakes and sound variations from changes.toml, makes them on a new system, and undoes them."""

import contextlib
import random
import tomllib
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

from lab.cluster.installation import must
from lab.newcomer.container import Container
from lab.newcomer.services import DEPENDS

DRAW_SIZE = 20
_FUNCTIONS = """
drop_port() {
    nft 'add table inet site; add chain inet site input { type filter hook input priority 0; }'
    nft add rule inet site input tcp dport "$1" drop
}
"""
_IN_USE = ("/var/lib/pacemaker", "/var/lib/corosync", "/var/log/journal", "/var/log/pacemaker", "/var/log/corosync")
_MIRROR = ("rsync", "--archive", "--numeric-ids", "--delete", *(f"--exclude={path}" for path in _IN_USE))


class Change(NamedTuple):
    name: str
    do: str
    undo: str = ""
    service: str = ""
    """The service that a mistake harms."""
    at_boot: bool = False
    """Whether it does so only after the node's next boot."""
    also: str = ""
    """A further service that it harms."""

    @property
    def harmed(self) -> set[str]:
        return {self.service, self.also, *(name for name, needed in DEPENDS.items() if needed == self.service)} - {""}


def pool(kind: str) -> list[Change]:
    """`kind` is a table of the file."""
    tables = tomllib.loads(Path(__file__).with_suffix(".toml").read_text())
    return [Change(name, **fields) for name, fields in tables[kind].items()]


def draw(seed: int, number: int) -> list[Change]:
    """The draws of one seed, numbered from 1, have no mistake in common."""
    mistakes = pool("mistakes")
    random.Random(seed).shuffle(mistakes)
    return mistakes[(number - 1) * DRAW_SIZE : number * DRAW_SIZE]


def batches(mistakes: Sequence[Change]) -> list[list[Change]]:
    """No two mistakes of a batch harm the same service, so none can earn a finding for another."""
    result: list[list[Change]] = []
    for mistake in mistakes:
        for batch in result:
            if not any(mistake.harmed & other.harmed for other in batch):
                batch.append(mistake)
                break
        else:
            result.append([mistake])
    return result


@contextlib.contextmanager
def made(changes: Sequence[Change], node: Container) -> Iterator[None]:
    saved = node.root.with_name("saved")
    must(*_MIRROR, f"{node.root}/", saved)
    try:
        for change in changes:
            node.run(_FUNCTIONS + change.do)
        yield
    finally:
        for change in changes:
            node.attempt(change.undo)
        must(*_MIRROR, f"{saved}/", node.root)
        node.run("systemctl daemon-reload")
