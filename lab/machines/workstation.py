"""The administrator's workstation: the switch's namespace, with an address on the first network, ssh keys and a hook."""

import asyncio
import contextlib
import os
import shlex
import subprocess
import tempfile
from collections.abc import AsyncIterator, Callable, Sequence

from lab.harness import LaboratoryError
from lab.machines import configuration
from lab.machines.errors import StepError
from lab.machines.guests import Guests
from lab.machines.machine import Machine, Reply

_NAME = "workstation"
WORKSTATION_NUMBER = 254
# It only tells the laboratory which node to upgrade.
_HOOK = "#!/bin/sh\nprintf '%s\\n' \"$1\" > {}\n"


class Workstation:
    def __init__(self, cluster: Guests) -> None:
        self._cluster = cluster
        self._home = cluster.directory / _NAME
        self._calls = self._home / "hook-calls"
        self.hooks = str(self._home / "hooks")
        self.ssh_config = str(self._home / "ssh_config")

        (self._home / "hooks").mkdir(parents=True)
        os.mkfifo(self._calls)
        (self._home / "hooks/upgrade-system").write_text(_HOOK.format(shlex.quote(str(self._calls))))
        (self._home / "hooks/upgrade-system").chmod(0o755)

        for name in (_NAME, *(node.name for node in cluster.nodes)):
            _run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", name, "-f", str(cluster.share / f"{name}.key"))
        known_hosts, settings = "", ""
        for node in cluster.nodes:
            address = configuration.address(node.number, 0)
            known_hosts += f"{address} {(cluster.share / f'{node.name}.key.pub').read_text()}"
            settings += f"Host {node.name}\n    HostName {address}\n"
        (self._home / "known_hosts").write_text(known_hosts)
        settings += (
            f"Host *\n    IdentityFile {cluster.share}/{_NAME}.key\n    IdentitiesOnly yes\n    IdentityAgent none\n"
        )
        settings += f"    UserKnownHostsFile {self._home}/known_hosts\n    StrictHostKeyChecking yes\n"
        (self._home / "ssh_config").write_text(settings)

        own = configuration.address(WORKSTATION_NUMBER, 0)
        _run(*cluster.switch, "ip", "address", "add", f"{own}/24", "dev", "br0")
        # The receiving guest would drop the oversized frames of TCP segmentation offload.
        _run(*cluster.switch, "ip", "link", "set", "br0", "gso_max_segs", "1")

    async def admit(self, node: Machine) -> None:
        """Gives a node its host key and the administrator's key, and starts its sshd."""
        await node.run(
            f"install -m 600 /lab/{node.name}.key /etc/ssh/ssh_host_ed25519_key;"
            f"install -D -m 600 /lab/{_NAME}.key.pub /root/.ssh/authorized_keys; systemctl start ssh"
        )

    async def hook_calls(self) -> AsyncIterator[str]:
        """The nodes for which upgrade-system is called."""
        reader = asyncio.StreamReader()
        # Open for writing too, so that the pipe does not end with the first hook.
        pipe = os.fdopen(os.open(self._calls, os.O_RDWR), "rb", 0)
        transport, _ = await asyncio.get_running_loop().connect_read_pipe(
            lambda: asyncio.StreamReaderProtocol(reader), pipe
        )
        try:
            async for line in reader:
                yield line.decode(errors="replace").strip()
        finally:
            transport.close()

    async def run(self, command: Sequence[str], receive: Callable[[str], None], timeout: float | None) -> Reply:
        """Runs a command, and passes on the lines of its standard output as they come. The reply has its standard error."""
        recorder = self._cluster.recorder
        recorder.command(_NAME, f"$ {shlex.join(command)}")
        # Not a pipe: a detached hook could hold a pipe open.
        with tempfile.TemporaryFile("w+", errors="replace") as errors:
            process = await asyncio.create_subprocess_exec(
                *self._cluster.switch,
                *command,
                cwd=self._home,
                stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                stderr=errors,
                limit=1 << 24,
            )
            assert process.stdout
            try:
                async with asyncio.timeout(timeout):
                    async for line in process.stdout:
                        recorder.command(_NAME, text := line.decode(errors="replace").strip())
                        receive(text)
                    status = await process.wait()
            except TimeoutError:
                raise StepError(f"`{shlex.join(command)}` did not finish in {timeout:g} s") from None
            finally:
                if process.returncode is None:
                    with contextlib.suppress(ProcessLookupError):
                        process.kill()
            errors.seek(0)
            reply = Reply(status, errors.read())
        recorder.command(_NAME, f"exit status {reply.status}\n{reply.output}".rstrip())
        return reply


def _run(*command: str) -> None:
    result = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True)
    if result.returncode != 0:
        raise LaboratoryError(f"`{shlex.join(command)}` exited with status {result.returncode}: {result.stderr}")
