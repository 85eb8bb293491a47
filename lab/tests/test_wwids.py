"""Which links and tools give a disk its WWIDs. The names follow udev's rules and multipath's defaults."""

import os
import tempfile
from pathlib import Path

from lab.harness import REPOSITORY
from lab.old_python import WithPython2, WithPython3

DEVICES = REPOSITORY / "Sources/Upgrade/CmanTools/devices.py"
WWID = "600a0b800029e5ac00000c7e4b2f1c3d"
EUI = "0017380030f1002b"
DISK, MAP = "/dev/null", "/dev/mapper/mpath0"


# By disk, its driver, and the device to which sysfs links it.
DISKS = {
    "sdb": ("sd", "1:0:0:3"),
    "sdc": ("sd", "2:0:0:3"),
    "vdb": ("virtblk", "virtio2"),
    "md0": ("md", None),
    "emcpowera": ("power2", None),
    "emcpowerb": ("power2", None),
    "sddlmaa": ("sddlmfdrv", None),
    "sdvendor": ("vendor", None),
}


def lay_out(system):
    """/sys/block and /proc/devices, in which a character device may have the major of a disk."""
    drivers = "".join(f"{major:3} {driver}\n" for major, (driver, _) in enumerate(DISKS.values(), 8))
    (system / "devices").write_text(f"Character devices:\n 15 power2\n\nBlock devices:\n{drivers}")
    for major, (name, (_, device)) in enumerate(DISKS.items(), 8):
        disk = system / "block" / name
        (disk / f"{name}1").mkdir(parents=True)
        (disk / "dev").write_text(f"{major}:0\n")
        (disk / f"{name}1/dev").write_text(f"259:{major}\n")
        if device:
            (system / device).mkdir()
            (disk / "device").symlink_to(f"../../{device}")


def wwids(test, links, path=DISK, uuid=None):
    """All `links` lead to DISK, which is a path of MAP. That has a `uuid` unless it is empty."""
    number = os.stat(DISK).st_rdev
    answers = {
        "info": "Name:              mpath0\nState:             ACTIVE\n" + (f"UUID: {uuid}\n" if uuid else ""),
        "deps": f"mpath0: 1 dependencies\t: ({os.major(number)}, {os.minor(number)})\n",
    }
    with tempfile.TemporaryDirectory() as directory:
        for name in links:
            Path(directory, name).symlink_to(DISK)
        replacements = f"""
real_number, real_glob = number, glob.glob
WWID_LINKS = [{f"{directory}/*"!r}]
dmsetup = {answers}.get
number = lambda name: name == {MAP!r} and os.makedev(253, 0) or real_number(name)
glob.glob = lambda text: text.startswith("/sys") and ["dm-0"] or real_glob(text)
"""
        return sorted(test.evaluate(DEVICES, f"read_wwids({[path]})", replacements)[path])


class WWIDTests(WithPython3):
    def test_each_release_names_the_same_wwid(self):
        for form in ("wwn-0x{}", "scsi-3{}-part1", "dm-uuid-mpath-3{}", "dm-uuid-part2-mpath-3{}", "3{}", "3{}p1"):
            self.assertEqual(wwids(self, [form.format(WWID)]), [WWID], form)

    def test_an_eui_counts_too(self):
        for form in ("scsi-2{}", "wwn-0x{}", "nvme-eui.{}-part1", "dm-uuid-mpath-2{}", "dm-uuid-mpath-eui.{}"):
            self.assertEqual(wwids(self, [form.format(EUI)]), [EUI], form)

    def test_a_disk_can_have_several(self):
        self.assertEqual(wwids(self, [f"scsi-2{EUI}", f"scsi-3{WWID}"]), [EUI, WWID])

    def test_a_serial_number_is_none(self):
        for name in ("scsi-0QEMU_QEMU_HARDDISK_drive-scsi0", "virtio-1234", "mpatha", f"dm-uuid-LVM-{WWID}"):
            self.assertEqual(wwids(self, [name]), [], name)

    def test_a_map_with_an_alias_has_its_uuid_or_that_of_its_paths(self):
        for uuid in (f"mpath-3{WWID}", f"part1-mpath-3{WWID}", f"3{WWID}"):
            self.assertEqual(wwids(self, [], MAP, uuid), [WWID], uuid)
        self.assertEqual(wwids(self, [f"scsi-3{WWID}"], MAP), [WWID])
        self.assertEqual(wwids(self, [f"scsi-3{WWID}"], MAP, "LVM-" + "a" * 64), [])

    def test_only_paths_with_one_wwid_are_below_a_multipath_device(self):
        system = Path(self.enterContext(tempfile.TemporaryDirectory()))
        lay_out(system)
        places = f"SYS_BLOCK, DRIVERS = {(f'{system}/block', f'{system}/devices')}"
        for devices, expected in (
            ({"sdb": [WWID], "sdc": [WWID, EUI], "emcpowera": []}, "/dev/emcpowera"),
            ({"sdb": [WWID], "sdc": [EUI], "emcpowera": []}, ""),
            ({"sdb": [WWID], "sdc": [], "emcpowera": [WWID]}, ""),
            ({"sdb": [WWID], "emcpowera": [EUI]}, ""),
            ({"sdb": [WWID], "sdc": [WWID]}, ""),
            ({"sdb": [WWID], "vdb": []}, ""),
            ({"sdb": [WWID], "emcpowera": [], "emcpowerb": []}, ""),
            ({"sdb": [WWID], "sdc": [WWID], "sddlmaa": []}, "/dev/sddlmaa"),
            ({"sdb1": [WWID], "sdc1": [WWID], "sddlmaa1": [WWID]}, "/dev/sddlmaa1"),
            ({"sdb": [WWID], "sddlmaa": [EUI]}, ""),
            ({"sdb": [WWID], "sdvendor": [WWID]}, "/dev/sdvendor"),
            ({"sdb": [WWID], "sdvendor": []}, ""),
            ({"sdb": [WWID], "md0": [WWID]}, ""),
            ({"sdb": [WWID], "mapper/mpath0": [WWID]}, ""),
        ):
            known = {f"/dev/{name}": each for name, each in devices.items()}
            upper = self.evaluate(DEVICES, f"multipath_device{(list(known), known)}", places)
            self.assertEqual(upper, expected, devices)


class OldWWIDTests(WithPython2, WWIDTests):
    pass
