"""When each node sent, from the headers in its own captures."""

import struct
from collections.abc import Iterator
from ipaddress import ip_address

COOKED_HEADERS = {113: (14, 16), 276: (0, 20)}
"""For the two link types of `tcpdump -i any`: where the protocol is, and where the payload begins."""
IPV4, IPV6, UDP = 0x0800, 0x86DD, 17
UNRELATED_PORTS = {port.to_bytes(2) for port in (9, 514, 51820)}
"""The UDP ports of the traffic that has nothing to do with the cluster."""


def _sender(protocol: int, packet: bytes) -> bytes | None:
    if protocol == IPV4 and len(packet) >= 20 and packet[9] == UDP:
        source, body = packet[12:16], packet[4 * (packet[0] & 15) :]
    elif protocol == IPV6 and len(packet) >= 40 and packet[6] == UDP:
        source, body = packet[8:24], packet[40:]
    else:
        return None
    return None if body[2:4] in UNRELATED_PORTS else source


def datagrams(capture: bytes) -> Iterator[tuple[float, str]]:
    """The time and the source of each of the cluster's packets, in a little-endian pcap file of `tcpdump -i any`."""
    link_type = int.from_bytes(capture[20:24], "little")
    if capture[:4] != b"\xd4\xc3\xb2\xa1" or link_type not in COOKED_HEADERS:
        raise ValueError("the capture is not a pcap file of `tcpdump -i any`")
    protocol_at, payload_at = COOKED_HEADERS[link_type]
    offset = 24
    while offset + 16 <= len(capture):
        seconds, microseconds, length, _ = struct.unpack_from("<IIII", capture, offset)
        frame = capture[offset + 16 : offset + 16 + length]
        offset += 16 + length
        if source := _sender(int.from_bytes(frame[protocol_at : protocol_at + 2]), frame[payload_at:]):
            yield seconds + microseconds / 1e6, str(ip_address(source))
