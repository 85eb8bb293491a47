"""Lists what a new system lacks of the records. Each argument is a `SystemSurvey.Requirement` in JSON."""

import fnmatch
import glob
import grp
import json
import os
import pwd
import re
import shlex
import socket
from typing import Any, Dict, List

import new_firewall
from new_copies import is_carried_over
from new_files import STATE, Ledger, fingerprint
from new_logins import Logins
from node_text import PASSWORD_FILE_LIMIT, answer, digest, expanded, mentions, read, secrets_in, tokens
from path_kinds import ancestors

Question = Dict[str, Any]
INCLUDE = re.compile(r"""(?im)^[ \t]*(?:!?include\w*|source|\.)[ \t=]+["']?([^\s"';]+)""")
INCLUDE_LIMIT = 500
# Few old systems have an account from here on, and packages take their ids from 100 up or from 999 down.
FIRST_SPARE_ID = 700
LAST_ORDINARY_ID = 60000


def account(question: Question) -> List[str]:
    """Any of `names` will do, because distributions call the same account differently."""
    is_user = question["kind"] == "user"
    entries = []
    for name in question["names"]:
        try:
            entries.append(pwd.getpwnam(name)[:3] if is_user else grp.getgrnam(name)[:3])
        except KeyError:
            pass
    if any(entry[2] == question["id"] for entry in entries):
        return []
    label = "uid" if is_user else "gid"
    fact = "%s belongs to %s %d" % (question["subject"], label, question["id"])
    if not entries:
        return ["%s, but there is no %s %s" % (fact, question["kind"], question["names"][0])]
    absence = "" if entries[0][0] == question["names"][0] else "there is no %s, and " % question["names"][0]
    return ["%s, but %s%s has %s %s" % (fact, absence, entries[0][0], label, entries[0][2])]


def renumbering(question: Question) -> List[str]:
    """The commands that give an existing account its old id. The local files follow their owners."""
    if question["kind"] not in ("user", "group"):
        return []
    is_user = question["kind"] == "user"
    entries = pwd.getpwall() if is_user else grp.getgrall()
    ids = {entry[0]: entry[2] for entry in entries}
    name = next((name for name in question["names"] if name in ids), None)
    if name is None or ids[name] > LAST_ORDINARY_ID:
        return []
    free = next(id for id in range(FIRST_SPARE_ID, LAST_ORDINARY_ID) if id not in ids.values())
    rows = [line.split() for line in read("/etc/fstab").splitlines() if not line.lstrip().startswith("#")]
    disks = sorted({"/"} | {row[1] for row in rows if row[2:] and re.match(r"ext\d|xfs|btrfs", row[2])})
    tool, test, change = ("usermod -u", "-uid", "chown") if is_user else ("groupmod -g", "-gid", "chgrp")
    commands = []
    for each, id in [(holder, free) for holder in ids if ids[holder] == question["id"]][:1] + [(name, question["id"])]:
        search = "find %s -xdev %s %d" % (" ".join(map(shlex.quote, disks)), test, ids[each])
        commands.append("%s %d %s && %s -exec %s -h %d {} +" % (tool, id, shlex.quote(each), search, change, id))
    return commands


def members(question: Question) -> List[str]:
    """A member who has no account here needs no access."""
    lacks = []
    for name in question["names"]:
        try:
            if grp.getgrnam(question["subject"]).gr_gid not in os.getgrouplist(name, pwd.getpwnam(name).pw_gid):
                lacks.append("%s is not in the group %s" % (name, question["subject"]))
        except KeyError:
            pass
    return lacks


def login(question: Question) -> List[str]:
    if not LOGINS.differs(question["subject"], question["names"]):
        return []
    return ["%s has another password field, age or expiry in /etc/shadow than on the old node" % question["subject"]]


def site(question: Question) -> List[str]:
    """prepare.sh keeps the version that has last succeeded. A waiver must not cover the next one."""
    path = STATE + "/site.sh"
    if os.path.isfile(path) and digest(path, "sha256") == question["digest"]:
        return []
    return ["the present site.sh (checksum %s) has not run on this system" % question["digest"][:8]]


def unrestored(question: Question) -> List[str]:
    return [] if is_carried_over(question["subject"], question["kind"] == "edited", LEDGER) else [question["subject"]]


def host(question: Question) -> List[str]:
    try:
        socket.getaddrinfo(question["subject"], None)
    except (OSError, UnicodeError):
        return ["the name %s, which the old /etc/hosts had, does not resolve" % question["subject"]]
    return []


def file(question: Question) -> List[str]:
    if os.path.exists(question["subject"]) or gets_update(question["subject"]):
        return []
    use = "%s names" % question["source"] if "source" in question else "the service has open"
    return ["%s, which %s, is missing" % (question["subject"], use)]


def agent(question: Question) -> List[str]:
    if os.path.isfile(question["subject"]) and os.access(question["subject"], os.X_OK):
        return []
    return ["the fence agent %s is missing or not executable" % question["subject"]]


def firewall(question: Question) -> List[str]:
    if new_firewall.is_active():
        return []
    return ["no firewall is active, so everybody could reach %s, unlike on the old system" % question["subject"]]


def passwords(question: Question) -> List[str]:
    lacks = []
    path = question["subject"]
    for name in question["names"]:
        try:
            pwd.getpwnam(name)
        except KeyError:
            lacks.append("there is no user %s, who has a password in %s" % (name, path))
    # Samba has moved its files from /etc/samba to /var/lib/samba, and then into `private`.
    if "/samba/" in path and path.endswith("/passdb.tdb") and "source" not in question:
        path = "/var/lib/samba/private/passdb.tdb"
    if path == question["subject"] and gets_update(path):
        return lacks
    known = tokens(read(path, PASSWORD_FILE_LIMIT))
    absent = [name for name in question["names"] if name not in known]
    if absent:
        lacks.append("%s lacks the password of %s" % (path, ", ".join(absent[:8])))
    elif fingerprint(path) != question["digest"] and os.stat(path).st_mtime < question.get("changed", 0):
        lacks.append("%s is older than a change of the passwords on the old node" % path)
    return lacks


def secret(question: Question) -> List[str]:
    """A setting that is absent may have moved to another file."""
    path = question["subject"]
    [name] = question["names"]
    if gets_update(path) or secrets_in(path).get(name, question["digest"]) == question["digest"]:
        return []
    return ["%s in %s has another value than on the old node" % (name, path)]


def storage(question: Question) -> List[str]:
    """With its package's settings, a server starts and answers, but has none of the data."""
    subject = question["subject"]
    if not os.path.exists(subject) or gets_update(subject):
        return []
    paths = [subject]
    for path in paths:
        text = expanded(path, {})
        if any(mentions(text, mount) for mount in question["names"]):
            return []
        names = [os.path.join(base, name) for name in INCLUDE.findall(text) for base in ancestors(subject)[-3:-1]]
        found = {match for name in names for match in glob.glob(name) + glob.glob(name + "/*")}
        paths += sorted(found - set(paths))[: INCLUDE_LIMIT - len(paths)]
    return ["%s named %s on the old node, and no longer does" % (subject, question["names"][0])]


def gets_update(path: str) -> bool:
    """Whether the driver itself brings the file up to date, before the service can start here."""
    is_restored = any(tree in LEDGER.trees for tree in ancestors(path))
    return is_restored and fingerprint(path) == LEDGER.files.get(path, "")


def still_applies(question: Question) -> bool:
    """The administrator may have rewritten or replaced the file that names it."""
    if "source" not in question or question.get("isSourceShared"):
        return True
    text = expanded(question["source"], {})
    # As in `Include conf.d/*.conf`. More stars could take an old fnmatch very long.
    words = [word for word in re.findall(r"[\w./*-]+", text) if re.search(r"\w/", word) and word.count("*") < 3]
    patterns = [word if word.startswith("/") else "*/" + word for word in words]
    return question["subject"] in text or any(fnmatch.fnmatchcase(question["subject"], each) for each in patterns)


LEDGER = Ledger()
LOGINS = Logins()
KINDS = {
    "user": account,
    "group": account,
    "members": members,
    "login": login,
    "site": site,
    "added": unrestored,
    "edited": unrestored,
    "host": host,
    "agent": agent,
    "firewall": firewall,
    "passwords": passwords,
    "secret": secret,
    "storage": storage,
}


def main(arguments: List[str]) -> None:
    questions = [json.loads(argument) for argument in arguments]
    lacks = [KINDS.get(each["kind"], file)(each) if still_applies(each) else [] for each in questions]
    repairs = [renumbering(each) if lacks[index] else [] for index, each in enumerate(questions)]
    answer({"lacks": lacks, "repairs": repairs, "restored": list(LEDGER.trees)})
