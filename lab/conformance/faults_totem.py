"""The faults of Totem and the services above it. Frame numbers are those of the stored capture."""

import hmac
from dataclasses import replace

from lab.conformance.fault import Faults, Sender
from lab.conformance.recording import CAPTURES, Recording, first
from lab.conformance.totem import CMAN, SERVICES, Kind, Packet, messages, sent, withdraw

FAULTS = Faults()
COROSYNC = {node: Sender(node, f"10.77.2.{node}") for node in (1, 2, 3)}
CMAN_NODE = {node: Sender(node, f"10.77.4.{node}") for node in (1, 2, 3)}
OPENAIS = {node: Sender(int.from_bytes([10, 77, 4, node], "little"), f"10.77.4.{node}") for node in (1, 2, 3)}
OPENAIS_KEY = "openais/wt-f5586a7-secauth-form3.authkey"
COROSYNC_1_KEY = "corosync/keys/authkey14-128ascii.bin"
COROSYNC_2_KEY = "corosync/keys/authkey-256.bin"
KNET_DATA, KNET_PONG, KNET_MTU_REPLY = 0x00, 0x82, 0x84
CPG_PROCLEAVE, VOTEQUORUM_NODEINFO = 2 << 16 | 1, 5 << 16
NODEDOWN, PROCDOWN = 3, 5
QUORATE = 1
PORTENQ, PORTSTATUS = b"\x09", b"\x0a"


@FAULTS.breaks("TOTEM-1.1-1", "corosync/needle2.4-udp-form", COROSYNC[2])
def _multicast_token(recording: Recording, sender: Sender) -> None:
    """Multicasts the token."""
    multicast = first(sent(recording, sender, Kind.JOIN)).datagram
    for token in sent(recording, sender, Kind.TOKEN):
        token.datagram.send_like(multicast)


@FAULTS.breaks("TOTEM-2.1-1", "openais/wt-f5586a7-secauth-form3", OPENAIS[3], key=OPENAIS_KEY)
def _underived_key(recording: Recording, sender: Sender) -> None:
    """Computes the digest with the key file itself, not with the key that is derived from it and the salt."""
    key = (CAPTURES / OPENAIS_KEY).read_bytes()
    for datagram in recording.sent_by(sender.address):
        datagram.data[:20] = hmac.digest(key, datagram.data[20:], "sha1")


@FAULTS.breaks("TOTEM-2.2-1", "corosync/flatiron1.4-udp-nss-form", COROSYNC[2], key=COROSYNC_1_KEY)
def _wrong_encryption_type(recording: Recording, sender: Sender) -> None:
    """Encrypts with NSS, but ends its packets with the type of SOBER-128."""
    for datagram in recording.sent_by(sender.address):
        datagram.data[-1] = 0


@FAULTS.breaks("TOTEM-2.3-1", "corosync/needle2.4-udpu-aes256-sha1-form", COROSYNC[3], key=COROSYNC_2_KEY)
def _unauthenticated_header(recording: Recording, sender: Sender) -> None:
    """Leaves the crypto header out of the HMAC."""
    key = (CAPTURES / COROSYNC_2_KEY).read_bytes()[:128]
    for datagram in recording.sent_by(sender.address):
        datagram.data[-20:] = hmac.digest(key, datagram.data[4:-20], "sha1")


@FAULTS.breaks("TOTEM-3-1", "corosync/flatiron1.4-udp-form", replace(COROSYNC[3], alias=3 << 24))
def _wrong_byte_order(recording: Recording, sender: Sender) -> None:
    """Writes the endian detector in network order, and every other integer in its own."""
    for datagram in recording.sent_by(sender.address):
        datagram.data[2:4] = b"\xff\x22"


@FAULTS.breaks("TOTEM-3-2", "openais/wt-f5586a7-form3", OPENAIS[2])
def _normalised_ring_id(recording: Recording, sender: Sender) -> None:
    """Clears the twelve bytes after the representative's address in the ring id of its mcasts."""
    for mcast in sent(recording, sender, Kind.MCAST):
        mcast.data[mcast.at.mcast_ring + 10 : mcast.at.mcast_ring + 22] = bytes(12)


@FAULTS.breaks("TOTEM-4.1-1", "corosync/needle2.4-udp-cpg", COROSYNC[2])
def _stale_token(recording: Recording, sender: Sender) -> None:
    """Sends a message, and forwards the token without that message's sequence number."""
    mcast = first(sent(recording, sender, Kind.MCAST))
    token = first(each for each in sent(recording, sender, Kind.TOKEN) if each.datagram.number > mcast.datagram.number)
    token.take_back(mcast.get(mcast.at.mcast_seq))
    recording.end_after(token.datagram)


@FAULTS.breaks("TOTEM-4.5-1", "corosync/3.1.7-udpu-form", COROSYNC[2])
def _interleaved_commit_token(recording: Recording, sender: Sender) -> None:
    """Puts each member's entry of the commit token right after its address."""
    count, addresses, entries = 37, 41, 41 + 3 * 4
    token = first(each for each in sent(recording, sender, Kind.COMMIT_TOKEN) if each.get(count) == 3)
    token.data[addresses:] = b"".join(
        token.data[addresses + 4 * member :][:4] + token.data[entries + 24 * member :][:24] for member in range(3)
    )
    recording.end_after(token.datagram)


@FAULTS.breaks("TOTEM-4.8-3", "corosync/needle2.4-udpu-form", COROSYNC[3])
def _uncounted_addresses(recording: Recording, sender: Sender) -> None:
    """Leaves the count of its addresses at 0 in `system_from`."""
    for packet in sent(recording, sender, Kind.MCAST, Kind.MERGE_DETECT, Kind.JOIN):
        packet.data[packet.at.body] = 0


@FAULTS.breaks("TOTEM-6.3-1", "corosync/3.1.7-knet-idle", COROSYNC[3])
def _own_number_in_pong(recording: Recording, sender: Sender) -> None:
    """Echoes the time of a ping, but puts in its own sequence number."""
    own = None
    for datagram in recording.sent_by(sender.address):
        if datagram.data[1] == KNET_DATA:
            own = datagram.data[6:8]
        elif datagram.data[1] == KNET_PONG and own:
            datagram.data[23:25] = own


@FAULTS.breaks("TOTEM-6.3-2", "corosync/3.1.7-knet-form", COROSYNC[1])
def _swapped_probe_size(recording: Recording, sender: Sender) -> None:
    """Converts the size of a path MTU probe to network order, and so does not echo it."""
    for datagram in recording.sent_by(sender.address):
        if datagram.data[1] == KNET_MTU_REPLY:
            datagram.data[7:9] = datagram.data[7:9][::-1]


@FAULTS.breaks("SRP-5.3-1", "corosync/3.1.7-udp-recovery", COROSYNC[3])
def _retransmission_as_its_own(recording: Recording, sender: Sender) -> None:
    """Puts its own id into the header of the messages that it retransmits for another node."""
    for mcast in sent(recording, sender, Kind.MCAST):
        mcast.put(mcast.at.node, sender.node)


@FAULTS.breaks("SRP-6-1", "corosync/3.1.7-udp-recovery", COROSYNC[3])
def _no_recovery(recording: Recording, sender: Sender) -> None:
    """Recovers nothing, although the commit token shows that it has six messages that the other member lacks."""
    for mcast in sent(recording, sender, Kind.MCAST):
        if mcast.is_recovery:
            withdraw(recording, mcast)


@FAULTS.breaks("SVC-7.0-1", "corosync/needle2.4-udp-cpg", COROSYNC[2])
def _old_request_header(recording: Recording, sender: Sender) -> None:
    """Puts the size before the id, as corosync 1 does."""
    for message in messages(recording, sender, SERVICES):
        message.write(0, message.read(8, 8) + message.read(0, 8))


@FAULTS.breaks("SVC-7.1-1", "openais/wt-f5586a7-form3", OPENAIS[3])
def _no_last_barrier(recording: Recording, _: Sender) -> None:
    """Sends no barrier for the last service, while the token keeps circulating."""
    withdraw(recording, Packet(recording.frame(326)))


@FAULTS.breaks("SVC-7.2-1", "corosync/needle2.4-udp-cpg", COROSYNC[1])
def _messages_after_leave(recording: Recording, _: Sender) -> None:
    """Lets a procleave overtake the last three messages of its process."""
    message, leave = Packet(recording.frame(2059)), Packet(recording.frame(2467))
    payload = slice(message.at.payload, None)
    message.data[payload], leave.data[payload] = leave.data[payload], message.data[payload]


@FAULTS.breaks("SVC-7.2-2", "corosync/3.1.7-udp-cpg", COROSYNC[3])
def _process_down_as_node_down(recording: Recording, sender: Sender) -> None:
    """Gives the reason "node down" when a process exits."""
    reason = 160
    for message in messages(recording, sender, SERVICES):
        if message.get(0) == CPG_PROCLEAVE and message.get(reason) == PROCDOWN:
            message.put(reason, NODEDOWN)


@FAULTS.breaks("SVC-7.3-2", "corosync/3.1.7-udp-kill", COROSYNC[2])
def _never_quorate(recording: Recording, sender: Sender) -> None:
    """Never sets QUORATE, although it comes from a ring with two votes of three."""
    flags = 28
    for message in messages(recording, sender, SERVICES):
        if message.get(0) == VOTEQUORUM_NODEINFO:
            message.put(flags, message.get(flags) & ~QUORATE)


@FAULTS.breaks("SVC-7.7-2", "openais/cman3-da8bc8bc-ports", CMAN_NODE[1])
def _answer_for_another_node(recording: Recording, _: Sender) -> None:
    """Answers a PORTENQ whose target is another node.

    The edit is to the enquiry: node 3 asks node 2 twice, which it may, and never asks node 1.
    """
    target = 12
    first(each for each in messages(recording, CMAN_NODE[3], CMAN) if each.read(16, 1) == PORTENQ).put(target, 2)


@FAULTS.breaks("AIS-4-2", "openais/cman2-02a34df25-ports", CMAN_NODE[2])
def _reversed_port_bits(recording: Recording, sender: Sender) -> None:
    """Writes the bitmap of its ports with the most significant bit first."""
    for message in messages(recording, sender, CMAN):
        if message.read(16, 1) == PORTSTATUS:
            message.write(17, bytes(int(f"{byte:08b}"[::-1], 2) for byte in message.read(17, 32)))
