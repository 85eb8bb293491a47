"""Which of a service's local files go with it to another node. `LocalFiles` has the arguments."""

import copy
import os
import re

from node_text import ordered
from path_kinds import CODE, COMPANION, DISTRIBUTION, PASSWORDS, SETTINGS, ancestors, is_numbered, may_be_written

# The kinds of an entry. A `PROGRAM` is a regular file too, and a `MOUNT` is never entered.
FILE, PROGRAM, LINK, DIRECTORY, MOUNT, ABSENT = "file", "program", "link", "directory", "mount", "absent"
REGULAR = (FILE, PROGRAM)
# The name of a job says nothing, but some queues have their server's settings and programs beside them.
BESIDE_QUEUE = re.compile(r"/var/spool/[^/]+/(etc|conf|config|s?bin|lib|lib64|usr)/")


class Entry:
    def __init__(self, path, kind=ABSENT):
        # type: (str, str) -> None
        self.path = path
        self.kind = kind
        self.mode = self.uid = self.gid = self.modified = self.size = 0
        self.user = self.group = ""
        # The lines of getfacl; empty if the mode says it all.
        self.acl = ""
        # The other extended attributes, as NAME=VALUE in hexadecimal, with commas. Capabilities are never copied.
        self.attributes = ""
        self.has_capabilities = False
        # If the service's trees have several hard links to the file, the first of them.
        self.first_name = ""
        # The checksums of a file's blocks, or the target of a link.
        self.content = ""
        # While the file's status has this value, its content is the same. Empty if that is not certain.
        self.stamp = ""
        # Whether the administrator has adapted it to this system, and whether it has changed while the service ran.
        self.is_adapted = False
        self.has_changed = False

    def has_content_of(self, other):
        # type: (Entry) -> bool
        return (self.kind, self.content) == (other.kind, other.content)

    def adds_to(self, other):
        # type: (Entry) -> bool
        """Whether `other` has the same content, but lacks something that prepare.sh does not restore."""
        return self.has_content_of(other) and bool(
            (self.acl and not other.acl)
            or (self.attributes and not other.attributes)
            or (self.has_capabilities and not other.has_capabilities)
            or (self.first_name and not other.first_name)
        )


def is_below(path, tops):
    # type: (str, dict[str, None]) -> bool
    while tops and path and path not in tops:
        path = path[: max(path.rfind("/"), 0)]
    return path in tops


def is_code_in_usr(entry):
    # type: (Entry) -> bool
    """A service's trees in /usr belong to no package of the old system, so any other file there may be its data."""
    return bool(DISTRIBUTION.match(entry.path) and (entry.kind == PROGRAM or CODE.match(entry.path)))


def looks_like_setting(entry):
    # type: (Entry) -> bool
    is_named_so = SETTINGS.match(entry.path) and not PASSWORDS.match(entry.path)
    return bool(entry.kind == PROGRAM or is_code_in_usr(entry) or is_named_so)


class Rules:
    def __init__(self, request):
        # type: (dict[str, list[str]]) -> None
        def paths(key):
            # type: (str) -> dict[str, None]
            return dict.fromkeys(request.get(key, []))

        self.expected = paths("expected")
        self.trees = paths("tree")
        self.trees.update(self.expected)
        # The names whose numbered files are trees too.
        self.stems = [tree for tree in self.trees if tree in self.expected or tree.startswith("/var/log/")]
        self.queues = paths("queue")
        # The trees that other services use too, and what is known to be theirs in those.
        self.common = paths("common")
        self.foreign = paths("foreign")
        # The common trees whose disputed files may stay behind.
        self.abandoned = paths("abandoned")
        self.written = {}  # type: dict[str, None]
        self.data_directories = {}  # type: dict[str, None]
        self.above_written = {}  # type: dict[str, None]
        self.add_written(request.get("written", []))

    def admit(self, path):
        # type: (str) -> None
        """For a file that may have appeared since the survey."""
        if [stem for stem in self.stems if is_numbered(path, stem)] and not is_below(path, self.trees):
            self.trees[path] = None

    def add_written(self, paths):
        # type: (list[str]) -> None
        for path in paths:
            self.written[path] = None
            self.data_directories[os.path.dirname(path)] = None
            self.above_written.update(dict.fromkeys(ancestors(path)[:-1]))

    def is_setting(self, entry):
        # type: (Entry) -> bool
        """Settings and programs may differ between the nodes, so only a change of one goes with the service."""
        path = entry.path
        if path in self.written:
            return False
        if is_below(path, self.queues):
            return bool(BESIDE_QUEUE.match(path))
        if is_below(path, self.common):
            return not may_be_written(path, entry.kind == PROGRAM)
        return looks_like_setting(entry)

    def may_be_anothers(self, entry):
        # type: (Entry) -> bool
        """Only an open file shows whose it is. No time does, because the nodes have different clocks."""
        path = entry.path
        if entry.kind == ABSENT or COMPANION.sub("", path) in self.written or path in self.above_written:
            return False
        return is_below(path, self.common) and not self.is_setting(entry)

    def is_adaptable(self, entry):
        # type: (Entry) -> bool
        """A database and its journal must come from one node, whoever has touched them."""
        if entry.path in self.written or is_below(entry.path, self.queues):
            return self.is_setting(entry)
        is_beside_data = entry.kind != DIRECTORY and os.path.dirname(entry.path) in self.data_directories
        return self.is_setting(entry) or bool(CODE.match(entry.path)) or not is_beside_data

    def is_adapted(self, entry):
        # type: (Entry) -> bool
        return entry.is_adapted and self.is_adaptable(entry)

    def choose(self, given, present):
        # type: (dict[str, Entry], dict[str, Entry]) -> tuple[list[str], list[str]]
        """The paths at which the receiver has to be like the giver, and those at which it is unknown which is right."""
        both = list(given.values()) + list(present.values())
        mounts = dict.fromkeys([entry.path for entry in both if entry.kind == MOUNT])
        chosen, disputed = [], []
        for path in ordered([entry.path for entry in both]):
            entry, former = given.get(path) or Entry(path), present.get(path) or Entry(path)
            if is_below(path, mounts) or not self.travels(entry, former):
                continue
            if self.may_be_anothers(entry) or self.may_be_anothers(former):
                is_foreign = is_below(COMPANION.sub("", path), self.foreign)
                if not (is_foreign or entry.has_content_of(former)):
                    disputed.append(path)
                # Only a missing ACL, attribute or hard link is no sign of another service's work.
                if is_foreign or not entry.adds_to(former):
                    continue
            chosen.append(path)
            if entry.kind != ABSENT:
                chosen += [above for above in ancestors(path) if above in given and above not in present]
        return ordered(chosen), disputed

    def for_receiver(self, path, given, present):
        # type: (str, dict[str, Entry], dict[str, Entry]) -> Entry
        """If the receiver's tree belongs to another account, such as www-data for apache, its files do too."""
        entry = copy.copy(given.get(path) or Entry(path))
        entry.stamp, entry.is_adapted = "", False
        top = ([above for above in ancestors(path) if above in self.trees] + [path])[0]
        ours, theirs = given.get(top) or Entry(top), present.get(top) or Entry(top)
        if ours.uid and theirs.uid and entry.user == ours.user:
            entry.user, entry.uid = theirs.user, theirs.uid
        if ours.gid and theirs.gid and entry.group == ours.group:
            entry.group, entry.gid = theirs.group, theirs.gid
        return entry

    def unresolved(self, disputed):
        # type: (list[str]) -> list[str]
        return [path for path in disputed if not is_below(path, self.abandoned)]

    def travels(self, given, present):
        # type: (Entry, Entry) -> bool
        """Whether the giver's entry replaces the receiver's."""
        if self.is_adapted(given):
            return False
        if given.adds_to(present):
            return True
        entry = given.kind == ABSENT and present or given
        # In /var, data may well have the name of a setting.
        is_variable = entry.path.startswith("/var/") and entry.kind != PROGRAM and not is_below(entry.path, self.common)
        if not self.is_setting(entry) or (is_variable and not is_below(entry.path, self.queues)):
            return given.has_changed or not self.is_adapted(present)
        is_of_system = given.path.startswith("/etc/") or DISTRIBUTION.match(given.path)
        is_lacking = present.kind == ABSENT and not present.is_adapted
        return given.has_changed or (is_lacking and not is_of_system)
