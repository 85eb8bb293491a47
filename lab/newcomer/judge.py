"""Judges a move by what the clients were told, and by what is on the disks, but never by the driver's word."""

import contextlib
import hashlib
import itertools
import tarfile
import zlib
from collections.abc import Collection, Iterable, Mapping
from pathlib import Path

SHORTEST_PAUSE = 1.2
"""Seconds between two acknowledgements. A client writes twice a second."""


def digest(file: Path) -> str:
    with file.open("rb") as content:
        return hashlib.file_digest(content, "sha256").hexdigest()


def lost_writes(acknowledged: Mapping[int, float], stored: Collection[int], since: float = 0) -> list[int]:
    """`acknowledged` has the time of each write. A ledger may also have writes that were never acknowledged."""
    return sorted(number for number, moment in acknowledged.items() if moment >= since and number not in stored)


def pauses(moments: Iterable[float], start: float, end: float) -> list[float]:
    """Each pause that reaches into this period. One that has begun earlier counts in full."""
    ordered = sorted(moment for moment in moments if moment < end)
    first = max((moment for moment in ordered if moment <= start), default=start)
    bounds = [first, *(moment for moment in ordered if moment > start), end]
    return [later - earlier for earlier, later in itertools.pairwise(bounds) if later - earlier >= SHORTEST_PAUSE]


def archive_with(directory: Path, path: str, expected: str) -> Path | None:
    """A tar archive below the directory that has a file with this path and this digest."""
    return next((file for file in sorted(directory.rglob("*")) if file.is_file() and _has(file, path, expected)), None)


def _has(file: Path, path: str, expected: str) -> bool:
    # Most files are no archives, and a damaged archive has saved nothing.
    with contextlib.suppress(tarfile.TarError, EOFError, OSError, zlib.error), tarfile.open(file) as archive:
        for member in archive:
            if Path("/", member.name) == Path(path) and (content := archive.extractfile(member)):
                found = hashlib.sha256()
                while block := content.read(1 << 20):
                    found.update(block)
                if found.hexdigest() == expected:
                    return True
    return False
