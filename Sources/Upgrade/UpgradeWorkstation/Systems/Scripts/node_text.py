"""Text in and out, alike from Python 2.3 to 3. Any byte of a file or a name survives in a `str`."""

import binascii
import os
import re
import sys

MYPY = False
if MYPY:
    from typing import Any  # noqa: F401

TEXT_LIMIT = 1 << 20
PASSWORD_FILE_LIMIT = 1 << 24
BLOCK = 1 << 16
LONGEST_PATH = 4096
ASSIGNMENT = re.compile(r"""\s*(?:export |readonly |local )?(\w+)=["']?([^\s"';]*)""")
VARIABLE = re.compile(r"\$(\w+)|\$\{(\w+)(?::?[-=]([^{}]*))?\}")
OWN_NAME = re.compile(r"""\$\{0##\*/\}|(`|\$\()basename "?\$0"?[`)]""")
COMMENT = re.compile(r"(?m)^[ \t]*(#(?!!)|;|//).*|[ \t]#[ \t].*")
SECRET = re.compile(
    r"""(?im)^[ \t]*(?:export )?([\w.-]{0,40}(?:password|passwd|(?<!proxy)(?<!_)pass|db_pass|secret|pwd))"""
    r"""[ \t=:]+["']?([^\s"';]+)"""
)
decode = vars(os).get("fsdecode", str)
encode = vars(os).get("fsencode", str)


def read(path, limit=TEXT_LIMIT):
    # type: (str, int) -> str
    """Empty for anything but a regular file."""
    try:
        if os.path.isfile(path):
            return str(decode(open(path, "rb").read(limit)))
    except EnvironmentError:
        pass
    return ""


def expanded(path, variables):
    # type: (str, dict[str, str]) -> str
    """The text of a file without comments, and with the values of plain assignments. Nothing is run."""

    def value(match):
        # type: (re.Match[str]) -> str
        return variables.get(match.group(1) or match.group(2)) or match.group(3) or match.group(0)

    lines = []
    for line in OWN_NAME.sub(lambda _: os.path.basename(path), COMMENT.sub("", read(path))).splitlines():
        lines.append(VARIABLE.sub(value, line[:LONGEST_PATH])[:LONGEST_PATH])
        assignment = ASSIGNMENT.match(lines[-1])
        if assignment and "$" not in assignment.group(2):
            variables[assignment.group(1)] = assignment.group(2)[:255]
    return "\n".join(lines)


def secrets_in(path):
    # type: (str) -> dict[str, str]
    """By setting, a checksum of its password. It travels in a command line, so it is too short to confirm a guess."""
    found = {}
    for name, value in SECRET.findall(expanded(path, {})):
        if not re.match(r"(?i)[$`/]|(yes|no|on|off|true|false|\d)$", value):
            found[name] = "%03x" % (binascii.crc32(encode(value)) & 0xFFF)
    return found


def mentions(text, directory):
    # type: (str, str) -> bool
    return bool(re.search(r"(?<![\w./-])%s(?![\w.-])" % re.escape(directory), text))


def names_in(directory):
    # type: (str) -> list[str]
    try:
        return ordered(os.listdir(directory))
    except EnvironmentError:
        return []


def ordered(words):
    # type: (list[str]) -> list[str]
    """Sorted, and each once."""
    result = list(dict.fromkeys(words))
    result.sort()
    return result


def tokens(text):
    # type: (str) -> dict[str, None]
    """What could be the name of an account or a host, also behind a prefix as in USER_name."""
    return dict.fromkeys(re.findall(r"\w[\w.-]*", text) + re.findall(r"[a-z][\w.-]*", text))


def is_printable(text):
    # type: (str) -> bool
    try:
        encode(text).decode("utf-8")
    except UnicodeError:
        return False
    return not re.search(r"[\x00-\x1f\x7f]", text)


def printable(text):
    # type: (str) -> str
    return is_printable(text) and text or re.sub("[^ -~]", "?", text)


def hashing(algorithm):
    # type: (str) -> Any
    try:
        return __import__("hashlib").new(algorithm)
    except ImportError:
        return __import__({"sha1": "sha"}.get(algorithm, algorithm)).new()


def digest(path, algorithm="sha1"):
    # type: (str, str) -> str
    """Of a file's content."""
    state = hashing(algorithm)
    file = open(path, "rb")
    block = file.read(BLOCK)
    while block:
        state.update(block)
        block = file.read(BLOCK)
    return str(state.hexdigest())


def sections(arguments):
    # type: (list[str]) -> list[dict[str, list[str]]]
    """Reads arguments of the form KEY=VALUE. The first section is general, and each key `service` begins another."""
    found = [{}]  # type: list[dict[str, list[str]]]
    for argument in arguments:
        key, value = argument.split("=", 1)
        if key == "service":
            found.append({})
        found[-1].setdefault(key, []).append(value)
    return found


def as_json(value):
    # type: (object) -> str
    if isinstance(value, dict):
        return "{%s}" % ",".join(["%s:%s" % (as_json(key), as_json(value[key])) for key in value])
    if isinstance(value, list):
        return "[%s]" % ",".join([as_json(item) for item in value])
    if isinstance(value, str):
        return '"%s"' % re.sub(r'(["\\])', r"\\\1", printable(value))
    return value is None and "null" or str(value).lower()


def say(line):
    # type: (str) -> None
    stream = getattr(sys.stdout, "buffer", sys.stdout)
    stream.write(encode(line + "\n"))
    stream.flush()


def answer(value):
    # type: (object) -> None
    """The last line is that of any probe."""
    say("\n%s\nringbridge-answer yes" % as_json(value))
