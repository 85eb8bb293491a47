"""Fills /run for a test start with what the node has now, and will also have after its next boot."""

import glob
import os
import re
import shutil
from typing import List

from .system import HOME, Fields, is_below, make_directory, ownership, run, text_of

# Pacemaker and systemd create these themselves.
ALWAYS = ("/run/resource-agents", "/run/lock")
STARTUP_FILES = ("/etc/rc.local", "/etc/rc.d/rc.local", "/etc/systemd/system/*.wants/*.service")
PRIVATE = ("/run/systemd", "/run/udev", "/run/user", HOME)


def directories() -> List[str]:
    paths = sorted(path.rstrip("/") for pattern in ("*/", "*/*/", "*/*/*/") for path in glob.glob("/run/" + pattern))
    return [path for path in paths if os.path.realpath(path) == path and not is_below(path, PRIVATE)]


def describe() -> Fields:
    found = {}
    for path in directories():
        try:
            found[path] = ownership(path)
        except OSError:
            continue
    return found


def imitate(node: Fields) -> None:
    # It fails for lines that need privileges, and for packages whose user is missing.
    run("systemd-tmpfiles", "--create", "--boot", "--prefix=/run", "--prefix=/var/run", may_fail=True)
    # The former exists only during a boot, and the latter would tell scripts that systemd runs.
    run("rm", "-rf", "/run/nologin", "/run/systemd")
    for path in directories():
        if path not in node:
            shutil.rmtree(path, ignore_errors=True)
    startup = "\n".join(text_of(path) for pattern in STARTUP_FILES for path in glob.glob(pattern))
    named = {"/run/" + name.rstrip("/") for name in re.findall(r"(?:/run/|RuntimeDirectory=)([\w./-]+)", startup)}
    for path in ALWAYS:
        os.makedirs(path, exist_ok=True)
    for path, owner in node.items():
        if path in named or os.path.isdir(path):
            make_directory(path, owner)


def lost_at_boot(node: Fields, text: str) -> List[str]:
    """The directories in `text` that the node has only until its next boot."""
    return [path for path in node if not os.path.exists(path) and re.search(re.escape(path) + r"(?![\w-])", text)]
