"""The file system of an old node. docs/internals/live-kernels.md says what RINGBRIDGE_KERNEL provides for it."""

import shutil
from pathlib import Path

from lab.bridged.installation import install_client
from lab.bridged.kernels import image
from lab.cluster.installation import Installation, must
from lab.driver.site import WORKSTATION
from lab.legacy.system import CLUSTER_CONF, Generation
from lab.migration import configuration, installation
from lab.migration.configuration import DISK, SERVICES, public_address
from lab.migration.site import Site

SYSTEM = "system"
GUEST = Path(__file__).parent / "guest"
SCRIPTS = {
    "etc/rc.sysinit": GUEST / "rc.sysinit",
    "etc/init.d/functions": GUEST / "functions",
    "sbin/modprobe": GUEST / "modprobe",
    "bin/keep-sending": GUEST / "keep-sending",
    "sbin/chkconfig": installation.GUEST / "chkconfig",
    **{f"etc/init.d/{service.name}": installation.GUEST / "ledger-init" for service in SERVICES},
}
VARIABLE = ("etc", "opt", "root", "var")
"""The directories that a snapshot saves."""


def _template(installed: Installation) -> Path:
    return installed.directory / "guests"


def install(installed: Installation) -> None:
    """Adds what all old nodes have in common, and the ring's client for the new ones."""
    root = _template(installed)
    shutil.copytree(image.named_directory(SYSTEM) / SYSTEM, root, symlinks=True)
    image.add_programs(root, installation.GUEST / "ledger.c")
    for path, script in SCRIPTS.items():
        shutil.copy(script, root / path)
        (root / path).chmod(0o755)
    install_client(installed.directory / "services")


def _settings(site: Site, node: int) -> dict[str, str]:
    name = site.shape.name(node)
    return {
        CLUSTER_CONF[1:]: site.cluster_conf(),
        "etc/hosts": configuration.hosts_file(site.shape),
        "etc/sysconfig/network": f"NETWORKING=yes\nHOSTNAME={name}\nGATEWAY={public_address(WORKSTATION)}\n",
        "etc/sysconfig/addresses": f"eth0 {site.shape.legacy_address(node)}/24\neth1 {public_address(node)}/24\n",
        "etc/ssh/host_key": site.keys.host,
        "root/.ssh/authorized_keys": site.keys.user,
        **{f"etc/{service.name}.conf": f"{service.port} {DISK}\n" for service in SERVICES},
        **{f"etc/rc3.d/S99{script}": "" for script in Generation.RHEL4.init_scripts},
    }


def pack(site: Site, node: int, snapshot: Path, guest: image.Image) -> None:
    """Writes the image of a node: from its snapshot if it has one, and otherwise as it was before the upgrade."""
    root = guest.directory / "root"
    shutil.copytree(_template(site.installation), root, symlinks=True)
    if snapshot.exists():
        for directory in VARIABLE:
            shutil.rmtree(root / directory, ignore_errors=True)
        must("tar", "-C", root, "-xpf", snapshot)
    else:
        for path, text in _settings(site, node).items():
            (root / path).parent.mkdir(parents=True, exist_ok=True)
            (root / path).write_text(text)
    image.pack(root, guest)
    shutil.rmtree(root)
