"""Tells the logs in /var/log, which stay on their node, from data that a service keeps there."""

import os
import re
import stat

from node_text import read
from old_files import UNLIMITED, walk

LOG_DIRECTORY = "/var/log"
LOG_NAME = re.compile(r"(.*log\d*|.*\.(out|err))([._-].*)?$")
COMPRESSED = re.compile(r".*\.(gz|bz2|xz|zip|Z)$")
# In bytes, how much of a log must be text.
SAMPLE = 4096


def is_log(path):
    # type: (str) -> bool
    """A database's journal may have the name of a log too, but is not text."""
    return bool(LOG_NAME.match(os.path.basename(path)) and (COMPRESSED.match(path) or "\0" not in read(path, SAMPLE)))


def has_only_logs(path, skipped):
    # type: (str, list[str]) -> bool
    """For a file or a directory in /var/log. An empty directory below an application's own may be its queue."""
    if not path.startswith(LOG_DIRECTORY + "/"):
        return False
    files = [name for name, status in walk(path, skipped, UNLIMITED) if stat.S_ISREG(status.st_mode)]
    if not files:
        return os.path.dirname(path) == LOG_DIRECTORY or is_log(path)
    return not [name for name in files if not (is_log(name) or name.endswith(".pid"))]
