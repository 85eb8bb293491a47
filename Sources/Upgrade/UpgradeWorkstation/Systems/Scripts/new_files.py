"""Puts the files of an old node's archive on a new system. It runs on Python 3.6.

    restore ARCHIVE TREE... OPTION... for prepare.sh; see `parser`
    make KIND PATH MODE USER GROUP    for prepare.sh: a `directory`, or an empty `file`
    update TREE... OPTION...          for the driver: only the trees that were restored before, from standard input.
                                      A file that has changed since then replaces an edited one too

The archive is not trusted. No member is extracted by its name: a file is written only within a tree that the arguments
name, and only through links that the system itself has. The ledger tells our own files from those that were edited.
"""

import argparse
import glob
import grp
import json
import os
import pwd
import re
import shutil
import stat
import sys
import tarfile
import tempfile
import time
from typing import IO, Dict, List, Set

from node_text import BLOCK, digest, printable, read, say
from path_kinds import (
    COMMON,
    COMPANION,
    DISTRIBUTION,
    GUARDED,
    INIT_FUNCTIONS,
    SETTINGS,
    SYSTEM,
    ancestors,
    has_program,
    is_within,
    may_be_written,
)

STATE = "/var/lib/cluster-preparation"
LEDGER = STATE + "/ledger.json"
LINK = "link "
DIRECTORY = "directory"
# Only on a serial console does `functions` print no colours, which Pacemaker cannot take (`upsets_pacemaker`).
# `pidof -m` omits the other instances of the calling script, which -x would find (pidof(8) of RHEL 6).
FORMER_TOOLS = r"""# prepare.sh has added these stand-ins for tools that only the old system had.
CONSOLETYPE=serial
usleep() { sleep "$1e-6"; }
first_arguments() { { tr '\0' '\n' < "/proc/$1/cmdline"; } 2> /dev/null | head -n 2; }
pidof() {
    local word pid found= omitted=
    for word; do
        shift
        if [ "$word" = -m ]; then omitted=$(first_arguments $$); else set -- "$@" "$word"; fi
    done
    for pid in $(command pidof "$@"); do
        case $(first_arguments "$pid") in '' | "$omitted") ;; *) found="${found:+$found }$pid" ;; esac
    done
    [ -n "$found" ] && echo "$found"
}

"""


class Ledger:
    def __init__(self) -> None:
        stored = {}
        if os.path.exists(LEDGER):
            with open(LEDGER) as file:
                stored = json.load(file)
        # By path, the `fingerprint` of what was put there.
        self.files: Dict[str, str] = stored.get("files", {})
        # By tree, whether it may replace the system's files. Only release 0.5.0 has restored some that may not.
        self.trees: Dict[str, bool] = stored.get("trees", {})

    def save(self) -> None:
        with open(LEDGER + ".new", "w") as file:
            json.dump(vars(self), file)
            file.flush()
            os.fsync(file.fileno())
        os.replace(file.name, LEDGER)


def fingerprint(path: str) -> str:
    """Empty if nothing is there."""
    if os.path.islink(path):
        return LINK + os.readlink(path)
    if os.path.isfile(path):
        return digest(path)
    return DIRECTORY if os.path.exists(path) else ""


def is_data(path: str, example: str) -> bool:
    return may_be_written(path, has_program(os.lstat(example).st_mode, read(example, 4)))


def open_files() -> Set[str]:
    found = set()
    for link in glob.glob("/proc/[0-9]*/fd/*"):
        try:
            found.add(os.readlink(link))
        except OSError:
            pass
    return found


def set_owner(path: str, user: str, group: str, mode: int, uid: int, gid: int) -> None:
    """An account may have another id here, so its name counts first."""
    try:
        uid = pwd.getpwnam(user).pw_uid
    except KeyError:
        pass
    try:
        gid = grp.getgrnam(group).gr_gid
    except KeyError:
        pass
    os.lchown(path, uid, gid)
    if os.path.islink(path):
        return
    privileges = mode & ((0 if uid else stat.S_ISUID) | (0 if gid else stat.S_ISGID)) if os.path.isfile(path) else 0
    os.chmod(path, stat.S_IMODE(mode) & ~privileges)


class Restoration:
    def __init__(self, options: argparse.Namespace) -> None:
        self.options = options
        self.ledger = Ledger()
        self.copies = "%s/replaced/%s-%d" % (STATE, time.strftime("%Y%m%d-%H%M%S"), os.getpid())
        self.busy = open_files()
        self.has_served = any(read(index, 8) == "serving\n" for index in glob.glob(STATE + "/services/*"))
        self.written: List[str] = []
        self.kept: List[str] = []
        self.refused: List[str] = []

    def is_safe(self, path: str) -> bool:
        real = os.path.join(os.path.realpath(os.path.dirname(path)), os.path.basename(path))
        if path != os.path.normpath(path) or not re.match("/[^/]", path):
            return False
        if any(SYSTEM.match(name) or COMMON.match(name) for name in (path, real)):
            return False
        links = [above for above in ancestors(path)[:-1] if os.path.islink(above)]
        return all(self.is_of_system(link) for link in links) and not is_within(real, self.options.shared)

    def is_of_system(self, link: str) -> bool:
        """One of ours may have a second name, through a link such as /lib."""
        return os.lstat(link).st_uid == 0 and os.lstat(link).st_mtime != 0

    def may_be_anothers(self, path: str, example: str) -> bool:
        """The record of one service's node has outdated data of any other. `example` has the file's content."""
        if not is_within(path, self.options.common) or COMPANION.sub("", path) in self.options.written:
            return False
        return is_data(path, example)

    def set_aside(self, path: str) -> None:
        os.makedirs(os.path.dirname(self.copies + path), exist_ok=True)
        try:
            os.link(path, self.copies + path, follow_symlinks=False)
            return
        except OSError:
            shutil.copy2(path, self.copies + path, follow_symlinks=False)
        status = os.lstat(path)
        os.lchown(self.copies + path, status.st_uid, status.st_gid)

    def clear(self, path: str) -> None:
        """Sets a file of ours aside, or a directory with all that is in it."""
        found = list(os.walk(path, topdown=False)) if fingerprint(path) == DIRECTORY else []
        for each in [f"{top}/{name}" for top, directories, files in found for name in files + directories] + [path]:
            if os.path.isdir(each) and not os.path.islink(each):
                os.rmdir(each)
                continue
            if os.path.isfile(each) or os.path.islink(each):
                self.set_aside(each)
                self.written.append(each)
            os.remove(each)
        self.ledger.files = {name: value for name, value in self.ledger.files.items() if not is_within(name, [path])}

    def restore(self, packed: IO[bytes], trees: Dict[str, bool]) -> None:
        stock = set(self.options.stock)
        present = set()
        with tarfile.open(fileobj=packed, mode="r:") as archive:
            for member in archive:
                path = member.name[1:] if member.name.startswith("./") else ""
                above = [tree for tree in ancestors(path) if tree in trees]
                if not above or (SYSTEM.match(path) and path not in trees):
                    continue
                present.add(path)
                if not self.is_safe(path) or member.isdev() or member.issparse():
                    self.refused.append(path)
                    continue
                # The new package's version of an unchanged default is the better one.
                is_default = path in stock or bool(INIT_FUNCTIONS.match(path))
                # Among the system's files, only what an earlier run has restored is known to belong to no package.
                is_ours = self.options.command == "update" and path in self.ledger.files
                replaces = trees[above[-1]] and (is_ours or not (DISTRIBUTION.match(path) or GUARDED.match(path)))
                self.put(archive, member, path, replaces, is_default)
        self.refused += [tree for tree in trees if tree not in present]
        self.remove_all_but(present, {tree for tree in trees if tree in present})
        self.ledger.trees.update(trees)

    def put(
        self, archive: tarfile.TarFile, member: tarfile.TarInfo, path: str, replaces: bool, is_default: bool
    ) -> None:
        current = fingerprint(path)
        ours = self.ledger.files.get(path)
        is_of_other_kind = current == ours and (current == DIRECTORY) != member.isdir()
        if is_of_other_kind and is_within(path, self.options.common):
            return
        if is_of_other_kind and not any(is_within(name, [path]) for name in self.busy):
            self.clear(path)
            current, ours = "", None
        if current and not ours and is_default:
            return
        # The administrator may have removed it.
        if self.options.command == "update" and not current and (ours or not os.path.isdir(os.path.dirname(path))):
            return
        os.makedirs(os.path.dirname(path), exist_ok=True)
        if member.isdir():
            if not current:
                os.mkdir(path)
            if not current or (current == DIRECTORY and replaces and not ours):
                set_owner(path, member.uname, member.gname, member.mode, member.uid, member.gid)
                self.ledger.files[path] = DIRECTORY
            return
        with tempfile.TemporaryDirectory(dir=os.path.dirname(path)) as directory:
            draft = directory + "/draft"
            self.unpack(archive, member, draft)
            wanted = fingerprint(draft)
            if (current and wanted == ours) or self.may_be_anothers(path, draft):
                return
            # A service has removed it since, and an outdated journal could damage its data.
            if ours and not current and self.has_served and not (member.issym() or SETTINGS.match(path)):
                if is_data(path, draft):
                    return
            if current != wanted:
                may_go = current == ours if ours else replaces and current != DIRECTORY
                # The file of another service, which may run here, is not this one's to replace.
                is_own = path in self.options.written or not is_within(path, self.options.common)
                if self.options.command == "update" and is_own:
                    may_go = may_go or (replaces and current != DIRECTORY)
                if current and (path in self.busy or not may_go):
                    self.kept.append(path)
                    return
                if current:
                    self.set_aside(path)
                self.written.append(path)
            # An equal file may still have the wrong owner.
            if current != wanted or (replaces and path not in self.busy):
                os.replace(draft, path)
            self.ledger.files[path] = wanted

    def unpack(self, archive: tarfile.TarFile, member: tarfile.TarInfo, path: str) -> None:
        if member.issym():
            os.symlink(member.linkname, path)
        else:
            source = archive.extractfile(member)
            if source is None:
                sys.exit("the archive has no content for %s" % printable(member.name))
            with open(path, "wb") as file:
                start = source.read(BLOCK)
                if self.options.bash and os.path.basename(os.path.realpath("/bin/sh")) != "bash":
                    start = re.sub(rb"\A#! ?/bin/sh\b", b"#!/bin/bash", start)
                if INIT_FUNCTIONS.match(member.name) and b"consoletype" in start:
                    file.write(FORMER_TOOLS.encode())
                file.write(start)
                shutil.copyfileobj(source, file)
        set_owner(path, member.uname, member.gname, member.mode, member.uid, member.gid)
        # The time 0 marks a link as one from an archive, even if this run is killed.
        moment = 0 if member.issym() else member.mtime
        os.utime(path, (moment, moment), follow_symlinks=False)

    def remove_all_but(self, present: Set[str], trees: Set[str]) -> None:
        """An outdated journal beside a newer database could damage it."""
        for path, ours in list(self.ledger.files.items()):
            if path in present or ours == DIRECTORY or trees.isdisjoint(ancestors(path)):
                continue
            if self.is_safe(path) and path not in self.busy and fingerprint(path) == ours:
                if self.may_be_anothers(path, path):
                    continue
                self.set_aside(path)
                os.remove(path)
                del self.ledger.files[path]
                self.written.append(path)

    def make(self, kind: str, path: str, mode: str, user: str, group: str) -> None:
        """What root owns stays as the new system has it."""
        if not self.is_safe(path):
            self.refused.append(path)
        elif not os.path.lexists(path) or (
            user != "root" and not os.path.islink(path) and path not in self.ledger.files
        ):
            os.makedirs(path if kind == DIRECTORY else os.path.dirname(path), exist_ok=True)
            if not os.path.lexists(path):
                open(path, "x").close()
            uid, gid = [int(name) if name.isdigit() else 0 for name in (user, group)]
            set_owner(path, user, group, int(mode, 8), uid, gid)
            self.ledger.files[path] = DIRECTORY


def parser() -> argparse.ArgumentParser:
    result = argparse.ArgumentParser()
    result.add_argument("command", choices=["restore", "update", "make"])
    result.add_argument("subjects", nargs="*")
    result.add_argument("--stock", type=str.splitlines, default=[], help="files that the site has never changed")
    result.add_argument("--shared", type=str.splitlines, default=[], help="the mount points of the shared storage")
    result.add_argument("--common", type=str.splitlines, default=[], help="the trees that other services use too")
    result.add_argument("--written", type=str.splitlines, default=[], help="the files that only this one has open")
    result.add_argument("--bash", action="store_true", help="the old /bin/sh was bash")
    return result


def main(arguments: List[str]) -> None:
    options = parser().parse_args(arguments)
    os.umask(0o022)
    work = Restoration(options)
    try:
        if options.command == "make":
            work.make(*options.subjects)
        elif options.command == "update":
            known = work.ledger.trees
            os.makedirs(STATE, mode=0o700, exist_ok=True)
            # A hard link refers to an earlier member, so a pipe would not do.
            with tempfile.TemporaryFile(dir=STATE) as received:
                shutil.copyfileobj(sys.stdin.buffer, received)
                received.seek(0)
                work.restore(received, {tree: known[tree] for tree in options.subjects if tree in known})
        else:
            with open(options.subjects[0], "rb") as packed:
                work.restore(packed, dict.fromkeys(options.subjects[1:], True))
    except (OSError, EOFError, KeyError, tarfile.TarError) as error:
        sys.exit(printable(str(error)))
    finally:
        work.ledger.save()
    if work.written:
        os.sync()
    if options.command == "update":
        say("\nringbridge-stream")
        say(
            json.dumps(
                {
                    "written": [printable(path) for path in work.written],
                    "kept": [printable(path) for path in work.kept + work.refused],
                    "keeping": [os.path.dirname(work.copies)] if os.path.isdir(work.copies) else [],
                }
            )
        )
        return
    for path in work.kept:
        say("kept %s" % printable(path))
    for path in work.refused:
        say("refused %s: it is the system's own, lies behind a link, or is not in the archive" % printable(path))
    sys.exit(bool(work.refused))


if __name__ == "__main__":
    main(sys.argv[1:])
