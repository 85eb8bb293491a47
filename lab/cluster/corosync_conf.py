"""Writes every corosync.conf of the laboratory."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import StrEnum
from typing import Self

from lab.cluster.shape import QUORUM_SERVER, Shape

Options = Mapping[str, object]
"""Values by their paths below a section, such as `device.net.host`. A value of None is left out."""

DEFAULT_PORT = 5405


class Transport(StrEnum):
    """totem.transport"""

    KNET = "knet"
    UDPU = "udpu"
    UDP = "udp"


def section(name: str, options: Options, *subsections: str) -> str:
    """One section. `subsections` are for those that repeat, such as `node`."""
    lines = []
    nested: dict[str, dict[str, object]] = {}
    for path, value in options.items():
        key, _, rest = path.partition(".")
        if rest:
            nested.setdefault(key, {})[rest] = value
        elif value is not None:
            lines.append(f"{key}: {value}")
    for text in (*(section(key, values) for key, values in nested.items()), *subsections):
        lines += text.splitlines()
    body = "".join(f"\t{line}\n" for line in lines)
    return f"{name} {{\n{body}}}\n"


NO_REAL_TIME = section("system", {"sched_rr": "no"})
"""Many daemons with real-time priority would starve a small machine. corosync 2 has the option -p instead."""


@dataclass(frozen=True)
class Member:
    """An entry of the nodelist."""

    addresses: Sequence[str]
    """One for each ring."""
    name: str | None = None
    nodeid: int | None = None
    votes: int | None = None

    def text(self) -> str:
        """The `node` section."""
        rings = {f"ring{ring}_addr": address for ring, address in enumerate(self.addresses)}
        return section("node", {**rings, "name": self.name, "nodeid": self.nodeid, "quorum_votes": self.votes})


@dataclass(frozen=True)
class CorosyncConf:
    """The contents of one file. Its quorum provider is votequorum."""

    totem: Options
    members: Sequence[Member]
    quorum: Options = field(default_factory=dict)
    logging: Options = field(default_factory=dict)
    interfaces: Sequence[Options] = ()

    def with_totem(self, **options: object) -> Self:
        """A copy in which these options of `totem` are changed, or with None removed."""
        return replace(self, totem={**self.totem, **options})

    def text(self) -> str:
        """The file."""
        interfaces = [section("interface", interface) for interface in self.interfaces]
        text = section("totem", {"version": 2, **self.totem}, *interfaces)
        text += section("nodelist", {}, *(member.text() for member in self.members))
        text += section("quorum", {"provider": "corosync_votequorum", **self.quorum})
        return text + section("logging", self.logging)


def reference(shape: Shape, is_knet: bool) -> CorosyncConf:
    """The file of a reference cluster: on encrypted knet, or else on udpu or udp as its shape says."""
    totem: dict[str, object] = {
        "cluster_name": "lab",
        "token": shape.token,
        "token_coefficient": None if shape.coefficient else 0,
        # With the default of 30 rotations after each message, a few clusters side by side would saturate two cores.
        "seqno_unchanged_const": 3,
        "ip_version": "ipv6" if shape.ipv6 else "ipv4",
    }
    if is_knet:
        totem |= {"transport": Transport.KNET, "crypto_cipher": "aes256", "crypto_hash": "sha256"}
    else:
        totem["transport"] = Transport.UDP if shape.multicast else Transport.UDPU
        totem["rrp_mode"] = "passive" if shape.rings > 1 else None
        totem |= {"crypto_cipher": "aes256", "crypto_hash": "sha1"} if shape.encrypted else {"secauth": "off"}
    is_multicast = totem["transport"] is Transport.UDP
    return CorosyncConf(
        totem,
        members=[member(shape, node) for node in shape.members],
        quorum=_quorum(shape),
        logging={"to_stderr": "yes", "to_syslog": "yes", "timestamp": "on"},
        interfaces=[_multicast_interface(shape, ring) for ring in range(shape.rings) if is_multicast],
    )


def member(shape: Shape, node: int) -> Member:
    """A node of a reference cluster."""
    address = shape.ring_name if shape.names else shape.address
    return Member(
        addresses=[address(node, ring) for ring in range(shape.rings)],
        name=shape.name(node),
        nodeid=node,
        votes=shape.votes(node) if shape.uneven else None,
    )


def _multicast_interface(shape: Shape, ring: int) -> Options:
    return {
        "ringnumber": ring,
        "bindnetaddr": shape.subnet(ring).partition("/")[0],
        "mcastaddr": shape.multicast_group(ring),
        "mcastport": DEFAULT_PORT,
    }


def _quorum(shape: Shape) -> Options:
    if not shape.qdevice:
        return {"two_node": 1 if shape.nodes == 2 else None}
    is_even = shape.nodes % 2 == 0
    return {
        "device.model": "net",
        "device.votes": 1 if is_even else None,
        "device.timeout": shape.device_timeout,
        "device.sync_timeout": 2 * shape.device_timeout,
        "device.net.host": shape.address(QUORUM_SERVER),
        "device.net.algorithm": "ffsplit" if is_even else "lms",
        "device.net.tls": "off",
    }
