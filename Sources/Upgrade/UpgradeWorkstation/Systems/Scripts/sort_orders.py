"""A fingerprint of how this system sorts text under a collation, alike from Python 2.3 to 3.

Two systems have the same fingerprint if they put every one of a fixed set of strings into the same place.
"""

import locale
import os
import re
import struct
import sys

from node_text import encode, hashing

MYPY = False
if MYPY:
    from typing import Any, Callable  # noqa: F401

MISSING = "missing"
# Every character of the alphabets, of the punctuation and of the kana, and a sample of all the others.
CODE_POINTS = [
    (0x1, 0x700, 1),
    (0x700, 0x1E00, 7),
    (0x1E00, 0x2200, 1),
    (0x2200, 0x3040, 7),
    (0x3040, 0x3100, 1),
    (0x3100, 0xD800, 61),
    (0xE000, 0xFFFE, 31),
    (0x10000, 0x30000, 251),
]
# Case, accents, digits and punctuation have weights on several levels, which only longer strings show.
PIECES = [[ord(letter)] for letter in "aAbB12 -_.'"] + [[0xE9], [0xE4], [0xDF], [0x65, 0x301]]
LETTERS = "abcdefghijklmnopqrstuvwxyz"


def samples(is_unicode):
    # type: (bool) -> list[list[int]]
    """Each string as its characters. Another character set gets every byte, and a sample of the pairs."""
    found = [a + b + c for a in PIECES for b in PIECES for c in PIECES] + [a + b for a in PIECES for b in PIECES]
    # Some languages treat two letters as one.
    found += [[ord(a), ord(b)] for a in LETTERS + LETTERS.upper() for b in LETTERS]
    if is_unicode:
        return found + [[point] for start, end, step in CODE_POINTS for point in range(start, end, step)]
    pairs = [[a, b] for a in range(0x81, 0xFF, 3) for b in range(0xA1, 0xFF, 3)]
    return [text for text in found if max(text) < 0x100] + [[byte] for byte in range(1, 0x100)] + pairs


def utf8(point):
    # type: (int) -> list[int]
    """An old Python cannot hold every character."""
    count = (point >= 0x80) + (point >= 0x800) + (point >= 0x10000)
    lead = [0, 0xC0, 0xE0, 0xF0][count] | point >> 6 * count
    return [lead] + [0x80 | point >> 6 * index & 0x3F for index in range(count - 1, -1, -1)]


def digest_of_order(compare, is_unicode):
    # type: (Callable[[Any, Any], int], bool) -> str

    class Text:
        def __init__(self, characters):
            # type: (list[int]) -> None
            if is_unicode:
                characters = [byte for point in characters for byte in utf8(point)]
            self.data = struct.pack("%dB" % len(characters), *characters)

        def __lt__(self, other):
            # type: (Text) -> bool
            """The bytes break a tie, as they do in PostgreSQL."""
            return (compare(self.data, other.data), self.data) < (0, other.data)

    texts = [Text(characters) for characters in samples(is_unicode)]
    texts.sort()
    state = hashing("sha1")
    state.update(encode("\0").join([text.data for text in texts]))
    return str(state.hexdigest()[:16])


def libc_order(name):
    # type: (str) -> str
    try:
        locale.setlocale(locale.LC_CTYPE, name)
        locale.setlocale(locale.LC_COLLATE, name)
    except locale.Error:
        return MISSING
    is_unicode = locale.nl_langinfo(locale.CODESET) == "UTF-8"
    if sys.version_info[0] < 3:
        return digest_of_order(locale.strcoll, is_unicode)
    # Python 3 would call wcscoll.
    return digest_of_order(__import__("ctypes").CDLL(None).strcoll, is_unicode)


def icu_order(name, program):
    # type: (str, str) -> str
    """A system can have several versions of ICU, and the one that counts is the one that the server is linked with."""
    if not os.path.exists(program):
        return MISSING
    os.environ["RINGBRIDGE_SERVER"] = program
    libraries = os.popen('ldd "$RINGBRIDGE_SERVER"').read()
    path = re.search(r"=> (/\S*libicui18n\.so\.[a-z]*(\d+)(?:\.(\d+))?\S*)", libraries)
    if not path:
        raise OSError("`ldd %s` names no library of ICU" % program)
    ctypes = __import__("ctypes")
    library = ctypes.CDLL(path.group(1))
    suffixes = ["_%s" % path.group(2), "_%s_%s" % path.group(2, 3), ""]
    suffix = [each for each in suffixes if hasattr(library, "ucol_open" + each)][0]
    opening, comparing = getattr(library, "ucol_open" + suffix), getattr(library, "ucol_strcollUTF8" + suffix)
    opening.restype = ctypes.c_void_p
    status = ctypes.c_int(0)
    result = ctypes.byref(status)
    collator = ctypes.c_void_p(opening(encode(name), result))
    order = digest_of_order(lambda a, b: comparing(collator, a, len(a), b, len(b), result), True)
    if status.value > 0:
        raise OSError("ICU reports the error %d for %s" % (status.value, name))
    return order


def order_of(collation, program):
    # type: (str, str) -> str
    """`collation` is libc:LOCALE or icu:LOCALE."""
    provider, name = collation.split(":", 1)
    return provider == "icu" and icu_order(name, program) or libc_order(name)
