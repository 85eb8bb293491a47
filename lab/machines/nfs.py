"""Two guests that serve NFS from DRBD, and a client that writes records. Nothing here involves Ringbridge."""

import shutil
from collections.abc import Sequence
from pathlib import Path

from lab.harness import run
from lab.machines import configuration, replication
from lab.machines.evidence import CLUSTER, Kind, Recorder
from lab.machines.guests import Guests
from lab.machines.images import Image
from lab.machines.machine import Machine
from lab.machines.plan import Plan

DRBD_RESOURCE_FILE = "/etc/drbd.d/r0.res"

_CLIENT_NUMBER = 10
_CLIENT_MEMORY = "192M"
_DISK_SIZE = 64 << 20


class NfsGuests(Guests):
    def __init__(self, plan: Plan, directory: Path, recorder: Recorder, switch: Sequence[str]) -> None:
        super().__init__(plan, directory, recorder, switch)
        self.client = Machine("client", _CLIENT_NUMBER, directory, recorder, switch, 1, [], _CLIENT_MEMORY)
        self.writers = [self.client]
        self._has_ended_in_sync = False

    def _data_disk(self, node: str) -> Path:
        return self._disk(f"{node}.disk", _DISK_SIZE)

    async def create(self, nodes: Sequence[Machine], image: Image, is_corosync2: bool) -> None:
        (self.share / "r0.res").write_text(configuration.drbd_resource(self.plan))
        (self.share / "nfs.conf").write_text(configuration.NFS_CONF)
        await super().create(nodes, image, is_corosync2)
        await self.on_all(lambda node: node.run("modprobe drbd; drbdadm create-md r0; drbdadm up r0"))
        # Both disks are empty, so they need no first synchronisation. The highest id is the worst place for the primary.
        await nodes[-1].retry("drbdadm cstate r0 | grep -x Connected")
        # With an orphan file, e2fsck objects to any file system that was mounted when the power was cut.
        await nodes[-1].run(
            "drbdadm new-current-uuid --clear-bitmap r0/0; drbdadm primary r0; mkfs.ext4 -q -O ^orphan_file /dev/drbd0;"
            "mount /dev/drbd0 /srv/shared; mkdir /srv/shared/export; umount /srv/shared"
        )
        await self.client.boot(image)
        await super().connect(self.client)

    async def connect(self, node: Machine, script: str = ":") -> None:
        await super().connect(node, f"{script}; cp /lab/r0.res {DRBD_RESOURCE_FILE}; cp /lab/nfs.conf /etc/")

    async def start_writers(self) -> None:
        # Unlike later versions, NFS 4.0 cannot end the grace period early.
        await self.client.retry(f"mount -t nfs -o vers=4.0,hard,retry=0 {configuration.NFS_ADDRESS}:/ /srv/shared")
        await self.client.run("lab-writer /srv/shared < /dev/null > /dev/console 2>&1 & echo $! > /run/lab-writer.pid")
        await super().start_writers()

    async def unmount(self) -> None:
        """Only stops the writer. The power is cut with the file system mounted, so that no cache is flushed."""
        await self.wait_for_records(self.client, 2 * self.plan.stall_limit, count=3)
        self.recorder.event(self.client.name, Kind.RELEASED)
        await self.client.run("kill $(cat /run/lab-writer.pid)")
        await self.on_all(lambda node: node.run("drbdadm dstate r0 | grep -x UpToDate/UpToDate"))
        self._has_ended_in_sync = True

    async def power_off(self) -> None:
        await self.client.power_off()
        await super().power_off()

    async def inspect(self, image: Image) -> None:
        """A record counts as stored if both disks have it. After a failed step, only the last primary's disk has to."""
        promoted = replication.primaries(self.recorder.evidence.log)
        names = [node.name for node in self.nodes] if self._has_ended_in_sync else promoted[-1:]
        if names:
            self.recorder.stored(sorted(set.intersection(*map(self._read_disk, names))))

    def _read_disk(self, node: str) -> set[str]:
        copy, files = str(self.directory / "inspected.disk"), self.directory / f"{node}.files"
        shutil.copyfile(self.directory / f"{node}.disk", copy)
        run(["e2fsck", "-p", "-E", "journal_only", copy])
        self.recorder.event(CLUSTER, Kind.FSCK, str(run(["e2fsck", "-fn", copy]).code))
        files.mkdir()
        run(["debugfs", "-R", f"rdump /export {files}", copy])
        content = b"".join(path.read_bytes() for path in files.glob("export/*.records"))
        shutil.rmtree(files)
        return set(content.replace(b"\0", b"").decode(errors="replace").splitlines())
