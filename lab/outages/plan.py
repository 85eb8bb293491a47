"""What a seed decides: the cluster, what happens to it, and what the administrator has afterwards."""

from dataclasses import dataclass
from enum import StrEnum

from lab.cluster.shape import CLIENT, Shape

COROSYNC2 = "2.4.6"
DEBIAN12 = "3.1.7"
DEBIAN13 = "3.1.9"
CMAN_DETECTION = 26
"""In seconds: `deadnode_timeout`, and the `hello_timer` at which it is checked."""
CMAN = "cman"
"""The daemon and the transport of a cluster of `ringbridge node`, which emulates kernel cman."""


class SpoiledError(Exception):
    """Something happened that the plan does not explain, so the recording's truth is unknown."""


class Cause(StrEnum):
    """What happens to the cluster. The judge knows these by their values."""

    NOTHING = "nothing"
    PLANNED_STOP = "planned-stop"
    PLANNED_RESTART = "planned-restart"
    ROLLING_RESTART = "rolling-restart"
    JOIN = "join"
    COLD_START = "cold-start"
    RELOAD = "reload"
    PLANNED_MOVE = "planned-move"
    MAINTENANCE = "maintenance"
    PLANNED_REBOOT = "planned-reboot"
    UPGRADE = "upgrade"
    DISABLED = "disabled"

    POWER_LOSS = "power-loss"
    REBOOT = "reboot"
    CRASH = "crash"
    HANG = "hang"
    PAUSE = "pause"
    SHORT_PAUSE = "short-pause"
    OVERLOAD = "overload"

    ISOLATION = "isolation"
    PARTITION = "partition"
    DEAF = "deaf"
    MUTE = "mute"
    PAIR = "pair"
    FIREWALL_REJECT = "firewall-reject"
    FIREWALL_DROP = "firewall-drop"
    PACKET_LOSS = "packet-loss"
    SLOW_LINK = "slow-link"
    MTU = "mtu"
    MULTICAST = "multicast"
    DEAD_LINK = "dead-link"
    FLAPPING_LINK = "flapping-link"

    KEY = "key"
    CIPHER = "cipher"
    HASH = "hash"
    TRANSPORT = "transport"
    VERSION = "version"
    PORT = "port"
    CONFIG_VERSION = "config-version"
    UNLISTED_NODE = "unlisted-node"
    SHORT_NODELIST = "short-nodelist"
    TIMEOUTS = "timeouts"
    SHORT_TOKEN = "short-token"

    SECOND_CLUSTER = "second-cluster"
    DUPLICATE_ADDRESS = "duplicate-address"
    DUPLICATE_ID = "duplicate-id"
    QDEVICE = "qdevice"
    TOO_MANY_STOPPED = "too-many-stopped"

    MONITOR_FAILS = "monitor-fails"
    MONITOR_HANGS = "monitor-hangs"
    STARTS_NOWHERE = "starts-nowhere"
    STOP_FAILS = "stop-fails"
    FENCE_REQUEST = "fence-request"
    PACEMAKER_CRASH = "pacemaker-crash"
    FENCE_RACE = "fence-race"
    FENCING_FAILS = "fencing-fails"
    UPLINK_LOST = "uplink-lost"
    FORGOTTEN_BAN = "forgotten-ban"

    REJECTED_CONFIG = "rejected-config"
    OLD_FEATURE_SET = "old-feature-set"
    OLD_SCHEMA = "old-schema"
    NEWER_CIB = "newer-cib"
    MISSING_AGENT = "missing-agent"
    STARTED_AT_BOOT = "started-at-boot"


HEALTHY = frozenset(
    {Cause.NOTHING, Cause.PLANNED_STOP, Cause.PLANNED_RESTART, Cause.ROLLING_RESTART, Cause.JOIN, Cause.RELOAD}
    | {Cause.PLANNED_MOVE, Cause.MAINTENANCE, Cause.PLANNED_REBOOT, Cause.UPGRADE, Cause.DISABLED, Cause.COLD_START}
)
UPGRADES = frozenset(
    {Cause.UPGRADE, Cause.REJECTED_CONFIG, Cause.OLD_FEATURE_SET, Cause.OLD_SCHEMA, Cause.NEWER_CIB}
    | {Cause.MISSING_AGENT, Cause.STARTED_AT_BOOT}
)
"""The victim is stopped, and boots the other Debian release."""
ON_THE_SERVICE = frozenset(
    {Cause.PLANNED_MOVE, Cause.MONITOR_FAILS, Cause.MONITOR_HANGS, Cause.STARTS_NOWHERE, Cause.STOP_FAILS}
    | {Cause.UPLINK_LOST, Cause.FORGOTTEN_BAN}
)
"""The victim is the node that runs the service."""
MISMATCHES = frozenset(
    {Cause.KEY, Cause.CIPHER, Cause.HASH, Cause.TRANSPORT, Cause.VERSION, Cause.PORT}
    | {Cause.CONFIG_VERSION, Cause.UNLISTED_NODE, Cause.SHORT_NODELIST, Cause.TIMEOUTS, Cause.SHORT_TOKEN}
)
"""The victim starts with a configuration or a daemon of its own."""


@dataclass(frozen=True)
class LogStyle:
    """The form in which one node's log is handed over."""

    form: str
    zone: str
    offset: float
    """By how many seconds the node's clock is ahead."""
    is_rotated: bool = False
    """Whether the log begins on the running cluster, shortly before the fault."""


@dataclass(frozen=True)
class SecondFault:
    """What happens to a bystander while the cluster is still reacting to the first fault."""

    cause: Cause
    victim: int
    delay: float
    """After the first fault, in multiples of the time that the cluster needs to drop a node."""


@dataclass(frozen=True)
class Site(Shape):
    """A reference cluster with host names and addresses of its own."""

    first_address: int = 1
    name_pattern: str = "node{}"

    def name(self, host: int) -> str:
        """A host's name."""
        return super().name(host) if host == CLIENT else self.name_pattern.format(host)

    def address(self, host: int, network: int = 0) -> str:
        """A host's address on one network."""
        return super().address(self.first_address + host - 1, network)


@dataclass(frozen=True)
class Plan:
    """One recording. Node IDs run from 1 to `nodes`."""

    seed: int
    cause: Cause
    victims: tuple[int, ...]
    """The nodes that the cause hits. Of a pair or a short nodelist, the first is at fault and the second is its peer."""
    variant: int
    """Chooses between the forms of a cause, from 0 to 5."""
    strength: float
    """Chooses a duration, a delay or a rate within the range of the cause, from 0 to 1."""

    daemon: str
    transport: str
    nodes: int
    links: int
    ipv6: bool
    first_address: int
    name_pattern: str
    port: int
    cipher: str
    hash: str
    token: int
    coefficient: int
    qdevice: bool
    pacemaker: bool
    postgresql: bool
    noise: bool
    starts_at_boot: bool
    """Whether the cluster stack is enabled, so that a fenced node starts it again."""
    senders: tuple[int, ...]
    """The nodes with a CPG client that sends four messages a second."""
    distance: float
    """The normal delay to and from the first victim, in seconds each way."""

    survivor: int
    """The node that wins a fence race. The administrator has its corosync.conf and its key."""
    start: str
    """The captures begin `before` the fault, `during` the timeouts that follow it, or `after` them."""
    lead: float
    """How many seconds pass between a settled cluster and the fault."""
    link_type: str
    has_key: bool
    has_config: bool
    logs: tuple[LogStyle, ...]
    archive: str
    """`sosreport`, `crm_report`, or empty for loose files."""
    second: SecondFault | None = None

    @property
    def shape(self) -> Site:
        """The reference cluster in which it happens."""
        return Site(
            nodes=self.nodes,
            token=self.token,
            pacemaker=self.pacemaker,
            postgresql=self.postgresql,
            qdevice=self.qdevice,
            rings=self.links,
            ipv6=self.ipv6,
            coefficient=bool(self.coefficient),
            noise=self.noise,
            first_address=self.first_address,
            name_pattern=self.name_pattern,
        )

    @property
    def members(self) -> range:
        """The IDs of the cluster's nodes."""
        return range(1, self.nodes + 1)

    @property
    def victim(self) -> int:
        """The first victim."""
        return self.victims[0]

    @property
    def timeout(self) -> float:
        """The token timeout in seconds, as corosync computes it."""
        return (self.token + self.coefficient * (self.nodes - 2)) / 1000

    @property
    def detection(self) -> float:
        """How long the ring takes to drop a silent node: the token timeout, and the consensus timeout of 1.2 times that."""
        return CMAN_DETECTION if self.daemon == CMAN else 2.2 * self.timeout

    def between(self, low: float, high: float) -> float:
        """The value that `strength` chooses."""
        return low + self.strength * (high - low)

    def name(self, host: int) -> str:
        """A host's name."""
        return self.shape.name(host)

    def address(self, host: int, link: int = 0) -> str:
        """A host's address on one network."""
        return self.shape.address(host, link)

    def __str__(self) -> str:
        features = {
            "links=2": self.links == 2,
            "ipv6": self.ipv6,
            self.cipher: self.cipher != "none",
            "qdevice": self.qdevice,
        }
        features |= {
            "pacemaker": self.pacemaker,
            "postgresql": self.postgresql,
            "noise": self.noise,
            "starts-at-boot": self.starts_at_boot,
            "traffic": bool(self.senders),
            "key": self.has_key,
            "config": self.has_config,
        }
        words = " ".join(word for word, is_set in features.items() if is_set)
        cluster = f"{self.daemon} {self.transport} nodes={self.nodes} token={self.token} {words}".strip()
        victims = ",".join(map(str, self.victims))
        then = f", then {self.second.cause} {self.second.victim}" if self.second else ""
        return f"{self.cause} {victims}{then}; {cluster}; recorded from {self.start}"
