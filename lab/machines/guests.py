"""A cluster of guests with SBD, the DLM and GFS2, in which every node writes records. Nothing here involves Ringbridge."""

import asyncio
import os
from collections.abc import Awaitable, Callable, Sequence
from pathlib import Path

from lab.harness import LaboratoryError
from lab.machines import configuration
from lab.machines.errors import StepError
from lab.machines.evidence import CLUSTER, Kind, Recorder
from lab.machines.images import Image
from lab.machines.judge import STREAMS, stream_of
from lab.machines.machine import STEP_TIMEOUT, Machine
from lab.machines.plan import Plan, Sbd

RING_ID = "corosync-quorumtool | grep '^Ring ID:'"

_DATA_DISK_SIZE = 256 << 20
_SBD_DISK_SIZE = 2 << 20


class Guests:
    def __init__(self, plan: Plan, directory: Path, recorder: Recorder, switch: Sequence[str]) -> None:
        self.plan = plan
        self.recorder = recorder
        # Every guest sees this directory as /lab.
        self.share = directory / "share"
        self.share.mkdir()
        self.directory = directory
        self.switch = switch
        self.nodes = []
        for number in range(1, plan.nodes + 1):
            disks = self._disks(f"node{number}")
            self.nodes.append(Machine(f"node{number}", number, directory, recorder, switch, plan.rings, disks))
        self.writers = self.nodes
        self._inspector = Machine("inspector", 0, directory, recorder, switch, 0, [directory / "inspected.disk"])

    def _disks(self, node: str) -> list[Path]:
        return [self._data_disk(node), self._disk("sbd.disk", _SBD_DISK_SIZE)]

    def _data_disk(self, node: str) -> Path:
        return self._disk("data.disk", _DATA_DISK_SIZE)

    def _disk(self, name: str, size: int) -> Path:
        with open(self.directory / name, "ab") as disk:
            disk.truncate(size)
        return self.directory / name

    async def create(self, nodes: Sequence[Machine], image: Image, is_corosync2: bool) -> None:
        """Installs the old system and the cluster's configuration on these nodes."""
        (self.share / "corosync.conf").write_text(configuration.corosync_conf(self.plan, is_corosync2))
        (self.share / "authkey").write_bytes(os.urandom(128))
        (self.share / "sbd").write_text(configuration.sbd_settings(self.plan))
        (self.share / "cib.xml").write_text(configuration.cib(self.plan))

        async def configure(node: Machine) -> None:
            await self.install_system(node, image)
            await node.run(
                "cp /lab/corosync.conf /etc/corosync/; install -m 400 /lab/authkey /etc/corosync/;"
                "install -o hacluster -g haclient -m 600 /lab/cib.xml /var/lib/pacemaker/cib/"
            )

        await self.on_all(configure, nodes)
        if self.plan.sbd is Sbd.DISK:
            await nodes[0].run(f"sbd -d /dev/lab/sbd -1 {self.plan.watchdog} -4 {self.plan.self_fencing} create")

    async def start_corosync(self) -> None:
        """Comes first on all nodes, because Pacemaker would fence a node that is not yet in corosync's membership."""
        await self.on_all(lambda node: node.run("systemctl start corosync"))
        await self.wait_for_membership(self.nodes[0])

    async def start_pacemaker(self, late: Machine | None = None) -> None:
        """Returns when every node writes. The late node starts when the others have elected a DC, from which it gets the CIB."""
        await self.on_all(
            lambda node: node.run("systemctl start pacemaker"), [node for node in self.nodes if node is not late]
        )
        if late:
            if not await self.wait(
                lambda: any("-> S_IDLE" in line.text for line in self.recorder.evidence.log), STEP_TIMEOUT
            ):
                raise StepError(f"the nodes elected no DC within {STEP_TIMEOUT:g} s")
            await late.run("systemctl start pacemaker")
        await self.start_writers()

    async def start_writers(self) -> None:
        """On GFS2, Pacemaker starts them."""
        await self.on_all(lambda writer: self.wait_for_records(writer, STEP_TIMEOUT), self.writers)
        for writer in self.writers:
            self.recorder.event(writer.name, Kind.WRITING)

    async def install_system(self, node: Machine, image: Image) -> None:
        """Boots a new installation, and gives it the node's addresses and SBD settings."""
        await node.boot(image)
        await self.connect(node, "cat /lab/sbd >> /etc/default/sbd")

    async def connect(self, node: Machine, script: str = ":") -> None:
        """Runs a script, then gives the node its addresses, which do not survive a reboot."""
        for ring in range(self.plan.rings):
            # The receiving guest would drop the oversized frames of TCP segmentation offload.
            script += f"; ip link set vec{ring} gso_max_segs 1 up"
            script += f"; ip address add {configuration.address(node.number, ring)}/24 dev vec{ring}"
        await node.run(script)

    async def on_all(
        self, step: Callable[[Machine], Awaitable[object]], nodes: Sequence[Machine] | None = None
    ) -> None:
        """Runs a step on the nodes concurrently. The first error cancels the others."""
        tasks = [asyncio.ensure_future(step(node)) for node in (self.nodes if nodes is None else nodes)]
        try:
            await asyncio.gather(*tasks)
        finally:
            for task in tasks:
                task.cancel()

    async def wait(self, condition: Callable[[], object], timeout: float) -> bool:
        """Waits for a condition on the evidence, which takes no CPU time from the guests. Returns whether it came true."""
        deadline = self.recorder.now() + timeout
        while not condition():
            if self.recorder.now() > deadline:
                return False
            await asyncio.sleep(0.25)
        return True

    async def wait_for_membership(self, node: Machine) -> None:
        await node.retry(f"corosync-quorumtool | grep '^Nodes: *{self.plan.nodes}$'")

    async def wait_for_records(self, node: Machine, timeout: float, count: int = 1) -> None:
        """Waits until the node has acknowledged `count` more records in each stream."""
        acknowledgements = self.recorder.evidence.acknowledgements
        start = len(acknowledgements)

        def has_written() -> bool:
            streams = [stream_of(line) for line in acknowledgements[start:] if line.node == node.name]
            return all(streams.count(stream) >= count for stream in STREAMS)

        if not await self.wait(lambda: has_written() or not node.is_running, timeout):
            raise StepError(f"{node.name} wrote no records within {timeout:g} s")
        if not node.is_running:
            raise StepError(f"{node.name} went down while it should have been writing")

    async def unmount(self) -> None:
        """Sees every running node write once more, then unmounts GFS2, so that its journals are clean for fsck.gfs2."""
        running = [node for node in self.nodes if node.is_running]
        await self.on_all(lambda node: self.wait_for_records(node, 2 * self.plan.stall_limit, count=3), running)
        for node in running:
            self.recorder.event(node.name, Kind.RELEASED)
        # The resource has no recurring monitor, so Pacemaker does not react.
        await self.on_all(lambda node: node.run("/usr/lib/ocf/resource.d/lab/records stop"), running)

    async def power_off(self) -> None:
        await asyncio.gather(*(machine.power_off() for machine in (*self.nodes, self._inspector)))

    async def inspect(self, image: Image) -> None:
        """Reads the records and checks the file system in a new guest, from a copy, so that no node's cache can hide a loss."""
        with open(self.directory / "data.disk", "rb") as disk, open(self.directory / "inspected.disk", "wb") as copy:
            offset = configuration.LVM_OFFSET if self.plan.lvm else 0
            os.sendfile(copy.fileno(), disk.fileno(), offset, _DATA_DISK_SIZE - offset)
        try:
            await self._inspector.boot(image)
            # The mount replays the journals of nodes that had no chance to unmount.
            read = await self._inspector.attempt(
                "mount -t gfs2 -o lockproto=lock_nolock /dev/lab/data /srv/shared;"
                "cat /srv/shared/*.records > /lab/records || true; umount /srv/shared"
            )
            fsck = await self._inspector.attempt("fsck.gfs2 -n /dev/lab/data")
        except StepError as error:
            raise LaboratoryError(str(error)) from None
        self.recorder.event(CLUSTER, Kind.FSCK, str(fsck.status))
        if read.status == 0:
            self.recorder.stored(
                (self.share / "records").read_bytes().replace(b"\0", b"").decode(errors="replace").splitlines()
            )
