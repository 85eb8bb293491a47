"""Tells a node's own file systems from all others, and mounts those parts of them that no path leads to."""

import os
import re
import stat
import struct
import sys

from node_text import decode, encode, names_in, read
from path_kinds import is_within

# An archive has the files of unmounted disks, and those that a mount covers, below this directory.
STAGE = "/ringbridge-archive"
TABLE_LIMIT = 64 << 20
# These are in memory, on another host or on a removable medium, or show the files of another file system.
NOT_LOCAL = re.compile(
    "(%s)$"
    % "|".join(
        r"""
        rootfs proc sysfs (dev)?tmpfs ramfs devpts cgroup2? cpuset mqueue bpf pstore binfmt_misc fusectl nfsd capifs
        (config|debug|trace|security|selinux|hugetlb|efivar|usb|usbdev|ns|xen|oprofile|rpc_pipe|ocfs2_dlm|auto)fs
        resctrl nfs4? cifs smb(fs|3) gfs2? ocfs2? ceph lustre gpfs afs 9p virtiofs hostfs vboxsf vmhgfs vmblock iso9660
        udf squashfs overlay aufs swap none ignore fuse\.(glusterfs|sshfs|ceph.*|gvfs.*|lxcfs|portal|vm(ware|hgfs).*)
        """.split()
    )
)
DISK = re.compile("/dev/|(PART)?(UUID|LABEL)=")
REMOVABLE = re.compile(r"/(media|mnt)/(cdrom|cdrecorder|dvd|floppy)\w*$|/cdrom$")
# The installer has put stand-ins below these mount points.
KERNELS_OWN = ["/dev", "/proc", "/sys", "/run", "/selinux"]
# The shipped hook `snapshot` saves the volumes of these.
SYSTEM = ["/etc", "/usr", "/var", "/var/lib"]
ESCAPES = dict(zip("abfnrtv", "\a\b\f\n\r\t\v"))  # noqa: B905


def unescaped(text):
    # type: (str) -> str
    """The kernel's tables and tar's messages have the escapes of C."""

    def character(match):
        # type: (re.Match[str]) -> str
        code = str(match.group(1))
        if len(code) < 3:
            return ESCAPES.get(code, code)
        return str(decode(struct.pack("B", int(code, 8) & 0xFF)))

    return str(decode(encode(re.sub(r"\\([0-7]{3}|.)", character, text))))


def run(words):
    # type: (list[str]) -> tuple[bool, str]
    """Whether the command has succeeded, and all that it has printed."""
    pipe = os.popen(" ".join(["'%s'" % word.replace("'", "'\\''") for word in words]) + " 2>&1 < /dev/null")
    output = decode(getattr(pipe, "buffer", pipe).read())
    return not pipe.close(), output.strip()


def cause():
    # type: () -> str
    """Of the exception that is being handled."""
    error = sys.exc_info()[1]
    return str(getattr(error, "strerror", None) or error)


class Entry:
    """A line of /proc/mounts or /etc/fstab."""

    def __init__(self, fields):
        # type: (list[str]) -> None
        self.source = unescaped(fields[0])
        self.point = os.path.normpath(unescaped(fields[1]))
        self.type = fields[2]
        self.options = ",".join(fields[3:4]).split(",")

    def is_disk(self):
        # type: () -> bool
        return self.type == "zfs" or bool(DISK.match(self.source))

    def is_elsewhere(self):
        # type: () -> bool
        return bool(NOT_LOCAL.match(self.type.split(",")[0]))


def table(path):
    # type: (str) -> list[Entry]
    rows = [re.findall("[^ \t]+", line) for line in read(path, TABLE_LIMIT).split("\n")]
    return [Entry(row) for row in rows if len(row) > 2 and not row[0].startswith("#")]


def device_of(source):
    # type: (str) -> tuple[str, int]
    """Its path and its number, which is 0 if the node has no such disk."""
    if not source.startswith("/"):
        source = run(["findfs", source.replace('"', "")])[1].split("\n")[-1]
    try:
        status = os.stat(source)
    except EnvironmentError:
        return source, 0
    return source, stat.S_ISBLK(status.st_mode) and status.st_rdev or 0


class SharedStorage:
    """What the cluster's configuration names."""

    def __init__(self, request, mounts):
        # type: (dict[str, list[str]], list[Entry]) -> None
        # A look at a share may hang.
        shares = [each.point for each in mounts if each.is_elsewhere() and each.point != "/"]
        points = request.get("mount", [])
        self.points = points + [os.path.realpath(point) for point in points if not is_within(point, shares)]
        sources = request.get("device", []) + [each.source for each in mounts if each.point in self.points]
        patterns = [r"/dev/drbd.*"]
        for volume in request.get("volume", []):
            group, name = (volume.split("/") + [""])[:2]
            mapped = [re.escape(part.replace("-", "--")) for part in (group, name)]
            patterns.append("/dev/%s/%s" % (re.escape(group), re.escape(name) or ".*"))
            patterns.append("/dev/mapper/%s-%s" % (mapped[0], mapped[1] or "[^-].*"))
        self.names = re.compile("(%s)$" % "|".join(patterns))
        for directory in ("/dev", "/dev/mapper"):
            sources += [
                path for path in [directory + "/" + name for name in names_in(directory)] if self.names.match(path)
            ]
        self.sources = sources
        self.numbers = [device_of(source)[1] for source in dict.fromkeys(sources) if DISK.match(source)]

    def has(self, entry):
        # type: (Entry) -> bool
        if entry.point in self.points or self.names.match(entry.source):
            return True
        number = entry.is_disk() and device_of(entry.source)[1]
        # A part of the system's own disk may be bound to a service's mount point.
        return number != os.stat("/").st_dev and (
            entry.source in self.sources or bool(number) and number in self.numbers
        )


class LocalDisks:
    def __init__(self, request):
        # type: (dict[str, list[str]]) -> None
        mounts = [each for each in table("/proc/mounts") if each.point[0] == "/" and not is_within(each.point, [STAGE])]
        if not mounts:
            sys.exit("/proc/mounts cannot be read")
        shared = SharedStorage(request, mounts)
        # By mount point, the uppermost mount.
        self.mounts = dict([(each.point, each) for each in mounts])
        self.points = ["/"]
        self.unmounted = []  # type: list[Entry]
        # By path, why its files are unknown.
        self.gaps = {}  # type: dict[str, str]
        self.protected = []  # type: list[str]
        for each in mounts:
            if each.point == "/" or each.is_elsewhere() or shared.has(each):
                continue
            if not each.is_disk():
                self.gaps[each.point] = "has the type %s, which may be local or not: unmount it" % each.type
            elif self.mounts[each.point] is each:
                self.points.append(each.point)
            elif self.mounts[each.point].source != each.source:
                self.gaps[each.point] = "has another mount on top of %s: unmount that" % each.source
        self.points.sort()
        numbers = [os.stat("/").st_dev] + [device_of(each.source)[1] for each in mounts if each.is_disk()]
        for each in table("/etc/fstab"):
            if each.point == "/" or each.is_elsewhere() or not each.is_disk() or REMOVABLE.match(each.point):
                continue
            if "_netdev" in each.options or "bind" in each.options or shared.has(each):
                continue
            number = device_of(each.source)[1]
            if number and number not in numbers or not number and each.point not in self.mounts:
                self.unmounted.append(each)
                numbers.append(number)
            elif each.type == "btrfs" and each.point not in self.mounts:
                self.gaps[each.point] = "is a subvolume that is not mounted: mount it"

    def keep_only_system(self):
        # type: () -> None
        """Forgets the disks that the package's hook restore-system leaves alone."""
        kept = {"/": 1}
        for directory in SYSTEM:
            path = os.path.realpath(directory)
            holders = [point for point in self.mounts if point != "/" and is_within(path, [point])]
            if holders:
                kept[max(holders)] = 1
        self.points = [point for point in self.points if point in kept]
        self.gaps = dict([(path, reason) for path, reason in self.gaps.items() if path in kept])
        self.unmounted = []

    def mount(self, kind, point, arguments):
        # type: (str, str, list[str]) -> tuple[str, str]
        """Returns the place below `STAGE`, or else why there is none."""
        place = os.path.normpath("%s/%s-%d%s" % (STAGE, kind, len(names_in(STAGE)) + 1, point))
        try:
            os.makedirs(place, stat.S_IRWXU)
        except EnvironmentError:
            return "", cause()
        output = run(["mount", "-n"] + arguments + [place])[1] or "mount says nothing"
        if place not in [each.point for each in table("/proc/mounts")]:
            return "", " ".join(output.split("\n")[0].replace(place, point).split())
        # Otherwise it would get the node's later mounts, and take them along when it goes. Old kernels share none.
        run(["mount", "-n", "--make-private", place])
        return place, ""

    def mount_unmounted(self):
        # type: () -> list[str]
        """Even a read-only mount replays the journal, which would ruin a disk that another host has mounted. With the
        device write-protected, the kernel refuses such a file system instead."""
        places = []
        for each in self.unmounted:
            device, number = device_of(each.source)
            place, failure = "", "there is no such device"
            if number:
                if run(["blockdev", "--getro", device])[1] == "0" and run(["blockdev", "--setro", device])[0]:
                    self.protected.append(device)
                failure = "it cannot be write-protected"
                if run(["blockdev", "--getro", device])[1] == "1":
                    place, failure = self.mount("unmounted", each.point, ["-t", each.type, "-o", "ro", device])
            if place:
                places.append(place)
            else:
                remedy = "mount it if it is this node's own, or else remove it from /etc/fstab"
                self.gaps[each.point] = "is on %s, which cannot be mounted (%s): %s" % (each.source, failure, remedy)
        return places

    def uncover(self):
        # type: () -> list[str]
        """Returns paths to the directories that mounts cover. A bind mount shows a file system without those."""
        covered = {}  # type: dict[str, list[str]]
        for point in self.mounts:
            below = os.path.dirname(point)
            while below != "/" and below not in self.mounts:
                below = os.path.dirname(below)
            if point != "/" and below in self.points and not is_within(point, KERNELS_OWN):
                covered.setdefault(below, []).append(point)
        paths = []
        for below in [point for point in self.points if point in covered]:
            place, failure = self.mount("covered", below, ["--bind", below])
            for point in covered[below]:
                if not place:
                    self.gaps[point] = "may cover local files (%s): unmount it" % failure
                    continue
                path = place + point[len(below.rstrip("/")) :]
                if not os.path.isdir(path) or names_in(path):
                    paths.append(path)
        paths.sort()
        return paths

    def release(self):
        # type: () -> None
        """Also removes what a killed run has left. It deletes only empty directories, and enters no mount."""
        for each in table("/proc/mounts")[::-1]:
            if is_within(each.point, [STAGE]):
                run(["umount", "-n", "-l", each.point])
        if not [each for each in table("/proc/mounts") if is_within(each.point, [STAGE])]:
            run(["find", STAGE, "-xdev", "-depth", "-type", "d", "-exec", "rmdir", "{}", ";"])
        while self.protected:
            run(["blockdev", "--setrw", self.protected.pop()])
