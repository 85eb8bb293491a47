"""Finds or builds the package under test."""

import contextlib
import hashlib
import re
import shutil
import subprocess
from dataclasses import dataclass
from pathlib import Path

from lab.cluster.installation import must
from lab.harness import BUILD, REPOSITORY, LaboratoryError, run
from lab.release_check.product import Part, fingerprint, uncommitted_files
from lab.release_check.results import FROM_SOURCE


@dataclass(frozen=True)
class Package:
    file: Path | None
    """None for the test build."""
    program: Path
    commit: str
    build: str
    """The start of the executable's SHA-256."""


def none(head: str) -> Package:
    """The test build of this checkout."""
    return Package(None, BUILD / "ringbridge", head, FROM_SOURCE)


def of_checkout(head: str) -> Package:
    """Builds one with the uncommitted changes, which no recorded result may come from."""
    subprocess.run(["make", "package"], cwd=REPOSITORY, check=True)
    return Package(next(REPOSITORY.glob("dist/*.deb")), REPOSITORY / "dist/ringbridge", head, FROM_SOURCE)


def unpack(file: Path, directory: Path) -> Package:
    """Works on a copy, so that a build during the run changes nothing."""
    shutil.rmtree(directory, ignore_errors=True)
    must("dpkg-deb", "--extract", file, directory)
    program = directory / "usr/bin/ringbridge"
    commit = re.search(r"\(([0-9a-f]{12})\)", run([str(program), "--version"]).text)
    if not commit or ".dirty" in run(["dpkg-deb", "--field", str(file), "Version"]).text:
        raise LaboratoryError(f"{file} was built with uncommitted changes: commit them, and run `make package`")
    build = hashlib.sha256(program.read_bytes()).hexdigest()[:12]
    return Package(Path(shutil.copy(file, directory)), program, commit[1], build)


def provide(named: Path | None, head: str, parts: Part, directory: Path) -> Package:
    """A package in which `parts` are those of the commit `head`: the named one, that in dist/, or a new one."""

    def checked(file: Path) -> Package:
        package = unpack(file, directory)
        if fingerprint(package.commit, parts) != fingerprint(head, parts):
            raise LaboratoryError(f"the product has changed since {file} was built: run `make package`")
        return package

    if named:
        return checked(named)
    for file in REPOSITORY.glob("dist/*.deb"):
        with contextlib.suppress(LaboratoryError):
            return checked(file)
    if files := uncommitted_files():
        raise LaboratoryError(f"a new package is needed, which must be that of a commit: commit {', '.join(files)}")
    print("dist/ has no package of this product, so one is built now", flush=True)
    subprocess.run(["make", "package"], cwd=REPOSITORY, check=True)
    return checked(next(REPOSITORY.glob("dist/*.deb")))
