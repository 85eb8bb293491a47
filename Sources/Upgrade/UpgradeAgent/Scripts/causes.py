"""Finds why a test start has failed, in the agent's output, the logs, and the system calls of a second attempt."""

import os
import re
import socket
import stat
import threading
from typing import Dict, Iterable, Iterator, List, Tuple

from . import data, runtime
from .system import CHANGES, HOME, Fields, is_below, run

SYSLOG = HOME + "/syslog"
TRACE = HOME + "/trace"
TRACER = ["strace", "-fqq", "-s", "200", "-o", TRACE, "-e", "status=successful,failed"]
TRACER += ["-e", "trace=%file,bind,connect,write"]
TAIL_BYTES = 1 << 16
TRACE_BYTES = 16 << 20
LINE_LENGTH = 2000
LINES_PER_SOURCE = 3
FIRST_UPSET_PACEMAKER = (2, 1, 8)
EXIT_REASON = "ocf-exit-reason:"
COMPLAINT = re.compile(
    r"(?<!-W)error\b|fatal|fail|emerg|denied|not permitted|no such|not found|not exist|cannot|can't|could ?n.t"
    r"|unable|invalid|unknown|\bbad\b|refused|unreachable|read-only|no space|missing",
    re.IGNORECASE,
)
NOISE = re.compile(
    r"\[(Note|Warning)\]|warning:|WARNING|\b(INFO|DEBUG):|<debug>|pam_\w+\(|reliably determine|consoletype|^crm_\w+: "
)
NEEDS_NODE = re.compile(
    r"not been booted with systemd|Failed to connect to .*bus|Running in chroot"
    r"|not connect to (the )?(CIB|cluster|controller|attrd|pacemaker)",
)
# A line with one of these words says why, and any other only that something has failed.
CAUSE = re.compile(
    r"denied|not permitted|no such|not found|not exist|unknown|invalid|in use|refused|unreachable|read-only|missing",
    re.IGNORECASE,
)
# By what a test start lacks, the messages that this leads to.
LIMITS = {
    "a test start reaches no other host": r"unreachable|No route to host|name resolution|HTTP 50[234]",
    "a test start reaches no other daemon": r"(?i)connect.*(\.sock\b|\.s\.PGSQL|127\.0\.0\.1|localhost)",
    "a test start may not mount, or change the kernel": r"\b(u?mount|modprobe|insmod|sysctl|chrt):|/proc/sys/",
    "a test start has no kernel keyrings": r"\b(keyctl\w*|add_key|request_key|kinit):|KEYRING:",
}
FAILED_CALL = re.compile(r'(\w+)\([^"]*"([^"]+)"(.*) = -1 (E\w+) \((.*)\)')


def tail(path: str, offset: int = 0, limit: int = TAIL_BYTES) -> List[str]:
    try:
        with open(path, "rb") as file:
            file.seek(max(offset, os.fstat(file.fileno()).st_size - limit))
            content = file.read(limit)
    except OSError:
        return []
    text = "" if b"\0" in content else re.sub(r"\x1b\[[0-9;]*[A-Za-z]", "", content.decode(errors="replace"))
    return [" ".join(line[:LINE_LENGTH].split()) for line in text.splitlines() if line.strip()]


def upsets_pacemaker(path: str, offset: int) -> bool:
    """It puts a control character of the output into XML that it cannot read (lib/common/xml.c:1025 in 3.0.0)."""
    with open(path, "rb") as file:
        file.seek(offset)
        if not re.search(rb"[\x01-\x08\x0b\x0c\x0e-\x1f]", file.read(TAIL_BYTES)):
            return False
    version = re.search(r"(\d+)\.(\d+)\.(\d+)", run("pacemakerd", "--version"))
    return not version or tuple(map(int, version.groups())) >= FIRST_UPSET_PACEMAKER


def files_in(top: str) -> Iterator[Tuple[str, int]]:
    for directory, _, names in os.walk(top):
        for name in names:
            try:
                status = os.lstat(f"{directory}/{name}")
            except OSError:
                continue
            if stat.S_ISREG(status.st_mode):
                yield f"{directory}/{name}", status.st_size


def distinct(lines: Iterable[str]) -> List[str]:
    """An agent logs each message in several places, with different prefixes."""
    found: Dict[str, str] = {}
    for line in lines:
        found.setdefault(re.sub(r"\d", "", line)[-30:], line)
    return list(found.values())


def complaints(lines: Iterable[str]) -> List[str]:
    """The first ones, because the later ones state consequences."""
    return distinct(line for line in lines if COMPLAINT.search(line) and not NOISE.search(line))[:LINES_PER_SOURCE]


def collect_syslog() -> None:
    listener = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
    listener.bind("/dev/log")
    os.chmod("/dev/log", 0o666)

    def copy() -> None:
        with open(SYSLOG, "ab", buffering=0) as file:
            while True:
                file.write(re.sub(rb"^<\d+>(\w+ +\d+ [\d:]+ )?|\0", b"", listener.recv(LINE_LENGTH)) + b"\n")

    threading.Thread(target=copy, daemon=True).start()


class Logs:
    """What is logged from now on, wherever that is."""

    def __init__(self, request: Fields) -> None:
        self._request = request
        self._sizes = dict(files_in("/var/log"))
        self._sizes.update(self._written())

    def _written(self) -> Iterator[Tuple[str, int]]:
        for index, mount in enumerate(self._request["layers"]):
            layer = f"{CHANGES}/{index}"
            yield from ((mount.rstrip("/") + path[len(layer) :], size) for path, size in files_in(layer))
        for top in ["/tmp"] + self._request["services"][-1]["mounts"]:
            if top not in self._request["copied"]:
                yield from files_in(top)

    def complaints(self) -> List[str]:
        found = []
        for path, size in self._written():
            if size != self._sizes.get(path) and re.search(r"log|\.(err|out)$", path):
                found += [f"{path}: {line}" for line in complaints(tail(path, self._sizes.get(path, 0)))]
        return found


def in_output(lines: List[str]) -> List[str]:
    reasons = [line.partition(EXIT_REASON)[2] for line in lines if EXIT_REASON in line]
    return reasons[:1] + complaints(lines) or [line for line in lines if not NOISE.search(line)][-2:]


def in_trace() -> List[str]:
    """Programs look for many files that need not exist, so a missing one counts only if it was to be created."""
    messages = []
    calls = []
    omitted = data.noted("omitted")
    for line in tail(TRACE, limit=TRACE_BYTES):
        messages += re.findall(r'write\(2, "(.*)"', line.replace('"...', '\\n"'))
        match = FAILED_CALL.search(line) if " = -1 " in line else None
        if not match or is_below(match.group(2), ["/proc", "/sys", "/dev/tty"]):
            continue
        call, subject, flags, code, meaning = match.groups()
        if "access" in call:
            continue
        is_needed = "O_CREAT" in flags or call in ("bind", "mkdir", "chdir") or subject in omitted
        if code in ("EACCES", "EROFS", "ENOSPC", "EADDRNOTAVAIL", "EHOSTUNREACH") or (code == "ENOENT" and is_needed):
            calls.append(f"{meaning}: {subject}")
    lines = "".join(messages).replace('\\"', '"').split("\\n")
    return complaints(lines) + distinct(calls)[-LINES_PER_SOURCE:]


def cause_first(lines: List[str]) -> List[str]:
    return sorted(lines, key=lambda line: not CAUSE.search(line))


def faults_of_node(request: Fields, text: str) -> List[str]:
    """What the sandbox reveals about the node, as far as `text` suggests that it matters."""
    found = [
        f"{path} will be gone after a reboot, because /etc/tmpfiles.d does not name it"
        for path in runtime.lost_at_boot(request["runtime"], text)
    ]
    return found + [f"the file system {path} is full" for path in request["full"]]


def limits_of_test(request: Fields, text: str) -> List[str]:
    """How the sandbox differs from the node, as far as `text` suggests that it matters."""
    found = [f"a test start cannot see the file system {path}" for path in request["hidden"] if path + "/" in text]
    absences = "\n".join(line for line in text.splitlines() if not re.search("denied|not permitted", line))
    omitted = [path for path in data.noted("omitted") if path in absences and not is_below(path, request["copied"])]
    found += [f"the sample of the storage lacks all or part of {path}" for path in omitted[:1]]
    found += [limit for limit, signs in LIMITS.items() if re.search(signs, text)]
    if request["enforcesSELinux"] and "denied" in text:
        found.append("the sample and /run have no SELinux labels in a test start")
    if "No space left" in text:
        found.append(f"a test start may write {request['memory'] >> 21} MiB")
    return found
