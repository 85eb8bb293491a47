"""The legacy nodes: the stand-ins for RHEL 4's daemons, and a client of cman's ports on each."""

import threading
from collections.abc import Callable
from pathlib import Path
from typing import Any, Self
from xml.etree.ElementTree import Element

from lab.bridged.guest import traffic
from lab.cluster.node import Node
from lab.cluster.waiting import wait_until
from lab.harness import Host
from lab.legacy import cman_tool, init_scripts
from lab.legacy.ccsd import Ccsd, Document
from lab.legacy.cman import Cman
from lab.legacy.fenced import FenceDomain
from lab.legacy.node import OldNode
from lab.legacy.rgmanager import ResourceManager
from lab.legacy.system import Generation

HEAD_START = 3
"""For how many seconds a later node waits for another's rgmanager before it starts its own."""


class CmanWithClient(Cman):
    """It also broadcasts numbered messages, and logs what it receives."""

    def __init__(self, host: Host, ccsds: dict[str, Ccsd]) -> None:
        super().__init__(host, Generation.RHEL4, Path("ringbridge"), ccsds)
        self._log = traffic.Log(host.disk / traffic.LOG.removeprefix("/"))
        self._sender: traffic.Sender | None = None
        self._is_sending = False

    def send(self) -> None:
        """Broadcasts the next message, unless a kernel's socket would block."""
        if self._sender and self.is_active and not self._is_sending:
            self._is_sending = True
            text = self._sender.next
            self._sender.advance()
            self.tell(f"send {traffic.PORT} all {text}")

    def _spawn(self) -> None:
        super()._spawn()
        self.tell(f"listen {traffic.PORT}")

    def _apply(self, event: dict[str, Any]) -> None:
        match event:
            case {"event": "message"}:
                self._log.received(event["from"], event.get("text", ""))
            case {"event": "sent" | "send-failed" | "error"}:
                self._is_sending = False
            case {"event": "joined"}:
                self._sender = traffic.Sender(event["id"], self._log)
            case {"event": "member-up"}:
                self._log.add("joined", event["id"])
            case {"event": "member-down", "id": node} | {"event": "port-closed", "node": node}:
                self._log.add("left", node)
        super()._apply(event)


class LegacySide:
    """Its daemons work for as long as its `with` block lasts."""

    def __init__(self) -> None:
        self._domain = FenceDomain()
        self.manager = ResourceManager(self._domain, _run_scripts)
        self._ccsds: dict[str, Ccsd] = {}
        self._clients: dict[int, CmanWithClient] = {}
        self._starts: dict[int, tuple[OldNode, threading.Thread]] = {}
        self._is_over = threading.Event()

    def __enter__(self) -> Self:
        for task in (self._domain.step, self.manager.step, self._send):
            threading.Thread(target=self._repeat, args=(task,), daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self._is_over.set()

    def start(self, node: Node, address: str) -> None:
        """Runs the init scripts of a node that has booted. It does not wait, because quorum may need the bridge."""
        cman = CmanWithClient(node.host, self._ccsds)
        cman.ccsd.start()
        old = OldNode(cman, address, self._domain, self.manager)
        scripts = threading.Thread(target=self._boot, args=(old, not self._clients), daemon=True)
        self._clients[node.number] = cman
        self._starts[node.number] = (old, scripts)
        scripts.start()

    def stop(self, node: Node) -> bool:
        """Stops a node's services, and leaves the fence domain and cman. Returns whether all of that has worked."""
        old, scripts = self._starts.pop(node.number)
        scripts.join(init_scripts.JOIN_TIMEOUT)
        answers = [init_scripts.run(old, [name, "stop"]) for name in ("rgmanager", "fenced")]
        return [*answers, cman_tool.leave(old, removes=False)] == [cman_tool.DONE] * 3

    def publish(self, text: str) -> None:
        """Gives each ccsd a new cluster.conf, and has rgmanager read it."""
        for old, _ in self._starts.values():
            old.cman.ccsd.commit(Document(text))
            self.manager.reload(old.cman)

    def _boot(self, node: OldNode, is_first: bool) -> None:
        if any(init_scripts.run(node, [name, "start"]) != cman_tool.DONE for name in ("cman", "fenced")):
            return
        # The cases rely on the first node having the services.
        wait_until(lambda: is_first or bool(self.manager.active), HEAD_START)
        init_scripts.run(node, ["rgmanager", "start"])

    def _send(self) -> None:
        for client in list(self._clients.values()):
            client.send()

    def _repeat(self, task: Callable[[], None]) -> None:
        try:
            while not self._is_over.wait(traffic.PERIOD):
                task()
        finally:
            # A dead fenced would fence no healthy node, and so pass. Without the clients' messages, the run fails.
            self._is_over.set()


def _run_scripts(cman: Cman, service: Element, action: str) -> bool:
    return all(cman.host.run(script.attrib["file"], action).code == 0 for script in service.iter("script"))
