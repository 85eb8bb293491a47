"""Adds the services and the old tools to what the driver's hosts have installed."""

import shutil
from dataclasses import replace
from pathlib import Path

from lab.bridged.cluster import SEND_ARP
from lab.cluster.installation import Installation, must
from lab.driver import installation as driver
from lab.harness import LaboratoryError, System
from lab.legacy.rgmanager import AGENT
from lab.legacy.system import Generation
from lab.migration import systemd
from lab.migration.configuration import DISK, SERVICES
from lab.old_python import old_python

GUEST = Path(__file__).parent / "guest"
DEVICE_MAPPER = "/usr/libexec/device-mapper.so"
KERNEL_CAT = '#!/bin/sh\n[ "$*" != /proc/cluster/services ] || exec ask-laboratory cat "$1"\nexec /bin/cat "$@"\n'
"""Nothing can add kernel cman's file to /proc."""
TOOLS = ("cman_tool", "ccs_tool", "clustat", "clusvcadm", "pidof", "killall")
OWN_TOOLS = {
    Generation.RHEL4: ("ccsd", "ccs_test"),
    Generation.RHEL5: ("ccsd", "ccs_test"),
    Generation.RHEL6: ("ccs_config_validate",),
}


def _write_layer(layer: Path, files: dict[str, str]) -> None:
    for path, text in files.items():
        (layer / path).parent.mkdir(parents=True, exist_ok=True)
        (layer / path).write_text(text)
        (layer / path).chmod(0o755 if text.startswith("#!") else 0o644)


def _new_root(installed: Installation) -> Path:
    plain = installed.system(upgraded=True, old_wire=False).root
    assert plain
    root = plain.with_name(systemd.ROOT)
    if not (program := root / "usr/sbin/lvm").exists():
        raise LaboratoryError(f"missing {program}: run `scripts/setup interop`")
    return root


def install(directory: Path, package: Path | None) -> Installation:
    """Fills `directory` from a Debian package of Ringbridge, or else from this checkout and its test build."""
    installed = driver.install(directory, package)
    files = {
        "usr/bin/ledger-peer": (GUEST / "ledger-peer").read_text(),
        # Debian 12's send_arp does not accept arping's options. All callers end with the interface and the address.
        "usr/bin/arping": f'#!/bin/bash\nexec {SEND_ARP} -i 100 -r 1 "${{@: -2}}" auto unused unused\n',
        "root/.ssh/config": driver.FILES["root/.ssh/config"] + "HostName %h-public\nHostKeyAlias node\n",
    }
    for name, _, port in SERVICES:
        files[f"etc/init.d/{name}"] = (GUEST / "ledger-init").read_text()
        files[f"etc/{name}.conf"] = f"{port} {DISK}\n"
    _write_layer(directory / "services", files)
    # As Debian's alternatives would. Without `nic`, IPaddr2 fails with mawk.
    (directory / "services/usr/bin/awk").symlink_to("gawk")
    must("cc", "-O1", "-Wall", "-Werror", "-o", directory / "services/usr/bin/ledger", GUEST / "ledger.c")
    # Before Python 2.6, only these tools can copy extended attributes.
    for tool in ("getfattr", "setfattr"):
        shutil.copy(Path("/usr/bin", tool), directory / "services/usr/bin")
    _write_layer(directory / systemd.ROOT, systemd.FILES)
    # The driver's layer has a stand-in under that name.
    (directory / systemd.ROOT / "usr/bin").mkdir()
    shutil.copy(_new_root(installed) / "usr/bin/systemctl", directory / systemd.ROOT / "usr/bin")
    for generation in Generation:
        files = {f"usr/sbin/{tool}": driver.hook_script(tool) for tool in (*TOOLS, *OWN_TOOLS[generation])}
        files |= {f"etc/init.d/{name}": driver.hook_script(f"service {name}") for name in generation.init_scripts}
        files[AGENT[1:]] = (GUEST / "rgmanager-agent").read_text()
        _write_layer(directory / generation, files | {"usr/sbin/chkconfig": (GUEST / "chkconfig").read_text()})
    _write_layer(directory / Generation.RHEL4, {"usr/local/bin/cat": KERNEL_CAT})
    _install_storage(directory / "storage", _new_root(installed))
    return installed


def _install_storage(layer: Path, root: Path) -> None:
    files = {f"etc/pam.d/{name}": driver.PERMIT for name in ("su", "runuser")}
    files["usr/bin/shop-client"] = (GUEST / "shop-client").read_text()
    (layer / "usr/libexec").mkdir(parents=True)
    for name in ("lvm", "dmsetup"):
        shutil.copy(root / "usr/sbin" / name, layer / "usr/libexec")
        preloading = f"DM_DISABLE_UDEV=1 LD_PRELOAD={DEVICE_MAPPER}"
        files[f"usr/sbin/{name}"] = f'#!/bin/bash\n{preloading} exec -a "$0" /usr/libexec/{name} "$@"\n'
    _write_layer(layer, files)
    must(
        "cc", "-O1", "-Wall", "-Werror", "-shared", "-fPIC", "-o", layer / DEVICE_MAPPER[1:], GUEST / "device-mapper.c"
    )


def system(installed: Installation, generation: Generation | None, *, is_bare: bool = False) -> System:
    """Debian 12 dressed as an old generation, or else Debian 13 with systemd. A bare one lacks the product's files."""
    plain = installed.system(upgraded=generation is None, old_wire=False)
    if is_bare:
        plain = replace(plain, layers=plain.layers[:1])
    layers = [installed.directory / name for name in ("driver", "services", generation or systemd.ROOT)]
    if generation:
        return replace(plain, layers=(*plain.layers, *layers), binds=(*plain.binds, old_python().parent.parent))
    return replace(plain, root=_new_root(installed), layers=(*plain.layers, *layers))


def with_applications(installed: Installation, plain: System) -> System:
    """The same on the root that has lvm2 and Apache, with a stand-in for the device-mapper."""
    return replace(plain, root=_new_root(installed), layers=(*plain.layers, installed.directory / "storage"))
