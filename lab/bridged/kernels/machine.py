"""One boot of a guest in qemu: its network, its console, and the line to guest/init.c."""

import contextlib
import json
import queue
import subprocess
import threading
import time
from collections.abc import Callable
from pathlib import Path

from lab.bridged.administrator import Stuck
from lab.bridged.guest import traffic
from lab.bridged.judge.consoles import CRASH
from lab.bridged.kernels.image import QEMU, Image
from lab.cluster.node import Node
from lab.harness import LaboratoryError, Output, run

TUN = Path("/dev/net/tun")
ANSWER_TIMEOUT = 60
NETWORK = """
address flush dev eth{index}
link set eth{index} address 52:54:00:00:{index:02x}:{node:02x}
tuntap add tap{index} mode tap
link add guest{index} up type bridge
link set eth{index} master guest{index}
link set tap{index} up master guest{index}
"""


class Machine:
    """qemu is a process of the node's host, so the laboratory's power switch and cables apply to the guest."""

    def __init__(self, node: Node, image: Image, address: str | None, fence: Callable[[str], None]) -> None:
        """Returns when the guest takes commands. `fence` gets the name of each node that its fence agent is given.

        The guest takes over the host's interfaces, with their hardware addresses. The first gets `address`.
        """
        self.name = node.host.name
        self.floods: queue.Queue[str] = queue.Queue()
        """The lines of guest/flood.c."""
        self.files: queue.Queue[str] = queue.Queue()
        """The contents that guest/watch.c has reported."""
        self._fence = fence
        self._line = threading.Lock()
        self._has_crashed = False
        self._answers: queue.Queue[tuple[int, list[str]]] = queue.Queue()
        self._traffic = traffic.Log(node.host.disk / traffic.LOG.removeprefix("/"))
        self._console = node.host.disk / f"var/log/console-{node.boots}.log"
        pipe = subprocess.PIPE
        command = [*node.host.enter, *_command(image, address, _connect(node))]
        self._qemu = subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=pipe, text=True, errors="replace")
        for task in (self._follow_line, self._follow_console):
            threading.Thread(target=task, daemon=True).start()
        try:
            self._answers.get(timeout=ANSWER_TIMEOUT)
        except queue.Empty:
            raise LaboratoryError(f"the guest of {self.name} does not boot: see {self._console}") from None

    def run(self, command: str) -> str:
        """The output of a program, which has to succeed."""
        return self._require(f"run {command}")

    def shell(self, script: str) -> Output:
        """Runs one line of the shell, and discards its errors."""
        code, text = self._ask(f"shell exec 2> /dev/null; {script}")
        return Output(code, text, "")

    def succeeds(self, command: str) -> bool:
        """Runs a program."""
        return self._ask(f"run {command}")[0] == 0

    def start(self, command: str) -> int:
        """Starts a program, and returns its process ID."""
        return int(self._require(f"start {command}"))

    def stop(self, pid: int) -> None:
        """Ends a program with SIGTERM, and waits for it."""
        self._require(f"stop {pid}")

    def write(self, path: str, line: object) -> None:
        """Replaces the contents of a file."""
        self._require(f"write {path} {line}")

    def _require(self, line: str) -> str:
        code, output = self._ask(line)
        if code:
            raise Stuck(f"`{line}` failed on {self.name}: {output}")
        return output

    def _ask(self, line: str) -> tuple[int, str]:
        if self._has_crashed:
            raise Stuck(f"the kernel of {self.name} has crashed")
        try:
            with self._line:
                print(line, file=self._qemu.stdin, flush=True)
                code, lines = self._answers.get(timeout=ANSWER_TIMEOUT)
        except (BrokenPipeError, ValueError, queue.Empty):
            raise Stuck(f"the guest of {self.name} does not answer `{line}`") from None
        return code, "\n".join(lines)

    def _follow_line(self) -> None:
        output: list[str] = []
        for line in self._qemu.stdout or ():
            # A loss of power can cut the last line short.
            kind, _, rest = line[:-1].partition(" ") if line.endswith("\n") else ("", "", "")
            match kind:
                case "output":
                    output.append(rest)
                case "exit":
                    self._answers.put((int(rest), output))
                    output = []
                case "client":
                    self._traffic.add(rest)
                case "flood":
                    self.floods.put(rest)
                case "file":
                    self.files.put(rest)
                case "fence":
                    self._fence(rest)
        with contextlib.suppress(BrokenPipeError):
            assert self._qemu.stdin
            self._qemu.stdin.close()
        self._qemu.wait()

    def _follow_console(self) -> None:
        with self._console.open("w", buffering=1) as log:
            for line in self._qemu.stderr or ():
                print(f"{time.time():.3f}", line.rstrip(), file=log)
                self._has_crashed |= bool(CRASH.search(line))


def _connect(node: Node) -> list[str]:
    """Gives each interface of the host a tap, and returns qemu's options for them."""
    options: list[str] = []
    links = json.loads(run([*node.host.enter_network, "ip", "-json", "link", "show", "type", "veth"]).text)
    for index, link in enumerate(sorted(links, key=lambda link: link["ifname"])):
        node.host.configure_network("ip", "-batch", "-", given=NETWORK.format(index=index, node=node.number))
        options += ("-netdev", f"tap,id=net{index},ifname=tap{index},script=no,downscript=no")
        options += ("-device", f"e1000,netdev=net{index},romfile=,mac={link['address']}")
    return options


def _command(image: Image, address: str | None, networks: list[str]) -> list[str]:
    # The emulated time-stamp counter cannot be calibrated on a busy machine. `debug` shows every message of the kernel.
    options = "console=ttyS0 debug clock=pit" + (f" ip={address}:::255.255.255.0::eth0:off" if address else "")
    return [
        *(QEMU, "-accel", "tcg", "-m", str(image.megabytes), "-nodefaults", "-display", "none", "-no-reboot"),
        *("-kernel", str(image.kernel), "-initrd", str(image.initramfs), "-append", options),
        *("-serial", "file:/dev/stderr", "-serial", "stdio"),
        *networks,
    ]
