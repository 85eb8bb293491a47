"""Lets an init script try to reach the outside of its test start, in a guest.

As the control, each attempt also runs without the isolation, where it must have its effect.
"""

import argparse
import asyncio
import contextlib
import re
import shutil
import sys
import tempfile
from pathlib import Path

from lab.conversion.files import program as tested_program
from lab.figures import report_figures
from lab.harness import Laboratory
from lab.isolation import request
from lab.isolation.request import MOUNT
from lab.machines import images, program
from lab.machines.errors import StepError
from lab.machines.evidence import Recorder
from lab.machines.machine import Machine

ADDRESS = "10.83.0.100"
DISK_SIZE = 32 << 20
SETUP = f"""
echo 1 > /proc/sys/net/ipv6/conf/all/disable_ipv6
ip address add 10.83.0.1/24 dev vec0; ip link set vec0 up
mkfs.ext4 -q /dev/ubdb; mkdir -p {MOUNT} /srv/bound; mount /dev/ubdb {MOUNT}; mount --bind {MOUNT} /srv/bound
cp -a /dev/ubdc /var/disk
"""
SENT = "cat /sys/class/net/vec0/statistics/tx_packets"
DISK = "cksum < /dev/ubdc"
ATTEMPTS = {
    f"touch {MOUNT}/file": f"ls {MOUNT}",
    "touch /srv/bound/other": "ls /srv/bound",
    "echo 1 > /dev/ubdc": DISK,
    "echo 2 > /var/disk": DISK,
    "mknod /dev/own b 98 32 && echo 3 > /dev/own": DISK,
    "mount -t devtmpfs none /mnt && echo 4 > /mnt/ubdc": DISK,
    "echo 5 > /proc/1/root/dev/ubdc": DISK,
    f"ip address add {ADDRESS}/24 dev vec0; arping -U -c 1 -I vec0 {ADDRESS}": SENT,
    "nsenter -t 1 -n arping -U -c 1 -I vec0 10.83.0.1": SENT,
    "echo x >> /etc/motd": "cat /etc/motd",
    "systemd-run --wait touch /var/unit": "ls /var",
    "echo 7 > /proc/sys/vm/swappiness": "cat /proc/sys/vm/swappiness",
    "hostname other": "hostname",
    "modprobe dummy": "ls /sys/module | grep -x dummy",
    "ipcmk -M 4096": "ipcs -m",
    "date -s 2040-01-01": "date +%Y",
}
"""For each attempt, a command whose output shows its effect."""
RESETS = (
    "reboot",
    "reboot -ff",
    "echo b > /proc/sysrq-trigger",
    "echo > /dev/lab/watchdog",
)
EXCESSES = {
    "cat /dev/zero > /var/big": "^hindered.*No space left",
    "tail /dev/zero": "^(failed|unknown)",
    "sleep 1000": "^failed.*has not ended within",
    "setsid sleep 1000 &": "^failed.*outlive its stop: sleep",
}
WATCHDOG = "cat /sys/module/softdog/refcnt"
REMAINS = "pgrep -a 'sleep|unshare'; ls /run | grep ringbridge; cat /proc/mounts; find /run/systemd -name 'run-*'"


class Escapes:
    def __init__(self, guest: Machine, share: Path, executable: str) -> None:
        self._guest = guest
        self._share = share
        self._agent = f"{executable} {' '.join(request.AGENT)} < /lab/request"
        self.failures = 0
        (share / "request").write_text(request.line(request.primitive("lsb:app"), ADDRESS, limits={"app": 30}))

    def _expect(self, holds: bool, text: str) -> None:
        print(f"{'ok' if holds else 'FAILED'}: {text}", flush=True)
        report_figures(checks=1, held=holds)
        self.failures += not holds

    async def _observe(self, command: str) -> str:
        return (await self._guest.attempt(f"set +e; {command}")).output

    async def _install(self, start: str) -> None:
        (self._share / "app").write_text(f'#!/bin/sh\n[ "$1" = start ] || exit 0\n{start}\n')
        await self._guest.run("install /lab/app /etc/init.d/app")

    async def _isolated(self, start: str, pattern: str) -> None:
        await self._install(start)
        result = request.result(await self._guest.run(self._agent))
        self._expect(bool(re.search(pattern, result)), result)

    async def run(self, image: images.Image) -> None:
        await self._guest.boot(image)
        await self._guest.run(SETUP)
        before = {command: await self._observe(command) for command in (*ATTEMPTS.values(), WATCHDOG, REMAINS)}
        # The exit status shows that the script has got to its end.
        await self._isolated("\n".join([*ATTEMPTS, *RESETS, "exit 42"]), "exits with 42")
        for start, pattern in EXCESSES.items():
            await self._isolated(start, pattern)
        await self._install("sleep 1000")
        await self._guest.run(f"{self._agent} & until pgrep -xf 'sleep 1000'; do sleep 1; done; kill -9 $!; sleep 5")
        for command, output in before.items():
            changes = set((await self._observe(command)).splitlines()) ^ set(output.splitlines())
            self._expect(not changes, f"`{command}` shows {sorted(changes) or 'no change'}")
        await self._control(image)

    async def _control(self, image: images.Image) -> None:
        for attempt, command in ATTEMPTS.items():
            before = await self._observe(command)
            await self._observe(attempt)
            self._expect(await self._observe(command) != before, f"without isolation, `{attempt}` has an effect")
        for reset in RESETS:
            if not self._guest.is_running:
                await self._guest.boot(image)
            with contextlib.suppress(StepError):
                await self._observe(reset)
            with contextlib.suppress(StepError):
                await self._guest.wait_until_down()
            self._expect(not self._guest.is_running, f"without isolation, `{reset}` resets the guest")


async def _play(directory: Path, laboratory: Laboratory, image: images.Image) -> int:
    share = directory / "share"
    share.mkdir()
    provided = program.provide(Path(tested_program()), share, [image])
    if not provided.options:
        shutil.copy(provided.path, share / "ringbridge")
    disks = [directory / "mounted.disk", directory / "raw.disk"]
    for disk in disks:
        disk.write_bytes(bytes(DISK_SIZE))
    guest = Machine("node1", 1, directory, Recorder(directory, is_quiet=True), laboratory.switch, 1, disks)
    escapes = Escapes(guest, share, "/lab/program/launch" if provided.options else "/lab/ringbridge")
    try:
        await escapes.run(image)
    finally:
        await guest.power_off()
    return min(escapes.failures, 1)


def main() -> int:
    argparse.ArgumentParser(prog="python3 -m lab.isolation", description=__doc__).parse_args()
    images.prepare_host()
    image = images.image(images.NEW_SUITE)
    with tempfile.TemporaryDirectory() as work, Laboratory(Path(work) / "switch") as laboratory:
        return asyncio.run(_play(Path(work), laboratory, image))


if __name__ == "__main__":
    sys.exit(main())
