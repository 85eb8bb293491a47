"""Runs the driver's probe of block devices on this kernel, with ext4 on a loop device.

It needs root, so `make test-conversion` runs it.
"""

import subprocess
import tempfile
import unittest
import uuid

from lab.harness import REPOSITORY

PROBE = REPOSITORY / "Sources/Upgrade/CmanTools/devices.py"
# The probe sees no other device file. The loop device and all processes end with the namespaces.
SETUP = """
truncate -s 8M disk; mkfs.ext4 -q -U "$1" disk; mkdir m other bin dev
device=$(losetup --find --show disk); exec 9< "$device"; losetup --detach "$device"
mount -t tmpfs none dev; cp -a /dev/null "$device" dev; mount --bind dev /dev
mount "$device" m; PATH=$PWD/bin:$PATH
"""
HOLDERS = {
    "its own mount": ":",
    "a bind mount": "mount --bind m other; umount m",
    "a lazy unmount": "exec 8< m; umount -l m",
    "another namespace": "mkfifo ready; unshare --mount sh -c 'echo > ready; exec sleep 99' & read _ < ready; umount m",
}


class DeviceTests(unittest.TestCase):
    def probe(self, situation: str) -> tuple[int, str]:
        script = f'{SETUP}{situation}\npython3 "$0" list "$1"'
        command = ["unshare", "--mount", "--pid", "--fork", "sh", "-ec", script, str(PROBE), str(uuid.uuid4())]
        with tempfile.TemporaryDirectory() as work:
            result = subprocess.run(command, cwd=work, capture_output=True, text=True, check=False)
        return result.returncode, result.stdout + result.stderr

    def test_every_holder_is_seen(self) -> None:
        for holder, script in HOLDERS.items():
            with self.subTest(holder):
                self.assertRegex(self.probe(script)[1], r"\Adevice busy \S+ \S+\nend\n\Z")

    def test_an_unmounted_device_is_free(self) -> None:
        self.assertRegex(self.probe("umount m")[1], r"\Adevice free \S+ \S+\nend\n\Z")

    def test_a_broken_tool_gives_no_answer(self) -> None:
        for body in ("exit 127", "exit 2", "exit 0", "echo notice"):
            with self.subTest(body):
                answer = self.probe(f"echo '{body}' > bin/blkid; chmod +x bin/blkid")
                self.assertEqual(answer, (1, "`blkid` gives no answer\n"))
