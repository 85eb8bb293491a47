"""Finds the processes of a service on an old node, and what they run and have open."""

import os
import re
import socket
import stat
import struct

from node_text import names_in, ordered, read
from path_kinds import is_within

MANAGERS = ["rgmanager", "clurgmgrd"]
LISTENING = "0A"
# A start script may write a file so many seconds before its daemon begins.
START_TIME = 10


def target(link):
    # type: (str) -> str
    try:
        return os.readlink(link)
    except EnvironmentError:
        return ""


class Process:
    def __init__(self, pid, name, fields):
        # type: (str, str, list[str]) -> None
        self.pid = pid
        self.name = name
        self.parent = fields[1]
        self.has_terminal = fields[4] != "0"
        self.start = int(fields[19]) // os.sysconf("SC_CLK_TCK")
        self.directory = "/proc/" + pid
        self.program = target(self.directory + "/exe").replace(" (deleted)", "")
        self.words = read(self.directory + "/cmdline").split("\0")
        self.variables = read(self.directory + "/environ").split("\0")
        self.place = target(self.directory + "/cwd")
        self.links = {}  # type: dict[str, str]
        for number in names_in(self.directory + "/fd"):
            link = "%s/fd/%s" % (self.directory, number)
            self.links[target(link)] = link

    def facts(self, boot, foreign):
        # type: (int, list[str]) -> list[str]
        """Each is a kind and a value. No argument is kept unless it is a file, because it may be a password."""
        found = ["program " + self.program]
        status = read(self.directory + "/status")
        found += ["uid " + number for number in re.findall(r"Uid:\s+(\d+)", status)]
        found += ["gid " + number for number in re.findall(r"Gid:\s+(\d+)", status)]
        found += ["mapped " + path for path in re.findall(r"(?m)^\S+ ..x.[^/\n]*(/.*)", read(self.directory + "/maps"))]
        found += ["locale " + line.split("=")[1] for line in self.variables if re.match("(LANG|LC_ALL)=", line)]
        for word in re.split("[=:, ]", " ".join(self.words[1:])) + self.words[1:]:
            path = os.path.join(self.place, word)
            if word and not is_within(path, foreign) and os.path.exists(path):
                found.append("argument " + path)
        for path, link in self.links.items():
            if path.startswith("/") and not is_within(path, foreign):
                try:
                    found += self.uses(path, os.lstat(link).st_mode, boot)
                except EnvironmentError:
                    pass
        return found

    def uses(self, path, access, boot):
        # type: (str, int, int) -> list[str]
        """The mode of a descriptor's link shows how it was opened. Linux 2.6.9 has no fdinfo."""
        status = os.stat(path)
        if not stat.S_ISREG(status.st_mode):
            return []
        if not access & stat.S_IRUSR:
            return ["output " + path]
        found = [(access & stat.S_IWUSR and "state " or "read ") + path]
        if status.st_size and status.st_mtime < boot + self.start - START_TIME:
            found.append("input " + path)
        return found


class Processes:
    def __init__(self):
        # type: () -> None
        self.boot = int(re.findall(r"btime (\d+)", read("/proc/stat"))[0])
        self.children = {}  # type: dict[str, list[Process]]
        everyone = []
        for pid in [name for name in os.listdir("/proc") if name.isdigit()]:
            status = re.match(r"(?s)\d+ \((.*)\) (.*)", read("/proc/%s/stat" % pid))
            if status:
                everyone.append(Process(pid, status.group(1), status.group(2).split()))
                self.children.setdefault(everyone[-1].parent, []).append(everyone[-1])
        # Status checks and logins come and go.
        passing = self.family([each for each in everyone if each.name in MANAGERS + ["sshd", "crond", "cron"]])
        self.candidates = [each for each in everyone if each.pid not in passing and each.pid != "1" and each.program]
        self.listeners = {}  # type: dict[str, tuple[str, str]]
        for family, table in ((socket.AF_INET, "tcp"), (socket.AF_INET6, "tcp6")):
            for fields in [line.split() for line in read("/proc/net/" + table).splitlines()]:
                if len(fields) > 9 and fields[3] == LISTENING:
                    digits, port = fields[1].split(":")
                    words = [int(digits[i : i + 8], 16) for i in range(0, len(digits), 8)]
                    address = socket.inet_ntop(family, struct.pack("=%dI" % len(words), *words))
                    self.listeners["socket:[%s]" % fields[9]] = (address.replace("::ffff:", ""), str(int(port, 16)))

    def family(self, heads):
        # type: (list[Process]) -> dict[str, Process]
        found = {}  # type: dict[str, Process]
        while heads:
            process = heads.pop()
            if process.pid not in found:
                found[process.pid] = process
                heads += self.children.get(process.pid, [])
        return found

    def belongs(self, process, service, programs):
        # type: (Process, dict[str, list[str]], dict[str, bool]) -> bool
        if [mark for mark in service.get("variable", []) if mark in process.variables]:
            return True
        for address, port in [self.listeners[name] for name in process.links if name in self.listeners]:
            if address in ("0.0.0.0", "::") and port in service.get("port", []):
                return True
        if process.has_terminal:
            return False
        # Two services may run the same program, each with its own data.
        is_of_other = [line for line in process.variables if line.startswith("OCF_RESKEY_service_name=")]
        if not is_of_other and [word for word in [process.program] + process.words[:2] if word in programs]:
            return True
        for address, port in [self.listeners[name] for name in process.links if name in self.listeners]:
            if address in service.get("address", []) and port in service.get("port", [port]):
                return True
        mounts = service.get("mount", [])
        return bool([path for path in list(process.links) + [process.place] if is_within(path, mounts)])

    def facts(self, service, programs, pids, foreign):
        # type: (dict[str, list[str]], dict[str, bool], list[str], list[str]) -> list[str]
        """`programs` and `pids` are those that the service's files name. No file in `foreign` is touched."""
        heads = [each for each in self.candidates if each.pid in pids or self.belongs(each, service, programs)]
        found = {}  # type: dict[str, None]
        for process in self.family(heads).values():
            found.update(dict.fromkeys(process.facts(self.boot, foreign)))
        return ordered(list(found))
