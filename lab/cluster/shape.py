"""What varies between reference clusters, and the names, addresses and votes that follow from it."""

from collections.abc import Iterable
from dataclasses import dataclass, fields

QUORUM_SERVER = 90
"""The host number of corosync-qnetd."""
CLIENT = 91
"""The host number of the service's client."""
SERVICE = 92
"""The host number in the virtual IP address of the PostgreSQL primary."""
TOKEN_COEFFICIENT = 650
"""corosync's default, in milliseconds for each node after the second."""

TOKENS = {1000: 15, 3000: 35, 5000: 25, 10_000: 17, 30_000: 8}
"""The token timeouts that seeds draw, with their weights: the defaults of corosync 2 and 3, and what vendors advise."""


@dataclass(frozen=True)
class Shape:
    """A cluster before anything happens to it. The defaults are the simplest one."""

    nodes: int = 3
    token: int = 2000
    """In milliseconds."""
    message: int = 200
    """The size of the witnesses' largest message."""
    pacemaker: bool = False
    """Pacemaker with power fencing and the resource `writer`. Every seed has it; only named cases do without."""
    postgresql: bool = False
    """Pacemaker also runs a replicated PostgreSQL under PAF, to which a client writes."""
    qdevice: bool = False
    """Two nodes without a quorum device have `two_node`."""
    uneven: bool = False
    """node1 has two votes."""
    rings: int = 1
    multicast: bool = False
    ipv6: bool = False
    names: bool = False
    """The nodelist has host names instead of addresses."""
    encrypted: bool = False
    coefficient: bool = False
    """`token_coefficient` has its default instead of 0."""
    reversed: bool = False
    """Addresses descend as node ids ascend."""
    noise: bool = False
    """The nodes also exchange traffic that has nothing to do with the cluster."""

    def __post_init__(self) -> None:
        if self.postgresql and (self.ipv6 or not self.pacemaker):
            raise ValueError("`postgresql` needs `pacemaker`, and IPv4 for its virtual address")

    def words(self) -> list[str]:
        """The size, the token timeout, and what else differs from the defaults."""
        words = []
        for field in fields(self):
            value = getattr(self, field.name)
            if value != field.default or field.name in ("nodes", "token"):
                words.append(field.name if value is True else f"{field.name}={value}")
        return words

    @property
    def members(self) -> range:
        """The numbers of the cluster's nodes, which are also their node ids."""
        return range(1, self.nodes + 1)

    def name(self, host: int) -> str:
        """A host's name."""
        return "client" if host == CLIENT else f"node{host}"

    def ring_name(self, host: int, network: int) -> str:
        """The name of a host's address on one network."""
        return self.name(host) + ("-b" if network else "")

    def address(self, host: int, network: int = 0) -> str:
        """A host's address on one network."""
        number = 20 - host if self.reversed and host < QUORUM_SERVER else host
        return f"fd83:{network + 1}::{number}" if self.ipv6 else f"10.83.{network}.{number}"

    def subnet(self, network: int) -> str:
        """One network, with its prefix length."""
        return f"fd83:{network + 1}::/64" if self.ipv6 else f"10.83.{network}.0/24"

    def interface_address(self, host: int, network: int) -> str:
        """A host's address with its prefix length."""
        return f"{self.address(host, network)}/{self.subnet(network).partition('/')[2]}"

    def multicast_group(self, network: int) -> str:
        """The group of a multicast ring on one network."""
        return f"ff15::83:{network + 1}" if self.ipv6 else f"239.83.{network}.1"

    def hosts_file(self, hosts: Iterable[int]) -> str:
        """/etc/hosts with the names of `hosts`."""
        lines = ["127.0.0.1 localhost", "::1 localhost"]
        for host in hosts:
            lines += [f"{self.address(host, ring)} {self.ring_name(host, ring)}" for ring in range(self.rings)]
        return "\n".join(lines) + "\n"

    def votes(self, voter: int) -> int:
        """The votes of a node, or of the quorum device: one with ffsplit, and all but one of the nodes' with lms."""
        if voter == QUORUM_SERVER:
            return self.qdevice * (self.nodes - 1 if self.nodes % 2 else 1)
        return 2 if self.uneven and voter == 1 else 1

    @property
    def device_timeout(self) -> int:
        """How many milliseconds votequorum waits for the quorum device; twice as long after a membership change."""
        return max(2000, self.token)
