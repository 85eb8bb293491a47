"""Parses one datagram through all its layers. It keeps no state, so it reassembles nothing."""

import zlib
from collections.abc import Callable
from typing import NamedTuple

from lab.vectors import cman, services, totem
from lab.vectors.reader import Fields, Flaw, Order, Place, Reader
from lab.vectors.security import Security, opened

DIALECTS = cman.DIALECTS + totem.DIALECTS
ZLIB = 1
NewReader = Callable[[bytes, Order], Reader]


class Message(NamedTuple):
    name: str
    fields: Fields
    places: list[Place]


def parse(
    dialect: str, datagram: bytes, security: Security | None, order: Order = "little", reader: NewReader = Reader
) -> list[Message]:
    """The datagram's own message, and then those that begin and end in it. It raises `Invalid`.

    `order` is the sender's, which matters only for a path MTU probe of knet: nothing in that packet tells it.
    """
    if dialect in cman.DIALECTS:
        r = reader(datagram, "little")
        return [Message(cman.packet(r, dialect), r.fields, r.places)]
    r = reader(opened(security, datagram) if security else datagram, order)
    if dialect == totem.CS3 and r.data[:1] not in (b"\x70", b"\xc0"):
        name = totem.knet(r)
        if name != "data" or "knet.userdata" in r.fields:
            return [Message(f"knet.{name}", r.fields, r.places)]
        if r.fields["knet.compress"] == ZLIB:
            r.data = r.data[: r.offset] + zlib.decompress(r.data[r.offset :])
    with r.inside("totem"):
        name = totem.ring_message(r, dialect)
        if name == "mcast" and r.fields["totem.encapsulated"] == totem.RECOVERY:
            with r.inside("recovered"):
                r.require(totem.ring_message(r, dialect) == "mcast", Flaw.TYPE)
    carried = unpack(r, dialect, reader) if name == "mcast" else []
    return [Message(f"totem.{name}", r.fields, r.places), *carried]


def unpack(r: Reader, dialect: str, reader: NewReader) -> list[Message]:
    packing = totem.totempg(r)
    surplus = len(r.data) - r.offset - sum(packing.lengths)
    r.require(surplus >= 0, Flaw.TRUNCATED)
    r.require(surplus == 0 or dialect != totem.CS3, Flaw.LENGTHS)
    carried = []
    offset = r.offset
    for index, length in enumerate(packing.lengths):
        began_earlier = index == 0 and packing.is_continuation
        ends_later = index == len(packing.lengths) - 1 and packing.is_fragmented
        if not began_earlier and not ends_later:
            inner = reader(r.data[offset : offset + length], r.order)
            carried.append(Message(services.message(inner, dialect), inner.fields, inner.places))
        offset += length
    return carried
