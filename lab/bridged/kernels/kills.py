"""Kills the bridge again and again, while all clients send as fast as their messages are delivered."""

import contextlib
import random
import signal
import threading
import time
from collections.abc import Iterator

from lab.bridged.administrator import expect
from lab.bridged.cluster import BRIDGE_UNIT
from lab.bridged.guest import traffic
from lab.bridged.kernels.cluster import KernelCluster
from lab.cluster.node import Node

COUNT = 100
WINDOW = 500
"""A client may be that many messages ahead of its slowest receiver. That fills the queues, but not to their limits."""
FULL_RATE = 2000
"""More than the guests can take from one sender."""
TRICKLE = 10
"""A client that is too far ahead still sends, because only a later message shows that the earlier ones are lost."""
SOCKET_BYTES = 4_000_000
"""Holds the windows of all senders, so that no message is lost however late a kernel's client is scheduled."""
PERIOD = 0.05
LONGEST_WAIT = 1
"""A kill follows at most that many seconds after all streams have recovered from the previous one."""


class _Progress:
    """Follows the logs of the clients."""

    def __init__(self, nodes: list[Node]) -> None:
        self._paths = {node.number: node.host.disk / traffic.LOG.removeprefix("/") for node in nodes}
        self._offsets = dict.fromkeys(self._paths, 0)
        self.sent = dict.fromkeys(self._paths, 0)
        """The number of each node's latest message."""
        self._received = {(one, two): 0 for one in self._paths for two in self._paths if one != two}

    def update(self) -> None:
        """Reads the lines that were added."""
        for node, path in self._paths.items():
            with path.open() as file:
                file.seek(self._offsets[node])
                lines = file.read().split("\n")[:-1]
            for line in lines:
                self._offsets[node] += len(line) + 1
                match line.split():
                    case [_, "sent", number]:
                        self.sent[node] = int(number)
                    case [_, "message", sender, _, number] if (int(sender), node) in self._received:
                        self._received[int(sender), node] = int(number)

    def delivered(self, sender: int) -> int:
        """The number that the slowest receiver has reached."""
        return min(number for (one, _), number in self._received.items() if one == sender)


@contextlib.contextmanager
def _full_load(cluster: KernelCluster) -> Iterator[_Progress]:
    """Nothing else slows the ring's client down, and the bridge would refuse what exceeds its queue."""
    nodes = cluster.healthy
    progress = _Progress(nodes)
    is_over = threading.Event()

    def regulate() -> None:
        rates: dict[int, int] = {}
        while not is_over.wait(PERIOD):
            progress.update()
            for node in nodes:
                rate = TRICKLE if progress.sent[node.number] - progress.delivered(node.number) > WINDOW else FULL_RATE
                if rate != rates.get(node.number):
                    cluster.set_send_rate(node, rate)
                    rates[node.number] = rate

    regulator = threading.Thread(target=regulate, daemon=True)
    regulator.start()
    try:
        yield progress
    finally:
        is_over.set()
        regulator.join()
    for node in nodes:
        cluster.set_send_rate(node)


def _await_newer_messages(progress: _Progress, lead: int = 0) -> None:
    """Afterwards, every loss up to now has shown, so the judge can tell which kill has caused it."""
    marks = {node: number + lead for node, number in progress.sent.items()}
    expect("new messages to cross", lambda: all(progress.delivered(node) > marks[node] for node in marks), PERIOD)


def _kill(cluster: KernelCluster) -> None:
    services = cluster.bridge.services
    victim = services.main_pid(BRIDGE_UNIT)
    cluster.journal.record("kill")
    services.signal(BRIDGE_UNIT, signal.SIGKILL)
    expect("a new bridge", lambda: services.main_pid(BRIDGE_UNIT) != victim and services.is_ready(BRIDGE_UNIT), PERIOD)


def repeat(cluster: KernelCluster, count: int) -> None:
    """The unit restarts the bridge each time."""
    ring = [node.number for node in cluster.side(upgraded=True)]
    with _full_load(cluster) as progress:
        _await_newer_messages(progress, lead=WINDOW)
        began = time.time()
        try:
            for _ in range(count):
                time.sleep(random.uniform(0, LONGEST_WAIT))
                _kill(cluster)
                _await_newer_messages(progress)
        finally:
            cluster.journal.record("kills", began=began, ring=ring)
