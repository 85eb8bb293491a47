"""A node as the driver meets it: with sshd, `systemctl`, a boot id, and a system that survives a reboot."""

import os
import shlex
import shutil
import signal
import uuid
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from lab.cluster.installation import SHIM
from lab.cluster.journal import Journal
from lab.cluster.node import Node
from lab.cluster.syslog import Syslog
from lab.driver import tree
from lab.driver.installation import USER
from lab.driver.requests import Answer, Requests
from lab.driver.systemctl import Systemctl
from lab.harness import Host, LaboratoryError, System

KEPT = ("etc/systemd/system", "var/lib/ringbridge-upgrade", "opt")
"""What survives a boot besides the directories on the host's disk."""
ON_DISK = ("etc/corosync", "var/lib/corosync", "var/lib/pacemaker", "var/lib/ringbridge")
PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"


@dataclass(frozen=True)
class Keys:
    """The private host key of all nodes, and the public key of the workstation's user."""

    host: str
    user: str


def write_entrance(host: Host) -> None:
    """Writes the script `enter` on the host's disk, which runs its arguments on the host until the next boot."""
    (host.disk / "enter").write_text(f'#!/bin/sh\nexec {shlex.join(host.enter)} "${{@:-bash}}"\n')
    (host.disk / "enter").chmod(0o755)


def make_keys(workstation: Host) -> Keys:
    """Gives the workstation's user a key, and makes it trust the nodes."""
    for key in ("/root/.ssh/id_ed25519", "/tmp/host_key"):
        if (output := workstation.run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key, timeout=60)).code:
            raise LaboratoryError(f"ssh-keygen failed: {output.errors.strip()}")
    path = workstation.path
    path("/root/.ssh/known_hosts").write_text(f"node* {path('/tmp/host_key.pub').read_text()}")
    return Keys(path("/tmp/host_key").read_text(), path("/root/.ssh/id_ed25519.pub").read_text())


class Server(Node):
    """A cluster node, a remote node or a guest node."""

    kept: tuple[str, ...] = KEPT

    def __init__(self, number: int, host: Host, journal: Journal, syslog: Syslog) -> None:
        super().__init__(number, host, journal, syslog)
        self.systemctl = Systemctl(host, self.services)
        self.prefix: Path | None = None
        self._kept: tree.Tree = {}
        self._snapshot: tuple[tree.Tree, tree.Tree] | None = None
        self._requests: Requests | None = None
        self._root: int | None = None
        """Keeps the root file system readable after the power is cut, exactly as it was left."""

    def boot(self, system: System, networks: int) -> None:
        """Boots `system` with the files that the host has kept."""
        super().boot(system, networks)
        self.prefix = system.prefix
        self._root = os.open(self.host.path("/"), os.O_RDONLY)
        tree.write(self.host.path("/"), self._kept)
        self.write("/run/boot_id", f"{uuid.uuid4()}\n")
        if (
            output := self.host.run(
                "mount", "-n", "--bind", "/run/boot_id", "/proc/sys/kernel/random/boot_id", timeout=60
            )
        ).code:
            raise LaboratoryError(f"cannot give {self.host.name} a boot id: {output.errors.strip()}")
        self.systemctl = Systemctl(self.host, self.services)

    def open_to_driver(self, keys: Keys, answer: Callable[[list[str]], Answer]) -> None:
        """Sets up everything for sshd, but starts neither it nor any enabled unit."""
        self._requests = Requests(self.host, answer)
        self._configure_logins(keys)
        self.drop_in(
            "pacemaker_remote",
            "lab.conf",
            "Environment=PCMK_logfile=/var/log/pacemaker/pacemaker.log\n",
        )
        write_entrance(self.host)

    def _configure_logins(self, keys: Keys) -> None:
        path = f"{self.prefix}/sbin:{self.prefix}/bin:{PATH}" if self.prefix else PATH
        libraries = [f"LD_LIBRARY_PATH={self.prefix}/lib", f"LD_PRELOAD={SHIM}"] if self.prefix else []
        with self.host.path("/etc/passwd").open("a") as file:
            file.write(f"sshd:x:190:65534::/run/sshd:/bin/false\n{USER}:x:1000:65534::/:/bin/sh\n")
        settings = [
            "HostKey /etc/ssh/host_key",
            "AuthorizedKeysFile /etc/ssh/authorized_keys",
            "PasswordAuthentication no",
        ]
        self.write("/etc/ssh/sshd_config", "\n".join([*settings, " ".join([f"SetEnv PATH={path}", *libraries]), ""]))
        self.write("/etc/ssh/authorized_keys", keys.user)
        self.write("/etc/ssh/host_key", keys.host)
        self.host.path("/etc/ssh/host_key").chmod(0o600)
        self.write("/etc/sudo.environment", "".join(f"{line}\n" for line in libraries))
        self.write(
            "/etc/sudoers",
            f'Defaults secure_path="{path}", env_file=/etc/sudo.environment\n{USER} ALL=(ALL) NOPASSWD: ALL\n',
        )

    def power_off(self) -> None:
        """Cuts the power."""
        if self._requests:
            self._requests.close()
        super().power_off()
        if self._root is not None:
            self._kept = tree.read(Path(f"/proc/self/fd/{self._root}"), self.kept, self.prefix)
            os.close(self._root)
        self._requests = self._root = None

    def erase(self) -> None:
        """Switches the host off, and leaves only its logs."""
        self.power_off()
        self._kept = {}
        for directory in ON_DISK:
            shutil.rmtree(self.host.disk / directory)
            (self.host.disk / directory).mkdir()

    def take_snapshot(self) -> None:
        """Saves all that `erase` removes."""
        kept = tree.read(self.host.path("/"), self.kept, self.prefix) if self.host.is_on else self._kept
        self._snapshot = kept, tree.read(self.host.disk, ON_DISK)

    def restore_snapshot(self) -> None:
        """Switches the host off, and returns it to its snapshot."""
        if not self._snapshot:
            raise LaboratoryError(f"{self.host.name} has no snapshot")
        self.erase()
        self._kept = self._snapshot[0]
        tree.write(self.host.disk, self._snapshot[1])

    def end_sessions(self) -> None:
        """Kills the processes of sshd that serve a connection."""
        sessions = [
            p.pid
            for p in self.host.processes()
            if (title := " ".join(p.arguments)).startswith("sshd") and "[listener]" not in title
        ]
        self.host.signal(sessions, signal.SIGKILL)
