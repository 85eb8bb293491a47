"""Packs every local file of a node that no package could restore, for `NodeArchiver`. It runs on Python 2.3 too.

The output consists of frames: one byte for the kind, three for the length, and the content. An empty frame says that
the work goes on. The last frame has the summary, in JSON.
"""

import errno
import fcntl
import os
import re
import select
import signal
import stat
import struct
import sys
import time
import zlib

from local_disks import STAGE, LocalDisks, cause, device_of, run, unescaped
from node_text import answer, as_json, decode, digest, encode, names_in, read, say, sections
from old_packages import ALGORITHMS, DPKG, LIST_LIMIT, Packages
from path_kinds import DISPOSABLE, RUNTIME

DATA, SUMMARY = 0, 1
BLOCK = 1 << 16
# The checksum of a larger file could take longer than the workstation waits for a sign of life.
LARGEST_COMPARED = 1 << 30
MOST_GAPS = 50
# File systems round their times down, and vfat to two seconds.
TIME_GRAIN = 2
# The node's clock may have been set back since its snapshot.
CLOCK_MARGIN = 600
TAR = "tar -C / --no-recursion --numeric-owner --sparse --null -b 128".split()
ATTRIBUTES = ["--acls", "--selinux", "--xattrs"]
COMPLAINT = re.compile(r"tar: \.(/(?:[^:\\]|\\.)*)?: (.*)")
HARMLESS = re.compile(
    "tar: (Error exit delayed|Exiting with failure status)|.*: socket ignored$"
    "|.*Cannot .*(acl|xattr|filecon).*: (Operation not supported|No data available|No such file or directory)$"
)
GONE = re.compile(".*(No such file or directory|File removed before we read it)$")
CHANGED = re.compile("file changed as we read it|File shrank")
NOTHING = encode("")  # type: bytes


def write(descriptor, data):
    # type: (int, bytes) -> None
    while data:
        data = data[os.write(descriptor, data) :]


def send(kind, data):
    # type: (int, bytes) -> None
    write(1, struct.pack(">I", kind << 24 | len(data)) + data)


def is_gone(path):
    # type: (str) -> bool
    try:
        os.lstat(path)
    except EnvironmentError:
        return getattr(sys.exc_info()[1], "errno", 0) in (errno.ENOENT, errno.ENOTDIR)
    return False


class Originals:
    """The checksums of the packages' files. Without a usable database, no file is an original."""

    def __init__(self):
        # type: () -> None
        self.digests = {}  # type: dict[str, str]
        try:
            listed = Packages().digests
        except SystemExit:
            return
        for name in names_in(DPKG + "/info"):
            if name.endswith(".md5sums"):
                for known, path in re.findall(r"(?m)^(\w{32})  (.*)", read("%s/info/%s" % (DPKG, name), LIST_LIMIT)):
                    listed["/" + path] = known
        self.digests = listed

    def has(self, path, status):
        # type: (str, os.stat_result) -> bool
        # A package may name /bin/sh, which is /usr/bin/sh.
        known = self.digests.get(path) or self.digests.get(re.sub("^/usr(?=/(s?bin|lib))", "", path), "")
        if len(known) not in ALGORITHMS or status.st_size > LARGEST_COMPARED:
            return False
        try:
            return digest(path, ALGORITHMS[len(known)]) == known
        except (EnvironmentError, ImportError, ValueError):
            return False


class Selection:
    """Walks the local file systems. It holds only the names in the directories that it is in."""

    def __init__(self, disks, tops, since):
        # type: (LocalDisks, list[str], float) -> None
        """It leaves out what has not changed `since` that time."""
        self.since = since
        self.originals = Originals()
        swap = [unescaped(line.split()[0]) for line in read("/proc/swaps").splitlines()[1:]]
        self.skipped = dict.fromkeys(list(disks.mounts) + swap + [STAGE])
        self.tops = tops[::-1]
        self.pending = []  # type: list[tuple[str, list[str]]]
        # Whether the walk has been in each of the tops. A bind mount is a second way to the same files.
        self.visited = {}  # type: dict[tuple[int, int], bool]
        for top in tops:
            if os.path.isdir(top):
                self.visited[(os.stat(top).st_dev, os.stat(top).st_ino)] = False
        self.gaps = {}  # type: dict[str, str]
        self.further_gaps = 0

    def add_gap(self, path, reason):
        # type: (str, str) -> None
        if len(self.gaps) < MOST_GAPS:
            self.gaps[path] = "cannot be read (%s): repair or delete it" % reason
        else:
            self.further_gaps += 1

    def has_ended(self):
        # type: () -> bool
        return not self.pending and not self.tops

    def step(self):
        # type: () -> str
        """Looks at one entry, and returns its path if it belongs in the archive."""
        if not self.pending:
            return self.judge(self.tops.pop())
        directory, names = self.pending[-1]
        if not names:
            self.pending.pop()
            return ""
        path = directory + "/" + names.pop()
        return path not in self.skipped and self.judge(path) or ""

    def judge(self, path):
        # type: (str) -> str
        try:
            status = os.lstat(path)
            if stat.S_ISDIR(status.st_mode):
                identity = (status.st_dev, status.st_ino)
                if self.visited.get(identity):
                    return ""
                if identity in self.visited:
                    self.visited[identity] = True
                names = os.listdir(path)
                names.sort()
                self.pending.append((path.rstrip("/"), names[::-1]))
        except EnvironmentError:
            reason = cause()
            if not is_gone(path):
                self.add_gap(path, reason)
            return ""
        if stat.S_ISSOCK(status.st_mode) or max(status.st_ctime, status.st_mtime) < self.since:
            return ""
        return not (stat.S_ISREG(status.st_mode) and self.originals.has(path, status)) and path or ""


def accepts(options, name):
    # type: (list[str], str) -> bool
    """Whether tar packs `name` without a word."""
    script = 'name=$1; shift; printf \'%s\\000\' "$name" | "$@" -T - -cf - > /dev/null'
    return run(["sh", "-c", script, "sh", name] + TAR + options) == (True, "")


class Packer:
    """One run of the node's tar, so that hard links stay such."""

    def __init__(self, selection):
        # type: (Selection) -> None
        if not accepts([], "."):
            sys.exit("it has no GNU tar: install that")
        self.selection = selection
        # Some versions read escapes even in a list with null bytes.
        self.reads_escapes = accepts([], r"./\056")
        self.entries = 0
        self.bytes = 0
        self.complaints = 0
        self.changed = {}  # type: dict[str, str]
        command = TAR + [option for option in ATTRIBUTES if accepts([option], ".")] + ["-T", "-", "-cf", "-"]
        names, self.names = os.pipe()
        self.output, output = os.pipe()
        self.errors, errors = os.pipe()
        self.pid = os.fork()
        if not self.pid:
            try:
                for number, end in enumerate((names, output, errors)):
                    os.dup2(end, number)
                for end in (names, output, errors, self.names, self.output, self.errors):
                    os.close(end)
                os.execvp(command[0], command)
            finally:
                os._exit(127)
        for end in (names, output, errors):
            os.close(end)
        fcntl.fcntl(self.names, fcntl.F_SETFL, os.O_NONBLOCK)

    def next_names(self):
        # type: () -> bytes
        names = []  # type: list[str]
        start = time.time()
        while len(names) < 256 and not self.selection.has_ended() and abs(time.time() - start) < 0.2:
            path = self.selection.step()
            if path:
                names.append(".%s\0" % (self.reads_escapes and path.replace("\\", "\\\\") or path))
        self.entries += len(names)
        return NOTHING.join([encode(name) for name in names])

    def note(self, line):
        # type: (str) -> None
        """Any message that is not known to be harmless names a gap."""
        if HARMLESS.match(line):
            return
        match = COMPLAINT.match(line)
        path, reason = match and (unescaped(match.group(1) or "/"), match.group(2)) or ("/", line)
        if CHANGED.match(reason):
            if not (DISPOSABLE.match(path) or RUNTIME.match(path) or os.path.isdir(path)):
                if len(self.changed) < MOST_GAPS:
                    self.changed[path] = "changed while it was read: stop the program that writes it"
                else:
                    self.selection.further_gaps += 1
            return
        self.complaints += 1
        if not (GONE.match(reason) and is_gone(path)):
            self.selection.add_gap(path, reason)

    def pack(self):
        # type: () -> None
        """It gives a sign of life only if the walk or tar has done something, so that a hanging disk is noticed."""
        queue = message = NOTHING
        readers = [self.output, self.errors]
        has_walked = has_spoken = False
        effort, looked_at = [""], time.time()
        while readers:
            if not queue and self.names >= 0:
                queue, has_walked = self.next_names(), True
                if not queue and self.selection.has_ended():
                    os.close(self.names)
                    self.names = -1
            wait = (queue or self.names < 0) and 1 or 0
            readable, writable, _ = select.select(readers, queue and [self.names] or [], [], wait)
            for end in readable:
                block = os.read(end, BLOCK)
                if not block:
                    readers.remove(end)
                elif end == self.output:
                    self.bytes += len(block)
                    send(DATA, block)
                else:
                    has_spoken = True
                    lines = (message + block).split(encode("\n"))
                    message = lines.pop()
                    for line in lines:
                        self.note(decode(line))
            if writable:
                try:
                    queue = queue[os.write(self.names, queue[:4096]) :]
                except EnvironmentError:
                    sys.exit("tar has ended early")
            if abs(time.time() - looked_at) >= 1:
                # Its processor time, because tar is silent while it looks for the holes of a file.
                former, effort = effort, read("/proc/%d/stat" % self.pid).split()[13:15]
                if has_walked or effort != former:
                    send(DATA, NOTHING)
                has_walked, looked_at = False, time.time()
        status = os.waitpid(self.pid, 0)[1]
        self.pid = 0
        if self.names >= 0 or os.WIFSIGNALED(status) or status and not has_spoken:
            sys.exit("tar has failed with the wait status %d" % status)

    def stop(self):
        # type: () -> None
        if self.pid:
            os.kill(self.pid, signal.SIGKILL)


def archive(disks, base, age):
    # type: (LocalDisks, str, str) -> dict[str, object]
    """`base` is the mark of an earlier archive. On the same boot and disks, only what has changed since is packed.
    With an `age`, only what has changed within so many seconds is packed."""
    start = int(time.time()) - TIME_GRAIN
    oldest = -(2**63)
    if age:
        oldest = start - int(age) - CLOCK_MARGIN
    tops = disks.points + disks.mount_unmounted() + (not age and disks.uncover() or [])
    sources = [disks.mounts[point].source for point in disks.points[1:]] + [each.source for each in disks.unmounted]
    boot = read("/proc/sys/kernel/random/boot_id").strip()
    state = "%s-%d" % (boot, zlib.crc32(encode("\0".join(tops + sources))) % 2**32)
    since = boot and base.startswith(state + "@") and int(base.split("@")[1]) or 0
    if since > start:
        since = 0
    selection = Selection(disks, tops, since or oldest)
    packer = Packer(selection)
    try:
        packer.pack()
    finally:
        packer.stop()
    if selection.further_gaps:
        selection.gaps["further files"] = "(%d) are incomplete too: deal with the others first" % selection.further_gaps
    packer.changed.update(disks.gaps)
    return {
        "mark": "%s@%d" % (state, start),
        "isSupplement": bool(since),
        "bytes": packer.bytes,
        "entries": packer.entries - packer.complaints,
        "unreadable": selection.gaps,
        "unsettled": packer.changed,
    }


def estimate(disks):
    # type: (LocalDisks) -> int
    """The used space without the packages, and all of each unmounted disk. It reads no directory."""
    used = {}
    for point in disks.points:
        room = os.statvfs(point)
        used[os.stat(point).st_dev] = (room.f_blocks - room.f_bfree) * room.f_frsize
    packaged = [
        1024 * int(size) for size in re.findall(r"(?m)^Installed-Size: (\d+)", read(DPKG + "/status", LIST_LIMIT))
    ]
    if not packaged and names_in("/var/lib/rpm"):
        packaged = [int(size) for size in re.findall(r"(?m)^\d+$", run(["rpm", "-qa", "--qf", r"%{SIZE}\n"])[1])]
    sectors = [run(["blockdev", "--getsize", device_of(each.source)[0]])[1] for each in disks.unmounted]
    return max(0, sum(used.values()) - sum(packaged)) + sum([512 * int(count) for count in sectors if count.isdigit()])


def main(arguments):
    # type: (list[str]) -> None
    request = sections(arguments)[0]
    os.environ["LC_ALL"] = "C"
    os.environ["TAR_OPTIONS"] = ""
    os.environ["PATH"] = os.environ.get("PATH", "/usr/bin:/bin") + ":/usr/sbin:/sbin"
    if "estimate" in request:
        answer({"bytes": estimate(LocalDisks(request))})
        return
    for number in (signal.SIGHUP, signal.SIGTERM):
        signal.signal(number, lambda *_: sys.exit("it was interrupted"))
    # The run of a killed driver may still be removing its mounts.
    lock = os.open("/", os.O_RDONLY)
    fcntl.fcntl(lock, fcntl.F_SETFD, fcntl.FD_CLOEXEC)
    fcntl.flock(lock, fcntl.LOCK_EX)
    say("\nringbridge-stream")
    disks = LocalDisks(request)
    disks.release()
    if request.get("volumes") == ["system"]:
        disks.keep_only_system()
    try:
        summary = archive(disks, request.get("base", [""])[0], request.get("age", [""])[0])
    finally:
        disks.release()
    send(SUMMARY, encode(as_json(summary)))
