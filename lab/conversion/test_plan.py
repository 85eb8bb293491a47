"""Lets `plan` survey storage that cluster.conf does not show, and read an edited conversion.

It needs root, so `make test-conversion` runs it.
"""

import subprocess
import tempfile
import unittest
from pathlib import Path

from lab.conversion.expected import Cluster
from lab.conversion.files import program
from lab.conversion.nodes import plan

CLUSTER_CONF = """<cluster name="pair" config_version="1"><cman two_node="1" expected_votes="1"/>
<clusternodes><clusternode name="a" nodeid="1"/><clusternode name="b" nodeid="2"/></clusternodes>
<rm><service name="web"><ip address="203.0.113.9"/></service></rm></cluster>
"""


def node(role: str | None, device: str | None = None) -> dict[str, str]:
    """DRBD and clvmd start at boot. LVM finds the group only with a `device`."""
    answer = f"echo {role}" if role else "exit 10"
    scripts = {
        "pidof": '[ "$1" = clvmd ]',
        "drbdadm": f"case $1 in sh-resources) echo r0 ;; dstate) echo UpToDate/UpToDate ;; *) {answer} ;; esac",
        "vgs": "echo san wz--nc" if device else ":",
        "lvs": "echo san linear" if device else ":",
        "pvs": f"echo san {device}" if device else ":",
    }
    files = {f"/usr/local/bin/{name}": f"#!/bin/sh\n{text}\n" for name, text in scripts.items()}
    return files | {"/proc/drbd": f" 0: cs:Connected ro:{role or 'Primary/Primary'} ds:UpToDate/UpToDate C r-----\n"}


def gfs2_node(configured: str, mounted: str | None, protocol: str | None = "lock_dlm") -> dict[str, str]:
    """Has /www in its /etc/fstab, beside the clustered group `san`. `mounted` is the kernel's name of the device."""
    files = node("Primary/Primary", "/dev/drbd0") | {"/etc/fstab": f"{configured} /www gfs2 defaults 0 0\n"}
    if mounted:
        files |= {"/proc/mounts": f"{mounted} /www gfs2 rw 0 0\n", "/www/data": ""}
    if mounted and protocol:
        files["/sys/fs/gfs2/pair:www/lock_module/proto_name"] = f"{protocol}\n"
    return files


class StorageTests(unittest.TestCase):
    def plan(self, *nodes: dict[str, str]) -> tuple[int, str]:
        work = Path(self.enterContext(tempfile.TemporaryDirectory()))
        path = work / "cluster.conf"
        path.write_text(CLUSTER_CONF)
        result = plan(Cluster(path), path, work / "nodes", nodes)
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

    def test_gfs2_in_a_clustered_group_moves(self) -> None:
        for names in (("/dev/san/www", "/dev/dm-3"), ("LABEL=pair:www", "/dev/mapper/san-www")):
            status, text = self.plan(*[gfs2_node(*names)] * 2)
            self.assertEqual(status, 0, text)

    def test_gfs2_outside_a_clustered_group_is_refused(self) -> None:
        for configured, mounted, reason in (
            ("/dev/sdb1", "/dev/sdb1", "is on /dev/sdb1, outside a clustered volume group"),
            ("/dev/drbd0", "/dev/drbd0", "outside a clustered volume group"),
            ("UUID=1-2", "/dev/mapper/mpatha", "outside a clustered volume group"),
            ("/dev/local/www", "/dev/dm-3", "outside a clustered volume group"),
            ("UUID=1-2", "/dev/dm-3", "not checked: whether GFS2 at /www is in a clustered volume group"),
        ):
            with self.subTest(configured=configured, mounted=mounted):
                status, text = self.plan(*[gfs2_node(configured, mounted)] * 2)
                self.assertEqual(status, 1, text)
                self.assertIn(reason, text)

    def test_gfs2_must_be_seen_to_use_the_dlm(self) -> None:
        volume = "/dev/san/www"
        for mounted, protocol, reason in (
            (volume, "lock_nolock", "GFS2 pair:www on b does not use lock_dlm"),
            (volume, None, "/sys/fs/gfs2 is empty"),
            (None, None, "no node has mounted it"),
        ):
            with self.subTest(reason):
                status, text = self.plan(gfs2_node(volume, None), gfs2_node(volume, mounted, protocol))
                self.assertEqual(status, 1, text)
                self.assertIn(reason, text)

    def test_an_unknown_role_is_refused(self) -> None:
        status, text = self.plan(*[node(None, "/dev/disk/by-id/pv")] * 2)
        self.assertEqual(status, 1, text)
        self.assertIn("`drbdadm role` fails", text)


class EditedConversionTests(unittest.TestCase):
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
