"""Lists the processes of a service before its stop, while its pid files and its sockets still point to them.

That finds a daemon without its agent's environment, as after `su -` or a start by hand. The first section of the
arguments is the service, and the others are those that stay on the node. It runs on Python 2.3, and changes nothing.
"""

import os
import re

from living_processes import MANAGERS, Node, Task  # noqa: F401 (the type comments need Task)
from node_text import expanded, names_in, read, sections
from old_processes import START_TIME, Processes
from path_kinds import DISTRIBUTION

PATHS = re.compile(r"(?<![\w./$})-])/[\w.+@:/-]+")
UNITS = "/etc/systemd/system"
ANY_ADDRESS = ("0.0.0.0", "::")
# In seconds, how far the clock may have been set forward since a pid file was written.
CLOCK_STEP = 60


class Clues:
    def __init__(self, node):
        # type: (Node) -> None
        self.node = node
        self.processes = Processes()
        self.details = dict([(each.pid, each) for each in self.processes.candidates])
        self.ticks = os.sysconf("SC_CLK_TCK")
        self.enabled = [
            unit for name in names_in(UNITS) if name.endswith(".wants") for unit in names_in(os.path.join(UNITS, name))
        ]
        self.manager_start = min([task.start for task in node.everyone if task.name in MANAGERS] or [0])

    def suspects(self, service):
        # type: (dict[str, list[str]]) -> dict[str, Task]
        """A script may name a daemon of the system, and a port may be that of xinetd. Neither ends with the service."""
        found = {}
        for task in self.node.without_boot_services(self.node.candidates, service):
            has_agent = [mark for mark in task.marks if mark.startswith("OCF_RESOURCE_INSTANCE=")]
            if task.pid in self.details and task.start >= self.manager_start and not has_agent:
                unit = task.unit()
                if unit == "pacemaker.service" or unit not in self.enabled:
                    found[task.pid] = task
        return found

    def named_by(self, path, suspects):
        # type: (str, dict[str, Task]) -> list[Task]
        """A pid file that is older than the process names an earlier one."""
        try:
            written = os.path.getmtime(path)
        except EnvironmentError:
            return []
        tasks = [suspects[pid] for pid in read(path, 64).split()[:1] if pid in suspects]
        return [task for task in tasks if self.processes.boot + task.start // self.ticks <= written + CLOCK_STEP]

    def listens(self, task, endpoints):
        # type: (Task, list[list[str]]) -> bool
        listeners = self.processes.listeners
        for address, port in [listeners[name] for name in self.details[task.pid].links if name in listeners]:
            if [each for each in endpoints if each[1] == port and address in (each[0],) + ANY_ADDRESS]:
                return True
        return False

    def runs(self, task, programs):
        # type: (Task, dict[str, None]) -> bool
        process = self.details[task.pid]
        return not process.has_terminal and bool([w for w in [process.program] + process.words[:2] if w in programs])

    def with_supervisors(self, heads, suspects):
        # type: (list[Task], dict[str, Task]) -> list[Task]
        """A parent that was started with its child, such as mysqld_safe, would start another."""
        found = {}  # type: dict[str, Task]
        for task in heads:
            while task.pid not in found:
                found[task.pid] = task
                parent = suspects.get(task.parent)
                is_shell = parent is None or self.details[parent.pid].has_terminal
                if parent and not is_shell and task.start - parent.start <= START_TIME * self.ticks:
                    task = parent
        return list(found.values())

    def heads(self, service):
        # type: (dict[str, list[str]]) -> list[Task]
        suspects = self.suspects(service)
        paths = [path for script in service.get("script", []) for path in PATHS.findall(expanded(script, {}))]
        files = [path for path in paths if re.search(r"(\.|/)pid$", path)]
        files += ["/var/run/%s.pid" % os.path.basename(script) for script in service.get("script", [])]
        for stem in service.get("daemon", []):
            files += [stem + ".pid"] + [os.path.join(stem, name) for name in names_in(stem) if name.endswith(".pid")]
        found = [task for path in files for task in self.named_by(path, suspects)]
        endpoints = [text.split() for text in service.get("endpoint", [])]
        found += [task for task in suspects.values() if self.listens(task, endpoints)]
        if not found and not self.node.marked(service):
            # Others may run the same program, so it counts only if a single family does.
            programs = dict.fromkeys([path for path in paths if not DISTRIBUTION.match(path)])
            running = dict([(task.pid, task) for task in suspects.values() if self.runs(task, programs)])
            found = [task for task in running.values() if task.parent not in running]
            found = len(found) == 1 and found or []
        return self.with_supervisors(found, suspects)


def main(arguments):
    # type: (list[str]) -> None
    services = sections(arguments)[1:]
    node = Node()
    clues = Clues(node)
    claimed = {}  # type: dict[str, Task]
    for neighbour in services[1:]:
        claimed.update(node.members(neighbour, clues.heads(neighbour)))
    node.report(node.members(services[0], [task for task in clues.heads(services[0]) if task.pid not in claimed]))
