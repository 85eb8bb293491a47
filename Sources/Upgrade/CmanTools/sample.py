"""Prints a sample of a running service's storage for its test start. It runs on Python 2.3 and every later version.

Arguments: PROGRAMS MOUNT..., where PROGRAMS are those that listen on the service's ports, separated by slashes.
The output is a compressed tar archive in base64, and the word `end`. Time and size do not depend on the amount of data.
"""

import binascii
import os
import re
import stat
import sys
import tarfile
import time

ARCHIVE_BYTES = 1 << 20
FILE_BYTES = 1 << 20
TOTAL_BYTES = 32 << 20
ENTRIES = 4000
ENTRIES_PER_DIRECTORY = 400
# A larger directory has so many entries that even their names would take long to read.
DIRECTORY_BYTES = 1 << 20
SECONDS_PER_PASS = 3
# Before Python 2.5, tarfile has only seven octal digits for an id, and spoils a larger one.
ID_LIMIT = 8**7
# data.py reads the lists in this directory.
NOTES = "/run/ringbridge-sample"
# A clean stop would have removed these.
TRANSIENT = re.compile(r"\.(pid|lock|lck)$")
# A copy of these files of a live database is inconsistent.
POSTGRESQL_DATA = re.compile(r"(base|global|pg_(?!log$)[a-z_]+|recovery\.conf|\w+\.signal|backup_label)$")
MYSQL_SETTINGS = re.compile(r"\.(cnf|pem|crt|key|opt)$|_upgrade_info$")
MYSQL_UNNEEDED = re.compile(r"^help_|\.ibd$")


class Buffer:
    """Python 2 and 3 have no file in memory in common."""

    def __init__(self, content):
        # type: (bytes) -> None
        self.content = content

    def write(self, data):
        # type: (bytes) -> None
        self.content += data

    def read(self, count=FILE_BYTES):
        # type: (int) -> bytes
        data = self.content[:count]
        self.content = self.content[count:]
        return data


def encoded(text):
    # type: (str) -> bytes
    return getattr(os, "fsencode", str)(text)  # type: ignore[return-value]


def is_postgresql(directory):
    # type: (str) -> bool
    return os.path.exists(directory + "/global/pg_control")


def is_mysql(directory):
    # type: (str) -> bool
    return os.path.exists(directory + "/mysql/user.frm") or os.path.exists(directory + "/mysql.ibd")


def has_system_tables(directory):
    # type: (str) -> bool
    return os.path.basename(directory) == "mysql" and is_mysql(os.path.dirname(directory))


def wanted_names(directory):
    # type: (str) -> list[str]
    names = [name for name in os.listdir(directory) if not TRANSIENT.search(name)]
    if is_postgresql(directory):
        return [name for name in names if not POSTGRESQL_DATA.match(name)]
    if has_system_tables(directory):
        return [name for name in names if not MYSQL_UNNEEDED.search(name)]
    if is_mysql(directory):
        return [name for name in names if MYSQL_SETTINGS.search(name) or os.path.isdir(directory + "/" + name)]
    if "db.opt" in names:
        return ["db.opt"]
    # Logs can have a directory of their own. An index without its binary logs keeps the server from starting.
    logs = [name[: -len("index")] for name in names if name.endswith("bin.index")] + ["ib_logfile", "ibdata"]
    return [name for name in names if not [log for log in logs if name.startswith(log)]]


def rank(path, status):
    # type: (str, os.stat_result) -> int
    """What a start is most likely to need comes first."""
    if stat.S_ISDIR(status.st_mode):
        return 0
    directory, name = os.path.split(path)
    is_setting = re.search(r"^index\.|^PG_VERSION$|\.(conf|cnf|cfg|ini|pem|crt|key|sh)$", name)
    if is_setting or has_system_tables(directory):
        return 1
    return 2


def survey(mounts, omitted):
    # type: (list[str], list[str]) -> list[tuple[int, int, str, os.stat_result]]
    """Breadth first, and without entering other file systems."""
    deadline = time.time() + SECONDS_PER_PASS
    pending = [(mount, os.stat(mount)) for mount in mounts if os.path.exists(mount)]
    entries = [(0, 0, mount, status) for mount, status in pending]
    for directory, own in pending:
        if len(entries) > ENTRIES or time.time() > deadline or own.st_size > DIRECTORY_BYTES:
            omitted.append(directory)
            continue
        try:
            names = [(len(name), name) for name in wanted_names(directory)]
        except OSError:
            omitted.append(directory)
            continue
        names.sort()
        if len(names) > ENTRIES_PER_DIRECTORY:
            omitted.append(directory)
        for _, name in names[:ENTRIES_PER_DIRECTORY]:
            path = directory + "/" + name
            try:
                status = os.lstat(path)
            except OSError:
                continue
            if path in mounts:
                continue
            is_directory = stat.S_ISDIR(status.st_mode)
            entries.append((rank(path, status), status.st_size * (not is_directory), path, status))
            if is_directory and status.st_dev == own.st_dev:
                pending.append((path, status))
    entries.sort()
    return entries


def read(path):
    # type: (str) -> bytes
    descriptor = os.open(path, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK)
    try:
        return os.read(descriptor, FILE_BYTES)
    finally:
        os.close(descriptor)


def has_large_id(status):
    # type: (os.stat_result) -> bool
    return not (0 <= status.st_uid < ID_LIMIT and 0 <= status.st_gid < ID_LIMIT)


def add(archive, path, status, content):
    # type: (tarfile.TarFile, str, os.stat_result, bytes) -> None
    member = tarfile.TarInfo(path.lstrip("/"))
    member.mode = stat.S_IMODE(status.st_mode)
    if not has_large_id(status):
        member.uid = status.st_uid
        member.gid = status.st_gid
    member.mtime = max(0, int(status.st_mtime))
    member.size = len(content)
    if stat.S_ISDIR(status.st_mode):
        member.type = tarfile.DIRTYPE
    elif stat.S_ISLNK(status.st_mode):
        member.type = tarfile.SYMTYPE
        member.linkname = os.readlink(path)
    archive.addfile(member, Buffer(content))


def identity(pid):
    # type: (str) -> tuple[str, str]
    """The name of a process, and its parent."""
    text = read("/proc/%s/stat" % pid).decode("latin-1")
    end = text.rindex(")")
    return text[text.index("(") + 1 : end], text[end:].split()[2]


def working_directories(programs, mounts):
    # type: (list[str], list[str]) -> list[str]
    """Where the servers keep their data. A server's children may only be visiting a directory for a client."""
    found = {}
    for pid in [name for name in os.listdir("/proc") if name.isdigit()]:
        try:
            name, parent = identity(pid)
            if name not in programs or identity(parent)[0] == name:
                continue
            directory = os.readlink("/proc/%s/cwd" % pid)
        except (OSError, ValueError):
            continue
        if [mount for mount in mounts if (directory + "/").startswith(mount + "/")]:
            found[directory] = True
    return list(found.keys())


def main(programs, mounts):
    # type: (list[str], list[str]) -> None
    nothing = encoded("")
    omitted = []  # type: list[str]
    entries = survey(mounts, omitted)
    output = Buffer(nothing)
    archive = tarfile.open("sample", "w|gz", output)  # type: ignore[call-overload]
    # Otherwise Python 2.3 refuses long names.
    archive.posix = False
    deadline = time.time() + SECONDS_PER_PASS
    for priority, size, path, status in entries:
        is_full = len(output.content) > ARCHIVE_BYTES or archive.offset > TOTAL_BYTES
        try:
            if stat.S_ISDIR(status.st_mode) or stat.S_ISLNK(status.st_mode):
                add(archive, path, status, nothing)
            elif size > FILE_BYTES or is_full or (priority > 1 and time.time() > deadline):
                omitted.append(path)
            elif stat.S_ISREG(status.st_mode):
                add(archive, path, status, read(path))
        except OSError:
            omitted.append(path)
    directories = [path for priority, _, path, _ in entries if priority == 0]
    large = [(status, path) for _, _, path, status in entries if has_large_id(status)]
    notes = {
        "owners": ["%d %d %s" % (status.st_uid % 2**32, status.st_gid % 2**32, path) for status, path in large],
        "omitted": omitted,
        "used": working_directories(programs, mounts),
        "postgresql": [path for path in directories if is_postgresql(path)],
        "mysql8": [path for path in directories if os.path.exists(path + "/mysql.ibd")],
    }
    for name, paths in notes.items():
        add(archive, NOTES + "/" + name, os.stat("/etc/passwd"), encoded("\0".join(paths)))
    archive.close()
    print(binascii.b2a_base64(output.content).decode("ascii") + "end")


main(sys.argv[1].split("/"), sys.argv[2:])
