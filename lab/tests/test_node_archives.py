"""What a node packs before its system is erased, with real package managers, disks and tar.

The judge is Python's tarfile, and the bytes that the test has written.
"""

import contextlib
import io
import itertools
import json
import os
import random
import shutil
import stat
import subprocess
import tarfile
import tempfile
import time
import unittest
from pathlib import Path

from lab.harness import REPOSITORY
from lab.old_python import WithPython2, WithPython3

SCRIPTS = REPOSITORY / "Sources/Upgrade/UpgradeWorkstation/Systems/Scripts"
MODULES = ("node_text", "path_kinds", "old_packages", "local_disks", "old_archive")
BORROWED = ("/usr/bin", "/usr/sbin", "/usr/lib", "/usr/lib64", "/interpreter")
"""The node has these from the host, and takes them for shared storage."""
# `disk NAME` attaches the image NAME beside the root as /dev/NAME. All devices, mounts and processes end with the run.
BOOT = """
set -e
cd "$0"
for part in bin sbin lib lib64; do [ ! -d /usr/$part ] || mount --bind -o ro /usr/$part usr/$part; done
mount --bind -o ro "$1" interpreter
mount -t tmpfs none dev
cp -a /dev/null /dev/urandom dev
mount -t proc -o ro proc proc
disk() { loop=$(losetup -f --show ../$1); exec {held}< $loop; losetup -d $loop; cp -a $loop dev/$1; }
eval "$2"
after=$3
shift 3
chroot . env -i PATH=/usr/local/bin:/usr/bin "$@"
eval "$after"
"""
NAMES = (
    b"plain",
    b"a b",
    b"line\nbreak",
    b"back\\slash",
    b"\\n",
    b"\\056",
    b"\xff\xfe",
    "é".encode(),
    b"-T",
    b"a: b",
    b"x" * 240,
)
SEEDS = 6
MD5, SHA256 = 1, 8
PLACES = (b"etc", b"opt/app", b"var/log", b"var/cache", b"tmp", b"home/ann", b"usr/share/app", b"root")


def must(*words, **options):
    return subprocess.run([str(word) for word in words], check=True, capture_output=True, **options).stdout


class Archive:
    def __init__(self, output):
        stream = io.BytesIO(output.partition(b"\nringbridge-stream\n")[2])
        parts = [bytearray(), bytearray()]
        while header := stream.read(4):
            parts[header[0]] += stream.read(int.from_bytes(header[1:]))
        self.data = bytes(parts[0])
        self.summary = json.loads(parts[1])
        self.gaps = self.summary["unreadable"] | self.summary["unsettled"]
        self.tar = tarfile.TarFile(fileobj=io.BytesIO(self.data), encoding="utf-8", errors="surrogateescape")
        # tarfile overlooks the true name of a sparse file if that is not ASCII.
        self.members = {os.fsencode(each.pax_headers.get("GNU.sparse.name", each.name))[2:]: each for each in self.tar}

    def content(self, path):
        file = self.tar.extractfile(self.members[path])
        assert file
        return file.read()

    def files(self):
        return {path: self.content(path) for path, member in self.members.items() if member.isreg()}


@unittest.skipUnless(os.geteuid() == 0, "it needs root")
class NodeArchives(WithPython3):
    python = "/usr/bin/python3"
    rpm_digest = SHA256

    def setUp(self):
        self.work = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.root = self.work / "root"
        self.install()

    def install(self):
        shutil.rmtree(self.root, ignore_errors=True)
        for path in (*BORROWED, "/dev", "/proc", "/etc", "/tmp", "/srv/shared", "/data"):
            (self.root / path[1:]).mkdir(parents=True)
        for name in ("bin", "sbin", "lib", "lib64"):
            (self.root / name).symlink_to(f"usr/{name}")

    def put(self, path, content=b"", root=None):
        file = (root or self.root) / os.fsdecode(path)
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(content)
        file.chmod(0o755 if content.startswith(b"#!") else 0o644)
        return file

    def disk(self, name, files, *options):
        for path, content in files.items():
            self.put(path, content, self.work / f"{name}.files")
        must("mkfs.ext4", "-q", "-d", self.work / f"{name}.files", *options, self.work / name, "8M")

    def launch(self, *arguments, boot="", after=""):
        words = [
            f"/interpreter/bin/{Path(self.python).name}",
            "-E",
            "-S",
            "-c",
            (SCRIPTS / "run_modules.py").read_text(),
        ]
        for name in MODULES:
            words += [name, (SCRIPTS / f"{name}.py").read_text()]
        words += ["--", *(f"mount={path}" for path in BORROWED), *arguments]
        namespaces = ["unshare", "--mount", "--net", "--pid", "--kill-child"]
        command = [*namespaces, "bash", "-c", BOOT, str(self.root), str(Path(self.python).parents[1]), boot, after]
        return subprocess.run(command + words, capture_output=True, check=False)

    def run_program(self, *arguments, **scripts):
        result = self.launch(*arguments, **scripts)
        self.assertEqual((result.returncode, result.stderr), (0, b""))
        self.assertFalse((self.root / "ringbridge-archive").exists())
        return result.stdout

    def archive(self, *arguments, **scripts):
        archive = Archive(self.run_program(*arguments, **scripts))
        self.assertEqual(archive.summary["bytes"], len(archive.data))
        self.assertGreaterEqual(len(archive.members), archive.summary["entries"])
        return archive

    def install_package(self, manager, files):
        build = Path(tempfile.mkdtemp(dir=self.work))
        for path, content in files.items():
            self.put(path, content, build / "tree")
        if manager == "dpkg":
            control = b"Package: app\nVersion: 1\nArchitecture: all\nMaintainer: none\nDescription: none\n"
            self.put("DEBIAN/control", control, build / "tree")
            self.put(
                "DEBIAN/conffiles",
                b"".join(b"/%s\n" % path for path in files if path.startswith(b"etc/")),
                build / "tree",
            )
            self.put("DEBIAN/md5sums", must("md5sum", *map(os.fsdecode, files), cwd=build / "tree"), build / "tree")
            must("dpkg-deb", "--nocheck", "--build", build / "tree", build / "app.deb")
            self.put("var/lib/dpkg/status")
            must("dpkg", f"--root={self.root}", "--log=/dev/null", "--install", build / "app.deb")
            return
        head = "Name: app\nVersion: 1\nRelease: 1\nSummary: none\nLicense: none\nBuildArch: noarch\nAutoReqProv: no\n"
        listing = "".join(f"/{path.decode()}\n" for path in files)
        (build / "spec").write_text(f"{head}%description\n%install\ncp -a {build}/tree/. %buildroot\n%files\n{listing}")
        macros = (f"_topdir {build}", "__os_install_post %nil", f"_binary_filedigest_algorithm {self.rpm_digest}")
        must("rpmbuild", "-bb", *(f"--define={macro}" for macro in macros), build / "spec")
        self.put("etc/rpm/macros", b"%_dbpath /var/lib/rpm\n")
        self.put("etc/passwd", b"root:x:0:0::/root:/bin/sh\n")
        self.put("etc/group", b"root:x:0:\n")
        must("rpm", f"--root={self.root}", "--dbpath=/var/lib/rpm", "--nodeps", "-i", *build.glob("RPMS/*/*.rpm"))

    def grow(self, draw):
        """Adds files of every kind."""
        for number in range(60):
            parts = [draw.choice(PLACES), *(b"d" + draw.choice(NAMES) for _ in range(draw.randrange(3)))]
            file = self.put(
                b"/".join([*parts, draw.choice(NAMES) + b"%d" % number]), draw.randbytes(draw.choice((0, 9, 70000)))
            )
            other = Path(f"{file}+")
            match draw.randrange(8):
                case 0:
                    os.link(file, other)
                case 1:
                    other.symlink_to(os.fsdecode(draw.choice((*NAMES, b"/", b"/proc"))))
                case 2:
                    os.mkfifo(other)
                case 3:
                    os.truncate(file, 3 << 20)
                case 4:
                    os.chown(file, draw.randrange(1 << 31), 7)
                    file.chmod(draw.choice((0, 0o4711)))

    def test_every_file_is_archived_or_identical_with_that_of_a_package(self):
        for seed in range(SEEDS):
            with self.subTest(seed=seed):
                self.install()
                draw = random.Random(seed)
                packaged = {b"%s/stock%d" % (draw.choice(PLACES), n): draw.randbytes(50) for n in range(20)}
                self.install_package(("rpm", "dpkg")[seed % 2], packaged)
                for path in draw.sample(sorted(packaged), 6):
                    # Neither the size nor the time shows the edit.
                    before = (self.root / path.decode()).stat()
                    os.utime(self.put(path, draw.randbytes(50)), ns=(before.st_atime_ns, before.st_mtime_ns))
                self.grow(draw)
                archive = self.archive()
                self.assertEqual(archive.gaps, {})
                for file in self.root.rglob("*"):
                    path = os.fsencode(file.relative_to(self.root))
                    if f"/{os.fsdecode(path)}" not in (*BORROWED, "/dev", "/proc"):
                        self.judge(path, file, archive, packaged)

    def judge(self, path, file, archive, packaged):
        status = file.lstat()
        if stat.S_ISREG(status.st_mode) and file.read_bytes() == packaged.get(path):
            self.assertNotIn(path, archive.members)
            return
        member = archive.members[path]
        self.assertEqual((member.mode, member.uid), (stat.S_IMODE(status.st_mode), status.st_uid))
        if stat.S_ISREG(status.st_mode):
            self.assertEqual(archive.content(path), file.read_bytes())
        elif stat.S_ISLNK(status.st_mode):
            self.assertEqual(member.linkname, os.readlink(file))

    def test_tar_restores_holes_hard_links_and_attributes(self):
        file = self.put("opt/image", b"head")
        os.truncate(file, 1 << 34)
        os.link(file, self.root / "opt/link")
        os.setxattr(file, "user.note", b"kept")
        # The version, and then the entries for the owner, user 7, the group, the mask and the others.
        acl = bytes.fromhex(
            "02000000 01000600ffffffff 0200040007000000 04000400ffffffff 10000400ffffffff 20000000ffffffff"
        )
        os.setxattr(file, "system.posix_acl_access", acl)
        data = self.archive().data
        self.assertLess(len(data), 1 << 20)
        must("tar", "--xattrs", "--acls", "-xf", "-", "-C", self.work, "./opt", input=data)
        copy = self.work / "opt/image"
        self.assertEqual((copy.stat().st_size, copy.stat().st_nlink), (1 << 34, 2))
        self.assertEqual([os.getxattr(copy, name) for name in ("user.note", "system.posix_acl_access")], [b"kept", acl])

    def test_an_old_tar_without_attributes_that_reads_escapes_gets_every_name(self):
        old = b"#!/bin/sh\ncase $* in *--acls*|*--xattrs*|*--selinux*) exit 2 ;; esac\n"
        old += b'for word; do shift; [ "$word" != -T ] || set -- "$@" --no-verbatim-files-from\n'
        old += b'set -- "$@" "$word"; done\n'
        self.put("usr/local/bin/tar", old + b'exec /usr/bin/tar "$@"\n')
        for name in NAMES:
            self.put(b"opt/" + name, name)
        archive = self.archive()
        self.assertEqual(archive.gaps, {})
        self.assertEqual([archive.content(b"opt/" + name) for name in NAMES], list(NAMES))

    def test_a_broken_package_database_spares_no_file(self):
        self.put("var/lib/rpm/Packages")
        self.put("usr/local/bin/rpm", b"#!/bin/sh\nexit 1\n")
        self.assertIn(b"usr/local/bin/rpm", self.archive().members)

    def test_mounted_unmounted_and_covered_files_are_archived_once(self):
        self.disk("home", {"ann/letter": b"mounted"})
        self.disk("spare", {"books": b"unmounted"}, "-L", "spare")
        self.put("data/early", b"covered")
        self.put("etc/fstab", b"/dev/spare /old\\040disk ext4 noauto 0 0\n/dev/hdc /media/cdrom auto noauto\n")
        image = (self.work / "spare").read_bytes()
        boot = "disk home; disk spare; chroot . mount -n /dev/home /data; mount --bind data/ann tmp"
        archive = self.archive(boot=boot, after='[ "$(blockdev --getro dev/spare)" = 0 ]')
        self.assertEqual(archive.gaps, {})
        files = archive.files()
        del files[b"etc/fstab"]
        expected = {
            b"data/ann/letter": b"mounted",
            b"ringbridge-archive/unmounted-1/old disk/books": b"unmounted",
            b"ringbridge-archive/covered-2/data/early": b"covered",
        }
        self.assertEqual(files, expected)
        self.assertEqual((self.work / "spare").read_bytes(), image)

    def test_before_a_restoration_only_the_changes_of_the_system_volumes_are_archived(self):
        self.disk("var", {"lib/keep": b""})
        self.disk("home", {"ann/letter": b"not in the snapshot"})
        self.disk("spare", {"books": b"unmounted"})
        self.put("etc/fstab", b"/dev/spare /old ext4 noauto\n/dev/gone /gone ext4 noauto\n")
        self.put("var/covered")
        self.put("opt/restored", b"with its former time")
        os.utime(self.root / "opt/restored", (1, 1))
        boot = "disk var; disk home; disk spare; chroot . mount -n /dev/var /var; chroot . mount -n /dev/home /data; "
        boot += "echo -n entry > var/lib/ledger; echo later >> data/ann/letter"
        everything = self.archive("age=60", boot=boot)
        self.assertIn(b"data/ann/letter", everything.files())
        self.assertEqual(list(everything.gaps), ["/gone"])
        archive = self.archive("age=60", "volumes=system", boot=boot)
        self.assertEqual((archive.gaps, archive.summary["isSupplement"]), ({}, False))
        self.assertEqual(set(archive.files()), {b"etc/fstab", b"opt/restored", b"var/lib/keep", b"var/lib/ledger"})
        self.assertEqual(archive.content(b"var/lib/ledger"), b"entry")
        # No tool can date a change back, so the snapshot is dated forward instead.
        self.assertEqual(self.archive("age=-3600", "volumes=system", boot=boot).files(), {})

    def test_shared_storage_is_not_read_under_any_of_its_names(self):
        self.disk("shop-data", {"table": b"shared"})
        self.put("srv/shared/stray", b"local")
        mount = "chroot . mount -n /dev/mapper/shop-data"
        for argument, fstab, boot in (
            ("mount=/srv/shared", "", f"{mount} /srv/shared; {mount} /data"),
            ("mount=/srv/shared", "/dev/shop-data /srv/shared/ ext4 noauto", ""),
            ("device=/dev/mapper/shop-data", "/dev/shop-data /data ext4 noauto", ""),
            ("volume=shop", "/dev/shop-data /data ext4 noauto", ""),
            ("volume=shop/data", "/dev/shop/data /data ext4 noauto", f"{mount} /data"),
            ("mount=/none", "/dev/shop-data /data gfs2 defaults\n/dev/drbd0 /data ext4 noauto\nhost:/x /x nfs ro", ""),
        ):
            with self.subTest(argument=argument, fstab=fstab):
                self.put("etc/fstab", fstab.encode())
                archive = self.archive(
                    argument, boot=f"disk shop-data; mkdir dev/mapper; cp -a dev/shop-data dev/mapper; {boot}"
                )
                self.assertEqual((archive.gaps, set(archive.files().values())), ({}, {b"local", fstab.encode()}))

    def test_a_disk_that_is_missing_or_that_another_host_has_mounted_is_named_and_not_written(self):
        self.disk("busy", {"table": b"shared"})
        self.put("etc/fstab", b"/dev/seen /data ext4 noauto\n/dev/gone /gone ext4 noauto\n")
        boot = "disk busy; mount dev/busy ../busy.files; sync -f ../busy.files; "
        boot += "cp ../busy ../seen; cp ../seen ../before; disk seen"
        self.assertEqual(sorted(self.archive(boot=boot).gaps), ["/data", "/gone"])
        self.assertEqual((self.work / "seen").read_bytes(), (self.work / "before").read_bytes())

    def test_no_broken_tool_loses_a_file_in_silence(self):
        self.disk("home", {"letter": b"mounted"})
        self.disk("spare", {"books": b"unmounted"}, "-L", "spare")
        breakages = ("exit 0", "exit 1", "echo 1", 'echo notice >&2; exec {tool} "$@"', '{tool} "$@" | head -c 1024')
        for tool, breakage in itertools.product(("tar", "mount", "umount", "blockdev", "findfs", "rpm"), breakages):
            with self.subTest(tool=tool, breakage=breakage):
                self.install()
                self.put("var/lib/rpm/Packages", b"plain")
                self.put("data/early", b"covered")
                self.put("etc/fstab", b"LABEL=spare /old ext4 noauto\n")
                self.put("usr/local/bin/findfs", b"#!/bin/sh\necho /dev/spare\n")
                self.put(f"usr/local/bin/{tool}", f"#!/bin/sh\n{breakage.format(tool=shutil.which(tool))}\n".encode())
                result = self.launch(boot="disk home; disk spare; chroot . /bin/mount -n /dev/home /data")
                # The workstation refuses a stream that it cannot list, or that has too few entries.
                with contextlib.suppress(tarfile.ReadError, json.JSONDecodeError):
                    archive = Archive(result.stdout)
                    if not (result.returncode or archive.gaps or len(archive.members) < archive.summary["entries"]):
                        self.assertLessEqual(
                            {b"plain", b"covered", b"mounted", b"unmounted"}, {*archive.files().values()}
                        )

    def test_what_cannot_be_read_is_named(self):
        self.disk("bad", {"a: b\\": b"x" * 9000, "directory/file": b"", "sound": b"sound"})
        for damage in ('set_inode_field "a: b\\" block[0] 0', "set_inode_field directory block[0] 0"):
            must("debugfs", "-w", "-R", damage, self.work / "bad")
        archive = self.archive(boot="disk bad; chroot . mount -n -o ro,errors=continue /dev/bad /data")
        self.assertEqual(sorted(archive.summary["unreadable"]), ["/data/a: b\\", "/data/directory"])
        self.assertEqual(archive.content(b"data/sound"), b"sound")

    def test_only_a_log_may_change_while_it_is_read_and_only_a_deleted_file_may_be_missing(self):
        for name in ("opt/base: 1", "var/log/messages", "opt/here"):
            self.put(name)
        messages = (
            r"./opt/base\: 1: file changed as we read it",
            "./var/log/messages: file changed as we read it",
            "./opt/gone: Cannot stat: No such file or directory",
            "./opt/here: Cannot stat: No such file or directory",
        )
        self.put("messages", "".join(f"tar: {line}\n" for line in messages).encode())
        script = b'#!/bin/sh\n/usr/bin/tar "$@" || exit\n[ ! -p /proc/$$/fd/1 ] || { cat /messages >&2; exit 2; }\n'
        self.put("usr/local/bin/tar", script)
        self.assertEqual(sorted(self.archive().gaps), ["/opt/base: 1", "/opt/here"])

    def test_a_supplement_has_the_changes_unless_the_boot_or_the_disks_differ(self):
        self.disk("home", {"letter": b""})
        self.put("opt/same")
        edited = self.put("opt/edited")
        # File times are coarse.
        time.sleep(3.1)
        base = f"base={self.archive().summary['mark']}"
        edited.write_bytes(b"new")
        os.utime(edited, (1, 1))
        supplement = self.archive(base)
        self.assertEqual((supplement.summary["isSupplement"], supplement.files()), (True, {b"opt/edited": b"new"}))
        reboot = "echo another > ../id; mount --bind ../id proc/sys/kernel/random/boot_id"
        for boot in (reboot, "disk home; chroot . mount -n /dev/home /data"):
            whole = self.archive(base, boot=boot)
            self.assertEqual((whole.summary["isSupplement"], b"opt/same" in whole.members), (False, True))

    def test_the_estimate_counts_an_unmounted_disk_in_full(self):
        self.disk("spare", {"books": b""})
        self.put("etc/fstab", b"/dev/spare /data ext4 noauto\n")
        # On a file system of its own, the node's used space does not depend on other tests.
        boot = "disk spare; mkdir ../own; mount -t tmpfs none ../own; cp -a etc bin sbin lib lib64 ../own; "
        boot += "for each in usr dev proc interpreter; do mkdir ../own/$each; mount --rbind $each ../own/$each; done; "
        boot += "cd ../own; head -c 3M /dev/zero > file"
        output = self.run_program("estimate=yes", "mount=/usr", boot=boot)
        self.assertEqual(json.loads(output.splitlines()[1])["bytes"] >> 20, 8 + 3)


class NodeArchivesWithPython2(WithPython2, NodeArchives):
    # As on RHEL 4 and 5, whose Python has no SHA-256.
    rpm_digest = MD5
