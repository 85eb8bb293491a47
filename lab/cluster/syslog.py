"""Receives what the daemons of all hosts send to /dev/log, and keeps it with the lines of the kernel and systemd."""

import re
import selectors
import socket
import struct
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path

SO_TIMESTAMP = 29
TIMEVAL = struct.Struct("ll")
HEARTBEAT = 0.25
DATAGRAM = re.compile(r"<(\d{1,3})>\w{3} [ \d]\d \d\d:\d\d:\d\d ([^\s\[:]+)(?:\[(\d{1,9})\])?: (.*)", re.DOTALL)


@dataclass(frozen=True)
class Entry:
    """One message, dated by the kernel of this machine."""

    time: float
    host: int
    boot: int
    priority: int
    """The facility times eight, plus the severity."""
    program: str
    pid: int
    text: str


def parse(datagram: bytes, moment: float, host: int, boot: int) -> Entry:
    """Reads what syslog(3) sends. Anything else is kept whole, as a notice of an unknown program."""
    text = datagram.decode(errors="replace").rstrip("\n\0")
    if found := DATAGRAM.fullmatch(text):
        return Entry(moment, host, boot, int(found[1]), found[2], int(found[3] or 0), found[4])
    return Entry(moment, host, boot, 13, "unknown", 0, text)


class Syslog:
    """One thread serves all hosts. How late it wakes up is a measure of the machine's load."""

    def __init__(self) -> None:
        self.entries: list[Entry] = []
        self.lateness = 0.0
        """The longest delay so far, in seconds. It may be reset."""
        self._changed = threading.Condition()
        self._selector = selectors.DefaultSelector()
        self._is_over = False
        self._thread = threading.Thread(target=self._serve, daemon=True)
        self._thread.start()

    def listen(self, path: Path, host: int, boot: int) -> None:
        """Creates the /dev/log of a host that has just booted."""
        receiver = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        receiver.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMP, 1)
        receiver.bind(str(path))
        path.chmod(0o666)
        self._selector.register(receiver, selectors.EVENT_READ, (receiver, host, boot))

    def add(self, entry: Entry) -> None:
        """Adds a message that no daemon has sent."""
        with self._changed:
            self.entries.append(entry)
            self._changed.notify_all()

    def save(self, host: int, name: str, path: Path) -> None:
        """Writes one host's messages as rsyslog would."""
        with path.open("w") as file:
            for entry in sorted((entry for entry in self.entries if entry.host == host), key=lambda entry: entry.time):
                stamp = datetime.fromtimestamp(entry.time, UTC).isoformat(timespec="microseconds")
                tag = f"{entry.program}[{entry.pid}]" if entry.pid else entry.program
                print(stamp, name, f"{tag}:", entry.text.replace("\n", "#012"), file=file)

    def wait(self, condition: Callable[[], bool], seconds: float) -> bool:
        """Whether a condition on `entries` came true in time."""
        with self._changed:
            return self._changed.wait_for(condition, seconds)

    def close(self) -> None:
        """Stops listening. `entries` stays."""
        self._is_over = True
        self._thread.join()
        for key in self._selector.get_map().values():
            key.data[0].close()
        self._selector.close()

    def _serve(self) -> None:
        while not self._is_over:
            due = time.monotonic() + HEARTBEAT
            ready = self._selector.select(HEARTBEAT)
            self.lateness = max(self.lateness, time.monotonic() - due)
            received = []
            for key, _ in ready:
                receiver, host, boot = key.data
                datagram, ancillary, _, _ = receiver.recvmsg(65536, socket.CMSG_SPACE(TIMEVAL.size))
                seconds, microseconds = TIMEVAL.unpack(ancillary[0][2])
                received.append(parse(datagram, seconds + microseconds / 1e6, host, boot))
            if received:
                with self._changed:
                    self.entries += received
                    self._changed.notify_all()
