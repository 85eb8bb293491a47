"""Runs `tcpdump -i any` on every node, for as long as the node has power."""

import subprocess
from pathlib import Path
from subprocess import PIPE

from lab.cluster.node import Node
from lab.harness import LaboratoryError
from lab.outages.plan import SpoiledError

PATIENCE = 60


class Captures:
    """One file for each node and boot."""

    def __init__(self, link_type: str) -> None:
        self.directory: Path | None = None
        """Where the files go. Nothing is captured while it is None."""
        self.files: dict[Path, int] = {}
        """With their nodes."""
        self._link_type = link_type
        self._processes: list[tuple[int, subprocess.Popen[bytes]]] = []

    def begin(self, node: Node) -> None:
        """Returns once tcpdump listens."""
        if not self.directory:
            return
        path = self.directory / f"capture{len(self.files) + 1}.pcap"
        self.files[path] = node.number
        command = [*node.host.enter_network, "tcpdump", "-Z", "root", "-i", "any", "-y", self._link_type, "-w", "-"]
        # Otherwise a node that loses power loses its last second too, and the fault with it. In this mode each packet
        # takes a whole snapshot length of the buffer.
        command += ["--immediate-mode", "--snapshot-length=16384", "--buffer-size=32768"]
        with path.open("wb") as file:
            process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=file, stderr=PIPE, bufsize=0)
        self._processes.append((node.number, process))
        assert process.stderr
        if not any(b"listening on" in line for line in process.stderr):
            raise LaboratoryError("tcpdump does not start")

    def end(self, node: int) -> None:
        """The node is about to lose power."""
        for number, process in self._processes:
            if number == node:
                process.terminate()

    def finish(self) -> None:
        """Ends all captures, and checks that they are complete."""
        self.directory = None
        for _, process in self._processes:
            process.terminate()
        for _, process in self._processes:
            summary = process.communicate(timeout=PATIENCE)[1]
            if b"\n0 packets dropped by kernel" not in summary:
                raise SpoiledError(f"tcpdump has lost packets: {summary.decode().split()}")

    def close(self) -> None:
        """Kills what still runs."""
        self.directory = None
        for _, process in self._processes:
            with process:
                process.kill()
