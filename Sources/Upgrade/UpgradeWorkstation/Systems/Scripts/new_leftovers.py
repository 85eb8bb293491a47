"""Clears up on a new system at `finish`. Leftovers.swift has the arguments."""

import grp
import os
import stat
import subprocess
from typing import Dict, List, Set, Tuple

from node_text import answer, as_json, read, say, sections
from old_files import STATE, foreign_mounts
from path_kinds import HOLDING, is_within

NETWORK_TYPES = ("nfs", "cifs", "smb", "fuse")


def mounts() -> Dict[str, str]:
    """The type of each."""
    rows = [line.split() for line in read("/proc/mounts").splitlines()]
    return {row[1].replace("\\040", " "): row[2] for row in rows}


def holdings(shared: List[str]) -> List[str]:
    """Our directories. One that another user has made under such a name is not among them."""
    skipped = foreign_mounts() + shared
    found: Dict[Tuple[int, int], str] = {}
    for path in [STATE] + [os.path.join(point, HOLDING) for point in mounts() if not is_within(point, skipped)]:
        try:
            status = os.lstat(path)
        except OSError:
            continue
        if stat.S_ISDIR(status.st_mode) and status.st_uid == 0:
            found.setdefault((status.st_dev, status.st_ino), path)
    return sorted(found.values())


def is_exposed(status: os.stat_result) -> bool:
    """Whether the group may do more than others. chown would clear the bits setuid and setgid of a program."""
    is_privileged = stat.S_ISREG(status.st_mode) and status.st_mode & (stat.S_ISUID | stat.S_ISGID)
    return bool((status.st_mode >> 3) & ~status.st_mode & stat.S_IRWXO and not is_privileged)


def regroup(top: str, owners: Set[Tuple[int, int]]) -> int:
    """Root's group has the same id on every node. The service is running, so no path is followed twice."""
    changed = 0
    device = os.stat(top).st_dev
    for _, directories, files, descriptor in os.fwalk(top):
        if os.fstat(descriptor).st_dev != device:
            directories.clear()
            continue
        for name in ["."] + files:
            try:
                status = os.stat(name, dir_fd=descriptor, follow_symlinks=False)
                if (status.st_uid, status.st_gid) in owners and is_exposed(status):
                    os.chown(name, -1, 0, dir_fd=descriptor, follow_symlinks=False)
                    changed += 1
            except FileNotFoundError:
                continue
    return changed


def regroup_all(request: Dict[str, List[str]]) -> Dict[str, object]:
    owners = set()
    holders = set()
    for uid, gid, *names in (group.split(":") for group in request["group"]):
        try:
            holder = grp.getgrgid(int(gid)).gr_name
        except KeyError:
            continue
        if holder not in names:
            owners.add((int(uid), int(gid)))
            holders.add(holder)
    types = mounts()
    present = [path for path in request["mount"] if os.path.realpath(path) in types]
    tops = [top for top in map(os.path.realpath, present) if owners and not types[top].startswith(NETWORK_TYPES)]
    return {"holders": sorted(holders), "mounted": present, "changed": sum(regroup(top, owners) for top in tops)}


def main(arguments: List[str]) -> None:
    request = sections(arguments)[0]
    task = request["task"][0]
    if task == "regroup":
        say("\nringbridge-stream\n" + as_json(regroup_all(request)))
        return
    shared = [os.path.realpath(path) for path in request.get("skip", [])]
    if task == "pack":
        say("\nringbridge-stream")
        members = ["." + path for path in holdings(shared)]
        os.execvp("tar", ["tar", "-C", "/", "--one-file-system", "--sparse", "-cf", "-", *members])
    if task == "remove":
        subprocess.call(["rm", "-rf", "--one-file-system", "--", *holdings(shared)])
    answer(holdings(shared))
