"""Reads and writes the ACLs of files, and their other extended attributes.

Without its ACL, a file's mode would give its group the rights of the mask.
"""

import binascii
import errno
import grp
import os
import pwd
import re
import struct
import sys

from node_text import decode, encode, ordered

MYPY = False
if MYPY:
    from typing import Any, Match  # noqa: F401

    from file_rules import Entry  # noqa: F401

ESCAPE = re.compile(encode(r"\\(\\|[0-3][0-7][0-7])"))
NOT_FOUND = 127 << 8
CAPABILITY = "security.capability"
# The others belong to the system: labels, signatures, ACLs in the form of XFS, and the notes of an overlay.
OF_SERVICE = re.compile(r"user\.|trusted\.(?!SGI_|overlay\.)|security\.(NTACL|capability)$")
# XATTR_SIZE_MAX and XATTR_LIST_MAX
LARGEST_VALUE = 1 << 16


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


class LibraryCalls:
    """What `os` has only in Python 3. None of these follows a link."""

    def __init__(self):
        # type: () -> None
        self.ctypes = __import__("ctypes")
        self.library = self.ctypes.CDLL(None, use_errno=True)
        self.buffer = self.ctypes.create_string_buffer(LARGEST_VALUE)
        self.size = self.ctypes.c_size_t(LARGEST_VALUE)

    def call(self, function, path, *arguments):
        # type: (str, str, *object) -> bytes
        length = getattr(self.library, function)(encode(path), *arguments)
        if length < 0:
            raise OSError(self.ctypes.get_errno(), os.strerror(self.ctypes.get_errno()), path)
        data = self.buffer[:length]  # type: bytes
        return data

    def listxattr(self, path, **_):
        # type: (str, **bool) -> list[str]
        return str(decode(self.call("llistxattr", path, self.buffer, self.size))).split("\0")[:-1]

    def getxattr(self, path, name, **_):
        # type: (str, str, **bool) -> bytes
        return self.call("lgetxattr", path, encode(name), self.buffer, self.size)

    def setxattr(self, path, name, value, **_):
        # type: (str, str, bytes, **bool) -> None
        self.call("lsetxattr", path, encode(name), value, self.ctypes.c_size_t(len(value)), 0)

    def removexattr(self, path, name, **_):
        # type: (str, str, **bool) -> None
        self.call("lremovexattr", path, encode(name))


def system_calls():
    # type: () -> Any
    """None before Python 2.6, which needs the tools of the package attr instead."""
    if hasattr(os, "listxattr"):
        return os
    try:
        return LibraryCalls()
    except (ImportError, MemoryError, TypeError):
        return None


CALLS = system_calls()


def as_digits(data):
    # type: (bytes) -> str
    return str(decode(binascii.hexlify(data)))


def as_attributes(values):
    # type: (dict[str, str]) -> str
    """`values` are in hexadecimal. The result is an `Entry.attributes`."""
    return ",".join(["%s=%s" % (as_digits(encode(name)), values[name]) for name in ordered(list(values))])


def values_in(attributes):
    # type: (str) -> dict[str, str]
    pairs = [pair.split("=") for pair in attributes.split(",") if pair]
    return dict([(str(decode(binascii.unhexlify(name))), value) for name, value in pairs])


def changed_attributes(present, wanted):
    # type: (str, str) -> dict[str, str | None]
    """For `write_attributes`, from two values of `Entry.attributes`."""
    if present == wanted:
        return {}
    changes = dict.fromkeys(values_in(present))  # type: dict[str, str | None]
    changes.update(values_in(wanted))
    for name in changes:
        if name == CAPABILITY or not OF_SERVICE.match(name):
            raise ValueError("the attribute %s is none of the service's" % name)
    return changes


def read_attributes(paths, scratch, is_giver=False):
    # type: (list[str], str, bool) -> dict[str, dict[str, str]]
    """By path and name, the values in hexadecimal of those that are the service's."""
    if not CALLS:
        return ask_getfattr(paths, scratch, is_giver)
    found = {}  # type: dict[str, dict[str, str]]
    for path in paths:
        for name in unless_absent(CALLS.listxattr, path) or []:
            if OF_SERVICE.match(name):
                value = unless_absent(CALLS.getxattr, path, name)
                if value is not None:
                    found.setdefault(path, {})[name] = as_digits(value)
    return found


def unless_absent(function, *arguments):
    # type: (Any, *str) -> Any
    """A running service may have removed the file or the attribute, and some file systems have no attributes."""
    try:
        return function(*arguments, **{"follow_symlinks": False})
    except OSError:
        if getattr(sys.exc_info()[1], "errno", 0) not in (errno.ENOENT, errno.ENOTDIR, errno.ENODATA, errno.EOPNOTSUPP):
            raise
        return None


def ask_getfattr(paths, scratch, is_giver):
    # type: (list[str], str, bool) -> dict[str, dict[str, str]]
    command = "xargs -0 -r getfattr --absolute-names -h -d -m - -e hex < $input 2>&1"
    lines, status = run(command, "\0".join(paths), scratch)
    if status == NOT_FOUND and is_giver:
        raise ValueError("the files may have extended attributes, which only getfattr shows: install the package attr")
    found = {}  # type: dict[str, dict[str, str]]
    for line in [str(decode(each)) for each in lines]:
        if line.startswith("# file: "):
            latest = found[text_of(encode(line[len("# file: ") :]))] = {}
        elif OF_SERVICE.match(line.split("=")[0]):
            name, value = re.findall(r'(?s)(.*?)(?:=0x(\w*)|=""|)$', line)[0]
            latest[text_of(encode(name))] = value
        elif line.startswith("getfattr: ") and not re.search("(No such .*|Not a directory|not supported)$", line):
            raise ValueError("the extended attributes cannot be read (%s)" % line)
    return found


def write_attributes(path, values, scratch):
    # type: (str, dict[str, str | None], str) -> None
    """The values are in hexadecimal, and None removes an attribute."""
    for name, value in values.items():
        if CALLS and value is None:
            unless_absent(CALLS.removexattr, path, name)
        elif CALLS:
            CALLS.setxattr(path, name, binascii.unhexlify(value or ""), follow_symlinks=False)
        else:
            # setfattr takes a backslash in a name for an escape.
            quoted = name.replace("\\", "\\134")
            words = value is None and ["-x", quoted] or ["-n", quoted, "-v", value and "0x" + value or '""']
            lines, status = run("xargs -0 setfattr -h < $input 2>&1", "\0".join(words + [path]), scratch)
            # An attribute may have been removed under another name of the file.
            if status and not decode(lines[0]).endswith("No such attribute"):
                raise OSError(errno.EIO, decode(lines[0]))
