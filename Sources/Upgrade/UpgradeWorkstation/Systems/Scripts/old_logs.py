"""Tells the logs in /var/log, which stay on their node, from data that a service keeps there.

Neither a name nor a content shows that a program never reads a file back, as it would a journal. But no program can
rely on a file that logrotate takes away from it.
"""

import fnmatch
import os
import re
import stat

from node_text import COMMENT, names_in, read
from old_files import UNLIMITED, walk
from old_packages import Packages  # noqa: F401

LOG_DIRECTORY = "/var/log"
LOG_NAME = re.compile(r"(.*log\d*|.*\.(out|err))([._-].*)?$")
COMPRESSED = re.compile(r".*\.(gz|bz2|xz|zip|Z)$")
# In bytes, how much of a log must be text.
SAMPLE = 4096
SETTINGS, SETTINGS_DIRECTORY = "/etc/logrotate.conf", "/etc/logrotate.d"
# logrotate skips backups and disabled files there. Its list differs between versions, so only plain names count.
ACTIVE_NAME = re.compile(r"\w[\w-]*(\.conf)?$")
# The scripts and options of an entry may name any path.
OPTIONS = re.compile(r"\{[^{}]*\}")
ROTATED_SUFFIX = re.compile(r"[.-]\d[\d-]*(\.(gz|bz2|xz|zip|Z))?$")


class Logs:
    def __init__(self, packages):
        # type: (Packages) -> None
        self.patterns = []  # type: list[str]
        names = [name for name in names_in(SETTINGS_DIRECTORY) if ACTIVE_NAME.match(name)]
        for path in [SETTINGS] + [SETTINGS_DIRECTORY + "/" + name for name in names]:
            # A package may ship its entry as a comment, as MySQL's does. The site's own comment may mean the opposite.
            text = packages.is_stock(path) and read(path) or COMMENT.sub("", read(path))
            # A script may have braces of its own.
            heads = OPTIONS.sub("\n", OPTIONS.sub("\n", text))
            self.patterns += re.findall(r"""%s/[^\s"']+""" % LOG_DIRECTORY, heads)

    def is_log(self, path):
        # type: (str) -> bool
        """An entry for a whole directory may cover a database's journal too, but that is not text."""
        if not (self.is_rotated(path) or self.is_rotated(ROTATED_SUFFIX.sub("", path))):
            return False
        is_text = COMPRESSED.match(path) or "\0" not in read(path, SAMPLE)
        return bool(is_text and LOG_NAME.match(os.path.basename(path)))

    def is_rotated(self, path):
        # type: (str) -> bool
        patterns = [pattern for pattern in self.patterns if pattern.count("/") == path.count("/")]
        return bool([pattern for pattern in patterns if fnmatch.fnmatchcase(path, pattern)])

    def has_only_logs(self, path, skipped):
        # type: (str, list[str]) -> bool
        """For a file or a directory in /var/log, which need not exist yet."""
        if not path.startswith(LOG_DIRECTORY + "/"):
            return False
        files = [name for name, status in walk(path, skipped, UNLIMITED) if stat.S_ISREG(status.st_mode)]
        if not files:
            return self.is_log(path) or bool([each for each in self.patterns if os.path.dirname(each) == path])
        return not [name for name in files if not (self.is_log(name) or name.endswith(".pid"))]
