"""What a user without the key can send: junk, and datagrams from a capture."""

import ipaddress
import random
import struct
from collections.abc import Iterator
from typing import NamedTuple

PREFIXES = (b"", b"\xfe\xfe\x00\x00", b"\xfe\xfe\x00\x00\x03\x00\x22\xff", b"\xc0\x70\x03", b"\x70\xc0\x03")
"""Nothing, and how plain packets of corosync 2 and of corosync 3 begin."""
UDP = 17


class Datagram(NamedTuple):
    """A captured UDP datagram."""

    source: str
    port: int
    """The destination port."""
    payload: bytes


def junk() -> list[bytes]:
    """Always the same."""
    generator = random.Random(0)
    return [prefix + generator.randbytes(size) for prefix in PREFIXES for size in (1, 4, 60, 200, 1300)]


def captured(pcap: bytes) -> Iterator[Datagram]:
    """The unfragmented datagrams in an Ethernet capture of this machine, whose last record may be incomplete."""
    return (datagram for _, datagram in numbered(pcap))


def numbered(pcap: bytes) -> Iterator[tuple[int, Datagram]]:
    """The same, with the numbers of their frames."""
    offset, number = 24, 0
    while offset + 16 <= len(pcap):
        number += 1
        (size,) = struct.unpack_from("=I", pcap, offset + 8)
        frame, offset = pcap[offset + 16 : offset + 16 + size], offset + 16 + size
        kind, packet = frame[12:14], frame[14:]
        if offset > len(pcap):
            return
        if kind == b"\x08\x00" and packet[9] == UDP and not int.from_bytes(packet[6:8]) & 0x3FFF:
            source, udp = packet[12:16], packet[4 * (packet[0] & 15) :]
        elif kind == b"\x86\xdd" and packet[6] == UDP:
            source, udp = packet[8:24], packet[40:]
        else:
            continue
        _, port, length = struct.unpack_from("!HHH", udp)
        yield number, Datagram(str(ipaddress.ip_address(source)), port, udp[8:length])
