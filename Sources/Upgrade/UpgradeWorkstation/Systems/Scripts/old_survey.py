"""Prints what the services need of an old node, for `SystemSurvey`. `RecordedService` has the arguments.

Like the modules that it imports, it runs on Python 2.3, and changes nothing.
"""

import os
import re
import stat
import sys
import time

from node_text import PASSWORD_FILE_LIMIT, answer, digest, is_printable, names_in, ordered, read, sections

# Python 2.3 has no imports in parentheses.
from node_text import expanded, mentions, secrets_in  # isort: skip
from old_accounts import owners_of
from old_files import UNLIMITED, foreign_mounts, loose_mounts, owner, size, version, walk, worth_saving
from old_firewall import describe_firewall
from old_logs import Logs
from old_needs import Needs
from old_packages import Packages
from old_processes import Processes
from old_related import FILE_LIMIT, Related
from old_unsaved import Unsaved, unmounted_data
from path_kinds import CODE, DISTRIBUTION, LOGS, PASSWORDS, SETTINGS, ancestors, is_within, own_tree

SECRETS_PER_FILE = 16
FACT_LIMIT = 2000
EXPECTED_LIMIT = 200
# If a queue has more directories than this, they are its jobs.
QUEUE_DIRECTORIES = 20
# How many entries of a shared file system are looked at.
SAMPLE = 20000


def describe_place(path, status):
    # type: (str, os.stat_result) -> dict[str, object]
    names = owner(status)
    mode = stat.S_IMODE(status.st_mode)
    return {"path": path, "isFile": stat.S_ISREG(status.st_mode), "mode": mode, "user": names[0], "group": names[1]}


def queue_places(tree, entries):
    # type: (str, list[tuple[str, os.stat_result]]) -> list[dict[str, object]]
    """A queue arrives only with its service, but the test start already needs its directories."""
    if not is_within(tree, ["/var/spool"]):
        return []
    found = [(path, status) for path, status in entries if stat.S_ISDIR(status.st_mode) and is_printable(path)]
    if len(found) > QUEUE_DIRECTORIES:
        found = found[:1]
    return [describe_place(path, status) for path, status in found]


def is_default(path, packages):
    # type: (str, Packages) -> bool
    """Whether a new package may have a better version of the file."""
    return is_within(path, ["/etc", "/var"]) and packages.is_stock(path)


def may_be_data(path, status):
    # type: (str, os.stat_result) -> bool
    """Whether it is more than a setting or a program. A directory may get data at any time."""
    if PASSWORDS.match(path) and stat.S_ISREG(status.st_mode):
        return True
    if stat.S_ISDIR(status.st_mode):
        return not SETTINGS.match(path + "/")
    is_code = status.st_mode & stat.S_IXUSR or (DISTRIBUTION.match(path) and CODE.match(path))
    return not (SETTINGS.match(path) or is_code)


class Survey:
    def __init__(self, request):
        # type: (dict[str, list[str]]) -> None
        self.packages = Packages()
        self.logs = Logs(self.packages)
        self.processes = Processes()
        self.foreign = foreign_mounts()
        self.shared = [self.real(path) for path in request.get("skip", [])]
        self.loose = [path for path in loose_mounts() if not is_within(path, self.shared + self.foreign)]
        self.bytes_left = int(request["bytes"][0])
        self.entries_left = int(request["entries"][0])
        self.saved = {}  # type: dict[str, list[tuple[str, os.stat_result]]]
        self.counted = {}  # type: dict[str, bool]
        self.left_out = {}  # type: dict[str, str]
        self.missing = []  # type: list[str]
        self.related = Related(self.packages, self.shared + self.foreign + self.loose, self.entries_left)

    def real(self, path):
        # type: (str) -> str
        return is_within(path, self.foreign) and path or os.path.realpath(path)

    def trim_etc(self):
        # type: () -> list[str]
        """The largest files, without which /etc fits. Only /etc has a limit."""
        entries = walk("/etc", self.shared + self.foreign, self.entries_left)
        if len(entries) > self.entries_left:
            self.left_out["/etc"] = "has too many files, so the deepest are missing"
        files = [(status.st_size, path) for path, status in entries if stat.S_ISREG(status.st_mode)]
        files.sort()
        excess = size(entries) - self.bytes_left
        dropped = []
        while excess > 0:
            length, path = files.pop()
            excess -= length
            dropped.append(path)
            self.left_out[path] = "exceeds the limit"
        return dropped

    def examine(self, service):
        # type: (dict[str, list[str]]) -> Needs
        """What only a running service shows stays in `service`, which may have it from an earlier survey."""
        mounts = [self.real(path) for path in service.get("mount", [])]
        needs = Needs(self.packages, self.logs, self.shared, [path for path in self.foreign if path not in mounts])
        for value in service.get("value", []):
            if value.startswith("/"):
                needs.name(value, True, "")
            needs.scan(value, "")
        for agent in service.get("agent", []):
            if not self.packages.owner(agent):
                needs.pending.append(agent)
        for path in service.get("mount", []):
            needs.resolve(path)
        service["mount"] = mounts
        needs.follow()
        if "running" in service:
            facts = self.processes.facts(service, needs.own_programs, needs.pids, self.shared + self.foreign)
            owners = []
            for mount in [mount for mount in mounts if names_in(mount)]:
                entries = walk(mount, [], SAMPLE)
                if len(entries) > SAMPLE:
                    loss = "the accounts that own the deeper ones, and local files that those name, may be missing"
                    needs.cut("%s has more than %d entries" % (mount, SAMPLE), loss)
                owners += owners_of(entries)
                if facts:
                    facts += ["read " + path for path in needs.named_on_storage(entries)]
            if len(facts) > FACT_LIMIT:
                needs.cut("it uses more than %d files" % FACT_LIMIT, "some may be missing once it has left this node")
            service["process"] = facts or service.get("process", [])
            service["owner"] = owners or service.get("owner", [])
        needs.observe(service.get("process", []) + ["state " + path for path in service.get("state", [])])
        needs.follow()
        if "running" in service and service["process"]:
            # The settings on its storage may name these, and are out of reach once it has left.
            locales = ["locale " + name for name in ordered(needs.locales)]
            service["process"] += [fact for fact in locales if fact not in service["process"]]
        for fact in service.get("owner", []):
            needs.accounts.add_fact(fact)
        needs.keep_keys()
        return needs

    def choose(self, trees):
        # type: (list[str]) -> None
        for path in self.loose:
            self.left_out[path] = "is mounted, but not by /etc/fstab, and so may be shared"
        for tree in [tree for tree in trees if not is_within(tree, self.loose)]:
            entries = worth_saving(walk(tree, self.shared + self.foreign + self.loose, UNLIMITED))
            if not entries:
                continue
            if is_printable(tree):
                self.saved[tree] = entries
                self.counted.update(dict([(path, True) for path, _ in entries]))
            elif not [above for above in ancestors(tree) if above in self.saved]:
                self.left_out[tree] = "has a control character or no UTF-8 in its name"
                self.missing.append(tree)

    def describe(self, service, needs):
        # type: (dict[str, list[str]], Needs) -> dict[str, object]
        def is_in_tree(path):
            # type: (str) -> bool
            return bool([above for above in ancestors(path) if above in needs.trees and above in self.saved])

        state = {}  # type: dict[str, None]
        for path in needs.state:
            state.update(dict.fromkeys(ancestors(path)))
        trees = []
        queues = []  # type: list[dict[str, object]]
        has_data = False
        requirements = self.requirements(service, needs)
        for tree in ordered(list(needs.trees)):
            if tree not in self.saved:
                needs.place(tree)
            elif not is_in_tree(os.path.dirname(tree)):
                entries = self.saved[tree]
                trees.append({"path": tree, "version": version(entries), "isState": tree in state})
                rest = [each for each in entries if not (stat.S_ISREG(each[1].st_mode) and LOGS.match(each[0]))]
                if len(rest) < len(entries):
                    trees[-1]["versionWithoutLogs"] = version(rest)
                has_data = has_data or bool([path for path, status in entries if may_be_data(path, status)])
                queues += queue_places(tree, entries)
                for path, status in entries:
                    needs.accounts.add(status.st_uid, status.st_gid)
                    if PASSWORDS.match(path) and stat.S_ISREG(status.st_mode):
                        requirements += self.passwords(path, needs, tree in state)
        for each in requirements:
            each["isSourceShared"] = is_within(str(each.get("source")), self.shared)
        places = [path for path in ordered(list(needs.places)) if is_printable(path) and not is_in_tree(path)]
        places = [path for path in places if os.path.exists(path) and not is_within(os.path.dirname(path), self.loose)]
        for path in places:
            needs.accounts.add(os.stat(path).st_uid, os.stat(path).st_gid)
        left_behind = self.related.files(service, needs, self.counted)
        for path in needs.edited:
            self.left_out[path] = "was changed, but belongs to a package"
        expected = [path for path in ordered(list(needs.expected)) if not is_in_tree(path)]
        expected = needs.first(expected, EXPECTED_LIMIT, "absent files are named", "the others may not follow it")
        result = needs.accounts.describe(service["mount"])
        result.update(
            {
                "trees": trees,
                "hasData": has_data,
                "written": [path for path in ordered(needs.state) if is_in_tree(path) and is_printable(path)],
                "temporary": [path for path in ordered(needs.temporary) if is_printable(path)],
                "expected": [path for path in expected if not is_within(path, self.loose)],
                "places": [describe_place(path, os.stat(path)) for path in places] + queues,
                "packages": needs.used,
                "programs": [path for path in ordered(list(needs.programs)) if is_printable(path)],
                "servers": ordered(needs.servers),
                "locales": ordered(needs.locales),
                "requirements": requirements,
                "leftBehind": left_behind,
                "cuts": ordered(list(needs.cuts)),
                "processFacts": service.get("process", [])[-FACT_LIMIT:],
                "ownerFacts": service.get("owner", []),
            }
        )
        return result

    def requirements(self, service, needs):
        # type: (dict[str, list[str]], Needs) -> list[dict[str, object]]
        """Only what no sound system can lack, however it was prepared."""
        found = []  # type: list[dict[str, object]]
        for path in ordered(list(needs.named_by)):
            source = needs.named_by[path]
            if (
                source
                and path in needs.trees
                and not is_within(path, self.loose)
                and os.path.isfile(path)
                and not self.packages.is_stock(path)
            ):
                is_needed = path.startswith("/etc/") or path in needs.own_programs or os.path.islink(path)
                if is_needed and not path.endswith("/functions"):
                    found.append({"kind": "file", "subject": path, "source": source})
        for path in [path for path in needs.inputs if not is_within(path, self.loose)]:
            # A package's next version may keep other files.
            if path in needs.trees and not DISTRIBUTION.match(path) and not is_within(path, service.get("state", [])):
                if self.packages.versions and not self.packages.owner(own_tree(path)):
                    found.append({"kind": "input", "subject": path})
        # A test start has no other party that could reject a password, and no client that would miss the data.
        for path in ordered([path for path in needs.named_by if path in needs.trees]):
            if not (self.packages.is_stock(path) or os.path.islink(path)) and "\0" not in read(path):
                secrets = secrets_in(path)
                subject = "passwords are in " + path
                for name in needs.first(list(secrets), SECRETS_PER_FILE, subject, "the others are not compared"):
                    found.append({"kind": "secret", "subject": path, "names": [name], "digest": secrets[name]})
                text = expanded(path, {})
                mounts = [mount for mount in self.shared if mentions(text, mount)]
                if mounts and not text.startswith("#!"):
                    found.append({"kind": "storage", "subject": path, "names": mounts})
        for name in ordered(list(needs.hosts)):
            found.append({"kind": "host", "subject": name, "source": needs.hosts[name] or None})
        return [each for each in found if is_printable("%s%s" % (each["subject"], each.get("source")))]

    def passwords(self, path, needs, is_state):
        # type: (str, Needs, bool) -> list[dict[str, object]]
        """A new package creates an empty file of passwords, so only the names in it tell."""
        names = needs.accounts.site_users_in(read(path, PASSWORD_FILE_LIMIT))
        is_used = path in needs.state or path in needs.named_by or (is_state and re.search(r"db2?$", path))
        if not names or not is_used or not is_printable(path):
            return []
        needs.accounts.add_named(" ".join(names))
        return [
            {
                "kind": "passwords",
                "subject": path,
                "source": needs.named_by.get(path) or None,
                "names": names,
                "digest": digest(path),
                "modified": int(os.stat(path).st_mtime),
            }
        ]


def main(arguments):
    # type: (list[str]) -> None
    request = sections(arguments)
    # A new system must never replace the record of the old one.
    if not os.path.exists("/etc/cluster/cluster.conf"):
        sys.exit("it has no cluster.conf, so this is not its old system")
    start = int(time.time())
    survey = Survey(request[0])
    oversized = survey.trim_etc()
    examined = [(service, survey.examine(service)) for service in request[1:]]
    survey.choose(ordered([tree for _, needs in examined for tree in needs.trees]))
    services = dict([(service["service"][0], survey.describe(service, needs)) for service, needs in examined])
    hosts = [line.split("#")[0].split() for line in read("/etc/hosts").splitlines()]
    etc = walk("/etc", survey.shared + survey.foreign + oversized, int(request[0]["entries"][0]))
    others = survey.related.others(survey.counted)
    for path in survey.related.large + others[FILE_LIMIT:]:
        if path not in survey.counted:
            survey.left_out[path] = "is named by no service, and exceeds the limit"
    left_behind = ordered(survey.related.found + others[:FILE_LIMIT])
    for path in left_behind:
        etc += walk(path, [], 1)
    covered = list(survey.counted) + list(survey.left_out) + left_behind
    survey.left_out.update(Unsaved(survey.packages, covered, survey.shared + survey.foreign + survey.loose).found)
    logs = [path for path in survey.left_out if survey.logs.has_only_logs(path, survey.shared + survey.foreign)]
    survey.left_out.update(dict.fromkeys(logs, "has only logs that logrotate rotates"))
    unmounted = unmounted_data(survey.shared, survey.foreign)
    survey.left_out.update(unmounted)
    # The new package's script of that name would read other settings.
    scripts = [path for _, needs in examined for path in needs.own_programs if needs.named_by.get(path) == ""]
    stock = [path for path in ordered(list(survey.counted)) if is_default(path, survey.packages)]
    answer(
        {
            "services": services,
            "packages": survey.packages.versions,
            "stock": [path for path in stock if path not in scripts],
            "hosts": [fields for fields in hosts if fields[1:]],
            "hasBashAsShell": os.path.basename(os.path.realpath("/bin/sh")) == "bash",
            "firewall": describe_firewall(),
            "etcVersion": version(worth_saving(etc)),
            "oversized": oversized,
            "otherFiles": others[:FILE_LIMIT],
            "added": [path for path in left_behind if survey.related.is_added(path)],
            "leftOut": survey.left_out,
            "logs": [path for path in ordered(logs) if path not in unmounted],
            "missing": survey.missing,
            "start": start,
        }
    )
