"""A legacy node: `ringbridge node` as cman, the stand-ins for fenced and rgmanager, and a client of cman's ports.

SIGTERM stops the services, leaves the fence domain and then leaves cman.
"""

import json
import queue
import signal
import socket
import subprocess
import threading
import time
from pathlib import Path
from typing import Any

from lab.bridged.guest import traffic
from lab.bridged.guest.stand_ins import Fenced, ResourceManager, View

CLUSTER_CONF = Path("/etc/cluster/cluster.conf")
SHARED = Path("/mnt")


class Cman:
    """Drives `ringbridge node` through its line interface."""

    def __init__(self, view: View) -> None:
        self._view = view
        command = ["ringbridge", "node", "--json", "--config", str(CLUSTER_CONF), "--name", view.name]
        self._process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self._changes: queue.SimpleQueue[dict[str, Any]] = queue.SimpleQueue()
        self._sender: traffic.Sender | None = None
        self._is_sending = False
        self.has_left = False
        self._command(f"listen {traffic.PORT}")
        threading.Thread(target=self._read, daemon=True).start()

    def _command(self, line: str) -> None:
        print(line, file=self._process.stdin, flush=True)

    def _read(self) -> None:
        """Logs the traffic at once, even while a fence agent keeps the main thread waiting."""
        assert self._process.stdout
        for line in self._process.stdout:
            match event := json.loads(line):
                case {"event": "message"}:
                    traffic.received(event["from"], event.get("text", ""))
                    continue
                case {"event": "queued"}:
                    continue
                case {"event": "sent"}:
                    self._is_sending = False
                    continue
                case {"event": "send-failed" | "error"}:
                    self._is_sending = False
                case {"event": "joined"}:
                    self._sender = traffic.Sender(event["id"])
                case {"event": "member-up"}:
                    traffic.log("joined", event["id"])
                case {"event": "member-down", "id": node} | {"event": "port-closed", "node": node}:
                    traffic.log("left", node)
            print(line, end="", flush=True)
            self._changes.put(event)
        self._changes.put({"event": "left"})

    def update_view(self) -> None:
        """Applies the events since the last call."""
        while not self._changes.empty():
            match event := self._changes.get():
                case {"event": "joined"}:
                    self._view.members.add(self._view.name)
                case {"event": "member-up"}:
                    self._view.members.add(event["name"])
                    self._view.departed.discard(event["name"])
                case {"event": "member-down"}:
                    self._view.members.discard(event["name"])
                    self._view.departed.add(event["name"])
                case {"event": "transition"}:
                    self._view.is_in_transition = event["phase"] == "began"
                case {"event": "quorum"}:
                    self._view.is_quorate = event["quorate"]
                case {"event": "left"}:
                    self._view.is_quorate = False
                    self.has_left = True

    def send(self) -> None:
        """Broadcasts the next message, unless a kernel's socket would block."""
        if self._sender and self._view.is_active and not self._is_sending:
            self._is_sending = True
            self._command(f"send {traffic.PORT} all {self._sender.next}")
            self._sender.advance()

    def leave(self) -> None:
        """`cman_tool leave`"""
        self._process.terminate()
        self._process.wait()


def main() -> None:
    """Runs until SIGTERM, or until cman is expelled or gives up joining."""
    is_stopping = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: is_stopping.set())
    view = View(socket.gethostname())
    cman = Cman(view)
    fenced = Fenced(view, SHARED, CLUSTER_CONF)
    manager = ResourceManager(view, fenced, SHARED, CLUSTER_CONF)
    while not (cman.has_left or (is_stopping.is_set() and not view.is_in_transition)):
        cman.send()
        fenced.step()
        manager.step()
        time.sleep(traffic.PERIOD)
        cman.update_view()
    manager.stop_all()
    if not cman.has_left:
        fenced.leave()
    cman.leave()


if __name__ == "__main__":
    main()
