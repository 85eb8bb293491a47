"""Finds the site's files that concern a service, but that no new system gets: cron jobs, limits and the like."""

import os
import re
import stat

from node_text import COMMENT, TEXT_LIMIT, is_printable, ordered, read
from old_accounts import name_of
from old_files import walk
from old_needs import Needs  # noqa: F401
from old_packages import Packages  # noqa: F401
from path_kinds import COMMON, DISTRIBUTION, GUARDED, INIT_FUNCTIONS, SYSTEM, own_tree

CRONTABS = "/var/spool/cron"
PLACES = ["/etc", CRONTABS, "/usr/local/bin", "/usr/local/sbin", "/usr/local/etc", "/root/bin"]
# prepare.sh or the conversion has a step for these, or a tool has generated them.
SETTLED = re.compile(
    r"/etc/(g?shadow|passwd|group|sub[ug]id|hosts|fstab|mtab|shells|blkid|lvm|selinux|prelink)\b"
    r"|/etc/cluster/(\.?cluster\.conf|[^/]+/[^/]+:)|.*(~|\.(rpm|dpkg-|ucf-)\w+)$"
    r"|/etc/(rc\.d/)?init\.d/(cman|ccsd|fenced|qdiskd|rgmanager|cpglockd|clvmd|cmirrord?|gfs2?|openais|corosync)$"
    r"|/etc/(\.[^/]+|ca-certificates\.conf|python3?/debian_config|mailcap|papersize|kernel-img\.conf)$"
    r"|/etc/(xml|sgml|gconf|gtk-2\.0|pango|console-setup|initramfs-tools)/|/etc/default/(keyboard|console-setup)$"
    r"|/etc/sysconfig/(hwconf|firstboot|system-config-\w+|rhn/.*)$"
)
SITES_OWN = re.compile(r"/(usr/local|root|var/spool|etc/(cluster|cron\.\w+|logrotate\.d|sudoers\.d))/")
LIMITS = "/etc/security/limits"
LIMIT_FOR_ALL = re.compile(r"(?m)^[ \t]*\*[ \t]")
# These accounts, and these words for a script, occur in much that concerns no service.
ORDINARY = "root bin daemon adm sys mail nobody nogroup users tty disk lock functions".split()
FILE_LIMIT = 200


class Related:
    def __init__(self, packages, skipped, limit):
        # type: (Packages, list[str], int) -> None
        self.packages = packages
        self.found = []  # type: list[str]
        self.large = []  # type: list[str]
        self.texts = {}  # type: dict[str, str]
        for place in PLACES:
            for path, status in walk(place, skipped, limit):
                if stat.S_ISREG(status.st_mode) and is_printable(path) and not SETTLED.match(path):
                    self.add(path, status.st_size)

    def add(self, path, size):
        # type: (str, int) -> None
        text = read(path)
        if size > TEXT_LIMIT:
            if SITES_OWN.match(path) and not self.packages.owner(path):
                self.large.append(path)
        elif size and ("\0" not in text or SITES_OWN.match(path)) and not self.packages.is_stock(path):
            self.texts[path] = "\0" not in text and COMMENT.sub("", text) or ""

    def others(self, saved):
        # type: (dict[str, bool]) -> list[str]
        """The remaining settings, programs and jobs. A service may use one in a way that the survey cannot see."""
        paths = [path for path in self.texts if self.listed_name(path) not in saved and path not in self.found]
        # Without a package database, every file of /etc would count as the site's.
        has_packages = bool(self.packages.versions)
        settings = [path for path in paths if has_packages and not (SYSTEM.match(path) or GUARDED.match(path))]
        # A package has no checksum for a file that its own scripts write.
        settings = [path for path in settings if not self.packages.owner(path) or self.packages.is_edited(path)]
        return ordered([path for path in paths if SITES_OWN.match(path)] + settings)

    def is_added(self, path):
        # type: (str) -> bool
        """Whether a new system has a file of that name only if the site has put it there."""
        if self.packages.owner(path):
            return False
        return bool(SITES_OWN.match(path) or not SYSTEM.match(path) or SYSTEM.match(os.path.dirname(path)))

    def files(self, service, needs, saved):
        # type: (dict[str, list[str]], Needs, dict[str, bool]) -> list[str]
        """Those that are not `saved`, and have the name of the service or mention it, or mention such a file."""
        names = [name for name in self.names(service, needs) if name and name not in ORDINARY]
        paths = service["mount"] + list(needs.trees) + list(needs.own_programs) + list(needs.places)
        paths = [path for path in paths if self.is_distinctive(path)]
        texts = dict([(path, text) for path, text in self.texts.items() if self.listed_name(path) not in saved])
        found = self.mentioning(texts, names + paths + service.get("address", []))
        found += [path for path in needs.withheld if path in texts]
        for path, text in texts.items():
            parent = os.path.dirname(SYSTEM.match(path) and path or own_tree(path))
            is_namesake = [word for word in re.split(r"[/._-]", path[len(parent) :]) if word in names]
            is_for_all = path.startswith(LIMITS) and service.get("process") and LIMIT_FOR_ALL.search(text)
            if is_namesake or os.path.basename(path) in names or is_for_all:
                found.append(path)
        programs = [path for path in found if not path.startswith("/etc/") and not path.startswith(CRONTABS)]
        found = ordered(found + self.mentioning(texts, programs + [os.path.basename(path) for path in programs]))
        found = needs.first(found, FILE_LIMIT, "files mention it", "the others may have no copy")
        self.found += found
        return found

    def names(self, service, needs):
        # type: (dict[str, list[str]], Needs) -> list[str]
        """Of its scripts and servers, and of the accounts that have its processes or its shared files."""
        names = [os.path.basename(path) for path in needs.own_programs if needs.named_by.get(path) == ""]
        names += [name for name in needs.used if needs.used[name] and not re.match("python|perl|ruby|java", name)]
        for fact in service.get("process", []) + service.get("owner", []):
            kind, value = fact.split(" ")[:2]
            if kind in ("uid", "owner", "gid"):
                names.append(name_of(int(value), kind == "gid"))
        return names

    def is_distinctive(self, path):
        # type: (str) -> bool
        """A package's unchanged file may serve any program."""
        if COMMON.match(path) or DISTRIBUTION.match(path) or INIT_FUNCTIONS.match(path):
            return False
        return path.startswith("/etc/init.d/") or not self.packages.is_stock(path)

    def listed_name(self, path):
        # type: (str) -> str
        return path.replace("/etc/rc.d/init.d/", "/etc/init.d/")

    def mentioning(self, texts, words):
        # type: (dict[str, str], list[str]) -> list[str]
        if not words:
            return []
        pattern = re.compile(r"(?<![\w.-])(%s)(?![\w-]|\.\d)" % "|".join([re.escape(word) for word in ordered(words)]))
        return [path for path, text in texts.items() if pattern.search(text)]
