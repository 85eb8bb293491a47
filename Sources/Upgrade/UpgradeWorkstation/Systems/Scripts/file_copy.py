"""Copies the local files of a service between any two nodes, through the workstation. It runs on Python 2.3 and 3.

    do=list      on the receiver: prints its index
    do=send      on the giver: reads that, and prints each entry that differs, a file with its differing blocks
    do=receive   on the receiver: reads that into drafts. With `last`, it then puts them in place
    do=pack      on the giver: prints all entries, for an old system that is yet to be restored
    do=unpack    on that system: reads them, and puts those in place that `send` would have sent
    do=restore   on a new system: the same for the files.tar in the record of a giver that is lost
    do=rest      on a node that the service may get later: sets its queues aside, and discards the drafts
    do=leave     the same on a new system that the service has left for the old side

`send` begins with a list of the files that differ and may be another service's. Unless they may stay behind, nothing
is copied then.

A list has a line for each `Entry`, and ends with an empty line. So do the blocks of a file, each of which follows a
line with its number.
"""

import os
import stat
import sys

from file_delivery import Delivery
from file_index import BLOCK, DIGEST_LENGTH, IDLE, Index, as_line, entries_in, open_file
from file_record import restore
from file_rules import REGULAR, Entry, Rules, is_below
from node_text import as_json, encode, printable, say, sections

MYPY = False
if MYPY:
    from typing import BinaryIO  # noqa: F401

# A reply names at most so many files.
NAME_LIMIT = 1000


def status_of(entry):
    # type: (Entry) -> tuple[int, str, str, int, str, str, str]
    """No file arrives with root's privileges, so those bits do not count."""
    ignored = entry.kind in REGULAR and stat.S_ISUID | stat.S_ISGID or 0
    mode = entry.mode & ~ignored
    return (mode, entry.user, entry.group, entry.modified, entry.acl, entry.attributes, entry.first_name)


class Dispatch:
    def __init__(self, index, target):
        # type: (Index, BinaryIO) -> None
        self.index = index
        self.target = target
        self.is_last = index.is_last
        # The receiver's.
        self.present = {}  # type: dict[str, Entry]
        self.drafts = {}  # type: dict[str, Entry]

    def theirs(self, path):
        # type: (str) -> Entry
        return self.present.get(path) or Entry(path)

    def send(self):
        # type: () -> None
        rules = self.index.rules
        chosen, disputed = rules.choose(self.index.entries, self.present)
        for path in disputed:
            self.target.write(as_line(Entry(path)))
        self.target.write(encode("\n"))
        for path in not rules.unresolved(disputed) and chosen or []:
            entry = rules.for_receiver(path, self.index.entries, self.present)
            is_same = entry.has_content_of(self.theirs(path))
            # A file that the service has open gets its draft now, even if it changes only later.
            is_awaited = not self.is_last and path in rules.written
            is_alike = status_of(entry) == status_of(self.theirs(path)) and not entry.adds_to(self.theirs(path))
            if is_same and is_alike and not is_awaited:
                continue
            if entry.kind in REGULAR and not (self.is_last and is_same):
                self.send_file(entry)
            else:
                self.target.write(as_line(entry))
        self.target.write(encode("\n"))

    def pack(self):
        # type: () -> None
        for entry in self.index.entries.values():
            if entry.kind in REGULAR:
                self.send_file(entry)
            else:
                self.target.write(as_line(entry))
        self.target.write(encode("\n"))

    def send_file(self, entry):
        # type: (Entry) -> None
        try:
            file = open_file(entry.path)
        except EnvironmentError:
            if self.is_last:
                raise
            return
        base = self.drafts.get(entry.path) or self.theirs(entry.path)
        known = base.kind in REGULAR and base.content or ""
        self.target.write(as_line(entry))
        for number in range(len(entry.content) // DIGEST_LENGTH):
            part = slice(number * DIGEST_LENGTH, (number + 1) * DIGEST_LENGTH)
            if entry.content[part] != known[part]:
                length = min(BLOCK, entry.size - number * BLOCK)
                file.seek(number * BLOCK)
                block = file.read(length)
                # A running service may have shortened the file.
                self.target.write(encode("%d\n" % number) + block + encode("\0") * (length - len(block)))
        self.target.write(encode("\n"))
        file.close()


def perform(request):
    # type: (dict[str, list[str]]) -> None
    source, target = os.fdopen(0, "rb"), os.fdopen(os.dup(1), "wb")
    [command] = request["do"]
    index = Index(request, Rules(request))
    if command in ("send", "pack"):
        dispatch = Dispatch(index, target)
        if command == "send":
            dispatch.present, dispatch.drafts = entries_in(source), entries_in(source)
        index.rules.add_written([path for path in index.busy if not is_below(path, index.rules.common)])
        since = [int(time) for time in request.get("since", [])] + [None]
        index.scan(True, since[0])
        index.save()
        say("\nringbridge-stream")
        {"send": dispatch.send, "pack": dispatch.pack}[command]()
    elif command == "list":
        index.scan()
        index.save()
        say("\nringbridge-stream")
        index.write(target)
    else:
        delivery = Delivery(index)
        if command == "receive":
            delivery.receive(source)
        elif command == "unpack":
            index.scan()
            delivery.unpack(source)
        elif command == "restore":
            index.scan()
            restore(source, delivery)
        else:
            index.scan()
            delivery.withdraw_queues()
            if command == "leave":
                index.state = IDLE
            delivery.discard_drafts()
        say("\nringbridge-stream")
        reply = {"written": delivery.written, "kept": delivery.left, "keeping": list(delivery.keeping)}
        reply["disputed"] = index.rules.unresolved(delivery.disputed)
        reply["leftBehind"] = index.is_last and delivery.disputed or []
        say(as_json(dict([(key, paths[:NAME_LIMIT]) for key, paths in reply.items()])))
    target.flush()


def main(arguments):
    # type: (list[str]) -> None
    os.umask(stat.S_IWGRP | stat.S_IWOTH)
    try:
        perform(sections(arguments)[0])
    except (EnvironmentError, ValueError):
        sys.exit(printable(str(sys.exc_info()[1])))
