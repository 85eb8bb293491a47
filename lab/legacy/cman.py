"""One node's cman, which `ringbridge node` plays."""

import contextlib
import json
import subprocess
import threading
import time
from pathlib import Path
from typing import IO, Any, NamedTuple
from xml.etree import ElementTree

from lab.harness import Host
from lab.legacy.ccsd import Ccsd, Document
from lab.legacy.crashes import NODE_LOG
from lab.legacy.system import CLUSTER_CONF, Generation

NODE_VOTES = 2
CONFIG_VERSION = 3
"""The parameters of kernel cman's RECONFIG."""
FROM_CCSD = "/run/cluster.conf"
"""`ringbridge node` reads a file where cman asks ccsd."""
DIALECTS = {Generation.RHEL5: "openais-0.80", Generation.RHEL6: "corosync-1"}


class Arrival(NamedTuple):
    """A node that has been a member."""

    id: int
    time: float
    ring: int


class Cman:
    """What the member knows. All attributes are replaced as a whole, so any thread can read them."""

    def __init__(self, host: Host, generation: Generation, program: Path, network: dict[str, Ccsd]) -> None:
        self.host = host
        self.generation = generation
        self.ccsd = Ccsd(host.name, host.path(CLUSTER_CONF), lambda: self.is_quorate, network)
        """It never runs in RHEL 6."""
        if generation is Generation.RHEL5:
            # This cman asks ccsd again whenever it hears of a new version.
            self.ccsd.on_change = lambda document: self._load(document.text)
        self.members: dict[str, int] = {}
        """The ids by name, including this node's. It is empty unless the node is a member."""
        self.arrivals: dict[str, Arrival] = {}
        self.votes: dict[int, int] = {}
        """By id. Only kernel cman lists them."""
        self.ring = 0
        self.quorum: dict[str, Any] = {"quorate": False, "needed": 0, "votes": 0, "expected": 0}
        self.configuration = ElementTree.Element("cluster")
        """cluster.conf as cman has last read it."""
        self.version = 0
        self.is_in_transition = False
        """Only kernel cman has transitions."""
        self.has_left = False
        """Whether it has left or was expelled, as opposed to losing its power."""
        self._program = program
        self._path = CLUSTER_CONF if generation is Generation.RHEL6 else FROM_CCSD
        self._file = host.path(self._path)
        self._commands: IO[str] | None = None

    @property
    def is_running(self) -> bool:
        """Whether it is joining or has joined."""
        return self._commands is not None

    @property
    def is_member(self) -> bool:
        """Whether it has joined."""
        return self.is_running and self.host.name in self.members

    @property
    def is_quorate(self) -> bool:
        """Whether it is a member of a cluster with quorum."""
        return self.is_member and bool(self.quorum["quorate"])

    @property
    def is_active(self) -> bool:
        """Whether its services may act. During a transition, the quorum is still that of the previous membership."""
        return self.is_quorate and not self.is_in_transition

    @property
    def configured(self) -> dict[str, int]:
        """The ids of the nodes in its own configuration, by name."""
        return {each.attrib["name"]: int(each.get("nodeid", 0)) for each in self.configuration.iter("clusternode")}

    @property
    def known(self) -> dict[str, int]:
        """The nodes that a daemon lists, in the order of their ids. Only RHEL 6 forgets one that was deleted."""
        met = {name: arrival.id for name, arrival in self.arrivals.items()}
        nodes = self.configured | (self.members if self.generation is Generation.RHEL6 else met)
        return dict(sorted(nodes.items(), key=lambda item: item[1]))

    def look_up(self) -> ElementTree.Element | None:
        """cluster.conf as fenced, rgmanager and clustat get it from libccs. None if ccsd refuses them."""
        if self.generation is Generation.RHEL6:
            return self.configuration
        return document.root if (document := self.ccsd.serve()) else None

    def fetch(self) -> bool:
        """Asks ccsd for the file (cman/cman_tool/join_ccs.c:238@agents-early, cmanccs.c:103@cman2)."""
        if document := self.ccsd.serve(force=True):
            self._load(document.text)
        return document is not None

    def join(self) -> None:
        """Starts the member, unless it runs or has no configuration."""
        if self.is_running or not (self.generation is Generation.RHEL6 or self.fetch()):
            return
        self.members, self.arrivals = {}, {}
        self.is_in_transition = False
        self.has_left = False
        self._read()
        nodes = self.configuration.iter("clusternode")
        self.votes = {int(each.get("nodeid", 0)): int(each.get("votes", 1)) for each in nodes}
        self.version = int(self.configuration.attrib["config_version"])
        self._spawn()

    def announce(self, version: int) -> None:
        """Tells all members about a new version.

        The kernel takes any number (cnxman.c:1239@cman-kernel). Later, each member reads its own copy
        (commands.c:1661@cman2), so the number does not matter.
        """
        if self.generation is Generation.RHEL4:
            self.configuration.set("config_version", str(version))
            self._load(ElementTree.tostring(self.configuration, encoding="unicode"))
        self.tell("reread")

    def tell(self, line: str) -> None:
        """Sends a command of the line interface."""
        if commands := self._commands:
            # The member can exit at any time, and then its pipe is closed.
            with contextlib.suppress(BrokenPipeError, ValueError):
                commands.write(f"{line}\n")
                commands.flush()

    def _spawn(self) -> None:
        command = [str(self._program), "node", "--json", "--config", self._path, "--name", self.host.name]
        if dialect := DIALECTS.get(self.generation):
            command += ["--dialect", dialect, "--state", "/var/lib/corosync"]
            # The program can be that of an earlier release, which takes any id and lacks the option.
            usage = subprocess.run([self._program, "node", "--help"], capture_output=True, text=True, check=False)
            command += [option for option in ["--without-checkpoints"] if option in usage.stdout]
        with (self.host.disk / NODE_LOG).open("a") as log:
            process = subprocess.Popen(
                [*self.host.enter, *command], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True
            )
        self._commands = process.stdin
        threading.Thread(target=self._follow, args=(process,), daemon=True).start()

    def _load(self, text: str) -> None:
        with contextlib.suppress(OSError):
            temporary = self._file.with_suffix(f".{threading.get_ident()}")
            temporary.write_text(text)
            temporary.rename(self._file)

    def _read(self) -> None:
        if document := Document.read(self._file):
            self.configuration = document.root

    def _follow(self, process: "subprocess.Popen[str]") -> None:
        assert process.stdout
        with contextlib.suppress(BrokenPipeError), process, (self.host.disk / NODE_LOG).open("a", 1) as log:
            try:
                for line in process.stdout:
                    log.write(line)
                    self._apply(json.loads(line))
            finally:
                self._commands = None

    def _apply(self, event: dict[str, Any]) -> None:
        match event["event"]:
            case "joined" | "member-up":
                name = event.get("name", self.host.name)
                self.votes = self.votes | {event["id"]: event.get("votes", self.votes.get(event["id"], 1))}
                self.arrivals = self.arrivals | {name: Arrival(event["id"], time.time(), self.ring)}
                self.members = self.members | {name: event["id"]}
            case "member-down":
                self.members = {name: number for name, number in self.members.items() if number != event["id"]}
            case "transition":
                self.is_in_transition = event["phase"] == "began"
            case "ring":
                self.ring = int(event["ring"].rpartition(".")[2])
            case "quorum":
                self.quorum = event
                # The daemon of RHEL 5 is a member from its start, and reports no arrival of its own.
                if self.generation is Generation.RHEL5 and self.host.name not in self.arrivals:
                    self._apply({"event": "joined", "id": self.configured[self.host.name]})
            case "configuration":
                self._read()
                self.version = event["version"]
            case "reconfigured" if event["parameter"] == CONFIG_VERSION:
                self.version = event["value"]
            case "reconfigured" if event["parameter"] == NODE_VOTES:
                self.votes = self.votes | {event["by"]: event["value"]}
            case "left":
                self.has_left = True
                self.members = {}
                self.tell("quit")
