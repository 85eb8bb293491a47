"""Takes the files of a service in. They wait as drafts, until the whole of the last copy has arrived."""

import copy
import grp
import os
import pwd
import re
import shutil
import stat
import sys
import time

import file_acls
from file_acls import CAPABILITY, changed_attributes, read_attributes, write_attributes
from file_index import BLOCK, DIGEST_LENGTH, SERVING, checksum, entries_in, flush, make_private, next_entry, open_file
from file_rules import ABSENT, DIRECTORY, LINK, MOUNT, REGULAR, Entry, is_below
from node_text import decode, encode, ordered, read
from old_files import STATE
from path_kinds import COMMON, GUARDED, HOLDING, SYSTEM, ancestors

MYPY = False
if MYPY:
    from typing import BinaryIO  # noqa: F401

    from file_index import Index  # noqa: F401

PUBLIC_DIRECTORY = int("755", 8)


def number_of(find, name, fallback):
    # type: (object, str, int) -> int
    """An account may have another id here, so its name counts first."""
    try:
        return int(find(name)[2])  # type: ignore[operator]
    except KeyError:
        return fallback


def set_status(path, entry):
    # type: (str, Entry) -> None
    uid, gid = number_of(pwd.getpwnam, entry.user, entry.uid), number_of(grp.getgrnam, entry.group, entry.gid)
    os.lchown(path, uid, gid)
    if entry.kind == DIRECTORY:
        os.chmod(path, entry.mode)
    elif entry.kind in REGULAR:
        os.chmod(path, entry.mode & ~((not uid and stat.S_ISUID) | (not gid and stat.S_ISGID)))
        os.utime(path, (entry.modified, entry.modified))


class Delivery:
    def __init__(self, index):
        # type: (Index) -> None
        self.index = index
        self.run = "%s-%d" % (time.strftime("%Y%m%d-%H%M%S"), os.getpid())
        points = [line.split()[1] for line in read("/proc/mounts").splitlines()]
        self.points = dict.fromkeys([point.replace("\\040", " ") for point in points if point != "/"])
        self.scratch = index.path + ".acl"
        self.holdings = {}  # type: dict[str, str]
        self.written = []  # type: list[str]
        self.left = []  # type: list[str]
        self.disputed = []  # type: list[str]
        self.keeping = {}  # type: dict[str, None]
        self.touched = {}  # type: dict[str, None]

    def holding(self, path):
        # type: (str) -> str
        """A directory of ours on the file system of `path`, so that a file of any size moves at once."""
        parent = os.path.dirname(path)
        if parent not in self.holdings:
            self.holdings[parent] = self.make_holding(os.path.realpath(parent))
        return self.holdings[parent]

    def make_holding(self, real):
        # type: (str) -> str
        own, general = [([""] + [up for up in ancestors(each) if up in self.points])[-1] for each in (real, STATE)]
        directory = own == general and STATE or "%s/%s" % (own, HOLDING)
        make_private(directory)
        if os.lstat(directory).st_uid != 0 or os.path.islink(directory):
            raise ValueError("%s is not a directory of root: remove it" % directory)
        return directory

    def draft(self, path):
        # type: (str) -> str
        directory = "%s/drafts/%s" % (self.holding(path), self.index.name)
        make_private(directory)
        return "%s/%s" % (directory, checksum(encode(path)))

    def discard_drafts(self):
        # type: () -> None
        """Also those of an interrupted copy, which no index has."""
        self.index.drafts = {}
        self.index.save()
        points = [point for point in self.points if not is_below(point, dict.fromkeys(self.index.shared))]
        for holding in [STATE] + ["%s/%s" % (point, HOLDING) for point in points]:
            directory = "%s/drafts/%s" % (holding, self.index.name)
            if os.path.isdir(directory) and not os.path.islink(holding) and os.lstat(holding).st_uid == 0:
                shutil.rmtree(directory)

    def check(self, path):
        # type: (str) -> None
        """The giver is not trusted, and neither is a link that the service's user could have made."""
        self.index.rules.admit(path)
        tops = [above for above in ancestors(path) if above in self.index.rules.trees]
        if not tops or path != os.path.normpath(path) or SYSTEM.match(path) or COMMON.match(path):
            raise ValueError("%s is none of the service's files" % path)
        for above in ancestors(tops[0])[:-1]:
            if os.path.islink(above) and os.lstat(above).st_uid != 0:
                raise ValueError("%s lies behind the link %s: replace that with a directory" % (path, above))
        if [above for above in ancestors(path) if self.index[above].kind == MOUNT]:
            raise ValueError("%s is on a file system that may be shared" % path)

    def receive(self, source):
        # type: (BinaryIO) -> None
        index = self.index
        self.disputed = ordered(list(entries_in(source)))
        if index.rules.unresolved(self.disputed):
            source.read()
            return
        # A draft is unknown from its first change until it is on the disk.
        drafts = index.drafts
        index.drafts = {}
        index.save()
        entries = []
        entry = next_entry(source)
        while entry:
            self.check(entry.path)
            if entry.kind in REGULAR and not (index.is_last and entry.has_content_of(index[entry.path])):
                drafts[entry.path] = self.patch(entry, drafts.get(entry.path), source)
            entries.append(entry)
            entry = next_entry(source)
        entries = self.without_busy(entries)
        self.check_acls(entries)
        self.check_attributes(entries)
        self.check_hard_links(entries)
        if index.is_last:
            self.commit(entries)
            self.discard_drafts()
        else:
            index.drafts = drafts
            index.save()

    def unpack(self, source):
        # type: (BinaryIO) -> None
        self.discard_drafts()
        given = {}
        entry = next_entry(source)
        while entry:
            given[entry.path] = entry
            if entry.kind in REGULAR:
                self.check(entry.path)
                self.patch(entry, None, source)
            entry = next_entry(source)
        self.adopt(self.choose(given, self.index.entries))

    def choose(self, given, present):
        # type: (dict[str, Entry], dict[str, Entry]) -> list[Entry]
        """For a giver that cannot compare: the entries that it would have sent."""
        rules = self.index.rules
        chosen, self.disputed = rules.choose(given, present)
        if rules.unresolved(self.disputed):
            return []
        for path in chosen:
            self.check(path)
        return [rules.for_receiver(path, given, present) for path in chosen]

    def adopt(self, entries):
        # type: (list[Entry]) -> None
        """Each file whose content differs has its draft."""
        self.check_acls(entries)
        entries = self.without_busy(entries)
        self.check_attributes(entries)
        self.check_hard_links(entries)
        self.commit(entries)
        self.discard_drafts()

    def check_acls(self, entries):
        # type: (list[Entry]) -> None
        guarded = [entry for entry in entries if entry.acl]
        if guarded:
            file_acls.require_setfacl()
        for entry in guarded:
            file_acls.require_accounts(entry)

    def check_attributes(self, entries):
        # type: (list[Entry]) -> None
        """So that a copy fails while its service still runs."""
        tried = {}  # type: dict[tuple[str, str], None]
        for entry in entries:
            present = self.index[entry.path]
            # The giver is not trusted with privileges. An old system has run its own program without them.
            is_granted = entry.has_content_of(present) and (present.has_capabilities or not self.index.is_new)
            if entry.has_capabilities and not is_granted:
                remedy = "put the same file here and grant them with setcap, or remove them on the other node"
                raise ValueError("%s has capabilities, which are not copied: %s" % (entry.path, remedy))
            if not entry.attributes or (self.holding(entry.path), entry.attributes) in tried:
                continue
            tried[self.holding(entry.path), entry.attributes] = None
            trial = self.draft(entry.path) + ".trial"
            open(trial, "wb").close()
            try:
                write_attributes(trial, changed_attributes("", entry.attributes), self.scratch)
            except EnvironmentError:
                cause = "%s has extended attributes that cannot be set here (%s)" % (entry.path, sys.exc_info()[1])
                remedy = "install the package attr and mount with user_xattr, or remove them on the other node"
                raise ValueError("%s: %s" % (cause, remedy))  # noqa: B904
            os.remove(trial)

    def check_hard_links(self, entries):
        # type: (list[Entry]) -> None
        for entry in entries:
            if entry.first_name != self.index[entry.path].first_name and entry.path in self.index.busy:
                raise ValueError("a process has %s open for writing: stop it" % entry.path)
            if entry.first_name:
                self.check(entry.first_name)
                if self.holding(entry.first_name) != self.holding(entry.path):
                    cause = "%s is a hard link to %s" % (entry.path, entry.first_name)
                    raise ValueError("%s, which is on another file system here: put both on one" % cause)

    def may_be_of_package(self, path):
        # type: (str) -> bool
        """Whether the new system has a file among its own settings that no old one has given it."""
        present = self.index[path]
        is_foreign = present.is_adapted and present.kind != ABSENT and path not in self.index.restored
        return bool(self.index.is_new and is_foreign and GUARDED.match(path))

    def without_busy(self, entries):
        # type: (list[Entry]) -> list[Entry]
        """Only a setting or a program that another service has too may be in use."""
        index = self.index
        free = []
        for entry in entries:
            if self.may_be_of_package(entry.path) and not entry.has_content_of(index[entry.path]):
                self.left.append(entry.path)
            elif entry.path not in index.busy or entry.has_content_of(index[entry.path]):
                free.append(entry)
            elif is_below(entry.path, index.rules.common) and index.rules.is_setting(index[entry.path]):
                self.left.append(entry.path)
            else:
                raise ValueError("a process has %s open for writing: stop it" % entry.path)
        return free

    def patch(self, entry, former, source):
        # type: (Entry, Entry | None, BinaryIO) -> Entry
        """Begins with the former draft, or else with the file that is in place, and writes the blocks that differ."""
        name = self.draft(entry.path)
        file = open(name, former and "r+b" or "wb")
        content = former and former.content or ""
        checksums = [content[start : start + DIGEST_LENGTH] for start in range(0, len(content), DIGEST_LENGTH)]
        if not former and self.index[entry.path].kind in REGULAR:
            original = open_file(entry.path)
            block = original.read(BLOCK)
            while block:
                file.write(block)
                checksums.append(checksum(block))
                block = original.read(BLOCK)
            original.close()
        count = (entry.size + BLOCK - 1) // BLOCK
        checksums = (checksums + ["?" * DIGEST_LENGTH] * count)[:count]
        line = decode(source.readline())
        while line != "\n":
            if not re.match(r"\d+\n", line) or int(line) >= count:
                raise ValueError("the copy of %s is incomplete" % entry.path)
            block = source.read(min(BLOCK, entry.size - int(line) * BLOCK))
            file.seek(int(line) * BLOCK)
            file.write(block)
            checksums[int(line)] = checksum(block)
            line = decode(source.readline())
        file.truncate(entry.size)
        file.close()
        flush(name)
        draft = copy.copy(entry)
        draft.content = "".join(checksums)
        if self.index.is_last and draft.content != entry.content:
            raise ValueError("%s has changed during the last copy: stop what writes to it" % entry.path)
        return draft

    def commit(self, entries):
        # type: (list[Entry]) -> None
        """`entries` are sorted by their paths. An interrupted commit is completed by the next copy."""
        index = self.index
        index.state = SERVING
        index.save()
        # A new directory inherits the default ACL of any that is above it.
        guarded = [
            entry
            for entry in entries
            if entry.kind in REGULAR + (DIRECTORY,)
            and (entry.acl or [above for above in ancestors(entry.path) if index[above].acl])
        ]
        # A change of the owner clears these, although the file stays.
        staying = [entry.path for entry in entries if entry.has_content_of(index[entry.path])]
        privileged = [path for path in staying if index[path].has_capabilities]
        granted = privileged and read_attributes(privileged, self.scratch) or {}
        for entry in entries[::-1]:
            if not entry.has_content_of(index[entry.path]):
                self.set_aside(entry.path, entry.kind != ABSENT)
        for entry in entries:
            if entry.kind != ABSENT:
                self.put(entry)
            if entry.kind != ABSENT or index.rules.is_setting(index[entry.path]):
                index.entries[entry.path] = entry
            else:
                index.entries.pop(entry.path, None)
        if guarded:
            file_acls.write_acls(guarded, self.scratch)
        for entry in guarded:
            set_status(entry.path, entry)
        for entry in entries:
            if entry.kind in REGULAR and entry.first_name:
                self.join(entry)
        for path in granted:
            if CAPABILITY in granted[path]:
                write_attributes(path, {CAPABILITY: granted[path][CAPABILITY]}, self.scratch)
        for directory in self.touched:
            if os.path.isdir(directory):
                flush(directory)
        self.written = ordered(self.written)
        self.relabel([entry.path for entry in entries if entry.kind != ABSENT])

    def require_directories_above(self, path):
        # type: (str) -> None
        for above in ancestors(path)[:-1]:
            if os.path.islink(above) and is_below(above, self.index.rules.trees):
                raise ValueError("%s is a link here, but a directory on the other node: make it one" % above)

    def set_aside(self, path, needs_place):
        # type: (str, bool) -> None
        if [above for above in ancestors(path)[:-1] if self.index[above].kind in REGULAR + (LINK,)]:
            return
        if os.path.isdir(path) and not os.path.islink(path):
            if needs_place or not os.listdir(path):
                os.rmdir(path)
        elif os.path.islink(path) or os.path.exists(path):
            keeping = self.holding(path) + "/replaced"
            kept = "%s/%s%s" % (keeping, self.run, path)
            make_private(os.path.dirname(kept))
            os.rename(path, kept)
            self.keeping[keeping] = None
            self.touched.update(dict.fromkeys(ancestors(os.path.dirname(kept))))
            self.written.append(path)
        self.touched[os.path.dirname(path)] = None

    def put(self, entry):
        # type: (Entry) -> None
        path = entry.path
        self.require_directories_above(path)
        if not os.path.isdir(os.path.dirname(path)):
            os.makedirs(os.path.dirname(path), PUBLIC_DIRECTORY)
        present = self.index[path]
        if entry.has_content_of(present):
            if present.first_name and present.first_name != entry.first_name:
                self.part(present)
            write_attributes(path, changed_attributes(present.attributes, entry.attributes), self.scratch)
            set_status(path, entry)
            return
        if entry.kind in REGULAR:
            write_attributes(self.draft(path), changed_attributes("", entry.attributes), self.scratch)
            set_status(self.draft(path), entry)
            os.rename(self.draft(path), path)
        else:
            if entry.kind == LINK:
                os.symlink(entry.content, path)
            else:
                os.mkdir(path, stat.S_IRWXU)
                write_attributes(path, changed_attributes("", entry.attributes), self.scratch)
            set_status(path, entry)
        self.touched[os.path.dirname(path)] = None
        if entry.kind != DIRECTORY:
            self.written.append(path)

    def part(self, present):
        # type: (Entry) -> None
        """Replaces a hard link with a file of its own."""
        name = self.draft(present.path)
        original, file = open_file(present.path), open(name, "wb")
        shutil.copyfileobj(original, file)
        original.close()
        file.close()
        write_attributes(name, changed_attributes("", present.attributes), self.scratch)
        set_status(name, present)
        flush(name)
        os.rename(name, present.path)
        self.touched[os.path.dirname(present.path)] = None

    def join(self, entry):
        # type: (Entry) -> None
        """Makes it a hard link, unless the administrator has adapted the file under its first name."""
        first = self.index[entry.first_name]
        if not entry.has_content_of(first) or first.first_name != entry.first_name:
            return
        self.require_directories_above(first.path)
        if os.lstat(first.path).st_ino != os.lstat(entry.path).st_ino:
            name = self.draft(entry.path) + ".link"
            if os.path.exists(name):
                os.remove(name)
            os.link(first.path, name)
            os.rename(name, entry.path)
            self.touched[os.path.dirname(entry.path)] = None

    def relabel(self, paths):
        # type: (list[str]) -> None
        """A draft has the SELinux label of our own directory."""
        if paths and (os.path.exists("/sys/fs/selinux/enforce") or os.path.exists("/selinux/enforce")):
            pipe = os.popen("PATH=$PATH:/sbin:/usr/sbin xargs -0 restorecon >&2", "w")
            getattr(pipe, "buffer", pipe).write(encode("\0".join(paths)))
            if pipe.close():
                raise ValueError("restorecon has failed")

    def withdraw_queues(self):
        # type: () -> None
        index = self.index
        jobs = [entry for entry in index.entries.values() if is_below(entry.path, index.rules.queues)]
        paths = [job.path for job in jobs if job.kind in REGULAR + (LINK,) and not index.rules.is_setting(job)]
        self.commit(self.without_busy([Entry(path) for path in ordered(paths)]))
