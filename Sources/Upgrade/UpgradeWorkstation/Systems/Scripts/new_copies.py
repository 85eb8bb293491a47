"""Whether the administrator has carried a file over that prepare.sh does not restore. It runs on Python 3.6.

As a program, it prints those of its arguments that are still lacking. Each is `added=PATH` or `edited=PATH`.
"""

import os
import re
import sys

from new_files import STATE, Ledger
from node_text import printable, say

# prepare.sh creates it when it has done its own work for the first time.
MARK = STATE + "/installed"
NAMES_SHOWN = 7


def is_carried_over(path: str, is_edited: bool, ledger: Ledger) -> bool:
    """It may have been adapted, so its content shows nothing. A package's file counts only if it has been changed."""
    if path in ledger.files:
        return True
    # Debian keeps the users' jobs one directory further down.
    for name in (path, re.sub("^/var/spool/cron/", "/var/spool/cron/crontabs/", path)):
        if os.path.lexists(name):
            return not is_edited or (os.path.exists(MARK) and os.lstat(name).st_ctime > os.stat(MARK).st_mtime)
    return False


if __name__ == "__main__":
    restored = Ledger()
    pairs = [argument.split("=", 1) for argument in sys.argv[1:]]
    paths = [printable(path) for kind, path in pairs if not is_carried_over(path, kind == "edited", restored)]
    more = " and %d more" % (len(paths) - NAMES_SHOWN) if len(paths) > NAMES_SHOWN else ""
    say(", ".join(paths[:NAMES_SHOWN]) + more)
