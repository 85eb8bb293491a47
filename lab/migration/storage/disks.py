"""The shared disks: files in memory behind loop devices, which vanish with the last process that uses them."""

import contextlib
import os
import re
import stat
import struct
from pathlib import Path

from lab.harness import Host, LaboratoryError, run
from lab.migration.storage.configuration import Service

MEBIBYTE = 1 << 20
VOLUME_MEBIBYTES = 128
FIRST_EXTENT = MEBIBYTE
METADATA_AREA = 4096
LOCATION = struct.Struct("<40xQQ")
"""The offset and size of the current metadata, in the area's header (lvm2, lib/format_text/layout.h)."""


def attach(image: int, offset: int, resources: contextlib.ExitStack) -> Path:
    """A loop device for the open file `image`."""
    output = run(["losetup", "--find", "--show", f"--offset={offset}", f"/proc/{os.getpid()}/fd/{image}"])
    if output.code:
        raise LaboratoryError(f"the shared disks need loop devices: {output.errors.strip()}")
    device = Path(output.text.strip())
    resources.enter_context(device.open("rb"))
    # The kernel defers this until the device is closed.
    run(["losetup", "--detach", str(device)])
    return device


class Disk:
    """The physical volume of one service. A second loop device covers the extents of its logical volume."""

    def __init__(self, service: Service, resources: contextlib.ExitStack) -> None:
        self.service = service
        self._image = os.memfd_create(service.group)
        resources.callback(os.close, self._image)
        os.truncate(self._image, FIRST_EXTENT + VOLUME_MEBIBYTES * MEBIBYTE)
        self._whole = attach(self._image, 0, resources)
        self._extents = attach(self._image, FIRST_EXTENT, resources)

    def connect(self, host: Host) -> None:
        """Gives a host that has just booted its device files, /dev/disk/by-id/GROUP and a link with a WWID."""
        for directory in ("/run/device-mapper", "/dev/disk/by-id"):
            host.path(directory).mkdir(parents=True, exist_ok=True)
        files = {str(self._whole): self._whole, f"/run/device-mapper/{self.service.mapping}": self._extents}
        for path, device in files.items():
            os.mknod(host.path(path), stat.S_IFBLK | 0o600, device.stat().st_rdev)
        for name in (self.service.group, f"scsi-36{self._whole.stat().st_rdev:031x}"):
            host.path(f"/dev/disk/by-id/{name}").symlink_to(f"../../{self._whole.name}")

    def formatting(self) -> str:
        """The script that creates the group, the volume and the file system."""
        group, volume = self.service.group, self.service.volume
        return (
            f"vgcreate --dataalignment {FIRST_EXTENT}b {group} {self._whole}\n"
            f"lvcreate --activate n --zero n --extents 100%FREE --name {volume} {group}\n"
            f"mkfs.ext4 -q -L {volume} /run/device-mapper/{self.service.mapping}\n"
        )

    def tags(self) -> list[str]:
        """Those of the group and of its volume, read from the disk without lvm2."""
        offset, size = LOCATION.unpack(os.pread(self._image, LOCATION.size, METADATA_AREA))
        text = os.pread(self._image, size, METADATA_AREA + offset).decode(errors="replace")
        return re.findall(r'"([^"]*)"', "".join(re.findall(r"^\s*tags = \[(.*)\]", text, re.MULTILINE)))
