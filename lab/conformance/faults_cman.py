"""The faults of kernel cman. Frame numbers are those of the stored capture."""

import struct
from dataclasses import replace
from enum import IntEnum
from itertools import count

from lab.conformance.cman import BODY, MULTICAST, REPLYEXP, Kind, Packet, close_gaps, renumber, sent
from lab.conformance.fault import Faults, Sender
from lab.conformance.recording import Datagram, Recording, first
from lab.degraded.frames import SECOND

FAULTS = Faults()
MILLISECOND = SECOND // 1000
DAEMON = {node: Sender(node, f"10.77.1.{node}") for node in range(1, 6)}
KERNEL = {node: Sender(node, f"10.79.1.{node}") for node in range(1, 4)}
JOINACK_OK = 1
BARRIER_REGISTER = 1


class Reason(IntEnum):
    """Of a STARTTRANS."""

    NEWNODE = 1
    REMNODE = 2
    RESTART = 6


@FAULTS.breaks("CMAN-1.2-1", "kernel/02-messages", KERNEL[3])
def _limited_broadcast(recording: Recording, sender: Sender) -> None:
    """Broadcasts to 255.255.255.255, not to the subnet."""
    for datagram in recording.sent_by(sender.address):
        if datagram.destination.endswith(".255"):
            datagram.destination = "255.255.255.255"


@FAULTS.breaks("CMAN-1.5-2", "cman/12b-ipv6-k", Sender(3, "fd77:1::3"), same_rule=("CMAN-1.5-1",))
def _short_ipv6_address(recording: Recording, sender: Sender) -> None:
    """Cuts its IPv6 address to the 16 bytes of a `struct sockaddr`."""
    request = first(sent(recording, sender, Kind.JOINREQ))
    request.joinreq_address_length = 16
    del request.data[BODY + 48 + 16 : BODY + 48 + 28]
    recording.end_after(request.datagram)


@FAULTS.breaks("CMAN-2.4-1", "kernel/01-form-join-leave", KERNEL[2])
def _second_counter(recording: Recording, sender: Sender) -> None:
    """Numbers its HELLOs with a counter of their own."""
    hellos = [each.sequence for each in sent(recording, sender, Kind.HELLO)]
    others = sorted({Packet(each).sequence for each in recording.sent_by(sender.address)} - {0, *hellos})
    renumber(recording, sender, lambda old: (hellos if old in hellos else others).index(old) + 1)


@FAULTS.breaks("CMAN-3.1-3", "kernel/03-barriers", KERNEL[1], same_rule=("CMAN-2.2-1",))
def _acknowledged_ack(recording: Recording, sender: Sender) -> None:
    """Acknowledges every ACK that it receives."""
    own = sent(recording, sender, Kind.ACK)
    for received in [Packet(each) for each in recording.datagrams if each.destination == sender.address]:
        model = first(each.datagram for each in own if each.datagram.destination == received.datagram.source)
        Packet(recording.repeat(model, received.datagram.time + MILLISECOND // 10)).ack = received.sequence


@FAULTS.breaks("CMAN-3.2-1", "kernel/02-messages", KERNEL[2])
def _swapped_tag(recording: Recording, sender: Sender) -> None:
    """Converts the tag of a LISTENREQ to network order, and so does not echo it."""
    for response in sent(recording, sender, Kind.LISTENRESP):
        response.listen_tag = int.from_bytes(response.listen_tag.to_bytes(2, "little"), "big")


@FAULTS.breaks("CMAN-3.4-3", "kernel/03-barriers", KERNEL[2])
def _announced_barrier(recording: Recording, sender: Sender) -> None:
    """Broadcasts REGISTER before it waits at a barrier."""
    wait_and_acks = [recording.frame(number) for number in (21, 22, 23)]
    sequence = Packet(wait_and_acks[0]).sequence
    renumber(recording, sender, lambda old: old + (old >= sequence))
    register, *acks = (Packet(recording.repeat(each, each.time - 100 * MILLISECOND)) for each in wait_and_acks)
    register.subtype, register.sequence = BARRIER_REGISTER, sequence
    for ack in acks:
        ack.ack = sequence


@FAULTS.breaks("CMAN-4.6-1", "kernel/01-form-join-leave", KERNEL[1])
def _acceptance_without_ok(recording: Recording, sender: Sender) -> None:
    """Accepts a node with JOINACK 0, as if the types were numbered from 0."""
    first(sent(recording, sender, Kind.JOINACK)).subtype = 0
    recording.end_after(first(sent(recording, sender, Kind.JOINCONF)).datagram)


@FAULTS.breaks("CMAN-4.6-2", "cman/11a-reject-name-k", DAEMON[1])
def _refusal_with_joinrej(recording: Recording, _: Sender) -> None:
    """Refuses a node with JOINREJ, not with JOINACK NAK."""
    refusal = Packet(recording.frame(25))
    refusal.data[BODY:] = bytes([Kind.JOINREJ.value[1]])
    recording.end_after(refusal.datagram)


@FAULTS.breaks("CMAN-4.7-1", "cman/02-join3-k", DAEMON[1])
def _votes_without_the_new_node(recording: Recording, _: Sender) -> None:
    """Leaves the vote of the node that joined out of ENDTRANS."""
    Packet(recording.frame(40)).endtrans_votes -= 1


@FAULTS.breaks("CMAN-4.9-2", "kernel/01-form-join-leave", KERNEL[1])
def _removal_of_nobody(recording: Recording, sender: Sender) -> None:
    """Names no node in STARTTRANS REMNODE."""
    for start in sent(recording, sender, Kind.STARTTRANS):
        if start.subtype == Reason.REMNODE:
            start.starttrans_node = 0


@FAULTS.breaks("CMAN-4.9-3", "cman/04c-master-dies-k", DAEMON[1])
def _second_loss_as_remnode(recording: Recording, _: Sender) -> None:
    """Restarts with REMNODE when it loses a member during a transition."""
    Packet(recording.frame(81)).subtype = Reason.REMNODE


def _stall(recording: Recording, restarts: int, reason: Reason) -> None:
    """Lets the removal of node 3 in 03-leave-k time out again and again, as with the known bug B6.

    The master waits for one STARTACK too many. Both nodes' sequence numbers are consecutive.
    """
    master, client = DAEMON[1], DAEMON[2]
    start = Packet(recording.frame(62))
    reply = first(each for each in sent(recording, client, Kind.STARTACK) if each.ack == start.sequence)
    ack = first(each for each in sent(recording, master, Kind.ACK) if each.datagram.destination == client.address)
    hellos = {node: sent(recording, node, Kind.HELLO)[-1] for node in (master, client)}
    recording.end_after(reply.datagram)
    numbers = {master: count(start.sequence + 1), client: count(reply.sequence + 1)}

    def send(model: Packet, milliseconds: int) -> Packet:
        return Packet(recording.repeat(model.datagram, start.datagram.time + milliseconds * MILLISECOND))

    for restart in range(restarts + 1):
        began = restart * 15_005
        generation = start.starttrans_generation + restart
        if restart:
            again = send(start, began)
            again.sequence, again.subtype, again.starttrans_generation = next(numbers[master]), reason, generation
            if reason is Reason.RESTART:
                again.starttrans_node = master.node
            reply = send(reply, began + 1)
            reply.sequence, reply.ack, reply.startack_generation = next(numbers[client]), again.sequence, generation
        send(reply, began + 1002).flags &= ~REPLYEXP
        answer = send(ack, began + 1003)
        answer.ack, answer.subtype = reply.sequence, reply.data[0]
        for delay in (2640, 7640, 12_640):
            for node, model in hellos.items():
                hello = send(model, began + delay + node.node)
                hello.sequence, hello.hello_members, hello.hello_generation = next(numbers[node]), 2, generation
                hello.subtype = 2


@FAULTS.breaks("CMAN-4.9-6", "cman/03-leave-k", DAEMON[1])
def _restart_with_the_old_reason(recording: Recording, _: Sender) -> None:
    """Restarts a transition that has timed out with its original reason."""
    _stall(recording, restarts=3, reason=Reason.REMNODE)


@FAULTS.breaks("CMAN-4.9-8", "cman/10-partition-3-2-k", DAEMON[5])
def _blank_nomination(recording: Recording, sender: Sender) -> None:
    """Sends a blank NOMINATE, not the STARTTRANS that it has received."""
    for nomination in sent(recording, sender, Kind.NOMINATE):
        nomination.data[BODY + 1 :] = bytes(19)


@FAULTS.breaks("CMAN-5.1-1", "cman/02-join3-k", DAEMON[3])
def _slow_heartbeat(recording: Recording, sender: Sender) -> None:
    """Sends HELLO every ten seconds."""
    recording.remove(each.datagram for each in sent(recording, sender, Kind.HELLO)[1::2])
    close_gaps(recording, sender)


@FAULTS.breaks("CMAN-5.1-3", "cman/03-leave-k", DAEMON[1])
def _endless_restarts(recording: Recording, _: Sender) -> None:
    """Restarts a transition fourteen times, and stays."""
    _stall(recording, restarts=14, reason=Reason.RESTART)


@FAULTS.breaks("CMAN-5.4-2", "cman/02-join3-k", DAEMON[1])
def _no_view_vote(recording: Recording, sender: Sender) -> None:
    """Admits a third node without MASTERVIEW and VIEWACK."""
    recording.remove([recording.frame(number) for number in (30, 34, 35, 36, 37)])
    close_gaps(recording, sender)
    close_gaps(recording, DAEMON[2])


@FAULTS.breaks("CMAN-5.4-3", "kernel/01-form-join-leave", replace(KERNEL[3], alias=4))
def _generation_as_id(recording: Recording, sender: Sender) -> None:
    """Reads its id from the wrong field of ENDTRANS, the generation."""
    with_id = [each for each in map(Packet, recording.sent_by(sender.address)) if each.source_id]
    for packet in with_id:
        packet.source_id = 4
    recording.end_after(first(each.datagram for each in with_id if each.flags & MULTICAST))


@FAULTS.breaks("CMAN-5.4-4", "cman/04e-crash-while-joining-k", DAEMON[1])
def _hasty_joinconf(recording: Recording, _: Sender) -> None:
    """Retransmits JOINCONF every second, like a reliable message."""
    unanswered = recording.frame(36)
    recording.end_after(unanswered)
    for attempt in (1, 2, 3):
        Packet(recording.repeat(unanswered, unanswered.time + attempt * SECOND)).sequence += attempt


def _start_of_join(request: Datagram, node: int, generation: int) -> bytes:
    votes, addresses, expected_votes = struct.unpack_from("<BHI", request.data, BODY + 1)
    command = Kind.STARTTRANS.value[1]
    fields = struct.pack("<4B3IH2x", command, Reason.NEWNODE, 0, votes, expected_votes, generation, node, addresses)
    return fields + request.data[BODY + 48 :]


@FAULTS.breaks("CMAN-5.6-5", "cman/11c-two-node-k", DAEMON[1])
def _third_of_two(recording: Recording, _: Sender) -> None:
    """Admits a third node, although its quorum of 1 for two votes shows two-node mode."""
    endtrans, request, answer = recording.frame(13), recording.frame(24), Packet(recording.frame(25))
    answer.subtype = JOINACK_OK
    recording.end_after(answer.datagram)
    start = Packet(recording.repeat(endtrans, answer.datagram.time + MILLISECOND))
    start.sequence, start.flags = answer.sequence + 1, MULTICAST | REPLYEXP
    start.data[BODY:] = _start_of_join(request, node=3, generation=3)


@FAULTS.breaks("CMAN-8.1-2", "kernel/05-service-groups", KERNEL[2])
def _nameless_group(recording: Recording, sender: Sender) -> None:
    """Sends the service manager's JOIN_REQ without the group's name."""
    request = first(sent(recording, sender, Kind.GROUP_JOIN_REQ))
    request.group_data_length = 0
    del request.data[BODY + 16 :]
    recording.end_after(request.datagram)
