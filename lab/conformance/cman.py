"""The packets of kernel cman 5, after docs/protocol/cman.md and cman-messages.md."""

from collections.abc import Callable
from enum import Enum

from lab.conformance.fault import Sender
from lab.conformance.recording import Datagram, Field, Recording

BODY = 20
MULTICAST, REPLYEXP = 0x80000, 0x200000


class Kind(Enum):
    """The target port and the command."""

    ACK = 0, 1
    LISTENRESP = 0, 3
    JOINCONF = 1, 1
    JOINREQ = 1, 2
    HELLO = 1, 4
    JOINACK = 1, 6
    STARTTRANS = 1, 10
    JOINREJ = 1, 11
    STARTACK = 1, 13
    NOMINATE = 1, 17
    GROUP_JOIN_REQ = 2, 1


class Packet:
    """A view of a datagram. A field that is named after a message is valid only in that message."""

    sequence = Field(2, "H")
    ack = Field(4, "H")
    flags = Field(8, "I")
    source_id = Field(12, "i")
    target_id = Field(16, "i")
    command = Field(BODY, "B")
    subtype = Field(BODY + 1, "B")
    """The byte after the command: a type, reason, subcommand or port."""
    listen_tag = Field(BODY + 4, "H")
    joinreq_address_length = Field(BODY + 28, "I")
    hello_members = Field(BODY + 2, "H")
    hello_generation = Field(BODY + 4, "I")
    startack_generation = Field(BODY + 4, "I")
    starttrans_generation = Field(BODY + 8, "I")
    starttrans_node = Field(BODY + 12, "I")
    endtrans_votes = Field(BODY + 8, "I")
    group_data_length = Field(BODY + 14, "H")

    def __init__(self, datagram: Datagram) -> None:
        self.datagram = datagram
        self.data = datagram.data

    def is_a(self, kind: Kind) -> bool:
        """Whether it is this message."""
        return bool((self.data[0], self.command) == kind.value)


def sent(recording: Recording, sender: Sender, kind: Kind) -> list[Packet]:
    """A sender's messages of one kind."""
    return [packet for packet in map(Packet, recording.sent_by(sender.address)) if packet.is_a(kind)]


def renumber(recording: Recording, sender: Sender, new: Callable[[int], int]) -> None:
    """Changes a sender's sequence numbers, and the other nodes' acknowledgements with them."""
    for packet in map(Packet, recording.datagrams):
        if packet.datagram.source == sender.address:
            if packet.sequence:
                packet.sequence = new(packet.sequence)
        elif packet.ack and (packet.target_id == sender.node or packet.datagram.destination == sender.address):
            packet.ack = new(packet.ack)


def close_gaps(recording: Recording, sender: Sender) -> None:
    """Makes a sender's numbers consecutive, which proves that the capture has missed none of its messages."""
    used = sorted({Packet(each).sequence for each in recording.sent_by(sender.address)} - {0})
    renumber(recording, sender, lambda old: used[0] + used.index(old))
