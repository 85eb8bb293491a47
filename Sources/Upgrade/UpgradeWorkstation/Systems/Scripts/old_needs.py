"""Follows what a service names, sources, runs and has open, to all that it needs of its node."""

import glob
import os
import re
import stat

from node_text import LONGEST_PATH, TEXT_LIMIT, expanded, is_printable, names_in, ordered, read, tokens
from old_accounts import Accounts
from old_files import walk
from old_logs import LOG_DIRECTORY, Logs  # noqa: F401
from old_packages import BASE, Packages  # noqa: F401
from path_kinds import COMMON, DISPOSABLE, DISTRIBUTION, INIT_FUNCTIONS, RUNTIME, SYSTEM, ancestors, is_within, own_tree

# Python 2.3 has no imports in parentheses.
from path_kinds import GUARDED, KEYS, LOGS, SETTINGS, is_numbered  # isort: skip

SCAN_LIMIT = 1000
PATH_LIMIT = 20000
LINK_LIMIT = 20
# In bytes. A larger file on the shared storage is taken for data.
SETTINGS_LIMIT = 1 << 16
LOCK_NAME = re.compile(r".*[/._-](lock|lck|pid)$")
DATA_DIRECTORIES = ["/srv", "/var/cache", "/var/lib", "/var/local", "/var/spool", "/var/tmp"]
UNFOLLOWED = "files, packages and accounts that the rest would lead to may be missing"
PROGRAM_DIRECTORIES = ["/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"]
PATHS = re.compile(r"""(?:^|[\s=:,;'"`(<>|!@]|:-|\s-\w)(/[^/\s:,;'"`()<>|&{}\\][^\s:,;'"`()<>|&{}\\]*)""")
PATHS_WITH_BLANKS = re.compile(r"""(?m)(?:["']|= *)(/[^"'\n]{1,255})(?:["']|$)""")
SHELL_COMMAND = re.compile(
    r"""(?m)(?:^|[;|&`()]|\b(?:then|do|if|exec|nohup|daemon|setsid) |-c ["'])[ \t]*([\w.-]+)\s"""
)
OTHER_COMMAND = re.compile(r"""(?:\[|(?:system|open|exec)\()\s*["']([\w.-]+)["' ]""")
RELATIVE_INCLUDE = re.compile(r"""(?im)^[ \t]*!?include\w*[ \t=]+["']?(\w[^\s"';]*)""")
IMPORT = re.compile(r"(?m)^[ \t]*(?:import|from|use|require) +([\w:, ]+)")
LOCALE = re.compile(r"\b[a-z]{2,3}_[A-Z]{2}\.(?:UTF|utf|ISO|iso|EUC|euc)[\w-]+")
# A server fills in the name of a user or a host, as in keys/%u. In a script, a dollar sign may stand for anything.
PLACEHOLDER = re.compile(r"%[\w(].*")
PLACEHOLDER_IN_ETC = re.compile(r"[%$].*")
# In a service's settings, these are names of a pid file and of a socket.
ENDPOINT = re.compile(r".*\.(pid|sock)$")


def may_hold_data(path):
    # type: (str) -> bool
    return os.path.isdir(path) or (os.path.isfile(path) and not path.endswith(".pid"))


def may_become_data(path):
    # type: (str) -> bool
    parent = os.path.dirname(path)
    if os.path.exists(path) or not os.path.isdir(parent) or not is_printable(path) or re.search(r"[$*?%]", path):
        return False
    if [kind for kind in (RUNTIME, ENDPOINT, DISTRIBUTION, SETTINGS) if kind.match(path)]:
        return False
    return not COMMON.match(parent) or parent in DATA_DIRECTORIES + [LOG_DIRECTORY]


def is_temporary_data(path):
    # type: (str) -> bool
    """Whether a path in /tmp is more than a lock or the JVM's counters. Data may be small, or called like a log."""
    if not path.startswith("/tmp/") or path.startswith("/tmp/hsperfdata_"):
        return False
    if os.path.isfile(path):
        return not (LOCK_NAME.match(path) and re.match(r"\s*\d*\s*$", read(path)))
    return os.path.isdir(path)


class Needs:
    def __init__(self, packages, logs, shared, foreign):
        # type: (Packages, Logs, list[str], list[str]) -> None
        self.packages = packages
        self.logs = logs
        self.shared = shared
        self.foreign = foreign
        self.accounts = Accounts()
        self.trees = {}  # type: dict[str, None]
        # The files that the site has changed, although a package of the new system has to bring them.
        self.edited = {}  # type: dict[str, None]
        # The site's files that it names among the system's jobs, logins and the like, which no new system gets.
        self.withheld = {}  # type: dict[str, None]
        # Directories and files that are needed without their content.
        self.places = {}  # type: dict[str, bool]
        self.state = []  # type: list[str]
        # The paths at which its files say that it may create data.
        self.expected = {}  # type: dict[str, None]
        # Its data in /tmp, which no new system would keep.
        self.temporary = []  # type: list[str]
        self.inputs = []  # type: list[str]
        # By package, whether it has a daemon of the service.
        self.used = {}  # type: dict[str, bool]
        self.programs = {}  # type: dict[str, bool]
        self.own_programs = {}  # type: dict[str, bool]
        self.servers = []  # type: list[str]
        self.pids = []  # type: list[str]
        self.locales = []  # type: list[str]
        # By path, the file that names it, if cluster.conf leads to that file.
        self.named_by = {}  # type: dict[str, str]
        # The same for the names in /etc/hosts.
        self.hosts = {}  # type: dict[str, str]
        self.known_hosts = tokens(re.sub(r"(?m)^[ \t]*(127\..*|::1.*|\S+)", "", re.sub("#.*", "", read("/etc/hosts"))))
        self.seen = {}  # type: dict[tuple[str, bool, bool], bool]
        self.scanned = {}  # type: dict[str, bool]
        self.pending = []  # type: list[str]
        self.variables = {}  # type: dict[str, str]
        # For each limit that was reached, what may be missing.
        self.cuts = {}  # type: dict[str, None]

    def cut(self, fact, loss=UNFOLLOWED):
        # type: (str, str) -> None
        self.cuts["%s, so %s" % (fact, loss)] = None

    def first(self, words, limit, subject, loss=UNFOLLOWED):
        # type: (list[str], int, str, str) -> list[str]
        if len(words) > limit:
            self.cut("more than %d %s" % (limit, subject), loss)
        return words[:limit]

    def resolve(self, path, may_be_data=False):
        # type: (str, bool) -> str
        """Keeps the site's own links on the way. RHEL's /etc/init.d is a link, but the name that all systems know."""
        for _ in range(LINK_LIMIT):
            path = "/" + os.path.normpath(path).lstrip("/")
            if may_be_data and not is_within(path, self.shared + self.foreign) and is_temporary_data(path):
                self.temporary.append(path)
            if os.path.realpath("/etc/init.d") == os.path.realpath("/etc/rc.d/init.d"):
                path = re.sub(r"^/etc/rc\.d/init\.d/", "/etc/init.d/", path)
            if is_within(path, self.foreign) or (self.is_systems(path) and not path.startswith("/etc/alternatives/")):
                if may_be_data and SYSTEM.match(os.path.dirname(path)) and not self.packages.owner(path):
                    self.withheld[path] = None
                break
            links = [above for above in ancestors(path) if above != "/etc/init.d" and os.path.islink(above)]
            if not links:
                return path
            link = links[0]
            target = os.path.join(os.path.realpath(os.path.dirname(link)), os.readlink(link))
            if self.is_own_link(link, os.path.normpath(target)) and not is_within(link, self.shared):
                self.trees[link] = None
            path = target + path[len(link) :]
        return "/"

    def may_be_of_package(self, path):
        # type: (str) -> bool
        """Without a package database, any file may."""
        return bool(self.packages.owner(path)) or not self.packages.owner("/bin/bash")

    def is_systems(self, path):
        # type: (str) -> bool
        return bool(SYSTEM.match(path) or (GUARDED.match(path) and self.may_be_of_package(path)))

    def is_own_link(self, link, target):
        # type: (str, str) -> bool
        """In /usr, the links of ldconfig, of `alternatives` and to a package's directory are not the site's either."""
        if COMMON.match(link) or self.is_systems(link) or RUNTIME.match(link):
            return False
        if not DISTRIBUTION.match(link):
            return True
        if self.may_be_of_package(link) or SYSTEM.match(target) or re.search(r"\.so(\.[\d.]+)?$", link):
            return False
        return not (self.is_packaged(target) and os.path.isdir(target))

    def is_packaged(self, path):
        # type: (str) -> bool
        """Whether a package of the new system has to bring it."""
        return bool(DISTRIBUTION.match(path)) and (self.may_be_of_package(path) or os.path.islink(path))

    def use_package(self, name, is_server=False):
        # type: (str, bool) -> None
        if not name or BASE.match(name) or self.used.get(name):
            return
        self.used[name] = is_server
        if is_server and not re.match("(python|perl|ruby|java|openjdk|sudo)", name):
            paths = self.packages.configuration(name)
            for path in paths:
                if not SYSTEM.match(path) and self.packages.is_customised(path):
                    self.name(path, True)
                    if own_tree(path) in paths:
                        self.name(own_tree(path), True)

    def name(self, given, is_own=False, source=None):
        # type: (str, bool, str | None) -> None
        """`source` is the file that names it, or "" for cluster.conf."""
        key = (given, is_own, source == "" or source in self.named_by)
        if key in self.seen or "\0" in given or len(given) > LONGEST_PATH:
            return
        if len(self.seen) > PATH_LIMIT:
            self.cut("its files name more than %d paths" % PATH_LIMIT)
            return
        self.seen[key] = True
        is_named = source == "" or source in self.named_by
        path = self.resolve(given, is_named)
        if COMMON.match(path):
            return
        if is_named and path not in self.named_by:
            self.named_by[path] = source or ""
            self.scanned.pop(path, None)
        link = os.path.join(os.path.realpath(os.path.dirname(given)), os.path.basename(given))
        if link != path and link in self.trees and DISTRIBUTION.match(link):
            # The link is restored, and so only its target has to come from a package.
            given = path
            if is_named:
                self.named_by.setdefault(link, source or "")
        is_program = os.path.isfile(path) and os.access(path, os.X_OK)
        if is_within(path, self.shared):
            if is_program or is_own or SETTINGS.match(path):
                self.pending.append(path)
        elif self.is_packaged(path):
            if os.path.isfile(path):
                self.use_package(self.packages.owner(given) or self.packages.owner(path))
                if self.packages.is_edited(path):
                    self.edited[path] = None
            if is_program and not BASE.match(self.packages.owner(path)) and re.search("bin/|libexec/", given):
                self.programs[os.path.normpath(given)] = True
        elif self.logs.has_only_logs(path, self.shared + self.foreign):
            self.place(path)
        elif RUNTIME.match(path) or not may_hold_data(path):
            self.place(path)
            if path in self.named_by and may_become_data(path):
                self.expected[path] = None
                self.keep_numbered(path)
        else:
            self.keep(path, is_own, is_program)
            if path.startswith(LOG_DIRECTORY + "/"):
                self.keep_numbered(path)

    def keep_numbered(self, stem):
        # type: (str) -> None
        parent = os.path.dirname(stem)
        for path in [parent + "/" + name for name in names_in(parent)]:
            if is_numbered(path, stem) and os.path.isfile(path):
                self.trees[path] = None

    def place(self, path):
        # type: (str) -> None
        if path.endswith(".pid") and path in self.named_by:
            self.pids += read(path).split()[:1]
        if (
            DISTRIBUTION.match(path)
            or is_within(path, self.shared)
            or (path.startswith("/etc/") and not os.path.isdir(path))
        ):
            return
        for above in ancestors(path):
            if os.path.isdir(above) and not COMMON.match(above):
                self.places[above] = True
        if os.path.isfile(path) and not RUNTIME.match(path) and not path.endswith(".pid"):
            if os.stat(path).st_uid not in (0, os.stat(os.path.dirname(path)).st_uid):
                self.places[path] = True

    def keep(self, path, is_own, is_program):
        # type: (str, bool, bool) -> None
        self.trees[path] = None
        self.place(os.path.dirname(path))
        if GUARDED.match(path):
            self.name(own_tree(path))
        # Any client can put a path into a log.
        if INIT_FUNCTIONS.match(path) or (LOGS.match(path) and os.path.isfile(path) and not is_program):
            return
        if DISPOSABLE.match(path) and not is_program:
            if is_own:
                self.name(own_tree(path))
            return
        if os.path.isdir(path):
            entries = walk(path, self.shared + self.foreign, SCAN_LIMIT)
            if len(entries) > SCAN_LIMIT:
                fact = "%s has more than %d entries" % (path, SCAN_LIMIT)
                self.cut(fact, "what the settings among the deeper ones name may be missing")
            for below, status in entries:
                if stat.S_ISLNK(status.st_mode) and path.startswith("/etc/"):
                    self.name(below)
                elif SETTINGS.match(below) and stat.S_ISREG(status.st_mode):
                    self.pending.append(below)
            return
        self.pending.append(path)
        if is_program:
            self.own_programs[path] = True
            if self.named_by.get(path) == "":
                self.use_package(self.packages.owner(path), True)
                # The program may compute these paths, and open their files only briefly.
                for namesake in [parent + "/" + os.path.basename(path) for parent in DATA_DIRECTORIES]:
                    if os.path.isdir(namesake) and not self.packages.owner(namesake):
                        self.name(namesake)
        elif path.startswith("/etc/") and self.packages.is_stock(path):
            self.use_package(self.packages.owner(path))
        if (is_own or is_program) and not DISTRIBUTION.match(path):
            # The rest of a large tree may not fit, so the nearer directories count on their own.
            self.name(re.sub("/s?bin$", "", os.path.dirname(path)) or "/", is_own)
            if not path.startswith("/home/"):
                self.name(own_tree(path), is_own)

    def keep_keys(self):
        # type: () -> None
        """Clients may log in to its accounts through the node's sshd. Users write these files, so they lead nowhere."""
        for home in self.accounts.homes():
            directory = os.path.normpath(home + "/.ssh")
            if is_within(directory, self.shared + self.foreign + ["/root"]):
                continue
            for path in [directory + "/" + name for name in names_in(directory)]:
                if KEYS.match(path) and os.path.realpath(path) == path and os.path.isfile(path):
                    self.trees[path] = None
                    self.place(directory)

    def observe(self, facts):
        # type: (list[str]) -> None
        """`facts` are those of `Process`."""
        pairs = [fact.split(" ", 1) for fact in facts]
        has_own_binary = bool([path for kind, path in pairs if kind == "program" and not self.is_packaged(path)])
        for kind, value in pairs:
            if kind in ("state", "output", "argument") and value.startswith("/tmp/"):
                self.resolve(value, True)
            elif kind == "uid":
                self.accounts.add(int(value), 0)
            elif kind == "gid":
                self.accounts.add(0, int(value))
            elif kind == "locale":
                self.locales += LOCALE.findall(value)
            elif kind == "program" and self.is_packaged(value):
                self.servers.append(os.path.basename(value))
                for path in [value] + [path for path in self.programs if os.path.realpath(path) == value]:
                    self.use_package(self.packages.owner(path), True)
            elif kind == "mapped" and self.is_packaged(value):
                # A package brings its libraries, but not its plugins.
                is_library = re.search(r"/lib[^/]*\.so\.|/(lib|lib64|\w+-linux-gnu)/[^/]*$", value)
                if not SYSTEM.match(value) and (has_own_binary or not is_library):
                    self.use_package(self.packages.owner(value))
            elif kind == "output":
                self.output(self.resolve(value))
            elif kind == "input":
                self.inputs.append(value)
            else:
                self.name(value, kind != "read" or not value.startswith("/etc/"))
                if kind == "state":
                    self.state.append(value)
                    self.keep_journal(self.resolve(value))

    def keep_journal(self, path):
        # type: (str) -> None
        """For a file that is open and no mere log. Its earlier parts may lie beside it."""
        if not os.path.isfile(path) or is_within(path, self.shared):
            return
        if path.startswith(LOG_DIRECTORY + "/"):
            self.keep(own_tree(path), False, False)
        elif LOGS.match(path):
            self.name(os.path.dirname(path), True)

    def named_on_storage(self, entries):
        # type: (list[tuple[str, os.stat_result]]) -> list[str]
        """The site's local files that settings and hooks on the shared storage name, which a server opens only briefly.

        Users may have written those, so they bring neither a package, nor a directory, nor anybody's own files.
        """
        sources = [
            path
            for path, status in entries
            if stat.S_ISREG(status.st_mode)
            and status.st_size <= SETTINGS_LIMIT
            and (SETTINGS.match(path) or status.st_mode & stat.S_IXUSR)
        ]
        found = []
        for source in self.first(sources, SCAN_LIMIT, "scripts and settings are on its shared storage"):
            if SETTINGS.match(source) or read(source, 2) == "#!":
                found += PATHS.findall(expanded(source, {}))
        found = self.first(ordered(found), PATH_LIMIT, "paths are named on its shared storage")
        paths = [os.path.normpath(path) for path in found if is_printable(path)]
        return [
            path
            for path in ordered(paths)
            if not (is_within(path, self.shared + self.foreign + ["/home", "/root"]) or SYSTEM.match(path))
            and os.path.isfile(path)
            and not (self.is_packaged(path) or self.packages.is_stock(path))
        ]

    def output(self, path):
        # type: (str) -> None
        """A file that is open only for writing may be a journal with the application's data, whatever its name."""
        if RUNTIME.match(path) or self.logs.has_only_logs(path, []):
            self.place(path)
            return
        if LOGS.match(path) and not path.startswith(LOG_DIRECTORY + "/"):
            self.name(path)
        else:
            self.name(path, True)
            self.state.append(path)
        self.keep_journal(path)

    def follow(self):
        # type: () -> None
        """Reads the files that were named, and those that they name. A script is read again after what it sources."""
        scripts = []
        while self.pending:
            batch = self.pending
            self.pending = []
            for path in batch:
                if path in self.scanned or not is_printable(path):
                    continue
                if len(self.scanned) >= SCAN_LIMIT:
                    self.cut("it leads to more than %d files" % SCAN_LIMIT)
                else:
                    self.scanned[path] = True
                    if self.scan_file(path):
                        scripts.append(path)
            while scripts and not self.pending:
                self.scan_file(scripts.pop())

    def scan_file(self, path):
        # type: (str) -> bool
        """Returns whether it is a script."""
        text = read(path)
        is_script = text.startswith("#!")
        if "\0" in text or (is_script and path not in self.named_by and self.packages.is_stock(path)):
            return False
        if (is_script or SETTINGS.match(path)) and read(path, TEXT_LIMIT + 1) != text:
            self.cut("%s has more than %d bytes" % (path, TEXT_LIMIT))
        text = expanded(path, self.variables)
        self.scan(text, path)
        if is_script:
            interpreter = text.split("\n")[0]
            commands = (re.search(r"sh\b", interpreter) and SHELL_COMMAND or OTHER_COMMAND).findall(text)
            for command in ordered(commands + re.findall(r"/env +(\S+)", interpreter)):
                for program in [each + "/" + command for each in PROGRAM_DIRECTORIES]:
                    if os.path.isfile(program):
                        self.name(program)
                        break
            for module in re.split("[, ]+", " ".join(IMPORT.findall(text))):
                self.use_package(self.packages.modules.get(module, ""))
        return is_script

    def scan(self, text, source):
        # type: (str, str) -> None
        self.accounts.add_named(text)
        if not self.packages.is_stock(source):
            self.locales += LOCALE.findall(text)
        if source == "" or source in self.named_by:
            for word in [word for word in tokens(text) if word in self.known_hosts]:
                self.hosts.setdefault(word, source)
        bases = [above for above in ancestors(source)[-3:-1] if not COMMON.match(above)]
        included = [base + "/" + name for base in bases for name in RELATIVE_INCLUDE.findall(text)]
        for path in ordered(PATHS.findall(text) + PATHS_WITH_BLANKS.findall(text) + included):
            directory = os.path.dirname(path)
            if "*" in path and "*" not in directory and not COMMON.match(self.resolve(directory)):
                self.name(directory)
                for match in self.first(glob.glob(path), SCAN_LIMIT, "files match " + path):
                    self.name(match, False, source)
            else:
                self.name(path, source == "", source)
                self.name_instances(path, source)

    def name_instances(self, pattern, source):
        # type: (str, str) -> None
        """The files for which a path with a placeholder may stand. Their directory also gets those that come later."""
        placeholder = (pattern.startswith("/etc/") and PLACEHOLDER_IN_ETC or PLACEHOLDER).search(pattern)
        if not placeholder or self.packages.is_stock(source):
            return
        start = pattern[: placeholder.start()]
        directory = os.path.dirname(start)
        if COMMON.match(directory) and GUARDED.match(directory):
            paths = [directory + "/" + name for name in names_in(directory)]
            for path in [path for path in paths if path.startswith(start)]:
                self.name(path, False, source)
        else:
            self.name(directory)
