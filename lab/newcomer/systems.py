"""The containers' systems, and the packages that apt finds on them. All are cached."""

import fcntl
import hashlib
import shutil
from collections.abc import Callable, Sequence
from pathlib import Path

from lab.cluster.installation import must
from lab.harness import REPOSITORY, run
from lab.machines.images import EXCLUDED_PATHS, NEW_SUITE, OLD_SUITE

CACHE = REPOSITORY / ".build/newcomer"
SERVERS = ("mariadb-server", "samba", "apache2", "postgresql-15", "slapd", "redis-server")
OLD = (
    *SERVERS,
    *("openssh-server", "iproute2", "procps", "psmisc", "lsof", "gawk", "e2fsprogs", "ethtool", "locales", "busybox"),
    "mount",
    *("iputils-ping", "iputils-arping", "libxml2-utils", "xsltproc", "libnss3", "fence-agents", "ipmitool", "netbase"),
    *("python3-pymysql", "python3-psycopg2", "python3-smbc", "python3-ldap3", "python3-redis", "python3-pyghmi"),
)
SMALL = (
    *("openssh-server", "iproute2", "procps", "psmisc", "lsof", "gawk", "e2fsprogs", "ethtool", "busybox", "mount"),
    *("iputils-ping", "iputils-arping", "libxml2-utils", "xsltproc", "libnss3", "fence-agents", "ipmitool", "netbase"),
    *("libslang2", "python3-pyghmi"),
)
BARE = (
    *("systemd-sysv", "dbus", "openssh-server", "iproute2", "procps", "nftables", "e2fsprogs", "netbase", "locales"),
    "kmod",
)
EQUIPPED = (
    *BARE,
    *("corosync", "pacemaker", "pacemaker-cli-utils", "resource-agents", "fence-agents-ipmilan", "ipmitool", "python3"),
    *("gawk", "psmisc", "iputils-arping", "libxml2-utils", "strace"),
)
OFFERED = (
    *SERVERS,
    *("corosync", "pacemaker", "pacemaker-cli-utils", "pacemaker-resource-agents", "resource-agents", "pcs", "lvm2"),
    *("fence-agents", "fence-agents-ipmilan", "ipmitool", "python3"),
    *("postgresql", "default-mysql-server", "smbclient", "ldap-utils", "python3-pymysql", "libxml2-utils", "psmisc"),
    *("gawk", "lsof", "curl", "wget", "ethtool", "iputils-ping", "iputils-arping", "iptables", "strace", "net-tools"),
)
"""A mirror has every package. Add any that a script asks for and Debian has."""
CLUSTERED = (
    *BARE,
    *("corosync", "pacemaker", "pacemaker-cli-utils", "resource-agents", "pcs", "fence-agents", "ipmitool"),
    *("postgresql", "resource-agents-paf", "nginx"),
)
_DPKG_OPTIONS = ("force-unsafe-io", *(f"path-exclude={path}" for path in EXCLUDED_PATHS))
_DOWNLOAD = """
cd "$1"; mirror=$2 suites=$3 status=$4; shift 4
mkdir -p lists/partial partial
for suite in $suites; do
    echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $suite main"
done > sources.list
get() {
    apt-get -qy -o Dir::Etc::sourcelist="$PWD/sources.list" -o Dir::Etc::sourceparts=/dev/null \
        -o Dir::State::lists="$PWD/lists" -o Dir::State::status="$status" -o Dir::Cache="$PWD/lists" \
        -o Dir::State::extended_states="$PWD/lists/states" \
        -o Dir::Cache::archives="$PWD" -o APT::Sandbox::User=root -o APT::Default-Release="${suites%% *}" "$@"
}
get update
get --no-install-recommends --download-only "$@"
rm -r lists partial sources.list
dpkg-scanpackages . > Packages
"""


def old() -> Path:
    """Debian 12 with the applications and their clients, and without systemd."""
    return _cached("old", OLD, lambda target: _bootstrap(OLD_SUITE, OLD, target))


def small() -> Path:
    """`old` without the applications."""
    return _cached("small", SMALL, lambda target: _bootstrap(OLD_SUITE, SMALL, target))


def equipped() -> Path:
    """`bare` with the packages of the cluster stack, whose installation would take most of a short run."""

    def build(target: Path) -> None:
        _bootstrap(NEW_SUITE, EQUIPPED, target)
        must("chroot", target, "systemctl", "disable", "corosync", "pacemaker")

    return _cached("equipped", EQUIPPED, build)


def bare() -> Path:
    return _cached("bare", BARE, lambda target: _bootstrap(NEW_SUITE, BARE, target))


def clustered() -> Path:
    """Debian 12 with systemd, Pacemaker, PostgreSQL and nginx."""
    return _cached("clustered", CLUSTERED, lambda target: _bootstrap(OLD_SUITE, CLUSTERED, target))


def packages() -> Path:
    def download(target: Path) -> None:
        # The old release supplies PostgreSQL 15, as the PostgreSQL project's repository would.
        _download(target, [NEW_SUITE, OLD_SUITE], Path("/dev/null"), "install", *BARE, *OFFERED)

    return _cached("packages", (*BARE, *OFFERED), download)


def upgrades() -> Path:
    """A mirror of Debian 13 with only the packages that an upgrade of `clustered` installs."""

    def download(target: Path) -> None:
        _download(target, [NEW_SUITE], clustered() / "var/lib/dpkg/status", "full-upgrade")
        architecture = run(["dpkg", "--print-architecture"]).text.strip()
        index = target / f"dists/{NEW_SUITE}/main/binary-{architecture}"
        index.mkdir(parents=True)
        shutil.move(target / "Packages", index)

    return _cached("upgrades", CLUSTERED, download)


def _download(target: Path, suites: Sequence[str], installed: Path, *command: str) -> None:
    """apt prefers the first suite, and reads `installed` as dpkg's status."""
    must("sh", "-ec", _DOWNLOAD, "sh", target, _mirror(), " ".join(suites), installed, *command)


def _mirror() -> str:
    return run([str(REPOSITORY / "scripts/debian-mirror")]).text.strip()


def _bootstrap(suite: str, names: Sequence[str], target: Path) -> None:
    options = ["--mode=root", "--variant=apt", "--format=directory", f"--include={','.join(names)}"]
    options += [f"--dpkgopt={option}" for option in _DPKG_OPTIONS]
    must("unshare", "--mount", "mmdebstrap", *options, suite, target, _mirror())


def _cached(name: str, names: Sequence[str], build: Callable[[Path], None]) -> Path:
    entry = CACHE / f"{name}.{hashlib.sha256(' '.join(names).encode()).hexdigest()[:12]}"
    CACHE.mkdir(parents=True, exist_ok=True)
    with open(CACHE / f"{name}-lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not entry.exists():
            print(f"building {entry}", flush=True)
            work = CACHE / f"{name}-partial"
            shutil.rmtree(work, ignore_errors=True)
            work.mkdir()
            build(work)
            work.rename(entry)
    return entry
