"""Measures the rate and the round trip from a kernel's program to the ring, beside those to another kernel."""

import queue
import statistics
import time
from pathlib import Path

from lab.bridged.administrator import PATIENCE, Stuck
from lab.bridged.kernels.cluster import KernelCluster
from lab.cluster.installation import must
from lab.harness import REPOSITORY
from lab.ports.programs import Child

PORT = 43
COUNT = 3000
TRIP_PORT = 44
TRIPS = 1000
ROUNDS = 5
SENDER, KERNEL, RING = 1, 2, 3
SOCKET_BYTES = 4_000_000
"""Holds a whole series, so that no message is lost however late the receiver is scheduled."""


class _RingReceiver:
    """The manual's example, which reports as guest/flood.c does."""

    def __init__(self, cluster: KernelCluster) -> None:
        self.lines: queue.Queue[str] = queue.Queue()
        self._count = 0
        example = Path("/usr/bin/cman-port")
        host = cluster.nodes[RING].host
        must("cc", "-O1", "-o", host.path(str(example)), REPOSITORY / "docs/upgrade/cman-port.c", "-lcpg")
        self._child = Child(host, example, PORT, on_line=self._read)

    def _read(self, line: str) -> None:
        match line.split():
            case ["bound", _]:
                self.lines.put("bound")
            case ["message", _, number]:
                self._count += 1
                if int(number) == 1:
                    self.lines.put(f"received {self._count}")
                    self._count = 0


def _await(lines: queue.Queue[str], expected: str) -> None:
    try:
        line = lines.get(timeout=PATIENCE)
    except queue.Empty:
        line = "nothing"
    if line != expected:
        raise Stuck(f"the receiver of a flood has reported {line} instead of `{expected}`")


def measure(cluster: KernelCluster) -> None:
    """Records the median of each rate. The two take turns, so that a change of the load affects both."""
    sender, receiver = (cluster.kernels[number].machine for number in (SENDER, KERNEL))
    cluster.kernels[KERNEL].enlarge_sockets(SOCKET_BYTES)
    receiver.start(f"flood {PORT}")
    receivers = {KERNEL: receiver.floods, RING: _RingReceiver(cluster).lines}
    for lines in receivers.values():
        _await(lines, "bound")
    rates: dict[int, list[float]] = {target: [] for target in receivers}
    for _ in range(ROUNDS):
        for target, lines in receivers.items():
            began = time.monotonic()
            sender.run(f"flood {PORT} {target} {COUNT}")
            _await(lines, f"received {COUNT}")
            rates[target].append(COUNT / (time.monotonic() - began))
    cluster.journal.record("rates", kernel=statistics.median(rates[KERNEL]), ring=statistics.median(rates[RING]))


def measure_round_trips(cluster: KernelCluster) -> None:
    """Records the median of each time, again in turns."""
    sender, receiver = (cluster.kernels[number].machine for number in (SENDER, KERNEL))
    receiver.start(f"bounce {TRIP_PORT}")
    _await(receiver.floods, "bound")
    program, host = "/usr/bin/ring-bounce", cluster.nodes[RING].host
    must("cc", "-O1", "-Wall", "-Werror", "-o", host.path(program), Path(__file__).with_name("ring_bounce.c"), "-lcpg")
    lines: queue.Queue[str] = queue.Queue()
    Child(host, program, TRIP_PORT, on_line=lambda line: lines.put(line.strip()))
    _await(lines, "bound")
    times: dict[int, list[float]] = {KERNEL: [], RING: []}
    for _ in range(ROUNDS):
        for target, own in times.items():
            began = time.monotonic()
            sender.run(f"bounce {TRIP_PORT} {target} {TRIPS}")
            own.append((time.monotonic() - began) / TRIPS)
    cluster.journal.record("round-trips", kernel=statistics.median(times[KERNEL]), ring=statistics.median(times[RING]))
