"""Records the bridge's status, and tells the administrator when the cluster has settled."""

import contextlib
import json
import os
import socket
import threading
import time
from typing import Any, Self

from lab.bridged.cluster import STATUS_SOCKET, BridgedCluster
from lab.bridged.guest import traffic
from lab.bridged.plan import SERVICES
from lab.cluster.node import STATUS_TIMEOUT, Node

PERIOD = 1
RECENT = 1.5
"""For how many seconds a delivery or a write shows that its source works."""
TAIL = 4096


class Observer:
    """Asks the bridge regularly, for as long as its `with` block lasts."""

    def __init__(self, cluster: BridgedCluster) -> None:
        self._cluster = cluster
        self._latest: dict[str, Any] = {}
        self._is_over = threading.Event()
        self._thread = threading.Thread(target=self._watch, daemon=True)

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._is_over.set()
        self._thread.join()

    def _watch(self) -> None:
        while not self._is_over.wait(PERIOD):
            for host in self._cluster.bridge_hosts:
                # A bridge that is down, or is killed while it answers, gives no answer.
                with contextlib.suppress(OSError, ValueError):
                    if host.host.is_on:
                        self._ask(host)

    def _ask(self, host: Node) -> None:
        """Reads the socket itself, because starting `ringbridge status` would cost more than the whole cluster."""
        asked = time.time()
        with socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(STATUS_TIMEOUT)
            connection.connect(str(host.host.path(STATUS_SOCKET)))
            with connection.makefile() as answer:
                document = json.load(answer)
        is_active = document.get("standby", {}).get("role") != "standby"
        if is_active:
            self._cluster.bridge = host
            self._latest = document
        kind = "status" if is_active else "standby-status"
        self._cluster.journal.record(kind, asked=asked, host=host.number, document=document)

    def status(self, since: float) -> dict[str, Any]:
        """The active bridge's latest answer, or an empty one if it describes a time before `since`."""
        return self._latest if self._latest.get("time", 0) > since else {}

    def do_services_run(self) -> bool:
        """Whether each service that has a node to run on is writing."""
        shared = self._cluster.laboratory.shared
        records = [shared / f"records-{name}" for name in SERVICES if self._cluster.candidates(name)]
        return all(path.exists() and time.time() - path.stat().st_mtime < RECENT for path in records)

    def do_messages_flow(self) -> bool:
        """Whether each healthy node receives from all others."""
        nodes = self._cluster.healthy
        return all(_senders(node) >= {other.number for other in nodes if other is not node} for node in nodes)


def _senders(node: Node) -> set[int]:
    with (node.host.disk / traffic.LOG.removeprefix("/")).open("a+b") as file:
        file.seek(max(0, file.seek(0, os.SEEK_END) - TAIL))
        lines = [line.split() for line in file.read().split(b"\n")[1:-1]]
    return {int(words[2]) for words in lines if words[1] == b"message" and time.time() - float(words[0]) < RECENT}
