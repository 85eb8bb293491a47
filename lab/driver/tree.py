"""Directory trees in memory: what survives a boot, a snapshot, and what the judge compares."""

import contextlib
import hashlib
import os
import stat
from collections.abc import Iterable
from pathlib import Path
from typing import NamedTuple


class Entry(NamedTuple):
    """A directory, a symbolic link or a regular file."""

    mode: int
    content: bytes

    def __str__(self) -> str:
        return f"{stat.filemode(self.mode)} {hashlib.sha256(self.content).hexdigest()[:16]}"


Tree = dict[str, Entry]
"""By path below the root. A directory comes before its contents."""


def read(root: Path, directories: Iterable[str], without: Path | None = None) -> Tree:
    """Reads `directories` below `root`, except for the absolute path `without`."""
    tree: Tree = {}
    pending = list(directories)
    while pending:
        name = pending.pop()
        path = root / name
        with contextlib.suppress(FileNotFoundError):
            mode = path.lstat().st_mode
            if stat.S_ISLNK(mode):
                tree[name] = Entry(mode, os.fsencode(os.readlink(path)))
            elif stat.S_ISREG(mode):
                tree[name] = Entry(mode, path.read_bytes())
            elif stat.S_ISDIR(mode) and Path("/", name) != without:
                tree[name] = Entry(mode, b"")
                pending += [f"{name}/{child}" for child in os.listdir(path)]
    return tree


def write(root: Path, tree: Tree) -> None:
    """Adds `tree` to what is below `root`."""
    for name, (mode, content) in tree.items():
        path = root / name
        if stat.S_ISDIR(mode):
            path.mkdir(stat.S_IMODE(mode), parents=True, exist_ok=True)
            continue
        path.unlink(missing_ok=True)
        if stat.S_ISLNK(mode):
            path.symlink_to(os.fsdecode(content))
        else:
            path.write_bytes(content)
            path.chmod(stat.S_IMODE(mode))
