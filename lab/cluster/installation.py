"""What the hosts have installed: the two Debian systems, the product under test, and the laboratory's own programs."""

import hashlib
import os
import re
import shlex
import shutil
from dataclasses import dataclass
from pathlib import Path

from lab.harness import BUILD, REPOSITORY, LaboratoryError, System, harness_program, run

GUEST = Path(__file__).parent / "guest"
UNITS = "usr/lib/systemd/system"
DROP_INS = "usr/share/ringbridge"
SHIM = "/usr/lib/corosync2.so"
"""Preloaded into a Pacemaker that runs on corosync 2."""
DATABASES = ("usr/lib/ocf/resource.d/heartbeat/pgsqlms", "usr/sbin/mariadbd")
RELEASES = ("bookworm", "trixie")


@dataclass(frozen=True)
class Installation:
    """The systems that nodes boot."""

    directory: Path
    corosync2: Path | None
    fingerprint: str
    """Changes whenever the product, the laboratory or the old daemon does, so that a resumed campaign never mixes their results."""

    def system(self, upgraded: bool, old_wire: bool) -> System:
        """Debian 12 before the upgrade and Debian 13 after it. Only Debian 12 runs corosync 2, so its wire keeps a node there."""
        prefix = self.corosync2 if old_wire else None
        root = _root("trixie" if upgraded and not prefix else "bookworm")
        product = self.directory / "tested"
        binds = (product / "program", *([self.corosync2] if self.corosync2 and not prefix else []))
        return System(root, prefix, layers=(self.directory / "layer", product / "layer"), binds=binds)


def _root(release: str) -> Path:
    return REPOSITORY / ".build" / "debian" / release


def named_corosync2() -> Path | None:
    """The prefix that RINGBRIDGE_DAEMON names."""
    name = os.environ.get("RINGBRIDGE_DAEMON")
    if name and not Path(name, "sbin", "corosync").exists():
        raise LaboratoryError(
            f"RINGBRIDGE_DAEMON is {name}, which has no sbin/corosync: name the prefix of an installed corosync 2.4"
        )
    return Path(name).resolve() if name else None


def install(directory: Path, package: Path | None) -> Installation:
    """Fills `directory` from a Debian package of Ringbridge, or else from this checkout and its test build."""
    _check_host()
    layer = directory / "layer"
    for path in ("usr/bin", "usr/sbin", "usr/lib/ocf/resource.d/lab"):
        (layer / path).mkdir(parents=True)
    _install_product(directory / "tested", package)
    shutil.copy("/usr/bin/mount", layer / "usr/bin")
    shutil.copy(GUEST / "fence_lab", layer / "usr/sbin")
    for program in ("send-datagrams", "database-client", "noise"):
        shutil.copy(GUEST / program, layer / "usr/bin")
    shutil.copy(GUEST / "writer", layer / "usr/lib/ocf/resource.d/lab")
    must("cc", "-O1", "-Wall", "-Werror", "-o", layer / "usr/bin/witness", GUEST / "witness.c", "-lcpg")
    must("cc", "-O1", "-Wall", "-Werror", "-o", layer / "usr/bin/delay-exit", GUEST / "delay-exit.c")
    must("cc", "-shared", "-fPIC", "-o", layer / SHIM[1:], REPOSITORY / "lab" / "corosync2.c")
    corosync2 = named_corosync2()
    return Installation(directory, corosync2, _fingerprint(directory, corosync2))


def _install_product(directory: Path, package: Path | None) -> None:
    layer = directory / "layer"
    for path in ("usr/bin", UNITS, DROP_INS):
        (layer / path).mkdir(parents=True)
    if package:
        unpacked = directory / "package"
        must("dpkg-deb", "--extract", package, unpacked)
        program, units = unpacked / "usr/bin/ringbridge", unpacked
        drop_ins = unpacked / DROP_INS
    else:
        program = Path(os.environ.get("RINGBRIDGE") or BUILD / "ringbridge")
        units = drop_ins = REPOSITORY / "packaging" / "systemd"
    if not os.access(program, os.X_OK):
        raise LaboratoryError(f"{program} is missing: run `make build-tests`, set RINGBRIDGE, or pass --package")
    (layer / "usr/bin/ringbridge").symlink_to(_install_program(program, directory / "program"))
    for source, pattern, target in ((units, "ringbridge-*.service", UNITS), (drop_ins, "*-ringbridge.conf", DROP_INS)):
        for unit in source.rglob(pattern):
            shutil.copy(unit, layer / target)


def _fingerprint(directory: Path, corosync2: Path | None) -> str:
    sources = [path for part in ("cluster", "campaign", "judge") for path in (REPOSITORY / "lab" / part).glob("*.*")]
    sources += [REPOSITORY / "lab" / "harness.py", harness_program()]
    patterns = ("layer/**/*", "*/layer/**/*", "*/program/ringbridge")
    installed = [
        path for pattern in patterns for path in directory.glob(pattern) if path.is_file() and not path.is_symlink()
    ]
    digest = hashlib.sha256(str(corosync2).encode())
    for path in [*sorted(sources), *sorted(installed)]:
        with path.open("rb") as file:
            digest.update(hashlib.file_digest(file, "sha256").digest())
    return digest.hexdigest()[:12]


def _check_host() -> None:
    if os.geteuid():
        raise LaboratoryError("the laboratory creates namespaces: run it as root")
    missing = [tool for tool in ("cc", "ip", "nft", "tcpdump") if not shutil.which(tool)]
    missing += [str(path) for release in RELEASES for name in DATABASES if not (path := _root(release) / name).exists()]
    if missing:
        raise LaboratoryError(f"missing {', '.join(missing)}: run `scripts/setup interop`")
    harness_program()


def _install_program(program: Path, directory: Path) -> Path:
    """Returns what starts it. A dynamic build brings only the libraries that a system lacks: the tools that it runs inherit its path."""
    directory.mkdir()
    shutil.copy(program, directory / "ringbridge")
    libraries = [Path(path) for path in re.findall(r"=> (/.*) \(0x", run(["ldd", str(program)]).text)]
    if not libraries:
        return directory / "ringbridge"
    for library in libraries:
        if not all(any(_root(release).glob(f"usr/lib/*/{library.name}")) for release in RELEASES):
            shutil.copy(library, directory)
    launcher, quoted = directory / "launch", shlex.quote(str(directory))
    launcher.write_text(
        f'#!/bin/sh\nLD_LIBRARY_PATH={quoted}${{LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}} exec {quoted}/ringbridge "$@"\n'
    )
    launcher.chmod(0o755)
    return launcher


def must(*arguments: str | Path) -> None:
    """Runs a program of this machine, which has to succeed."""
    if (output := run(list(map(str, arguments)))).code:
        raise LaboratoryError(f"{arguments[0]} failed: {output.errors.strip()}")
