"""The accounts of an old node that a service uses."""

import grp
import os  # noqa: F401
import pwd
import re
import stat

from node_text import PASSWORD_FILE_LIMIT, ordered, read, tokens
from path_kinds import is_within

# UID_MIN of RHEL 4 to 6, and the ids from which nfsnobody and its like begin.
SITE_IDS = (500, 65534)
NAMES_AN_ACCOUNT = re.compile(r"(?i)user|group|owner|chown|chuid|\bsu\b|\bsudo\b")


def owners_of(entries):
    # type: (list[tuple[str, os.stat_result]]) -> list[str]
    """Facts of the form `KIND ID PATH`. With the kind `access`, the group may do more than others."""
    examples = {}  # type: dict[str, str]
    for path, status in entries:
        examples.setdefault("owner %d" % status.st_uid, path)
        examples.setdefault("group %d" % status.st_gid, path)
        if (status.st_mode >> 3) & ~status.st_mode & stat.S_IRWXO:
            examples.setdefault("access %d:%d" % (status.st_uid, status.st_gid), path)
    return ["%s %s" % pair for pair in examples.items()]


def name_of(id, is_group):
    # type: (int, bool) -> str
    """Empty without an account."""
    try:
        return (is_group and grp.getgrgid(id) or pwd.getpwuid(id))[0]
    except (KeyError, OverflowError):
        return ""


def local_ids(path):
    # type: (str) -> dict[str, int]
    return dict(
        [(name, int(id)) for name, id in re.findall(r"(?m)^([^:+\n]+):[^:\n]*:(\d+):", read(path, PASSWORD_FILE_LIMIT))]
    )


class Accounts:
    def __init__(self):
        # type: () -> None
        self.local_users = local_ids("/etc/passwd")
        self.local_groups = local_ids("/etc/group")
        # By id, a file on the shared storage that has it, or "".
        self.users = {}  # type: dict[int, str]
        self.groups = {}  # type: dict[int, str]
        # By gid, the owners of the shared files to which it gives access.
        self.access = {}  # type: dict[int, dict[int, str]]

    def add(self, uid, gid):
        # type: (int, int) -> None
        self.users.setdefault(uid, "")
        self.groups.setdefault(gid, "")

    def add_fact(self, fact):
        # type: (str) -> None
        kind, id, path = fact.split(" ", 2)
        if kind == "access":
            uid, gid = id.split(":")
            self.access.setdefault(int(gid), {})[int(uid)] = path
        else:
            {"owner": self.users, "group": self.groups}[kind][int(id)] = path

    def site_users_in(self, text):
        # type: (str) -> list[str]
        return ordered([word for word in tokens(text) if SITE_IDS[0] <= self.local_users.get(word, 0) < SITE_IDS[1]])

    def add_named(self, text):
        # type: (str) -> None
        """The names of system accounts are ordinary words, so they count only beside one such as `user`."""
        likely = tokens("\n".join([line for line in text.splitlines() if NAMES_AN_ACCOUNT.search(line)]))
        for word in tokens(text):
            for ids, used in ((self.local_users, self.users), (self.local_groups, self.groups)):
                if word in ids and (word in likely or SITE_IDS[0] <= ids[word] < SITE_IDS[1]):
                    used.setdefault(ids[word], "")

    def homes(self):
        # type: () -> list[str]
        """Those of the local users so far, except root's."""
        names = [name for name, uid in self.local_users.items() if uid and uid in self.users]
        rows = [line.split(":") for line in read("/etc/passwd", PASSWORD_FILE_LIMIT).splitlines()]
        wanted = dict.fromkeys(names)
        return ordered([row[5] for row in rows if row[6:] and row[0] in wanted])

    def describe(self, mounts):
        # type: (list[str]) -> dict[str, object]
        """With the members of the groups, and those who live on `mounts`. An id without a name needs no account."""
        people = [
            row
            for row in [line.split(":") for line in read("/etc/passwd", PASSWORD_FILE_LIMIT).splitlines()]
            if row[6:]
        ]
        teams = [
            row for row in [line.split(":") for line in read("/etc/group", PASSWORD_FILE_LIMIT).splitlines()] if row[3:]
        ]
        members = {}  # type: dict[int, list[str]]
        for row in [row for row in teams if row[0] in self.local_groups]:
            members[int(row[2])] = [name for name in row[3].split(",") if self.local_users.get(name)]
        for row in [row for row in people if self.local_users.get(row[0])]:
            members.setdefault(int(row[3]), []).append(row[0])
            if is_within(row[5], mounts):
                self.users.setdefault(int(row[2]), "")
        for gid in [gid for gid in self.groups if gid >= SITE_IDS[0] or (gid and gid in self.access)]:
            for name in members.get(gid, []):
                self.users.setdefault(self.local_users[name], "")
        for gid in members:
            members[gid] = ordered([name for name in members[gid] if self.local_users[name] in self.users])
            if members[gid] and gid >= SITE_IDS[0]:
                self.groups.setdefault(gid, "")
        users = [self.user(uid) for uid in self.users if uid]
        groups = [self.group(gid, members.get(gid, [])) for gid in self.groups if gid]
        return {"users": [user for user in users if user], "groups": [group for group in groups if group]}

    def user(self, uid):
        # type: (int) -> dict[str, object]
        try:
            name, _, _, gid, _, home, shell = pwd.getpwuid(uid)
        except (KeyError, OverflowError):
            return {}
        self.groups.setdefault(gid, "")
        return {
            "name": name,
            "id": uid % 2**32,
            "group": self.group(gid, []).get("name", "users"),
            "home": home,
            "shell": shell,
            "isLocal": name in self.local_users,
            "sharedFile": self.users[uid] or None,
        }

    def group(self, gid, members):
        # type: (int, list[str]) -> dict[str, object]
        try:
            name = grp.getgrgid(gid)[0]
        except (KeyError, OverflowError):
            return {}
        # A group whose only member owns the files anyway may have any id.
        uids = [self.local_users[member] for member in members]
        opened = [path for owner, path in self.access.get(gid, {}).items() if uids and uids != [owner]]
        return {
            "name": name,
            "id": gid % 2**32,
            "members": members,
            "isLocal": name in self.local_groups,
            "givesAccess": bool(opened),
            "sharedFile": (opened + [self.groups[gid]])[0] or None,
        }
