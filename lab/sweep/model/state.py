"""What the daemons and kernels know. A snapshot pickles it."""

import enum
from dataclasses import dataclass, field

from lab.legacy.system import Generation
from lab.sweep.calls import Reply
from lab.sweep.machines import DISK, NODES, Machines

MOUNT = "/opt/data"
UUID = "11111111-2222-3333-4444-555555555555"
PROCESSES = {
    name: pid for pid, name in enumerate(("ccsd", "fenced", "clvmd", "qdiskd", "firewalld", "rgmanager"), 5_000_000)
}
"""No real process has so high an id."""
SUPERBLOCK = 65536
"""The offset of struct gfs2_sb (linux/gfs2_ondisk.h)."""


class Part(enum.Enum):
    """What can be active on a node, in the order of a start."""

    PRIMARY = "primary"
    CLVMD = "clvmd"
    VOLUME = "volume"
    MOUNT = "mount"
    HIDDEN_MOUNT = "hidden mount"
    """In another namespace, or after `umount -l`."""
    ADDRESS = "address"
    DAEMON = "daemon"
    SERVER = "server"
    """The daemon's port."""


@dataclass
class Node:
    name: str
    is_upgraded: bool = False
    boots: int = 0
    parts: set[Part] = field(default_factory=set)
    stuck: set[Part | str] = field(default_factory=set)
    """The parts and daemons whose start or stop succeeds without any effect."""
    daemons: set[str] = field(default_factory=set)
    """Init scripts and units, without `.service`."""
    enabled: set[str] = field(default_factory=set)
    addresses: frozenset[str] | None = None
    """Once the driver has changed them. The lane's network stays as it is."""
    ccsd_version: int = 7
    votes: int = 1
    has_locks: bool = False
    has_firewall_open: bool = True
    reaches_switch: bool = True
    package: str = "1.0"
    sort_order: str = "old"
    refuses_clients: bool = False
    """Once it has the primary."""

    @property
    def number(self) -> int:
        return NODES.index(self.name) + 1

    def has_process(self, name: str) -> bool:
        return Part.CLVMD in self.parts if name == "clvmd" else name in self.daemons

    def switch(self, part: Part, is_on: bool) -> None:
        if part not in self.stuck:
            (self.parts.add if is_on else self.parts.discard)(part)
            if part is Part.DAEMON:
                self.switch(Part.SERVER, is_on)

    def run(self, daemon: str, is_on: bool) -> None:
        if daemon not in self.stuck:
            (self.daemons.add if is_on else self.daemons.discard)(daemon)


@dataclass
class State:
    nodes: dict[str, Node]
    answers: dict[str, Reply] = field(default_factory=dict)
    """By a pattern of the call, for a hazard that only one tool shows."""
    # The old side.
    generation: Generation | None = None
    version: int = 7
    proxy_version: int | None = None
    """That with which cman rejects the bridge's proxies."""
    quorum: int = 1
    has_victim: bool = False
    service: tuple[Part, ...] = ()
    is_listed: bool = True
    owner: str | None = "node1"
    # The storage.
    tag: str = "node1"
    lock_table: str | None = None
    is_in_sync: bool = True
    # The new side.
    cib: str = ""
    fenced: str | None = None
    """A node that has been fenced, and is back."""
    is_split: bool = False
    is_frozen: bool = False
    """Whether Pacemaker takes no more actions."""
    failing: set[str] = field(default_factory=set)
    """Actions such as `daemon_start_0@node2`."""
    links: set[int] = field(default_factory=lambda: {0, 1})
    """Those that are connected."""
    has_reloaded: bool = False
    has_ports: bool = False


class Cluster:
    """A state on the machines of a lane."""

    def __init__(self, machines: Machines, state: State) -> None:
        self.machines = machines
        self.state = state
        self.node1, self.node2, *_ = state.nodes.values()
        self.log: list[str] = []
        """The commands that the nodes have been given, and what Pacemaker has done."""
        self._shown: dict[str, object] = {}

    def running(self, daemon: str) -> list[Node]:
        return [node for node in self.state.nodes.values() if daemon in node.daemons]

    def update_kernels(self) -> None:
        for node in self.state.nodes.values():
            shown = (set(node.parts), set(node.daemons), node.has_locks, node.boots, self.state.lock_table)
            if self._shown.get(node.name) != shown:
                self._shown[node.name] = shown
                self._update_kernel(node)

    def _update_kernel(self, node: Node) -> None:
        machines = self.machines
        table = self.state.lock_table
        is_claimed = bool(node.parts & {Part.MOUNT, Part.HIDDEN_MOUNT})
        mount = f"{DISK} {MOUNT} {'gfs2' if table else 'ext4'} rw 0 0\n" * (Part.MOUNT in node.parts)
        machines.write(node.name, "/proc/mounts", f"/dev/sda / ext4 rw 0 0\nproc /proc proc rw 0 0\n{mount}")
        machines.write(node.name, "/proc/sys/kernel/random/boot_id", f"{UUID[:-2]}{node.number}{node.boots}\n")
        for name, pid in PROCESSES.items():
            machines.remove(node.name, f"/proc/{pid}")
            if node.has_process(name):
                machines.write(node.name, f"/proc/{pid}/status", f"Name:\t{name}\n")
                machines.write(node.name, f"/proc/{pid}/exe")
                machines.write(node.name, f"/proc/{pid}/comm", f"{name}\n")
                machines.path(node.name, f"/proc/{pid}/ns").symlink_to("../self/ns")
        machines.remove(node.name, "/sys/fs/gfs2")
        machines.remove(node.name, "/sys/block/dm-0")
        if Part.VOLUME in node.parts:
            machines.write(node.name, "/sys/block/dm-0/size", "2048\n")
        if table and is_claimed:
            machines.write(node.name, f"/sys/fs/gfs2/{table}/lock_module/proto_name", "lock_dlm\n")
        if node.has_locks:
            machines.write(node.name, "/sys/kernel/dlm/data/id", "1\n")
        header = b"\x01\x16\x19\x70\0\0\0\x01".ljust(160, b"\0") + table.encode() if table else b""
        machines.write_disk(SUPERBLOCK, header.ljust(256, b"\0") + bytes.fromhex(UUID.replace("-", "")))
        machines.claim_disk(node.name, is_claimed)
        machines.hold_address(node.name, Part.ADDRESS in node.parts)
        machines.listen(node.name, self.state.has_ports and Part.SERVER in node.parts)
