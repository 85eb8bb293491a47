"""Reads and writes the ACLs of files. Without its ACL, a file's mode would give its group the rights of the mask."""

import grp
import os
import pwd
import re
import struct

from node_text import decode, encode

MYPY = False
if MYPY:
    from typing import Any, Match  # noqa: F401

    from file_rules import Entry  # noqa: F401

ESCAPE = re.compile(encode(r"\\(\\|[0-3][0-7][0-7])"))
NOT_FOUND = 127 << 8


def unescaped(match):
    # type: (Match[bytes]) -> bytes
    code = match.group(1)
    return len(code) == 1 and code or struct.pack("B", int(code, 8))


def text_of(data):
    # type: (bytes) -> str
    return str(decode(ESCAPE.sub(unescaped, data)))


def run(command, text, scratch):
    # type: (str, str, str) -> tuple[list[bytes], int]
    """Gives the command this text as the file $input. Returns the lines that it prints, and its status."""
    file = open(scratch, "wb")
    file.write(encode(text))
    file.close()
    pipe = os.popen("input=%s; export LC_ALL=C; %s" % (scratch, command))
    output = getattr(pipe, "buffer", pipe)  # type: Any
    lines = output.read().split(encode("\n"))
    status = pipe.close() or 0
    os.remove(scratch)
    return lines, status


def read_acls(paths, scratch, is_last):
    # type: (list[str], str, bool) -> dict[str, str]
    """Those of the files that have one. A system without getfacl has none that an administrator has set."""
    command = "xargs -0 -r getfacl --absolute-names --skip-base < $input 2> /dev/null"
    lines, status = run(command, "\0".join(paths), scratch)
    # A running service may have removed a file, and so may another one that shares its directory.
    if is_last and status not in (0, NOT_FOUND) and not [path for path in paths if not os.path.exists(path)]:
        raise ValueError("getfacl cannot read the ACLs of the files")
    rules = {}  # type: dict[str, list[str]]
    for line in lines:
        if line.startswith(encode("# file: ")):
            latest = rules[text_of(line[len("# file: ") :])] = []
        elif line and not line.startswith(encode("#")):
            latest.append(decode(line.split()[0]))
    return dict([(path, "\n".join(rules[path])) for path in rules])


def require_accounts(entry):
    # type: (Entry) -> None
    """So that a copy fails while its service still runs."""
    for kind, name in re.findall(r"(user|group):([^:\n]*[^:\n\d][^:\n]*):", entry.acl):
        try:
            {"user": pwd.getpwnam, "group": grp.getgrnam}[kind](text_of(encode(name)))
        except KeyError:
            raise ValueError("the ACL of %s names the %s %s: create it" % (entry.path, kind, name))  # noqa: B904


def require_setfacl():
    # type: () -> None
    if os.system("command -v setfacl > /dev/null"):
        raise ValueError("some files have an ACL: install the package acl")


def write_acls(entries, scratch):
    # type: (list[Entry], str) -> None
    """It may clear the special bits of their modes."""
    records = []
    for entry in entries:
        path = re.sub(r"[\\ \t\n\r\f\v]", lambda match: "\\%03o" % ord(match.group()), entry.path)
        plain = "user::%d\ngroup::%d\nother::%d" % (entry.mode >> 6 & 7, entry.mode >> 3 & 7, entry.mode & 7)
        records.append("# file: %s\n%s\n\n" % (path, entry.acl or plain))
    lines, status = run("setfacl --restore=$input 2>&1", "".join(records), scratch)
    if status:
        raise ValueError("the ACLs cannot be set (%s)" % decode(lines[0]))
