"""Lets the record of an old node give a service's files, by the same rules as the node itself would have."""

import shutil
import sys

from file_index import BLOCK, checksum, flush, note_hard_links
from file_rules import DIRECTORY, FILE, LINK, PROGRAM, REGULAR, Entry, is_below
from node_text import decode
from old_files import STATE
from path_kinds import COMMON, SYSTEM, has_program

MYPY = False
if MYPY:
    from tarfile import TarFile, TarInfo  # noqa: F401
    from typing import IO, BinaryIO  # noqa: F401

    from file_delivery import Delivery  # noqa: F401


def content_of(member, archive):
    # type: (TarInfo, TarFile) -> IO[bytes]
    file = archive.extractfile(member)
    if file is None:
        raise ValueError("the record has no content for %s" % member.name)
    return file


def entry_of(member, archive):
    # type: (TarInfo, TarFile) -> Entry
    entry = Entry(member.name[1:], DIRECTORY)
    entry.mode, entry.uid, entry.gid = member.mode, member.uid, member.gid
    entry.user, entry.group = member.uname or str(member.uid), member.gname or str(member.gid)
    if member.issym():
        entry.kind, entry.content = LINK, member.linkname
    elif not member.isdir():
        file = content_of(member, archive)
        block = file.read(BLOCK)
        entry.kind = has_program(member.mode, decode(block[:4])) and PROGRAM or FILE
        entry.modified = int(member.mtime)
        checksums = []
        while block:
            checksums.append(checksum(block))
            entry.size += len(block)
            block = file.read(BLOCK)
        entry.content = "".join(checksums)
    return entry


def deliver(archive, delivery):
    # type: (TarFile, Delivery) -> None
    index = delivery.index
    members = {}
    given = {}
    files = {}  # type: dict[str, list[Entry]]
    for member in archive.getmembers():
        path = member.name[1:]
        # The archive also has the files of the node's other services.
        if is_below(path, index.rules.trees) and not (SYSTEM.match(path) or COMMON.match(path)):
            members[path], given[path] = member, entry_of(member, archive)
            # A record has no extended attributes.
            if given[path].kind == index[path].kind:
                given[path].acl, given[path].attributes = index[path].acl, index[path].attributes
            if given[path].kind in REGULAR:
                files.setdefault(member.islnk() and member.linkname or member.name, []).append(given[path])
    note_hard_links(list(files.values()))
    # It says nothing about a tree that only another node's survey has found.
    known = dict.fromkeys(given)
    entries = delivery.choose(given, dict([item for item in index.entries.items() if is_below(item[0], known)]))
    for entry in entries:
        if entry.kind in REGULAR and not entry.has_content_of(index[entry.path]):
            draft = open(delivery.draft(entry.path), "wb")
            shutil.copyfileobj(content_of(members[entry.path], archive), draft)
            draft.close()
            flush(draft.name)
    delivery.adopt(entries)


def restore(source, delivery):
    # type: (BinaryIO, Delivery) -> None
    # No other copy should spend its pause on these imports.
    import tarfile
    import tempfile

    delivery.discard_drafts()
    # A hard link refers to an earlier member, so a pipe would not do.
    received = tempfile.TemporaryFile(dir=STATE)
    shutil.copyfileobj(source, received)
    received.seek(0)
    try:
        deliver(tarfile.open(fileobj=received, mode="r:"), delivery)
    except (EOFError, KeyError, tarfile.TarError):
        sys.exit("the record's files.tar is damaged")
