"""Runs the driver's probe of block devices on this kernel, with ext4 and LVM on loop devices.

It needs root, so `make test-conversion` runs it.
"""

import runpy
import subprocess
import tempfile
import uuid

from lab.harness import REPOSITORY
from lab.old_python import WithPython2, WithPython3

PROBE = REPOSITORY / "Sources/Upgrade/CmanTools/devices.py"
# The probe sees no other device file. The loop device and all processes end with the namespaces.
SETUP = """
truncate -s 8M disk; mkfs.ext4 -q -U "$1" disk; mkdir m other bin dev
device=$(losetup --find --show disk); exec 9< "$device"; losetup --detach "$device"
mount -t tmpfs none dev; cp -a /dev/null /dev/zero "$device" dev; mount --bind dev /dev
mount "$device" m; PATH=$PWD/bin:$PATH
"""
LVM_SYSTEM = REPOSITORY / ".build/debian/systemd"
# Two physical volumes, of which the second has no metadata, and a copy of each disk.
COPIES = f"""root={LVM_SYSTEM}
attach() {{ loop=$(losetup --find --show $1); eval "exec $2< $loop"; losetup --detach $loop; cp -a $loop dev/; }}
lvm() {{ chroot $root lvm "$@" --devices $a,$b --driverloaded n > /dev/null 2>&1; }}
truncate -s 8M a b; mkdir dev; mount -t tmpfs none dev; cp -a /dev/null /dev/urandom dev
attach a 3; a=$loop; attach b 4; b=$loop
mount --bind dev $root/dev; mount -t proc none $root/proc; mount -t sysfs none $root/sys
for each in run etc/lvm; do mount -t tmpfs none $root/$each; done
lvm pvcreate $a; lvm pvcreate --metadatacopies 0 $b; lvm vgcreate my-vg $a $b
cp a c; cp b d; attach c 5; attach d 6; mount --bind dev /dev
"""
HOLDERS = {
    "its own mount": ":",
    "a bind mount": "mount --bind m other; umount m",
    "a lazy unmount": "exec 8< m; umount -l m",
    "another namespace": "mkfifo ready; unshare --mount sh -c 'echo > ready; exec sleep 99' & read _ < ready; umount m",
}


class DeviceTests(WithPython3):
    def probe(self, situation: str, setup: str = SETUP, subject: str = "") -> tuple[int, str]:
        script = f'python=$2\n{setup}{situation}\n"$python" "$0" list "$1"'
        command = ["unshare", "--mount", "--pid", "--fork", "bash", "-ec", script, str(PROBE)]
        command += [subject or str(uuid.uuid4()), self.python]
        with tempfile.TemporaryDirectory() as work:
            result = subprocess.run(command, cwd=work, capture_output=True, text=True, check=False)
        return result.returncode, result.stdout + result.stderr

    def test_every_holder_is_seen(self) -> None:
        for holder, script in HOLDERS.items():
            with self.subTest(holder):
                self.assertRegex(self.probe(script)[1], r"\Adevice busy \S+ \S+\nend\n\Z")

    def test_an_unmounted_device_is_free(self) -> None:
        self.assertRegex(self.probe("umount m")[1], r"\Adevice free \S+ \S+\nend\n\Z")

    def test_only_the_original_shows_the_unmount(self) -> None:
        """A second loop device on the same file stands for another node, whose cache is filled beforehand."""
        situation = """sync; cp disk snapshot; loops=
        for file in disk snapshot; do
            loop=$(losetup --find --show $file); exec {held}< $loop; losetup --detach $loop
            cat $loop > /dev/null; loops="$loops $loop"
        done
        cp -a $loops dev; mount --bind dev /dev
        contents() { for each in $device $loops; do "$python" "$0" list $each identity | grep ^content; done; }
        contents; umount m; contents; exit"""
        setup = SETUP.replace("mount --bind dev /dev", "")
        output = self.probe(situation, setup)[1]
        mounted, before, snapshot, unmounted, after, stale = (line.split()[2] for line in output.splitlines())
        self.assertEqual([before, snapshot, stale], [mounted] * 3)
        self.assertEqual(after, unmounted)
        self.assertNotEqual(unmounted, mounted)

    def test_the_log_of_xfs_shows_an_unmount_that_leaves_the_superblock_alone(self) -> None:
        """This kernel has no XFS of version 4, so the test puts the earlier superblock back."""
        setup = SETUP.replace('8M disk; mkfs.ext4 -q -U "$1"', "320M disk; mkfs.xfs -q -m uuid=$1")
        situation = """content() { "$python" "$0" list $device identity | grep ^content; }
        for round in $(seq 20); do
            for file in $(seq $round); do echo $round > m/$file; sync -f m; done
            dd if=$device of=before bs=128k count=1 iflag=direct status=none; content; umount m
            dd if=$device of=after bs=128k count=1 iflag=direct status=none
            dd if=before of=$device oflag=direct bs=128k status=none; content
            dd if=after of=$device oflag=direct bs=128k status=none; mount $device m
        done; exit"""
        status, output = self.probe(situation, setup)
        self.assertEqual(status, 0, output)
        self.assertEqual(len(set(output.splitlines())), 40, output)

    def test_only_the_original_shows_the_file_of_a_proof(self) -> None:
        """The other nodes' caches are filled beforehand. Each round moves the file, and one lacks FIBMAP."""
        situation = """sync; cp disk snapshot; loops=
        for file in disk snapshot; do
            loop=$(losetup --find --show $file); exec {held}< $loop; losetup --detach $loop
            cat $loop > /dev/null; loops="$loops $loop"
        done
        cp -a /dev/zero $loops dev; mount --bind dev /dev
        for round in 1 2 3; do
            token=$(printf %032d $round); head -c 300k /dev/zero > m/$round; sync
            "$python" "$0" write $token m
            [ $round != 2 ] && confined= || confined="setpriv --bounding-set=-sys_rawio"
            offset=$($confined "$python" "$0" list $device identity token:$token mount:m | sed -n 's/^token [^ ]* //p')
            for each in $loops; do
                "$python" "$0" list $each identity token:$token offset:$offset | grep -c ^token || :
            done
            "$python" "$0" remove m
        done; ls -A m | grep -c proof; exit"""
        for name, making in {
            "ext4": '8M disk; mkfs.ext4 -q -U "$1"',
            "ext4 with inline data": '64M disk; mkfs.ext4 -q -b 4096 -O inline_data -U "$1"',
            "ext3": '8M disk; mkfs.ext3 -q -U "$1"',
            "XFS": "320M disk; mkfs.xfs -q -m uuid=$1",
        }.items():
            setup = SETUP.replace('8M disk; mkfs.ext4 -q -U "$1"', making).replace("mount --bind dev /dev", "")
            with self.subTest(name):
                self.assertEqual(self.probe(situation, setup)[1].split(), ["1", "0"] * 3 + ["0"])

    def test_the_file_of_a_proof_follows_no_link_and_needs_a_mount(self) -> None:
        situation = """echo kept > victim; ln -s ../victim m/.ringbridge-proof
        "$python" "$0" write 0123 m; cat victim; "$python" "$0" write 0123 other || ls -A other; exit"""
        self.assertEqual(self.probe(situation)[1], "kept\nother is not mounted\n")

    def test_a_sector_of_a_volume_is_found_on_its_disks(self) -> None:
        tables = {
            "0 100 linear 8:16 384|100 900 linear 8:32 2048": [("8:32", 2248)],
            "0 4096 striped 2 128 8:16 384 8:32 2048": [("8:16", 384 + 128 + 44)],
            "0 4096 mirror core 2 1024 sync 2 253:1 0 253:2 0 1 handle_errors": [("253:1", 300), ("253:2", 300)],
            "0 200 linear 8:16 384": [],
        }
        probe = runpy.run_path(str(PROBE))
        for table, places in tables.items():
            with self.subTest(table):
                self.assertEqual(probe["lower_places"]([row.split() for row in table.split("|")], 300), places)

    def test_copies_of_physical_volumes_are_seen(self) -> None:
        output = self.probe("", COPIES, "group:my-vg")[1]
        volumes = [line.split() for line in output.splitlines()[:-1]]
        self.assertEqual([(each[:2], each[4]) for each in volumes], [(["volume", "visible"], "my-vg")] * 4, output)
        self.assertEqual([len({each[column] for each in volumes}) for column in (2, 3, 5)], [4, 2, 1])
        self.assertEqual(self.probe("", COPIES, "group:my"), (0, "end\n"))

    def test_a_disk_outside_the_devices_file_is_hidden(self) -> None:
        listing = "mkdir -p up/lvm/devices work; mount -t overlay -o lowerdir=/etc,upperdir=up,workdir=work none /etc;"
        listing += "echo PVID=$(dd if=a bs=1 skip=544 count=32 status=none) > /etc/lvm/devices/system.devices"
        output = self.probe(listing, COPIES, "group:my-vg")[1]
        self.assertEqual([output.count("volume visible"), output.count("volume hidden")], [2, 2], output)

    def test_a_broken_tool_gives_no_answer(self) -> None:
        for body in ("exit 127", "exit 2", "exit 0", "echo notice"):
            with self.subTest(body):
                answer = self.probe(f"echo '{body}' > bin/blkid; chmod +x bin/blkid")
                self.assertEqual(answer, (1, "`blkid` gives no answer\n"))


class OldDeviceTests(WithPython2, DeviceTests):
    pass
