"""Totem's unencrypted packets over udp and udpu, after docs/protocol/totem-messages.md and process-groups.md."""

import struct
from collections.abc import Iterator
from dataclasses import dataclass
from enum import IntEnum

from lab.conformance.fault import Sender
from lab.conformance.recording import Datagram, Recording

SERVICES, CMAN = b"a", b"CMAN"


class Kind(IntEnum):
    """The type in the common header."""

    TOKEN = 0
    MCAST = 1
    MERGE_DETECT = 2
    JOIN = 3
    COMMIT_TOKEN = 4


@dataclass(frozen=True)
class Layout:
    """A dialect's offsets in the datagram, so with the envelope of corosync 2."""

    kind: int
    node: int
    body: int
    """The end of the common header: `seq` of a token, and `system_from` of most other packets."""
    token_backlog: int
    mcast_seq: int
    mcast_ring: int
    payload: int


OPENAIS = Layout(kind=0, node=4, body=8, token_backlog=54, mcast_seq=52, mcast_ring=60, payload=98)
"""Also that of corosync 1."""
COROSYNC_2 = Layout(kind=4, node=8, body=12, token_backlog=58, mcast_seq=57, mcast_ring=65, payload=103)
COROSYNC_3 = Layout(kind=3, node=5, body=13, token_backlog=41, mcast_seq=17, mcast_ring=25, payload=45)


class Packet:
    """A view of a datagram."""

    def __init__(self, datagram: Datagram) -> None:
        self.datagram = datagram
        self.data = datagram.data
        self.at = {b"\x70\xc0": COROSYNC_3, b"\xfe\xfe": COROSYNC_2}.get(bytes(self.data[:2]), OPENAIS)
        self.kind = self.data[self.at.kind]

    def get(self, offset: int) -> int:
        """A signed 32-bit integer."""
        return int.from_bytes(self.data[offset : offset + 4], "little", signed=True)

    def put(self, offset: int, value: int) -> None:
        """The inverse of `get`."""
        struct.pack_into("<i", self.data, offset, value)

    @property
    def is_recovery(self) -> bool:
        """Whether an mcast encapsulates one of an old ring."""
        return self.data[self.at.kind + 1] == 1

    @property
    def ring(self) -> bytes:
        """The ring id of a token or an mcast."""
        if self.kind == Kind.TOKEN:
            return bytes(self.data[self.at.body + 16 : self.at.token_backlog])
        return bytes(self.data[self.at.mcast_ring : self.at.payload - 8])

    def take_back(self, seq: int) -> None:
        """Lowers the message numbers of a token or an mcast, as if message `seq` had not been sent."""
        seq_and_aru = self.at.body, self.at.body + 8
        for offset in seq_and_aru if self.kind == Kind.TOKEN else (self.at.mcast_seq,):
            if self.get(offset) >= seq:
                self.put(offset, self.get(offset) - 1)


def sent(recording: Recording, sender: Sender, *kinds: Kind) -> list[Packet]:
    """A sender's packets of these kinds."""
    return [packet for packet in map(Packet, recording.sent_by(sender.address)) if packet.kind in kinds]


def withdraw(recording: Recording, mcast: Packet) -> None:
    """Removes an mcast with every trace, so that the ring's numbers prove that it was never sent."""
    seq = mcast.get(mcast.at.mcast_seq)
    later = map(Packet, recording.datagrams[recording.datagrams.index(mcast.datagram) + 1 :])
    visits = 0
    for packet in later:
        if packet.kind in (Kind.TOKEN, Kind.MCAST) and packet.ring == mcast.ring:
            packet.take_back(seq)
            visits += packet.kind == Kind.TOKEN and packet.datagram.source == mcast.datagram.source
            # The backlog and the flow control count include a message for one rotation.
            if packet.kind == Kind.TOKEN and visits == 1:
                for offset in (packet.at.token_backlog, packet.at.token_backlog + 4):
                    packet.put(offset, max(0, packet.get(offset) - 1))
    recording.remove([mcast.datagram])


class Message:
    """A message to one group. Its bytes stay in the packets of its fragments."""

    def __init__(self, places: list[tuple[bytearray, int]]) -> None:
        whole = bytes(data[index] for data, index in places)
        start = 4 + int.from_bytes(whole[2:4], "little")
        self.group = whole[4:start]
        self._places = places[start:]

    def read(self, offset: int, length: int) -> bytes:
        """The offset is from the end of the group's name."""
        return bytes(data[index] for data, index in self._places[offset : offset + length])

    def write(self, offset: int, value: bytes) -> None:
        """The inverse of `read`."""
        for (data, index), byte in zip(self._places[offset : offset + len(value)], value, strict=True):
            data[index] = byte

    def get(self, offset: int) -> int:
        """An unsigned 32-bit integer."""
        return int.from_bytes(self.read(offset, 4), "little")

    def put(self, offset: int, value: int) -> None:
        """The inverse of `get`."""
        self.write(offset, value.to_bytes(4, "little"))


def messages(recording: Recording, sender: Sender, group: bytes) -> Iterator[Message]:
    """A sender's messages, in a capture that has each of its mcasts once."""
    places: list[tuple[bytearray, int]] = []
    for packet in sent(recording, sender, Kind.MCAST):
        is_fragmented, _, count = struct.unpack_from("<BBH", packet.data, packet.at.payload + 4)
        start = packet.at.payload + 8 + 2 * count
        for number, length in enumerate(struct.unpack_from(f"<{count}H", packet.data, packet.at.payload + 8), 1):
            places += [(packet.data, index) for index in range(start, start + length)]
            start += length
            if number < count or not is_fragmented:
                message, places = Message(places), []
                if message.group == group:
                    yield message
