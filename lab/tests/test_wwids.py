"""Which links give a disk its WWID. The names follow udev's 60-persistent-storage.rules, and multipath's defaults."""

import contextlib
import io
import runpy
import tempfile
import unittest
from pathlib import Path

from lab.harness import REPOSITORY

DEVICES = runpy.run_path(str(REPOSITORY / "Sources/Upgrade/CmanTools/devices.py"))
WWID = "600a0b800029e5ac00000c7e4b2f1c3d"


def listed(name: str) -> str:
    with tempfile.TemporaryDirectory() as directory, contextlib.redirect_stdout(io.StringIO()) as output:
        Path(directory, name).symlink_to("/dev/null")
        DEVICES["WWID_LINKS"][:] = [f"{directory}/*"]
        DEVICES["list_wwids"](["/dev/null", "/dev/zero"])
    return output.getvalue()


class WWIDTests(unittest.TestCase):
    def test_each_release_names_the_same_wwid(self):
        for form in ("wwn-0x{}", "scsi-3{}-part1", "dm-uuid-mpath-3{}", "dm-uuid-part2-mpath-3{}", "3{}", "3{}p1"):
            self.assertEqual(listed(form.format(WWID)), f"wwid /dev/null {WWID}\n", form)

    def test_a_serial_number_is_none(self):
        for name in ("scsi-0QEMU_QEMU_HARDDISK_drive-scsi0", "virtio-1234", "mpatha", f"dm-uuid-LVM-{WWID}"):
            self.assertEqual(listed(name), "", name)
