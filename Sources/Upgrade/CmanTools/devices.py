"""Asks the kernel about block devices. It runs on the nodes, whose oldest Python is 2.3.

    list SUBJECT...      `DeviceReport` reads the output
    find OLD NEW UUID    prints the device of the GFS2 with one of two lock tables, and its table; or `absent`
    write TOKEN MOUNT... puts a small file that is full of the token on each file system
    remove MOUNT...      removes that file

A subject is `gfs2`, `mappings`, `group:NAME`, the UUID of a file system, or a device. An unknown UUID is `-`. The
subject `identity` adds the WWIDs and the content of each device that is found. With `token:TOKEN`, each of these
devices is searched at every `offset:BYTES`, and wherever the file on a `mount:DIRECTORY` should be.

A mounted file system claims its device, so an exclusive open fails (open(2), O_EXCL). That holds whatever the path or
the namespace of the mount, and also after a lazy unmount.
"""

import errno
import fcntl
import glob
import mmap
import os
import re
import stat
import struct
import sys

try:
    from hashlib import sha1
except ImportError:
    from sha import new as sha1  # type: ignore

BLKFLSBUF = 0x1261
# What a device answers that has no content: ENOMEDIUM, and the EMEDIUMTYPE of a secondary of DRBD.
ABSENT = [errno.ENOENT, errno.ENXIO, errno.ENODEV, 123, 124]
# RAM disks, floppy disks and CD-ROMs.
LOCAL_MAJORS = [1, 2, 11]
BLKID_FOUND_NOTHING = 2
# The blkid of RHEL 4 and 5 has room for no more (misc/blkid.c:95 in e2fsprogs 1.39).
BLKID_DEVICES = 128
# struct gfs2_sb in linux/gfs2_ondisk.h.
SUPERBLOCK = 65536
SUPERBLOCK_SIZE = 512
MAGIC_AND_TYPE = "\x01\x16\x19\x70\0\0\0\x01"
LOCK_TABLE = slice(160, 224)
UUID = slice(256, 272)
# lib/label/label.h and lib/format_text/layout.h in lvm2.
SECTOR = 512
LABEL_SECTORS = 4
METADATA_IS_IGNORED = 1
LONGEST_METADATA = 1 << 24
DEVICES_FILE = "/etc/lvm/devices/system.devices"
# What a direct read must be aligned to. The superblocks of all supported file systems fit into one such block.
BLOCK = 4096
# struct xfs_dsb and struct xlog_rec_header in fs/xfs/libxfs.
XFS_MAGIC = "XFSB"
XFS_GEOMETRY = ">4xI40xQ28xI8xI24xB"
XFS_RECORD_MAGIC = u"\xfe\xed\xba\xbe"  # fmt: skip
# The links of udev and multipath that have a disk's NAA or EUI. Other serial numbers can differ between hosts.
WWID_LINKS = ["/dev/disk/by-id/*", "/dev/mpath/*", "/dev/mapper/*"]
WWID = re.compile(
    r"(?:scsi-|nvme-|wwn-|(?:dm-uuid-)?(?:part\d+-)?mpath-)?(?:0x|3|2|eui\.)((?:[0-9a-f]{8}){2,4})(?:-part\d+|p\d+)?$"
)
SCSI_ID = ["scsi_id", "/lib/udev/scsi_id"]
SYS_BLOCK = "/sys/block"
DRIVERS = "/proc/devices"
SCSI_ADDRESS = re.compile(r"\d+:\d+:\d+:\d+$")
# The kernel's own drivers of devices without hardware. Any other one may be a vendor's multipath.
STACKING_DRIVERS = ["device-mapper", "md", "mdp", "drbd", "loop"]
# Those of PowerPath, Hitachi's HDLM and IBM's SDD, whose devices need not tell their WWID.
MULTIPATH_DRIVERS = ["power2", "emcpower", "sddlmfdrv", "vpath"]
# What a device is to multipath.
PATH, KNOWN_UPPER, POSSIBLE_UPPER, NEITHER = "path", "known", "possible", "neither"
PROOF = ".ringbridge-proof"
# ext4 and GFS2 keep the content of a smaller file in its inode.
PROOF_SIZE = 2 * BLOCK
# linux/fs.h.
FIBMAP = 1
FIGETBSZ = 2
# 0xC020660B, which Python 2.4 takes only as a signed number.
FIEMAP = -0x3FDF99F5
# Of struct fiemap, the start, the length and the number of extents; of its extent, the physical offset.
ONE_EXTENT = "=QQ8xI4x8xQ40x"


def word(text):
    # type: (str) -> str
    return str(re.sub("[^!-~]", "?", text)) or "-"


def say(*words):
    # type: (*str) -> None
    sys.stdout.write(" ".join([word(each) for each in words]) + "\n")


def run(words):
    # type: (list[str]) -> tuple[int, str]
    pipe = os.popen(" ".join(["'%s'" % each.replace("'", "'\\''") for each in words]) + " 2>/dev/null")
    output = pipe.read()
    status = pipe.close() or 0
    return status >> 8 or status, output


def number(path):
    # type: (str) -> int
    try:
        return os.stat(path).st_rdev
    except OSError:
        return 0


def dmsetup(command):
    # type: (str) -> str
    status, output = run(["dmsetup", command])
    if (status or not re.search("Name: |dependencies|No devices found", output)) and glob.glob("/sys/block/dm-*"):
        sys.exit("`dmsetup %s` gives no answer" % command)
    return output


def lower_layers():
    # type: () -> list[int]
    """The devices below others, where sysfs may not show that: before DRBD 8.4.7 and Linux 2.6.17."""
    numbers = []
    if os.path.exists("/etc/drbd.conf"):
        numbers = [number(path) for path in run(["drbdadm", "sh-ll-dev", "all"])[1].split()]
    if not glob.glob("/sys/block/*/holders"):
        numbers += below_mappings("")
    return numbers


def below_mappings(pattern):
    # type: (str) -> list[int]
    """The devices that the mappings use whose names begin like `pattern`."""
    numbers = []
    for line in re.findall("(?m)^%s.*" % pattern, dmsetup("deps")):
        numbers += [os.makedev(int(major), int(minor)) for major, minor in re.findall(r"\((\d+), (\d+)\)", line)]
    return numbers


def top_devices(besides):
    # type: (list[int]) -> list[str]
    """A path of multipath, or the disk of DRBD, has the same content as the device above it, and is always claimed."""
    lower = lower_layers()
    mapped = dict([(number(path), path) for path in glob.glob("/dev/mapper/*") if path != "/dev/mapper/control"])
    paths = []
    for name in os.listdir("/sys/block"):
        disk = "/sys/block/" + name
        for file in glob.glob(disk + "/dev") + glob.glob("%s/%s*/dev" % (disk, name)):
            directory = os.path.dirname(file)
            major, minor = [int(each) for each in open(file).read().split(":")]
            device = os.makedev(major, minor)
            path = mapped.get(device, "/dev/" + os.path.basename(directory).replace("!", "/"))
            is_claimed = device in lower or glob.glob(directory + "/holders/*")
            if major in LOCAL_MAJORS or (is_claimed and device not in besides):
                if directory == disk:
                    break
            elif number(path) == device:
                paths.append(path)
    return paths


def error_of_open(path, flags):
    # type: (str, int) -> int
    try:
        os.close(os.open(path, os.O_RDONLY | flags))
    except OSError:
        return int(getattr(sys.exc_info()[1], "errno", errno.EIO))
    return 0


def state(path):
    # type: (str) -> str
    error = error_of_open(path, os.O_EXCL)
    if error == errno.EBUSY:
        return "busy"
    if error and error not in ABSENT:
        sys.exit("%s: %s" % (path, os.strerror(error)))
    return "free"


def read(path, offset, size, is_fresh):
    # type: (str, int, int, bool) -> str
    descriptor = os.open(path, os.O_RDONLY)
    try:
        if is_fresh:
            fcntl.ioctl(descriptor, BLKFLSBUF, 0)
        if os.lseek(descriptor, 0, 2) <= offset:
            return ""
        os.lseek(descriptor, offset, 0)
        return os.read(descriptor, size).decode("latin-1")
    finally:
        os.close(descriptor)


def scan():
    # type: () -> tuple[list[str], list[str]]
    """The devices that can be read, and those of them with GFS2."""
    readable = []
    shared = []
    for path in top_devices([]):
        try:
            block = read(path, SUPERBLOCK, SUPERBLOCK_SIZE, False)
        except EnvironmentError:
            if error_of_open(path, os.O_EXCL) == errno.EBUSY:
                sys.exit("%s is in use, and cannot be read" % path)
            continue
        if block:
            readable.append(path)
        if block.startswith(MAGIC_AND_TYPE):
            shared.append(path)
    return readable, shared


def describe_gfs2(path):
    # type: (str) -> tuple[str, str, str]
    """Its state, lock table and UUID. Another node may have changed the table since this one has cached it."""
    use = state(path)
    block = read(path, SUPERBLOCK, SUPERBLOCK_SIZE, use == "free")
    return use, word(block[LOCK_TABLE].split("\0")[0]), "".join(["%02x" % ord(each) for each in block[UUID]])


def list_file_systems(subjects, paths):
    # type: (list[str], list[str]) -> list[tuple[str, str]]
    found = []  # type: list[tuple[str, str]]
    for start in range(0, len(paths), BLKID_DEVICES):
        status, output = run(["blkid", "-c", "/dev/null", "-s", "UUID"] + paths[start : start + BLKID_DEVICES])
        if status not in [0, BLKID_FOUND_NOTHING]:
            sys.exit("`blkid` gives no answer")
        found += re.findall('(?m)^(.*): UUID="(.*?)"', output)
    if not found:
        sys.exit("`blkid` gives no answer")
    named = [(subject, path) for subject in subjects for path, uuid in found if uuid.lower() == subject.lower()]
    for subject, path in named:
        say("device", state(path), path, subject)
    return named


def unpack(layout, text):
    # type: (str, str) -> list[int]
    return list(struct.unpack(layout, text[: struct.calcsize(layout)].encode("latin-1")))


def read_metadata(path, start):
    # type: (str, int) -> str
    """The area is a ring after its header."""
    length, offset, size, flags = unpack("<32xQQQ4xI", read(path, start, SECTOR, False))
    if flags & METADATA_IS_IGNORED or size > LONGEST_METADATA or offset > length:
        return ""
    first = min(size, length - offset)
    return read(path, start + offset, first, False) + read(path, start + SECTOR, size - first, False)


def describe_volume(path):
    # type: (str) -> tuple[str, int]
    """The id of a physical volume and the start of its metadata, as far as it has them. LVM would hide a copy."""
    sectors = read(path, 0, LABEL_SECTORS * SECTOR, True)
    for start in range(0, len(sectors), SECTOR):
        label = sectors[start : start + SECTOR]
        if label.startswith("LABELONE") and label[24:32] == "LVM2 001":
            header = label[unpack("<20xI", label)[0] :]
            # The data areas and then the metadata areas, each list ending with a zero.
            areas = [unpack("<Q", header[each:])[0] for each in range(40, len(header) - 15, 16)]
            return header[:32], areas[areas.index(0) + 1]
    return "", 0


def is_hidden_from_lvm(volume):
    # type: (str) -> bool
    if not os.path.exists(DEVICES_FILE) or "PVID=" + volume in open(DEVICES_FILE).read():
        return False
    return "use_devicesfile=0" not in run(["lvmconfig", "--typeconfig", "full", "devices/use_devicesfile"])[1]


def list_groups(groups, readable):
    # type: (list[str], list[str]) -> list[tuple[str, str]]
    active = below_mappings("(?:%s)-[^-]" % "|".join([re.escape(each.replace("-", "--")) for each in groups]))
    volumes = []
    # A physical volume need not have metadata, but is then listed in that of another.
    owners = {}
    for path in top_devices(active):
        if path in readable or number(path) in active:
            volume, start = describe_volume(path)
            metadata = start and read_metadata(path, start) or ""
            volumes.append((path, volume))
            for group in re.findall(r'(?m)^(\S+) \{\s*id = "(.*?)"', metadata)[:1]:
                for member in re.findall(r'id = "(.*?)"', metadata):
                    if group[0] in groups:
                        owners[member.replace("-", "")] = group
    for path, volume in volumes:
        if volume in owners:
            visibility = is_hidden_from_lvm(volume) and "hidden" or "visible"
            say("volume", visibility, path, volume, *owners[volume])
    return [(volume, path) for path, volume in volumes if volume in owners]


def parse_wwids(names):
    # type: (list[str]) -> list[str]
    return [match.group(1) for match in [WWID.match(name) for name in names] if match]


def known_wwids():
    # type: () -> dict[int, list[str]]
    """By device. On RHEL 4 and 5, a multipath map with an alias has no link, and an early one has no UUID either."""
    names = {}  # type: dict[int, list[str]]
    for pattern in WWID_LINKS:
        for link in glob.glob(pattern):
            names.setdefault(number(link), []).append(os.path.basename(link))
    if glob.glob("/sys/block/dm-*"):
        layers = dict(re.findall("(?m)^(.*): (.*dependencies.*)", dmsetup("deps")))
        for entry in re.split("(?m)^Name: +", dmsetup("info"))[1:]:
            name = entry.split("\n")[0]
            own = re.findall("(?m)^UUID: +(.*)", entry)
            if not own:
                for major, minor in re.findall(r"\((\d+), (\d+)\)", layers.get(name, "")):
                    own += names.get(os.makedev(int(major), int(minor)), [])
            names.setdefault(number("/dev/mapper/" + name), []).extend(own)
    return dict([(device, parse_wwids(each)) for device, each in names.items() if device])


def disk_directory(path):
    # type: (str) -> str
    """That of the whole disk in sysfs. Empty for a mapping, which `top_devices` does not call by the kernel's name."""
    name = path[len("/dev/") :].replace("/", "!")
    if os.path.exists("%s/%s/dev" % (SYS_BLOCK, name)):
        return "%s/%s" % (SYS_BLOCK, name)
    disks = [each for each in os.listdir(SYS_BLOCK) if name.startswith(each)]
    found = [each for each in disks if os.path.exists("%s/%s/%s/dev" % (SYS_BLOCK, each, name))]
    return found and "%s/%s" % (SYS_BLOCK, found[0]) or ""


def role(path):
    # type: (str) -> str
    """A name says nothing: HDLM calls the device above the paths /dev/sddlmaa."""
    directory = disk_directory(path)
    if not directory:
        return NEITHER
    major = open(directory + "/dev").read().split(":")[0]
    driver = dict(re.findall(r"(\d+) (\S+)", open(DRIVERS).read().split("Block devices:")[-1])).get(major)
    if driver in MULTIPATH_DRIVERS:
        return KNOWN_UPPER
    if os.path.exists(directory + "/device"):
        return SCSI_ADDRESS.match(os.path.basename(os.path.realpath(directory + "/device"))) and PATH or NEITHER
    return driver in STACKING_DRIVERS and NEITHER or POSSIBLE_UPPER


def ask_for_wwid(path):
    # type: (str) -> list[str]
    """udev links only one path of a disk. Before RHEL 6, scsi_id takes the disk's directory in sysfs."""
    if role(path) == NEITHER:
        return []
    for program in SCSI_ID:
        for options in [["-d", path], ["-s", "/block/" + os.path.basename(disk_directory(path))]]:
            wwids = parse_wwids(run([program, "-g", "-u"] + options)[1].split())
            if wwids:
                return wwids
    return []


def read_wwids(paths):
    # type: (list[str]) -> dict[str, list[str]]
    """A copy of a disk has other WWIDs."""
    known = known_wwids()
    return dict([(path, known.get(number(path)) or ask_for_wwid(path)) for path in paths])


def multipath_device(paths, wwids):
    # type: (list[str], dict[str, list[str]]) -> str
    """The one of `paths` whose driver has the others as its paths, and leaves them visible; or else nothing."""
    upper = [path for path in paths if len(paths) > 1 and role(path) != PATH]
    if len(upper) != 1 or role(upper[0]) == NEITHER:
        return ""
    asked = [path for path in paths if wwids[path] or role(path) != KNOWN_UPPER]
    common = [wwid for wwid in wwids[asked[0]] if not [path for path in asked if wwid not in wwids[path]]]
    return common and upper[0] or ""


def list_identifiers(found):
    # type: (list[tuple[str, str]]) -> None
    wwids = read_wwids([path for _, path in found])
    for path in wwids:
        for wwid in wwids[path]:
            say("wwid", path, wwid)
    for name in dict(found):
        upper = multipath_device([path for each, path in found if each == name], wwids)
        if upper:
            say("multipath", upper)


def aligned_block():
    # type: () -> mmap.mmap
    """Before 2.5, Python maps only files."""
    try:
        return mmap.mmap(-1, BLOCK)
    except EnvironmentError:
        zeros = open("/dev/zero", "r+b")
        return mmap.mmap(zeros.fileno(), BLOCK, mmap.MAP_PRIVATE)


def read_directly(path, offset):
    # type: (str, int) -> str
    """Reads a block past the cache without emptying it, which would sync a mounted file system."""
    aligned = aligned_block()
    # Without a buffer, the C library of Python 2 reads straight into the aligned memory too.
    device = os.fdopen(os.open(path, os.O_RDONLY | os.O_DIRECT), "rb", 0)
    try:
        os.lseek(device.fileno(), offset - offset % BLOCK, 0)
        return aligned[: device.readinto(aligned) or 0].decode("latin-1")
    finally:
        device.close()


def log_cycle(path, offset):
    # type: (str, int) -> str
    """Each sector of XFS's log is stamped with the number of the pass that has written it."""
    block = read_directly(path, offset)
    return block.startswith(XFS_RECORD_MAGIC) and block[4:8] or block[:4]


def log_head(path):
    # type: (str) -> list[int]
    """The block of its own log that XFS has written last. Before version 5, an unmount may change nothing else."""
    superblock = read_directly(path, 0)
    if not superblock.startswith(XFS_MAGIC):
        return []
    size, start, group_size, length, shift = unpack(XFS_GEOMETRY, superblock)
    if not start:
        return []
    first = ((start >> shift) * group_size + start % (1 << shift)) * size
    low, high = -(-first // BLOCK), (first + length * size) // BLOCK
    newest = log_cycle(path, low * BLOCK)
    while high - low > 1:
        middle = (low + high) // 2
        if log_cycle(path, middle * BLOCK) == newest:
            low = middle
        else:
            high = middle
    return [low * BLOCK]


def list_contents(paths, volumes):
    # type: (list[str], list[str]) -> None
    """An unmount changes a superblock or a log, and each change of a volume group the header of its metadata."""
    for path in paths:
        try:
            offsets = path in volumes and [describe_volume(path)[1]] or [0, SUPERBLOCK] + log_head(path)
            blocks = ["%d %s" % (offset, read_directly(path, offset)) for offset in offsets]
        except (EnvironmentError, OverflowError):
            # `DiskComparison` reports the missing line.
            continue
        say("content", path, sha1("".join(blocks).encode("latin-1")).hexdigest())


def proof_file(mount):
    # type: (str) -> str
    if not os.path.ismount(mount):
        sys.exit("%s is not mounted" % mount)
    return os.path.join(mount, PROOF)


def remove_proof(mount):
    # type: (str) -> None
    if PROOF in os.listdir(mount):
        os.unlink(proof_file(mount))


def write_proof(token, mount):
    # type: (str, str) -> None
    """The service's users may own the directory, so an existing name is never opened."""
    path = proof_file(mount)
    remove_proof(mount)
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, stat.S_IRUSR)
    os.write(descriptor, (token * (PROOF_SIZE // len(token))).encode("ascii"))
    os.fsync(descriptor)
    os.close(descriptor)


def lower_places(table, sector):
    # type: (list[list[str]], int) -> list[tuple[str, int]]
    """The devices and sectors to which a table of the device mapper may lead. A wrong guess only finds no token."""
    for row in table:
        rest = sector - int(row[0])
        if not 0 <= rest < int(row[1]):
            continue
        places = re.findall(r"(\d+:\d+)(?: (\d+)(?= |$))?", " ".join(row[3:]))
        if row[2] == "striped":
            chunk, within = divmod(rest, int(row[4]))
            turn, stripe = divmod(chunk, int(row[3]))
            places, rest = [places[stripe]], turn * int(row[4]) + within
        return [(device, int(start or 0) + rest) for device, start in places]
    return []


def first_byte(descriptor):
    # type: (int) -> int
    """Where a file begins on its device. Old kernels have only FIBMAP, which needs CAP_SYS_RAWIO and has 31 bits."""
    zero = struct.pack("I", 0)
    try:
        block, size = [struct.unpack("I", fcntl.ioctl(descriptor, each, zero))[0] for each in (FIBMAP, FIGETBSZ)]
    except EnvironmentError:
        block = size = 0
    if block:
        return int(block * size)
    request = struct.pack(ONE_EXTENT, 0, PROOF_SIZE, 1, 0)
    return int(struct.unpack(ONE_EXTENT, fcntl.ioctl(descriptor, FIEMAP, request))[3])


def locate_proof(mount):
    # type: (str) -> list[int]
    """The file's offset on its own device, and on each one below that."""
    descriptor = os.open(proof_file(mount), os.O_RDONLY | os.O_NONBLOCK | os.O_NOFOLLOW)
    try:
        places = [(os.fstat(descriptor).st_dev, first_byte(descriptor) // SECTOR)]
    finally:
        os.close(descriptor)
    mapped = dict([(number(path), os.path.basename(path)) for path in glob.glob("/dev/mapper/*")])
    for device, sector in places:
        if device in mapped:
            rows = [line.split() for line in run(["dmsetup", "table", mapped[device]])[1].split("\n")]
            for lower, start in lower_places([row for row in rows if len(row) > 3 and row[0].isdigit()], sector):
                major, minor = lower.split(":")
                places.append((os.makedev(int(major), int(minor)), start))
    return [sector * SECTOR for _, sector in places]


def list_tokens(subjects, paths):
    # type: (list[str], list[str]) -> None
    offsets = [int(each) for each in values("offset", subjects)]
    for mount in values("mount", subjects):
        try:
            offsets += locate_proof(mount)
        except EnvironmentError:
            # Without a line for the writer itself, the driver concludes nothing about that disk.
            continue
    for token in values("token", subjects):
        for path in paths:
            for offset in offsets:
                try:
                    if read_directly(path, offset)[offset % BLOCK :].startswith(token):
                        say("token", path, "%d" % offset)
                except (EnvironmentError, OverflowError):
                    continue


def list_replicas():
    # type: () -> None
    for resource in run(["drbdadm", "sh-resources"])[1].split():
        for path in run(["drbdadm", "sh-dev", resource])[1].split():
            if path.startswith("/dev/"):
                say("replica", path, resource)


def values(name, subjects):
    # type: (str, list[str]) -> list[str]
    return [each[len(name) + 1 :] for each in subjects if each.startswith(name + ":")]


def list_all(subjects):
    # type: (list[str]) -> None
    readable, shared = scan()
    uuids = [each for each in subjects if not re.match("(gfs2|mappings|identity)$|(group|token|mount|offset):|/", each)]
    groups = values("group", subjects)
    volumes = groups and list_groups(groups, readable) or []
    found = uuids and readable and list_file_systems(uuids, readable) or []
    for path in subjects:
        if path.startswith("/"):
            say("device", state(path), path, path)
            if path in readable:
                found.append((path, path))
    if "gfs2" in subjects:
        for directory in glob.glob("/sys/fs/gfs2/*"):
            say("mount", os.path.basename(directory))
        for path in shared:
            use, table = describe_gfs2(path)[:2]
            say("table", use, path, table)
            found.append((table, path))
    if "identity" in subjects:
        list_identifiers(found + volumes)
        list_contents([path for _, path in found + volumes], [path for _, path in volumes])
        list_tokens(subjects, [path for _, path in found + volumes])
        if os.path.exists("/etc/drbd.conf"):
            list_replicas()
    if "mappings" in subjects:
        for name, mode in re.findall(r"(?m)^Name: +(.*)\nState: +(.*)", dmsetup("info")):
            if "READ-ONLY" not in mode:
                say("mapping", name)
    say("end")


def find(old, new, wanted):
    # type: (str, str, str) -> None
    found = []
    for path in scan()[1]:
        use, table, uuid = describe_gfs2(path)
        if table in [old, new] and wanted.replace("-", "").lower() in ["", uuid]:
            found.append((path, use, table))
    if len(found) > 1:
        paths = [each[0] for each in found]
        upper = multipath_device(paths, read_wwids(paths))
        found = [each for each in found if each[0] == upper] or found
    if len(found) > 1:
        sys.exit("%s have the same GFS2: set multipath up, or hide the copies" % ", ".join([each[0] for each in found]))
    for path, use, table in found:
        if use == "busy" and table == old:
            sys.exit("%s is in use: unmount it" % path)
        say(path, table)
    if not found:
        say("absent")


if __name__ == "__main__":
    if sys.argv[1] == "list":
        list_all(sys.argv[2:])
    elif sys.argv[1] == "write":
        for directory in sys.argv[3:]:
            write_proof(sys.argv[2], directory)
    elif sys.argv[1] == "remove":
        for directory in sys.argv[2:]:
            remove_proof(directory)
    else:
        find(*sys.argv[2:])
