"""A stored capture as a list of datagrams that a fault can edit."""

import struct
from bisect import bisect_right
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from heapq import merge
from ipaddress import ip_address
from pathlib import Path
from typing import Protocol, TypeVar

from lab.degraded import frames
from lab.harness import REPOSITORY, LaboratoryError

CAPTURES = REPOSITORY / "captures"
UDP = 17
UDP_HEADER = 8
IPV4_HEADER, IPV6_HEADER = 20, 40
FRAGMENT = 1480
MORE_FRAGMENTS = 0x2000
Item = TypeVar("Item")


def checksum(data: bytes) -> int:
    """The Internet checksum."""
    padded = data + bytes(len(data) % 2)
    total: int = sum(struct.unpack(f"!{len(padded) // 2}H", padded))
    while total >> 16:
        total = (total & 0xFFFF) + (total >> 16)
    return total ^ 0xFFFF


def first(items: Iterable[Item]) -> Item:
    """The first of the items, which the capture must have."""
    for item in items:
        return item
    raise LaboratoryError("the capture lacks a packet that the fault needs")


@dataclass(eq=False)
class Datagram:
    """A UDP datagram. Its lengths, checksums and IP fragments are computed when it is written."""

    original: frames.Frame
    time: int
    link_header: bytes
    source: str
    destination: str
    ports: bytes
    data: bytearray

    @classmethod
    def of(cls, frame: frames.Frame, udp: bytes) -> "Datagram":
        """From its first frame, and its bytes from the UDP header on."""
        packet = frame.packet
        addresses = (packet[8:24], packet[24:40]) if packet[0] >> 4 == 6 else (packet[12:16], packet[16:20])
        source, destination = (str(ip_address(each)) for each in addresses)
        data = bytearray(udp[UDP_HEADER : int.from_bytes(udp[4:6])])
        return cls(frame, frame.time, frame.header, source, destination, udp[:4], data)

    @property
    def number(self) -> int:
        """That of its frame in the stored capture."""
        return self.original.number

    def send_like(self, other: "Datagram") -> None:
        """Sends it to the destination of another datagram."""
        self.destination = other.destination
        self.link_header = other.link_header[:6] + self.link_header[6:]

    def _packets(self) -> Iterator[bytes]:
        addresses = ip_address(self.source).packed + ip_address(self.destination).packed
        length = UDP_HEADER + len(self.data)
        udp = self.ports + length.to_bytes(2)
        udp += (checksum(addresses + struct.pack("!HH", UDP, length) + udp + self.data) or 0xFFFF).to_bytes(2)
        udp += self.data
        old = self.original.packet
        if old[0] >> 4 == 6:
            yield old[:4] + length.to_bytes(2) + old[6:8] + addresses + udp
            return
        for start in range(0, length, FRAGMENT):
            part = udp[start : start + FRAGMENT]
            more = MORE_FRAGMENTS if start + FRAGMENT < length else 0
            position = (more | start // 8).to_bytes(2) if length > FRAGMENT else old[6:8]
            header = old[:2] + (IPV4_HEADER + len(part)).to_bytes(2) + old[4:6] + position + old[8:10]
            yield header + checksum(header + addresses).to_bytes(2) + addresses + part

    def as_frames(self) -> list[frames.Frame]:
        """What is written."""
        return [replace(self.original, time=self.time, header=self.link_header, packet=one) for one in self._packets()]


class Recording:
    """The UDP datagrams of a capture on Ethernet. Its other frames are written as they were."""

    def __init__(self, path: Path) -> None:
        self.datagrams: list[Datagram] = []
        self._others: list[frames.Frame] = []
        begun: dict[bytes, tuple[frames.Frame, bytes]] = {}
        for frame in frames.read(path):
            packet = frame.packet
            if packet[0] >> 4 == 6 and packet[6] == UDP:
                self.datagrams.append(Datagram.of(frame, packet[IPV6_HEADER:]))
            elif packet[:1] == frames.PLAIN_IPV4 and packet[9] == UDP:
                # The stored captures have every fragment, in order.
                key = packet[4:6] + packet[12:20]
                start, udp = begun.pop(key, (frame, b""))
                udp += packet[IPV4_HEADER : int.from_bytes(packet[2:4])]
                if int.from_bytes(packet[6:8]) & MORE_FRAGMENTS:
                    begun[key] = start, udp
                else:
                    self.datagrams.append(Datagram.of(start, udp))
            else:
                self._others.append(frame)

    def frame(self, number: int) -> Datagram:
        """The datagram that begins in this frame of the stored capture."""
        return first(each for each in self.datagrams if each.number == number)

    def sent_by(self, address: str) -> list[Datagram]:
        """In the order of the capture."""
        return [each for each in self.datagrams if each.source == address]

    def repeat(self, datagram: Datagram, time: int) -> Datagram:
        """Adds a copy at another time, and returns it."""
        copy = replace(datagram, time=time, data=bytearray(datagram.data))
        self.datagrams.insert(bisect_right(self.datagrams, time, key=lambda each: each.time), copy)
        return copy

    def remove(self, datagrams: Iterable[Datagram]) -> None:
        """Leaves the other datagrams as they are."""
        removed = set(datagrams)
        self.datagrams = [each for each in self.datagrams if each not in removed]

    def end_after(self, last: Datagram) -> None:
        """Stops the capture, because the other nodes' later packets would not fit the fault."""
        del self.datagrams[self.datagrams.index(last) + 1 :]
        self._others = [each for each in self._others if each.time <= last.time]

    def write(self, path: Path) -> None:
        """As pcap."""
        edited = (frame for each in self.datagrams for frame in each.as_frames())
        frames.write(path, list(merge(edited, self._others, key=lambda frame: frame.time)), offset=0, drift=0)


class Field:
    """An integer at a fixed offset of a packet's `data`. All recorded hosts are little-endian."""

    def __init__(self, offset: int, layout: str) -> None:
        self._offset = offset
        self._layout = struct.Struct("<" + layout)

    def __get__(self, packet: "HasData", owner: type) -> int:
        return int(self._layout.unpack_from(packet.data, self._offset)[0])

    def __set__(self, packet: "HasData", value: int) -> None:
        self._layout.pack_into(packet.data, self._offset, value)


class HasData(Protocol):
    """What has fields."""

    data: bytearray
