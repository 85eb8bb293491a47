"""Walks the local files of an old node. As a program, it packs the trees in its arguments to standard output."""

import errno
import grp
import os
import pwd
import re
import signal
import stat
import sys
import time
import zlib

from node_text import digest, encode, names_in, read, say, sections
from path_kinds import COMMON, HOLDING

STATE = "/var/lib/cluster-preparation"
FOREIGN_TYPES = re.compile("nfs|cifs|smb|gfs|ocfs|fuse\\.|autofs")
# GNU tar's status if a file has changed while it was read.
TAR_SAW_CHANGE = 1
# A service may remove or replace a file meanwhile, but any other file that tar cannot read is a failure.
TAR = """exec 3>&1
errors=$(LC_ALL=C tar -C / --ignore-failed-read --no-recursion --null -T - -cf - 2>&1 >&3)
status=$?
printf '%s\\n' "$errors" | grep -E ': (Cannot |Read error)' |
    grep -vE ': (No such file or directory|Not a directory|Too many levels of symbolic links)$' |
    grep -v 'Cannot readlink: Invalid argument$' >&2 && exit 2
[ $status -le 1 ] || printf '%s\\n' "$errors" >&2
exit $status"""
UNLIMITED = 1 << 30
# The version of a larger tree comes from its files' times, so that a survey does not read it.
LARGEST_READ = 256 << 20
# In seconds, how soon after its start a daemon writes its pid file, and how imprecise those two times are.
PID_FILE_DELAY = 60
TIME_ERROR = 2
OWNERS = {}  # type: dict[tuple[int, int], list[str]]


def foreign_mounts():
    # type: () -> list[str]
    """Their files outlast the node, and an access may hang."""
    rows = [line.split() for line in read("/proc/mounts").splitlines()]
    return [row[1].replace("\\040", " ") for row in rows if row[1] != "/" and FOREIGN_TYPES.match(row[2])]


def loose_mounts():
    # type: () -> list[str]
    """The disks that no boot mounts. A service's script may do that with a shared one, whose data must have no copy."""
    rows = [line.split() for line in read("/etc/fstab").splitlines() if not re.search(r"^\s*#|\bnoauto\b", line)]
    listed = [os.path.normpath(row[1]) for row in rows if row[1:]]
    paths = re.findall(r"(?m)^/dev/\S+ (\S+)", read("/proc/mounts"))
    paths = [path.replace("\\040", " ") for path in paths if path not in listed and not COMMON.match(path)]
    return [path for path in paths if os.path.isdir(path)]


def walk(top, skipped, limit):
    # type: (str, list[str], int) -> list[tuple[str, os.stat_result]]
    """Level by level, without following a link. It stops once it has more than `limit` entries."""
    found = []
    paths = [top]
    for path in paths:
        try:
            status = os.lstat(path)
        except EnvironmentError:
            continue
        found.append((path, status))
        if stat.S_ISDIR(status.st_mode) and len(paths) <= limit:
            below = [path + "/" + name for name in names_in(path) if name != HOLDING]
            paths += [each for each in below if each not in skipped][: limit + 1 - len(paths)]
    return found


def is_gone(error):
    # type: (object) -> bool
    """Whether a running service may have removed or replaced the file."""
    return getattr(error, "errno", None) in (errno.ENOENT, errno.ENOTDIR, errno.EISDIR, errno.ELOOP, errno.EINVAL)


def is_pid_file(path, status, remembers=False):
    # type: (str, os.stat_result, bool) -> bool
    """On another node, it would name a stranger. One that a stop leaves is known from the copy ahead."""
    if not path.endswith(".pid"):
        return False
    mark = "%s/services/pid-%d" % (STATE, zlib.crc32(encode(path)) % 2**32)
    if not names_new_process(path, status):
        return os.path.exists(mark) and read(mark) == path + "\n" + read(path)
    if remembers:
        file = open(mark, "wb")
        file.write(encode(path + "\n" + read(path)))
        file.close()
    return True


def names_new_process(path, status):
    # type: (str, os.stat_result) -> bool
    """Data may be called like a pid file, but does not name a process that had just started when it was written."""
    number = re.match(r"\s*(\d+)\s*(\n|$)", read(path, 64))
    fields = number and number.group(1) != "1" and read("/proc/%s/stat" % number.group(1)).split(") ")[-1].split()
    if not fields:
        return False
    age = float(read("/proc/uptime").split()[0]) - float(fields[19]) / os.sysconf("SC_CLK_TCK")
    return -TIME_ERROR <= status.st_mtime - (time.time() - age) <= PID_FILE_DELAY


def worth_saving(entries):
    # type: (list[tuple[str, os.stat_result]]) -> list[tuple[str, os.stat_result]]
    return [
        (path, status)
        for path, status in entries
        if stat.S_IFMT(status.st_mode) in (stat.S_IFDIR, stat.S_IFLNK)
        or (stat.S_ISREG(status.st_mode) and not is_pid_file(path, status))
    ]


def size(entries):
    # type: (list[tuple[str, os.stat_result]]) -> int
    return sum([status.st_size for _, status in entries if stat.S_ISREG(status.st_mode)])


def owner(status):
    # type: (os.stat_result) -> list[str]
    """The names of the user and the group, or else their ids."""
    ids = (status.st_uid, status.st_gid)
    if ids not in OWNERS:
        OWNERS[ids] = []
        for find, id in ((pwd.getpwuid, ids[0]), (grp.getgrgid, ids[1])):
            try:
                OWNERS[ids].append(find(id)[0])
            except (KeyError, OverflowError):
                OWNERS[ids].append(str(id))
    return OWNERS[ids]


def version(entries):
    # type: (list[tuple[str, os.stat_result]]) -> str
    """Equal on two nodes if the files have the same names, modes, owners and contents."""
    lines = []
    is_large = size(entries) > LARGEST_READ
    for path, status in entries:
        lines.append("%s %o %s" % (path, status.st_mode, ":".join(owner(status))))
        try:
            if stat.S_ISREG(status.st_mode) and is_large:
                # A file that has just changed may change again without a new time.
                moment = time.time() - status.st_ctime < 2 and time.time()
                lines.append("%d %r %r" % (status.st_size, status.st_ctime, moment))
            elif stat.S_ISREG(status.st_mode):
                lines.append(digest(path))
            elif stat.S_ISLNK(status.st_mode):
                lines.append(os.readlink(path))
        except EnvironmentError:
            if not is_gone(sys.exc_info()[1]):
                raise
    return "%d-%d" % (size(entries), zlib.crc32(encode("\n".join(lines))) % 2**32)


def main(arguments):
    # type: (list[str]) -> None
    request = sections(arguments)[0]
    signal.alarm(int(request["seconds"][0]))
    skipped = [os.path.realpath(path) for path in request.get("skip", [])] + foreign_mounts() + loose_mounts()
    say("\nringbridge-stream")
    # If tar ends early, its own message stays the last one.
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    pipe = os.popen(TAR, "w")
    packed = {}
    limit = "whole" in request and UNLIMITED or int(request["entries"][0])
    for tree in request["tree"]:
        for path, _ in worth_saving(walk(tree, skipped, limit)):
            if path not in packed:
                packed[path] = True
                # An old tar takes a backslash for an escape. Each tar ignores the spelling that it does not find.
                for name in dict.fromkeys([path, path.replace("\\", "\\\\")]):
                    getattr(pipe, "buffer", pipe).write(encode(".%s\0" % name))
    status = pipe.close()
    if status and status != TAR_SAW_CHANGE << 8:
        sys.exit("tar has failed")
