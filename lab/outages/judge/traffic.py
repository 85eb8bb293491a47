"""Who sent what to whom in a capture, from the headers alone."""

import struct
from collections.abc import Iterator
from dataclasses import dataclass
from ipaddress import ip_address

COOKED_HEADERS = {113: (14, 16), 276: (0, 20)}
"""For the two link types of `tcpdump -i any`: where the protocol is, and where the payload begins."""
ARP, IPV4, IPV6 = 0x0806, 0x0800, 0x86DD
UNRELATED_PORTS = {port.to_bytes(2) for port in (514, 51820)}
"""The UDP ports of the traffic that has nothing to do with the cluster."""


@dataclass(frozen=True)
class Packet:
    """A packet's kind is `udp`, `unreachable` (ICMP), `arp`, `unrelated` or `other`."""

    time: float
    kind: str
    source: str
    destination: str


def _kind(is_udp: bool, is_icmp: bool, body: bytes, unreachable: int, header_size: int) -> str:
    """An ICMP error quotes the IP header and the ports of the packet that it answers."""
    if is_udp:
        return "unrelated" if body[2:4] in UNRELATED_PORTS else "udp"
    if is_icmp and body[:1] == bytes([unreachable]):
        return "unrelated" if body[8 + header_size :][2:4] in UNRELATED_PORTS else "unreachable"
    return "other"


def _read(protocol: int, payload: bytes) -> tuple[str, bytes, bytes] | None:
    if protocol == ARP and len(payload) >= 28:
        return "arp", payload[14:18], payload[24:28]
    if protocol == IPV4 and len(payload) >= 20:
        body = payload[4 * (payload[0] & 15) :]
        kind = _kind(payload[9] == 17, payload[9] == 1, body, unreachable=3, header_size=20)
        return kind, payload[12:16], payload[16:20]
    if protocol == IPV6 and len(payload) >= 40:
        kind = _kind(payload[6] == 17, payload[6] == 58, payload[40:], unreachable=1, header_size=40)
        return kind, payload[8:24], payload[24:40]
    return None


def packets(capture: bytes) -> Iterator[Packet]:
    """Reads a little-endian pcap file with microseconds and Linux cooked headers."""
    link_type = int.from_bytes(capture[20:24], "little")
    if capture[:4] != b"\xd4\xc3\xb2\xa1" or link_type not in COOKED_HEADERS:
        raise ValueError("the capture is not a pcap file of `tcpdump -i any`")
    protocol_at, payload_at = COOKED_HEADERS[link_type]
    offset = 24
    while offset + 16 <= len(capture):
        seconds, microseconds, length, _ = struct.unpack_from("<IIII", capture, offset)
        frame = capture[offset + 16 : offset + 16 + length]
        offset += 16 + length
        if found := _read(int.from_bytes(frame[protocol_at : protocol_at + 2]), frame[payload_at:]):
            yield Packet(seconds + microseconds / 1e6, found[0], str(ip_address(found[1])), str(ip_address(found[2])))
