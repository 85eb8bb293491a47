"""A host whose root is a plain directory, so that all of it survives a boot, and overlays can be stacked on it."""

import shlex
import shutil
import subprocess
from collections.abc import Sequence
from pathlib import Path

from lab.cluster.cluster import START_TIME
from lab.cluster.installation import must
from lab.cluster.waiting import wait_until
from lab.conversion.recovery import site
from lab.harness import REPOSITORY, Laboratory, LaboratoryError, Output, System

GUEST = Path(__file__).resolve().parent / "guest"
IN_CONTROL_GROUP = ("unshare", "--cgroup", "--mount", "sh", REPOSITORY / "lab/migration/in-control-group")
COMMAND_TIME = 1800
CONFINED = (*site.CONFINED, "setpriv", "--bounding-set=-sys_module,-sys_rawio,-sys_time,-syslog")
"""Also for the commands that enter from outside, which start cman and rgmanager."""


class Container:
    def __init__(self, laboratory: Laboratory, name: str, numbers: Sequence[int]) -> None:
        """`numbers` are the last bytes of its addresses."""
        self.name = name
        self.host = laboratory.add_host(name, numbers[0], [[f"10.77.0.{number}/24" for number in numbers]])
        self.root = self.host.disk / "root"
        self.attached: dict[str, Path] = {}
        """The directories and disks of this machine, by their paths in the container."""
        self.has_wwids = True
        self._init: subprocess.Popen[bytes] | None = None

    @property
    def has_shut_down(self) -> bool:
        """Its init has exited although the power is on, which is how systemd reboots a container."""
        return self.host.is_on and self._init is not None and self._init.poll() is not None

    def install(self, system: Path, host_name: str) -> None:
        """Erases the container."""
        self.host.power_off()
        shutil.rmtree(self.root, ignore_errors=True)
        must("cp", "--archive", "--reflink=auto", system, self.root)
        self.write("/etc/hostname", f"{host_name}\n")
        for key in self.root.glob("etc/ssh/ssh_host_*"):
            key.unlink()
        must("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", self.root / "etc/ssh/ssh_host_ed25519_key")

    def write(self, path: str, text: str, mode: int = 0o644) -> None:
        file = self.root / path[1:]
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
        file.chmod(mode)

    def boot(self) -> None:
        """Returns once sshd listens. The script `enter` beside the root then runs a command in the container."""
        self._init = None
        self.host.boot(System(binds=(self.root, GUEST, *filter(Path.is_dir, self.attached.values()))))
        pairs = [f"{source}={path}" for path, source in self.attached.items()]
        boot = ("env", f"WWIDS={'yes' if self.has_wwids else 'no'}", GUEST / "boot")
        with (self.host.disk / "console.log").open("a") as console:
            # With its own session, it outlives an interrupted run for long enough to remove its control group.
            self._init = subprocess.Popen(
                [*IN_CONTROL_GROUP, *self.host.enter, *CONFINED, *boot, self.root, *pairs],
                stdin=subprocess.DEVNULL,
                stdout=console,
                stderr=console,
                start_new_session=True,
            )
        pid = self.host.path("/run/init.pid")
        if not wait_until(lambda: pid.exists() and pid.read_text(), START_TIME):
            raise LaboratoryError(f"{self.name} does not boot: see {console.name}")
        self.host.descend(int(pid.read_text()))
        enter = self.host.disk / "enter"
        enter.write_text(f'#!/bin/sh\nexec {shlex.join([*self.host.enter, *CONFINED])} "$@"\n')
        enter.chmod(0o755)
        if not wait_until(lambda: self.attempt("ss -Hlnt sport 22").text, START_TIME, period=1):
            raise LaboratoryError(f"sshd does not start on {self.name}")

    def attempt(self, script: str) -> Output:
        return self.host.run(*CONFINED, "bash", "-ec", script, timeout=COMMAND_TIME)

    def run(self, script: str) -> str:
        if (output := self.attempt(script)).code:
            raise LaboratoryError(f"`{script}` exits with {output.code} on {self.name}:\n{output.text}{output.errors}")
        return output.text
