"""Lets `plan` survey storage that cluster.conf does not show, and read an edited conversion.

It needs root, so `make test-conversion` runs it.
"""

import subprocess
import tempfile
import unittest
from collections.abc import Sequence
from pathlib import Path

from lab.conversion.expected import Cluster
from lab.conversion.files import program
from lab.conversion.nodes import SUPERBLOCK, plan

CLUSTER_CONF = """<cluster name="pair" config_version="1"><cman two_node="1" expected_votes="1"/>
<clusternodes><clusternode name="a" nodeid="1"/><clusternode name="b" nodeid="2"/></clusternodes>
<rm><service name="web"><ip address="203.0.113.9"/></service></rm></cluster>
"""
NO_GROUP = "echo '  No volume groups found' >&2"


def node(role: str | None, device: str | None = None, disks: str = "UpToDate/UpToDate") -> dict[str, str]:
    """DRBD and clvmd start at boot. LVM finds the group only with a `device`."""
    answer = f"echo {role}" if role else "exit 10"
    scripts = {
        "pidof": '[ "$1" = clvmd ] && echo 3',
        "drbdadm": f"case $1 in sh-resources) echo r0 ;; dstate) echo '{disks}' ;; *) {answer} ;; esac",
        "vgs": "echo san wz--nc" if device else NO_GROUP,
        "lvs": "echo san linear" if device else NO_GROUP,
        "pvs": f"echo san {device}" if device else NO_GROUP,
    }
    files = {f"/usr/local/bin/{name}": f"#!/bin/sh\n{text}\n" for name, text in scripts.items()}
    return files | {"/proc/drbd": f" 0: cs:Connected ro:{role or 'Primary/Primary'} ds:UpToDate/UpToDate C r-----\n"}


def gfs2_node(configured: str, mounted: str | None, protocol: str | None = "lock_dlm") -> dict[str, str]:
    """Has /www in its /etc/fstab, beside the clustered group `san`. `mounted` is the kernel's name of the device."""
    files = node("Primary/Primary", "/dev/drbd0") | {"/etc/fstab": f"{configured} /www gfs2 defaults 0 0\n"}
    if mounted:
        files |= {"/proc/mounts": f"{mounted} /www gfs2 rw 0 0\n", "/www/data": ""}
        files["/usr/local/bin/tunegfs2"] = f"#!/bin/sh\nprintf '{SUPERBLOCK.format('pair:www')}'\n"
    if mounted and protocol:
        files["/sys/fs/gfs2/pair:www/lock_module/proto_name"] = f"{protocol}\n"
    return files


class TimerTests(unittest.TestCase):
    def test_the_timers_of_kernel_cman_have_no_effect_on_totem(self) -> None:
        work = Path(self.enterContext(tempfile.TemporaryDirectory()))
        path = work / "cluster.conf"
        path.write_text(CLUSTER_CONF.replace("<cman ", '<cman deadnode_timeout="100" '))
        self.assertEqual(plan(Cluster(path), path, work / "nodes").returncode, 0)
        self.assertIn(" token: 10000\n", (work / "nodes/plan/corosync-2.conf").read_text())


class StorageTests(unittest.TestCase):
    def plan(self, *nodes: dict[str, str], options: Sequence[str] = ()) -> tuple[int, str]:
        work = Path(self.enterContext(tempfile.TemporaryDirectory()))
        path = work / "cluster.conf"
        path.write_text(CLUSTER_CONF)
        result = plan(Cluster(path), path, work / "nodes", nodes, options)
        return result.returncode, " ".join((result.stdout + result.stderr).split())

    def test_two_primaries_move(self) -> None:
        status, text = self.plan(*[node("Primary/Primary", "/dev/drbd0")] * 2)
        self.assertEqual(status, 0, text)
        self.assertIn("DRBD's r0 has only one copy", text)

    def test_a_group_with_one_primary_is_refused(self) -> None:
        for device in ("/dev/drbd0", "/dev/block/147:0"):
            status, text = self.plan(node("Primary/Secondary", device), node("Secondary/Primary"))
            self.assertEqual(status, 1, text)
            self.assertIn("san is on DRBD, but only one node can read it", text)

    def test_each_volume_of_drbd_counts(self) -> None:
        for second, expected in (("UpToDate/UpToDate", 0), ("UpToDate/Diskless", 1)):
            status, text = self.plan(*[node("Primary/Primary", "/dev/drbd0", f"UpToDate/UpToDate\n{second}")] * 2)
            self.assertEqual(status, expected, text)

    def test_gfs2_moves_under_a_new_name(self) -> None:
        for names in (("/dev/sdb1", "/dev/sdb1"), ("LABEL=pair:www", "/dev/mapper/san-www")):
            status, text = self.plan(*[gfs2_node(*names)] * 2)
            self.assertEqual(status, 0, text)
            self.assertIn("The cluster gets the name pair-pcmk", text)

    def test_gfs2_needs_a_release_that_has_it(self) -> None:
        for release, expected in (("debian-13", 0), ("rhel-10", 1)):
            status, text = self.plan(*[gfs2_node("/dev/sdb1", "/dev/sdb1")] * 2, options=[f"--release={release}"])
            self.assertEqual(status, expected, text)

    def test_a_layout_is_refused_with_its_cause(self) -> None:
        sound = gfs2_node("/dev/sdb1", "/dev/sdb1")
        line = sound["/proc/mounts"]
        twice = {"/proc/mounts": f"{line}/dev/sdb1 /var/www gfs2 rw 0 0\n"}
        for files, cause in (
            ({"/etc/fstab": "/dev/sdb1 /www auto _netdev 0 0\n"}, "mounts /www with the type auto"),
            (twice | {"/etc/fstab": f"{line}/www/x /var/www none bind 0 0\n"}, "/var/www is a bind mount of /www/x"),
            (twice, "/var/www is a bind mount of /www"),
            ({"/proc/mounts": f"{line}/dev/sdc1 /oracle ocfs2 rw 0 0\n"}, "/oracle is OCFS2"),
            ({"/etc/auto.master": "/a /opt/map\n", "/opt/map": "w -fstype=gfs2 :/dev/sdb1\n"}, "from /opt/map"),
            ({"/usr/local/bin/tunegfs2": "#!/bin/sh\nexit 1\n"}, "neither tunegfs2 nor gfs2_tool"),
            ({"/usr/local/bin/tunegfs2": "#!/bin/sh\necho Lock table: x:www\n"}, "not mounted under the lock table"),
        ):
            with self.subTest(cause):
                status, text = self.plan(sound, sound | files)
                self.assertEqual(status, 1, text)
                self.assertIn(cause, text)
                self.assertNotIn("neither cluster.conf nor", text)

    def test_gfs2_must_be_seen_to_use_the_dlm(self) -> None:
        volume = "/dev/san/www"
        for mounted, protocol, reason in (
            (volume, "lock_nolock", "b: GFS2 pair:www does not use lock_dlm"),
            (volume, None, "/sys/fs/gfs2 is empty"),
            (None, None, "no node has mounted it"),
        ):
            with self.subTest(reason):
                status, text = self.plan(gfs2_node(volume, None), gfs2_node(volume, mounted, protocol))
                self.assertEqual(status, 1, text)
                self.assertIn(reason, text)

    def test_a_node_without_a_record_is_refused(self) -> None:
        broken = {"/usr/local/bin/tar": "#!/bin/sh\necho 'tar: write error' >&2; exit 2\n", "/etc/hosts": "::1 a\n"}
        status, text = self.plan(broken)
        self.assertEqual(status, 1, text)
        self.assertIn("--accept recorded:a", text)
        self.assertNotIn("Nothing stops", text)
        status, text = self.plan(broken, options=["--accept=recorded:a"])
        self.assertEqual(status, 0, text)
        self.assertIn("warn systems the record of a cannot be taken", text)

    def test_an_unknown_role_is_refused(self) -> None:
        status, text = self.plan(*[node(None, "/dev/disk/by-id/pv")] * 2)
        self.assertEqual(status, 1, text)
        self.assertIn("`drbdadm role` fails", text)


class EditedConversionTests(unittest.TestCase):
    def test_gfs2_must_not_keep_the_name_of_its_cluster(self) -> None:
        work = Path(self.enterContext(tempfile.TemporaryDirectory()))
        path = work / "cluster.conf"
        path.write_text(CLUSTER_CONF)
        subprocess.run([program(), "convert", str(path), f"--output={work}/new"], capture_output=True, check=True)
        nodes = [gfs2_node("/dev/sdb1", "/dev/sdb1")] * 2
        result = plan(Cluster(path), path, work / "nodes", nodes, [f"--converted={work}/new"])
        self.assertEqual(result.returncode, 1)
        self.assertIn("the cluster keeps the name pair", " ".join(result.stdout.split()))

    def test_an_error_in_the_cib_has_the_line_of_the_edited_file(self) -> None:
        work = Path(self.enterContext(tempfile.TemporaryDirectory()))
        path = work / "cluster.conf"
        path.write_text(CLUSTER_CONF)
        cib = work / "converted/cib.xml"
        subprocess.run([program(), "convert", str(path), f"--output={cib.parent}"], capture_output=True, check=False)
        before, end, after = cib.read_text().partition("</resources>")
        before += "\n" * 50
        cib.write_text(f'{before}<primitive id="x" template="gone"/>{end}{after}')
        result = plan(Cluster(path), path, work / "nodes", further=[f"--converted={cib.parent}"])
        line = before.count("\n") + 1
        self.assertEqual(result.returncode, 1)
        self.assertIn(f"cib.xml:{line}: resource x uses the template gone", " ".join(result.stdout.split()))
