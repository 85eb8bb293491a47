"""The namespaces, roots and disks of one lane. A restore takes milliseconds, because nothing has to boot."""

import contextlib
import ctypes
import fcntl
import mmap
import os
import re
import shutil
import socket
from collections.abc import Iterable, Iterator
from pathlib import Path

from lab.cluster.installation import must
from lab.conversion.files import ROOTS, program
from lab.harness import LaboratoryError, run
from lab.migration.storage.disks import attach
from lab.sweep.calls import WORKSTATION

NODES = ("node1", "node2", "node3")
PATH = "/usr/sbin:/usr/bin"
NETWORKS = ("192.0.2", "203.0.113")
KNET_PORT = 5405
KNET_PING = b"\x01\x81\x00\x01".ljust(26, b"\0")
ADDRESS = "192.0.2.80"
PORT = 5403
"""That of corosync-qnetd, so that one server can stand for it and for a service."""
DISK = "/dev/sdb"
DISK_LINK = "/dev/disk/by-id/scsi-3600a0b800029e5ac00000c7e4b2f1c3d"
DISK_SIZE = 1 << 20
LIBRARY = "usr/lib/interpose.so"
ORIGINALS = "/usr/lib/originals/"
PYTHON_MODULES = (
    "argparse, encodings.ascii, encodings.idna, glob, hashlib, json, re, socket, struct, subprocess, tarfile, tempfile"
)
STAND_IN = "#!/bin/sh\n# The laboratory answers before the shell gets here.\nexit 125\n"
NEW_MOUNTS = 0x20000
NEW_NETWORK = 0x40000000
NEW_HOST_NAME = 0x4000000
MS_BIND = 0x1000
MNT_DETACH = 2
BLKFLSBUF = 0x1261
LIBC = ctypes.CDLL(None, use_errno=True)


def install(scratch: Path) -> None:
    """Builds the layer that all nodes have over the Debian root."""
    if not ROOTS[0].is_dir() or not os.access(program(), os.X_OK):
        raise LaboratoryError("the Debian root or the program is missing: run `make setup-interop build-tests`")
    if "=>" not in run(["ldd", program()]).text:
        raise LaboratoryError("a static program ignores the sweep's LD_PRELOAD: unset RINGBRIDGE to use the test build")
    layer = scratch / "layer"
    for directory in (
        "usr/bin",
        "usr/sbin",
        ORIGINALS[1:],
        "etc",
        "real/proc",
        "proc",
        "dev/shm",
        "../lane",
        "../work",
        "../answers",
    ):
        (layer / directory).mkdir(parents=True)
    shutil.copy(program(), layer / "usr/bin/ringbridge")
    for library in re.findall(r"=> (/\S+)", run(["ldd", program()]).text):
        if not (ROOTS[0] / library[1:]).exists():
            shutil.copy(library, layer / "usr/lib")
    source = Path(__file__).with_name("interpose.c")
    must("cc", "-Wall", "-Werror", "-shared", "-fPIC", "-o", layer / LIBRARY, source)
    must("cp", "-a", "/dev/null", "/dev/urandom", layer / "dev")
    _speed_up(layer)
    (layer / "etc/ld.so.preload").write_text(f"/{LIBRARY}\n")
    (layer / "real/clocks").touch()
    for link, target in {"proc/self": "/real/proc/self", "proc/net": "self/net", "dev/fd": "/proc/self/fd"}.items():
        (layer / link).symlink_to(target)


def _speed_up(layer: Path) -> None:
    """Saves loading the libraries of tools that then do not run, and compiling Python's modules."""
    for pattern in ("cibadmin", "crm*", "corosync*", "pacemakerd"):
        for tool in (ROOTS[0] / "usr/sbin").glob(pattern):
            shutil.copy(tool, layer / ORIGINALS[1:])
            (layer / "usr/sbin" / tool.name).write_text(f'#!/bin/sh\nexec {ORIGINALS}{tool.name} "$@"\n')
            (layer / "usr/sbin" / tool.name).chmod(0o755)
    script = f'''mount -t overlay -o "lowerdir=$0,upperdir=$1,workdir=$1/../work" none "$1/../lane" &&
        chroot "$1/../lane" env -i python3 -c "import {PYTHON_MODULES}"'''
    must("unshare", "--mount", "sh", "-c", script, ROOTS[0], layer)


def _system_call(name: str, *arguments: str | Path | int) -> None:
    if getattr(LIBC, name)(*(each if isinstance(each, int) else os.fsencode(each) for each in arguments)):
        raise LaboratoryError(f"{name}{arguments} failed, and needs root: {os.strerror(ctypes.get_errno())}")


class Clocks:
    """The offsets that interpose.c adds."""

    def __init__(self, path: Path) -> None:
        self.path = path
        path.write_bytes(bytes(mmap.PAGESIZE))
        with path.open("r+b") as file:
            self._seconds = memoryview(mmap.mmap(file.fileno(), 0)).cast("q")

    @property
    def wall(self) -> int:
        return self._seconds[0]

    @property
    def monotonic(self) -> int:
        return self._seconds[1]

    def advance(self, wall: int = 0, monotonic: int = 0) -> None:
        self._seconds[0] += wall
        self._seconds[1] += monotonic


class Machines:
    """Moves this process into namespaces of its own, in which every lane has the same paths."""

    def __init__(self, scratch: Path) -> None:
        self.scratch = scratch
        self.top = scratch / "lane"
        self.files = self.top / "files"
        """All that a snapshot needs besides the model."""
        _system_call("unshare", NEW_MOUNTS)
        must("mount", "--make-rprivate", "/")
        _system_call("mount", "none", self.top, "tmpfs", 0, "mode=755")
        self.sockets = {host: self._add_host(host) for host in (*NODES, WORKSTATION)}
        self.driver_clocks = Clocks(self.top / "driver-clocks")
        self.node_clocks = Clocks(self.top / "node-clocks")
        self.version = run([program(), "--version"]).text
        self._connect()
        self._overlay("tools", str(ROOTS[0]), self.top / "tools-files")
        self._resources = contextlib.ExitStack()
        self._image = os.memfd_create("disk")
        os.truncate(self._image, DISK_SIZE)
        # Each node has its own kernel, and so its own claim on the shared disk.
        self._disks = {node: attach(self._image, 0, self._resources) for node in NODES}
        self._copy = os.memfd_create("copy")
        os.truncate(self._copy, DISK_SIZE)
        self._copy_device = attach(self._copy, 0, self._resources)
        self._claims: dict[str, int] = {}
        self._addresses: set[str] = set()
        self._servers: dict[str, socket.socket] = {}

    def _add_host(self, host: str) -> socket.socket:
        _system_call("unshare", NEW_NETWORK | NEW_HOST_NAME)
        socket.sethostname(host)
        for kind in ("net", "uts"):
            (self.top / f"{host}.{kind}").touch()
            _system_call("mount", f"/proc/self/ns/{kind}", self.top / f"{host}.{kind}", "", MS_BIND, "")
        listener = socket.socket(socket.AF_UNIX)
        listener.bind("\0sweep")
        listener.listen()
        listener.setblocking(False)
        return listener

    def _connect(self) -> None:
        must("ip", "link", "add", "switch", "up", "type", "bridge")
        for number, node in enumerate(NODES, 1):
            peer = ("peer", "name", "eth0", "netns", self.top / f"{node}.net")
            must("ip", "link", "add", node, "up", "master", "switch", "type", "veth", *peer)
            with self.network(node):
                for network in NETWORKS:
                    must("ip", "address", "add", f"{network}.{number}/24", "dev", "eth0")
                must("ip", "link", "set", "eth0", "up")
                must("ip", "link", "set", "lo", "up")

    @contextlib.contextmanager
    def network(self, node: str) -> Iterator[None]:
        def enter(host: str) -> None:
            with (self.top / f"{host}.net").open() as namespace:
                _system_call("setns", namespace.fileno(), NEW_NETWORK)

        enter(node)
        try:
            yield
        finally:
            enter(WORKSTATION)

    def _overlay(self, name: str, lower: str, upper: Path) -> None:
        work = self.top / f"{name}.work"
        shutil.rmtree(work, ignore_errors=True)
        for directory in (self.top / name, upper, work):
            directory.mkdir(parents=True, exist_ok=True)
        options = f"lowerdir={lower},upperdir={upper},workdir={work}"
        _system_call("mount", "none", self.top / name, "overlay", 0, options)

    def restore(self, snapshot: Path | None, nodes: Iterable[str]) -> None:
        if self.files.exists():
            for root in self.top.glob("node?"):
                _system_call("umount2", root, MNT_DETACH)
                root.rmdir()
            must("rm", "-r", self.files)
        if snapshot:
            must("cp", "-a", snapshot, self.files)
        for node in nodes:
            self._overlay(node, f"{self.scratch / 'layer'}:{ROOTS[0]}", self.files / node)
            _system_call("mount", self.node_clocks.path, self.path(node, "/real/clocks"), "", MS_BIND, "")
            self._connect_disk(node, self._disks[node])

    def _connect_disk(self, node: str, disk: Path) -> None:
        device = disk.stat()
        self.remove(node, DISK)
        os.mknod(self.path(node, DISK), device.st_mode, device.st_rdev)
        self.write(node, "/sys/block/sdb/dev", f"{os.major(device.st_rdev)}:{os.minor(device.st_rdev)}\n")
        # A stale copy keeps the WWID, so that only its content gives it away.
        self.remove(node, DISK_LINK)
        self.path(node, DISK_LINK).parent.mkdir(parents=True, exist_ok=True)
        self.path(node, DISK_LINK).symlink_to(DISK)

    def connect_stale_copy(self, node: str) -> None:
        """It lasts until the next `restore`."""
        os.pwrite(self._copy, b"stale" + os.pread(self._image, DISK_SIZE, 0)[len(b"stale") :], 0)
        self._connect_disk(node, self._copy_device)

    def save(self, snapshot: Path) -> None:
        must("cp", "-a", self.files, snapshot)
        for process in snapshot.glob("node?/proc/[0-9]*"):
            if process.is_symlink():
                process.unlink()

    def path(self, host: str, inside: str) -> Path:
        """The workstation has this machine's root, and `files` as its working directory."""
        return self.files / inside if host == WORKSTATION else self.top / f"{host}{inside}"

    def read(self, host: str, inside: str) -> str:
        return self.path(host, inside).read_text()

    def write(self, host: str, inside: str, text: str = STAND_IN) -> None:
        path = self.path(host, inside)
        path.parent.mkdir(parents=True, exist_ok=True)
        # A link of the node could lead out of its root.
        path.unlink(missing_ok=True)
        path.write_text(text)
        path.chmod(0o755)

    def remove(self, host: str, inside: str) -> None:
        path = self.path(host, inside)
        if path.is_dir() and not path.is_symlink():
            shutil.rmtree(path)
        else:
            path.unlink(missing_ok=True)

    def send_heartbeats(self) -> None:
        """After a reload, the agents of the first two nodes capture these."""
        for node, peer in zip(NODES, (2, 1), strict=False):
            with self.network(node), socket.socket(type=socket.SOCK_DGRAM) as sender:
                for network in NETWORKS:
                    sender.sendto(KNET_PING, (f"{network}.{peer}", KNET_PORT))

    def write_disk(self, offset: int, content: bytes) -> None:
        if os.pread(self._image, len(content), offset) != content:
            os.pwrite(self._image, content, offset)
            for disk in self._disks.values():
                with disk.open("rb") as device:
                    fcntl.ioctl(device, BLKFLSBUF)

    def claim_disk(self, node: str, is_wanted: bool) -> None:
        """As a mount does."""
        if is_wanted and node not in self._claims:
            self._claims[node] = os.open(self._disks[node], os.O_RDONLY | os.O_EXCL)
        elif not is_wanted and node in self._claims:
            os.close(self._claims.pop(node))

    def hold_address(self, node: str, is_wanted: bool) -> None:
        if is_wanted != (node in self._addresses):
            with self.network(node):
                must("ip", "address", "add" if is_wanted else "del", f"{ADDRESS}/24", "dev", "eth0")
            self._addresses ^= {node}

    def listen(self, node: str, is_wanted: bool) -> None:
        if is_wanted and node not in self._servers:
            with self.network(node):
                self._servers[node] = socket.create_server(("", PORT))
        elif not is_wanted and node in self._servers:
            self._servers.pop(node).close()
