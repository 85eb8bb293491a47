"""Lists the processes of a service that still live, for `ProcessList`. `ProcessQuery` has the arguments.

It runs on Python 2.3 and Linux 2.6.9, and changes nothing. Clients wait meanwhile, so it reads little.
"""

import os
import re

from node_text import as_json, names_in, read, say, sections

MANAGERS = ["rgmanager", "clurgmgrd", "pacemaker-execd", "lrmd"]
LOGINS = ["sshd", "sshd-session"]
# What these start is a status check, a login or a job, and comes and goes.
HOSTS = MANAGERS + LOGINS + ["crond", "cron"]
# Whoever needs one of these starts it, and leaves it running. None of them does a service's work.
HELPERS = re.compile(
    r"(sleep|arping|send_arp|rpcbind|portmap|rpc\..*|nfsdcld|dmeventd|epmd|gam_server|dbus-.*|(ssh|gpg)-agent"
    r"|saposcol|sapstartsrv|saphostexec)$"
)
# The agents of rgmanager and Pacemaker for these leave processes that belong to the node.
SHARING_TYPES = """
    ip fs clusterfs netfs lvm drbd nfsserver nfsexport nfsclient vm IPaddr2 Filesystem LVM-activate exportfs
    VirtualDomain ASEHAagent SAPDatabase SAPInstance db2 oracledb oradg orainstance oralistener
    """.split()
SHARING_MARKS = dict.fromkeys(
    ["OCF_RESOURCE_TYPE=" + name for name in SHARING_TYPES] + ["OCF_RESKEY_rgmanager_leftovers=keep"]
)
# The list returns as arguments, for which Linux 2.6.9 has 128 KiB. The rest is found as the relatives of those.
LIMIT = 200
SCANS = 10


class Task:
    def __init__(self, pid, name, fields):
        # type: (str, str, list[str]) -> None
        """`fields` are those of /proc/PID/stat that follow the name (proc(5))."""
        self.pid = pid
        self.name = name
        self.parent = fields[1]
        self.session = fields[3]
        self.start = int(fields[19])
        # A process whose first thread has ended looks like a zombie.
        has_threads = int(fields[17]) > 1
        self.is_alive = fields[0] not in "ZX" or has_threads
        self.is_program = fields[20] != "0" or has_threads
        # The addresses of its code and its stack. A fork keeps them, whatever else it gives up.
        self.image = fields[25] != "0" and "-".join(fields[23:26]) or ""
        self.marks = []  # type: list[str]
        if self.is_program:
            self.marks = [line for line in read("/proc/%s/environ" % pid).split("\0") if line.startswith("OCF_RES")]

    def unit(self):
        # type: () -> str
        return "".join(re.findall(r"(?m)/([^/\n]+\.service)(?=/|$)", read("/proc/%s/cgroup" % self.pid))[-1:])


def scan():
    # type: () -> dict[str, Task]
    """By id. A process may fork and end while the others are read, so this looks again until none is new."""
    tasks = {}  # type: dict[str, Task]
    seen = {}  # type: dict[str, bool]
    for _ in range(SCANS):
        pids = [name for name in os.listdir("/proc") if name.isdigit() and name not in seen]
        if not pids:
            break
        for pid in pids:
            seen[pid] = True
            status = re.match(r"(?s)\d+ \((.*)\) (.*)", read("/proc/%s/stat" % pid))
            if status:
                task = Task(pid, status.group(1), status.group(2).split())
                if task.is_alive:
                    tasks[pid] = task
    return tasks


def grouped(tasks, attribute):
    # type: (list[Task], str) -> dict[str, list[Task]]
    groups = {}  # type: dict[str, list[Task]]
    for task in tasks:
        groups.setdefault(getattr(task, attribute), []).append(task)
    return groups


class Node:
    def __init__(self):
        # type: () -> None
        self.boot = read("/proc/sys/kernel/random/boot_id").strip()
        if not self.boot:
            raise SystemExit("/proc cannot be read")
        self.tasks = scan()
        self.everyone = [task for task in self.tasks.values() if task.is_program and task.pid != "1"]
        self.children = grouped(self.everyone, "parent")
        self.namesakes = grouped(self.everyone, "name")
        guests = [child for task in self.everyone if task.name in HOSTS for child in self.children.get(task.pid, [])]
        passing = self.family(guests, {})
        self.shared = dict([(task.pid, task) for task in self.everyone if self.is_shared(task)])
        self.candidates = [task for task in self.everyone if task.pid not in passing and task.pid not in self.shared]

    def is_shared(self, task):
        # type: (Task) -> bool
        is_marked = [mark for mark in task.marks if mark in SHARING_MARKS]
        return bool(task.name in MANAGERS + LOGINS or HELPERS.match(task.name) or is_marked)

    def family(self, heads, excluded):
        # type: (list[Task], dict[str, Task]) -> dict[str, Task]
        found = {}  # type: dict[str, Task]
        pending = list(heads)
        while pending:
            task = pending.pop()
            if task.pid not in found and task.pid not in excluded:
                found[task.pid] = task
                pending += self.children.get(task.pid, [])
        return found

    def without_boot_services(self, tasks, service):
        # type: (list[Task], dict[str, list[str]]) -> list[Task]
        """A script that restarts a daemon of the system passes its environment on. It is the only one of its name."""
        own = [os.path.basename(path) for path in service.get("script", [])]
        links = [name[3:] for level in "2345" for name in names_in("/etc/rc%s.d" % level) if name.startswith("S")]
        excluded = {}
        for name in [link + ending for link in dict.fromkeys(links) if link not in own for ending in ("", "d")]:
            pids = dict.fromkeys([task.pid for task in self.namesakes.get(name, [])])
            if len([pid for pid in pids if self.tasks[pid].parent not in pids]) == 1:
                excluded[name] = True
        return [task for task in tasks if task.name not in excluded]

    def marked(self, service):
        # type: (dict[str, list[str]]) -> list[Task]
        """Those that have the environment of its agents, or are in the control group of its unit."""
        variables, units = service.get("variable", []), service.get("unit", [])
        found = [task for task in self.candidates if [mark for mark in task.marks if mark in variables]]
        if found:
            found = self.without_boot_services(found, service)
        return found + [task for task in self.candidates if units and task.unit() in units]

    def survivors(self, service):
        # type: (dict[str, list[str]]) -> list[Task]
        """The processes that were noted in this boot, and whatever they have left behind."""
        found = []
        relatives = {}  # type: dict[str, int]
        for boot, pid, start, session, image in [line.split(",") for line in service.get("noted", [])]:
            if boot != self.boot:
                continue
            if pid in self.tasks and self.tasks[pid].start == int(start):
                found.append(self.tasks[pid])
            # A later process can have the id of a session's leader only once that session is empty.
            is_reused = session in self.tasks and self.tasks[session].start > int(start)
            for key in (not is_reused and session or "", image):
                if key:
                    relatives[key] = min(int(start), relatives.get(key, int(start)))
        for task in self.candidates:
            if [key for key in (task.session, task.image) if key in relatives and task.start >= relatives[key]]:
                found.append(task)
        return found

    def members(self, service, heads):
        # type: (dict[str, list[str]], list[Task]) -> dict[str, Task]
        return self.family(heads + self.marked(service) + self.survivors(service), self.shared)

    def report(self, members):
        # type: (dict[str, Task]) -> None
        """A session or an image identifies later processes only if no other process has it now."""
        others = [task for task in self.everyone if task.pid not in members and not HELPERS.match(task.name)]
        common = dict.fromkeys(["", "0", "1"] + [task.session for task in others] + [task.image for task in others])
        # If the list is cut, it keeps those that their parents do not identify.
        ranks = []
        for task in members.values():
            is_fork = task.parent in members and members[task.parent].image == task.image
            ranks.append((is_fork, task.start, task.pid))
        ranks.sort()
        entries = []
        for task in [members[rank[2]] for rank in ranks[:LIMIT]]:
            entry = {"id": int(task.pid), "name": task.name, "start": task.start}  # type: dict[str, object]
            for key in [key for key in ("session", "image") if getattr(task, key) not in common]:
                entry[key] = getattr(task, key)
            entries.append(entry)
        listing = as_json({"boot": self.boot, "processes": entries})
        say("\n%s\nringbridge-answer %s" % (listing, entries and "yes" or "no"))


def main(arguments):
    # type: (list[str]) -> None
    node = Node()
    node.report(node.members(sections(arguments)[1], []))
