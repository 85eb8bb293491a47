"""A model of ccsd, which serves cluster.conf from its memory in RHEL 4 and 5. Lines are of ccs/daemon@2006."""

import contextlib
import itertools
from collections.abc import Callable
from dataclasses import dataclass
from operator import attrgetter
from pathlib import Path
from typing import Self
from xml.dom import minidom
from xml.etree import ElementTree
from xml.parsers.expat import ExpatError

MAX_CONNECTIONS = 30
"""cnx_mgr.c:44"""


@dataclass(frozen=True)
class Document:
    """A cluster.conf as libxml2 writes it, which keeps comments but not the quotes and spaces within tags."""

    text: str

    @classmethod
    def read(cls, path: Path) -> Self | None:
        """None unless the file is well-formed."""
        try:
            parts = [node.toxml() for node in minidom.parseString(path.read_bytes()).childNodes]
        except (OSError, ExpatError):
            return None
        return cls("\n".join(['<?xml version="1.0"?>', *parts, ""]))

    @property
    def root(self) -> ElementTree.Element:
        """The element `cluster`."""
        return ElementTree.fromstring(self.text)

    @property
    def version(self) -> int:
        """Its `config_version`."""
        return int(self.root.attrib["config_version"])


class Ccsd:
    """The daemon of one boot of a node."""

    def __init__(self, name: str, file: Path, is_quorate: Callable[[], bool], network: dict[str, "Ccsd"]) -> None:
        """`file` disappears when the node loses power. `network` has the daemons of all nodes, by node name."""
        self.network = network
        self.connections: dict[int, Document] = {}
        """By descriptor. Each keeps the version with which it was opened (cnx_mgr.c:654)."""
        self.on_change: Callable[[Document], None] = lambda _: None
        """Gets each copy that it takes from another node."""
        self._file = file
        self._is_quorate = is_quorate
        self._is_started = False
        self._memory: Document | None = None
        self._descriptors = itertools.count(0, MAX_CONNECTIONS)
        network[name] = self

    @property
    def has_host(self) -> bool:
        """Whether its boot of the node lasts."""
        return self._file.parent.exists()

    @property
    def is_running(self) -> bool:
        """Whether it has a process."""
        return self._is_started and self.has_host

    def start(self) -> None:
        """It reads no file before its first client."""
        self._is_started = True

    def stop(self) -> None:
        """SIGTERM"""
        self._is_started, self._memory, self.connections = False, None, {}
        self._descriptors = itertools.count(0, MAX_CONNECTIONS)

    def serve(self, force: bool = False) -> Document | None:
        """What a new client gets; None if it is refused (cnx_mgr.c:520-612)."""
        if not (self.is_running and (force or self._is_quorate())):
            return None
        if not (self._memory and self._is_quorate()):
            self._memory = self._ask_peers(self._memory or Document.read(self._file))
        return self._memory

    def connect(self, force: bool) -> int | None:
        """Returns the descriptor of a connection that stays open (cnx_mgr.c:635-664)."""
        if not (document := self.serve(force)):
            return None
        used = {descriptor % MAX_CONNECTIONS for descriptor in list(self.connections)}
        descriptor = next(self._descriptors) + next(slot for slot in itertools.count() if slot not in used)
        self.connections[descriptor] = document
        return descriptor

    def accepts(self, document: Document) -> bool:
        """The first phase of `ccs_tool update` (cluster_mgr.c:63)."""
        return not self._memory or document.version > self._memory.version

    def commit(self, document: Document) -> None:
        """The second phase (cluster_mgr.c:226)."""
        self._store(document)
        self._memory = document

    def _ask_peers(self, own: Document | None) -> Document | None:
        """The first peer with quorum wins, even with an older version (cnx_mgr.c:383). Here, the oldest is first."""
        # A peer that has had no client answers from its disk (cnx_mgr.c:1305).
        offers = {
            peer: offer
            for peer in list(self.network.values())
            if peer is not self and peer.is_running and (offer := peer._memory or Document.read(peer._file))
        }
        chosen: Document | None
        if quorate := [offer for peer, offer in offers.items() if peer._is_quorate()]:
            chosen = min(quorate, key=attrgetter("version"))
        else:
            chosen = max(filter(None, [own, *offers.values()]), key=attrgetter("version"), default=None)
        if chosen and chosen is not own:
            self._store(chosen)
        return chosen

    def _store(self, document: Document) -> None:
        with contextlib.suppress(OSError):
            self._file.write_text(document.text)
        self.on_change(document)
