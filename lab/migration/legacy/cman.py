"""One node's cman, which `ringbridge node` plays."""

import contextlib
import json
import subprocess
import threading
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

from lab.harness import Host
from lab.migration.cases import Generation
from lab.migration.configuration import CLUSTER_CONF

CONFIG_VERSION = 3
"""The parameter of kernel cman's RECONFIG."""


class Cman:
    """What the member knows. All attributes are replaced as a whole, so any thread can read them."""

    def __init__(self, host: Host, generation: Generation, program: Path) -> None:
        self.host = host
        self.generation = generation
        self.members: dict[str, int] = {}
        """The ids by name, including this node's. It is empty unless the node is a member."""
        self.quorum: dict[str, Any] = {"quorate": False, "needed": 0, "votes": 0, "expected": 0}
        self.configuration = ElementTree.Element("cluster")
        """cluster.conf as the daemons have last read it."""
        self.version = 0
        self._program = program
        self._process: subprocess.Popen[str] | None = None

    @property
    def is_running(self) -> bool:
        """Whether it is joining or has joined."""
        return self._process is not None and self._process.poll() is None

    @property
    def is_member(self) -> bool:
        """Whether it has joined."""
        return self.is_running and self.host.name in self.members

    @property
    def is_quorate(self) -> bool:
        """Whether it is a member of a cluster with quorum."""
        return self.is_member and bool(self.quorum["quorate"])

    def file(self) -> ElementTree.Element:
        """cluster.conf as it is on the disk."""
        return ElementTree.parse(self.host.path(CLUSTER_CONF)).getroot()

    def join(self) -> None:
        """Starts the member, unless it runs."""
        if self.is_running:
            return
        self.members = {}
        self.configuration = self.file()
        self.version = version_of(self.configuration)
        command = [str(self._program), "node", "--json", "--config", CLUSTER_CONF, "--name", self.host.name]
        if self.generation is Generation.RHEL6:
            command += ["--dialect", "corosync-1", "--state", "/var/lib/corosync"]
        with (self.host.disk / "var/log/cman.log").open("a") as log:
            self._process = subprocess.Popen(
                [*self.host.enter, *command], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True
            )
        threading.Thread(target=self._follow, args=(self._process,), daemon=True).start()

    def tell(self, line: str) -> None:
        """Sends a command of the line interface."""
        if self._process and self.is_running:
            with contextlib.suppress(BrokenPipeError):
                print(line, file=self._process.stdin, flush=True)

    def _follow(self, process: "subprocess.Popen[str]") -> None:
        assert process.stdout
        with process.stdout, (self.host.disk / "var/log/cman.log").open("a", buffering=1) as log:
            for line in process.stdout:
                log.write(line)
                self._apply(json.loads(line))
        process.wait()

    def _apply(self, event: dict[str, Any]) -> None:
        match event["event"]:
            case "joined" | "member-up":
                self.members = self.members | {event.get("name", self.host.name): event["id"]}
            case "member-down":
                self.members = {name: number for name, number in self.members.items() if number != event["id"]}
            case "quorum":
                self.quorum = event
            case "configuration":
                # In RHEL 4, ccsd has the file and the kernel has only its version.
                if self.generation is Generation.RHEL6:
                    self.configuration = self.file()
                self.version = event["version"]
            case "reconfigured" if event["parameter"] == CONFIG_VERSION:
                self.version = event["value"]
            case "left":
                self.members = {}
                self.tell("quit")


def version_of(configuration: ElementTree.Element) -> int:
    """The `config_version` of a cluster.conf."""
    return int(configuration.attrib["config_version"])
