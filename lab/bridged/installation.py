"""Adds the programs of a bridged cluster to what the reference cluster has installed."""

import hashlib
import shutil
from dataclasses import replace
from pathlib import Path

from lab.bridged import configuration
from lab.bridged.plan import SERVICES
from lab.cluster import installation
from lab.cluster.installation import Installation

PACKAGE = Path(__file__).parent
LIBRARY = "usr/lib/python3/dist-packages"


def bytecode(installed: Installation) -> Path:
    """A cache that all hosts share. Their systems are only unpacked, so each start would compile Python's library."""
    return installed.directory / "bytecode"


def install_client(layer: Path) -> None:
    """Adds the ring's client to a layer."""
    shutil.copytree(PACKAGE / "guest", layer / LIBRARY / "lab/bridged/guest")


def install(directory: Path, package: Path | None) -> Installation:
    """Fills `directory` from a Debian package of Ringbridge, or else from this checkout and its test build."""
    installed = installation.install(directory, package)
    layer = directory / "layer"
    install_client(layer)
    bytecode(installed).mkdir()
    for service in SERVICES:
        script = layer / configuration.init_script_path(service).removeprefix("/")
        script.parent.mkdir(parents=True, exist_ok=True)
        script.write_text(configuration.init_script(service))
        script.chmod(0o755)
    paths = [*PACKAGE.rglob("*.py"), *PACKAGE.with_name("legacy").glob("*.py")]
    sources = b"".join(path.read_bytes() for path in sorted(paths))
    return replace(installed, fingerprint=f"{installed.fingerprint}-{hashlib.sha256(sources).hexdigest()[:12]}")
