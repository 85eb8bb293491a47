"""What a node knows about the local files of one service. It spares a copy from reading the unchanged ones."""

import binascii
import copy
import errno
import fcntl
import os
import re
import stat
import sys
import time

from file_acls import CAPABILITY, as_attributes, read_acls, read_attributes
from file_rules import ABSENT, DIRECTORY, FILE, LINK, MOUNT, PROGRAM, REGULAR, Entry, is_below, is_code_in_usr
from node_text import decode, digest, encode, hashing, names_in, read
from old_files import STATE, foreign_mounts, is_gone, is_pid_file, loose_mounts, owner
from path_kinds import CODE, COMMON, HOLDING, PASSWORDS, SYSTEM, has_program, is_within

MYPY = False
if MYPY:
    from typing import BinaryIO  # noqa: F401

    from file_rules import Rules  # noqa: F401

BLOCK = 1 << 18
DIGEST_LENGTH = 40
# Within so many seconds, a second write may leave a file's times as they are.
RESOLUTION = 2
SHARED_MAPPING = re.compile(r"(?m)^\S+ .w.s[^/\n]*(/.*)")
# An older kernel may leave the times alone when a program writes through a mapping.
FIRST_KERNEL_WITH_MAPPED_TIMES = [2, 6, 32]
# The states of an index. Only while the service cannot run on the node is a change the administrator's.
IDLE, SERVING = "idle", "serving"


def checksum(data):
    # type: (bytes) -> str
    state = hashing("sha1")
    state.update(data)
    return str(state.hexdigest())


def as_line(entry):
    # type: (Entry) -> bytes
    texts = [entry.path, entry.kind, entry.user, entry.group, entry.content, entry.stamp, entry.acl]
    numbers = [entry.mode, entry.uid, entry.gid, entry.modified, entry.size, entry.is_adapted, entry.has_changed]
    texts += ["%d" % number for number in numbers]
    if entry.attributes or entry.has_capabilities or entry.first_name:
        texts += [entry.attributes, "%d" % entry.has_capabilities, entry.first_name]
    words = [text.replace("%", "%25").replace(" ", "%20").replace("\n", "%0a") for text in texts]
    return bytes_of(" ".join(words) + "\n")


def bytes_of(text):
    # type: (str) -> bytes
    data = encode(text)  # type: bytes
    return data


def entries_in(lines):
    # type: (BinaryIO) -> dict[str, Entry]
    """Reads up to an empty line."""
    found = {}
    entry = next_entry(lines)
    while entry:
        found[entry.path] = entry
        entry = next_entry(lines)
    return found


def next_entry(lines):
    # type: (BinaryIO) -> Entry | None
    line = decode(lines.readline())
    if line == "\n":
        return None
    words = line[:-1].split(" ")
    if len(words) not in (14, 17) or not line.endswith("\n"):
        raise ValueError("the list of files is incomplete")
    texts = [word.replace("%0a", "\n").replace("%20", " ").replace("%25", "%") for word in words]
    entry = Entry(texts[0], texts[1])
    entry.user, entry.group, entry.content, entry.stamp, entry.acl = texts[2:7]
    entry.mode, entry.uid, entry.gid, entry.modified, entry.size = [int(word) for word in words[7:12]]
    entry.is_adapted, entry.has_changed = [bool(int(word)) for word in words[12:14]]
    if texts[14:]:
        entry.attributes, entry.has_capabilities, entry.first_name = texts[14], bool(int(texts[15])), texts[16]
    return entry


def files_in_use():
    # type: () -> tuple[list[str], dict[str, None]]
    """Those that a process may write through a descriptor, and through a mapping."""
    opened = []
    mapped = {}  # type: dict[str, None]
    for process in ["/proc/" + name for name in names_in("/proc") if name.isdigit()]:
        mapped.update(dict.fromkeys(SHARED_MAPPING.findall(read(process + "/maps"))))
        for link in [process + "/fd/" + name for name in names_in(process + "/fd")]:
            try:
                if os.lstat(link).st_mode & stat.S_IWUSR:
                    opened.append(os.readlink(link))
            except EnvironmentError:
                pass
    return opened, mapped


def make_private(directory):
    # type: (str) -> None
    if not os.path.isdir(directory):
        os.makedirs(directory, stat.S_IRWXU)


def flush(path):
    # type: (str) -> None
    descriptor = os.open(path, os.O_RDONLY)
    os.fsync(descriptor)
    os.close(descriptor)


def note_hard_links(files):
    # type: (list[list[Entry]]) -> None
    """Each list has all the names of one file."""
    for names in files:
        first_name = len(names) > 1 and min([entry.path for entry in names]) or ""
        for entry in names:
            entry.first_name = first_name


class Index:
    def __init__(self, request, rules):
        # type: (dict[str, list[str]], Rules) -> None
        self.rules = rules
        self.is_new = request["system"] == ["new"]
        self.name = str(decode(binascii.hexlify(encode(request["name"][0]))))[:200]
        make_private(STATE + "/services")
        self.path = "%s/services/%s" % (STATE, self.name)
        # The copy of a driver that was killed may still be running.
        self.lock = open(self.path + ".lock", "w")
        fcntl.flock(self.lock.fileno(), fcntl.LOCK_EX)
        self.state = self.is_new and IDLE or SERVING
        self.entries = {}  # type: dict[str, Entry]
        # The copies that wait to be put in place.
        self.drafts = {}  # type: dict[str, Entry]
        self.is_first = not os.path.exists(self.path)
        if not self.is_first:
            file = open(self.path, "rb")
            self.state = decode(file.readline()).strip()
            self.entries = entries_in(file)
            self.drafts = entries_in(file)
        self.shared = [os.path.realpath(path) for path in request.get("skip", [])] + foreign_mounts()
        self.mounts = dict.fromkeys(self.shared + loose_mounts())
        for parent in dict.fromkeys([os.path.dirname(stem) for stem in rules.stems if not self.is_shared(stem)]):
            for path in [parent + "/" + name for name in names_in(parent)]:
                if not is_below(path, self.mounts) and not os.path.isdir(path):
                    rules.admit(path)
        opened, self.mapped = files_in_use()
        self.busy = dict.fromkeys([path for path in opened + list(self.mapped) if is_below(path, rules.trees)])
        self.is_last = "last" in request
        self.may_wait = not self.is_last
        # What prepare.sh has restored.
        self.restored = {}  # type: dict[str, str]
        self.restored_trees = {}  # type: dict[str, None]
        if self.is_new and os.path.exists(STATE + "/ledger.json"):
            ledger = __import__("json").load(open(STATE + "/ledger.json"))
            self.restored, self.restored_trees = ledger["files"], ledger["trees"]

    def __getitem__(self, path):
        # type: (str) -> Entry
        return self.entries.get(path) or Entry(path)

    def write(self, file):
        # type: (BinaryIO) -> None
        for entries in (self.entries, self.drafts):
            for entry in entries.values():
                file.write(as_line(entry))
            file.write(encode("\n"))

    def save(self):
        # type: () -> None
        file = open(self.path + ".new", "wb")
        file.write(encode(self.state + "\n"))
        self.write(file)
        file.close()
        flush(file.name)
        os.rename(file.name, self.path)
        flush(os.path.dirname(self.path))

    def scan(self, is_giver=False, since=None):
        # type: (bool, int | None) -> None
        """A change before the time `since` is in the record of this old system, and has arrived with that."""
        found = {}  # type: dict[str, Entry]
        files = {}  # type: dict[tuple[int, int], list[Entry]]
        pending = [tree for tree in self.rules.trees if not COMMON.match(tree)]
        while pending:
            path = pending.pop()
            if path in found or SYSTEM.match(path) or os.path.basename(path) == HOLDING:
                continue
            is_top = path in self.rules.trees
            if path in self.mounts and not is_top or is_top and self.is_shared(path):
                found[path] = Entry(path, MOUNT)
                continue
            try:
                status = os.lstat(path)
                entry = self.examine(path, status)
                if entry.kind == DIRECTORY:
                    pending += [path + "/" + name for name in os.listdir(path)]
            except EnvironmentError:
                if not is_gone(sys.exc_info()[1]):
                    raise
                continue
            if entry.kind != ABSENT:
                found[path] = entry
                # A running service may give a removed file's inode to another one during the scan.
                if entry.kind in REGULAR and status.st_nlink > 1:
                    files.setdefault((status.st_dev, status.st_ino), []).append(entry)
                self.judge(entry, is_giver)
                if since is not None:
                    entry.has_changed = status.st_ctime >= since - RESOLUTION and entry.kind != DIRECTORY
        for path in list(self.entries) + (self.is_first and list(self.restored) or []):
            former = self.entries.get(path) or Entry(path, FILE)
            if path in found or not is_below(path, self.rules.trees):
                continue
            # The removal of a setting is a change that has to be remembered.
            if former.kind == ABSENT or self.rules.is_setting(former):
                found[path] = Entry(path)
                self.judge(found[path], is_giver)
                found[path].has_changed = found[path].has_changed and (since is None or self.is_last)
        guarded = [entry.path for entry in found.values() if entry.kind in REGULAR + (DIRECTORY,)]
        acls = read_acls(guarded, self.path + ".acl", self.is_last)
        attributes = read_attributes(guarded, self.path + ".acl", is_giver)
        for path in guarded:
            found[path].acl = acls.get(path, "")
            values = attributes.get(path, {})
            found[path].has_capabilities = values.pop(CAPABILITY, None) is not None
            found[path].attributes = as_attributes(values)
        note_hard_links(list(files.values()))
        self.entries = found
        self.is_first = False

    def is_shared(self, path):
        # type: (str) -> bool
        """A share that hangs is not touched."""
        if is_within(path, self.shared):
            return True
        return is_within(os.path.join(os.path.realpath(os.path.dirname(path)), os.path.basename(path)), self.shared)

    def examine(self, path, status):
        # type: (str, os.stat_result) -> Entry
        entry = Entry(path)
        if stat.S_ISDIR(status.st_mode):
            entry.kind = DIRECTORY
        elif stat.S_ISLNK(status.st_mode):
            entry.kind, entry.content = LINK, os.readlink(path)
        elif stat.S_ISREG(status.st_mode) and not is_pid_file(path, status, True):
            entry.modified = int(status.st_mtime)
            stamp = "%d,%d,%r,%r" % (status.st_ino, status.st_size, status.st_mtime, status.st_ctime)
            if self[path].stamp == stamp:
                entry = copy.copy(self[path])
            else:
                is_settled = self.is_settled(path, status)
                self.read(entry, status)
                entry.stamp = is_settled and stamp or ""
        entry.mode, entry.uid, entry.gid = stat.S_IMODE(status.st_mode), status.st_uid, status.st_gid
        entry.user, entry.group = owner(status)
        return entry

    def is_settled(self, path, status):
        # type: (str, os.stat_result) -> bool
        """Whether any write from now on changes the file's status."""
        kernel = [int(number) for number in re.findall(r"\d+", os.uname()[2])[:3]]
        if path in self.mapped or (kernel < FIRST_KERNEL_WITH_MAPPED_TIMES and path in self.rules.written):
            return False
        # One wait ahead of the stop spares the pause from reading a large file again.
        if self.may_wait and status.st_size > BLOCK and time.time() - status.st_ctime < RESOLUTION:
            self.may_wait = False
            time.sleep(RESOLUTION)
        return time.time() - status.st_ctime >= RESOLUTION

    def read(self, entry, status):
        # type: (Entry, os.stat_result) -> None
        file = open_file(entry.path)
        block = file.read(min(BLOCK, status.st_size))
        entry.kind = has_program(status.st_mode, decode(block[:4])) and PROGRAM or FILE
        checksums = []
        while block:
            checksums.append(checksum(block))
            entry.size += len(block)
            block = len(block) == BLOCK and file.read(min(BLOCK, status.st_size - entry.size)) or encode("")
        entry.content = "".join(checksums)
        file.close()

    def judge(self, entry, is_giver):
        # type: (Entry, bool) -> None
        """Tells the service's changes from the administrator's."""
        former = self[entry.path]
        is_code = self.rules.is_setting(entry) or bool(CODE.match(entry.path))
        if entry.path in self.entries and entry.has_content_of(former):
            entry.is_adapted, entry.has_changed = former.is_adapted, former.has_changed
        elif self.state == SERVING or (is_giver and not is_code):
            is_of_system = entry.path.startswith("/etc/init.d/") or is_code_in_usr(entry) or is_code_in_usr(former)
            entry.is_adapted = is_code and (former.is_adapted or (self.is_new and is_of_system))
            entry.has_changed = self.is_new or not self.is_first
        else:
            # Data that prepare.sh has not restored is an earlier copy, rather than an adaptation.
            is_known = is_below(entry.path, self.restored_trees) or is_below(entry.path, self.rules.expected)
            may_be = is_code or is_known or bool(PASSWORDS.match(entry.path))
            entry.is_adapted, entry.has_changed = may_be and not self.is_as_restored(entry), False

    def is_as_restored(self, entry):
        # type: (Entry) -> bool
        restored = self.restored.get(entry.path, "")
        if entry.kind in REGULAR:
            return bool(restored) and restored == digest(entry.path)
        return restored == {LINK: "link " + entry.content, DIRECTORY: "directory", ABSENT: ""}[entry.kind]


def open_file(path):
    # type: (str) -> BinaryIO
    """A running service may have put something else in its place."""
    descriptor = os.open(path, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK)
    if not stat.S_ISREG(os.fstat(descriptor).st_mode):
        os.close(descriptor)
        raise OSError(errno.ENOENT, "No such regular file", path)
    return os.fdopen(descriptor, "rb")
