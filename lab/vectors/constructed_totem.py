"""Constructed datagrams of Totem, knet and the services."""

import dataclasses
import itertools
import random
import zlib
from collections.abc import Callable, Iterator

from lab.vectors import services, totem
from lab.vectors.builder import Builder, Given
from lab.vectors.case import Case
from lab.vectors.reader import Flaw, Order, Reader
from lab.vectors.security import CIPHERS, HASHES, SALT, Envelope, Security
from lab.vectors.totem import CS1, CS2, CS3, OPENAIS, T2005

ORDERS: tuple[Order, ...] = ("little", "big")
KEY = random.Random("key").randbytes(256)
SHORT_KEY = KEY[:128]
CLUSTER_KEY = b"alpha\0\0\0"
WITHOUT_KEY = {T2005: Security(Envelope.OPENAIS, "sober128", "sha1"), CS2: Security(Envelope.COROSYNC_2_3)}
"""The dialects that always have an envelope."""

RING: Given = {
    "magic": totem.MAGIC,
    "version": 3,
    "endian_detector": totem.DETECTOR,
    "encapsulated": 0,
    "family": 2,
    "no_addrs": 2,
    "rtr_list_entries": 2,
    "proc_list_entries": 3,
    "failed_list_entries": 2,
    "addr_entries": 3,
    "memb_index": 2,
    "retrans_flg": 1,
    "received_flg": 1,
    "guarantee": 1,
    "ring_number": 1,
}
KNET: Given = {
    "version": 1,
    "compress": 0,
    "bcast": 1,
    "frag_num": 1,
    "frag_seq": 0,
    "channel": 0,
    "link": 5,
    "timed": 1,
}
SERVICE: Given = {
    "family": 2,
    "length": range(5, 40),
    "msglen": 11,
    "fraglen": 9,
    "cpg.type": (1, 2, 3),
    "cfg.type": 1,
    "phase": (1, 2),
    "reason": (1, 2, 3),
    "cmap.reason": 1,
    "param": (1, 2, 3),
    "subcmd": 5,
    "operation": 1,
    "state": (2, 3),
    "service_list_entries": 4,
    "service_list": range(1, 18),
    "left_nodes": 3,
    "no_items": 2,
    "value_type": 8,
    "value_len": 8,
    "ei_size": 13,
    "group_entries": 2,
    "msg_len": 11,
    "led_user_data_offset": 4,
    "led_user_data_size": 7,
    "id_len": 5,
    "ykd.id": 0,
    "member_list_entries": 3,
    "last_formed_entries": 2,
    "ambiguous_sessions_entries": 1,
    "tgtport": 0,
    "cman.major": 6,
    # Real values are small. These stay below 2^31, because the pages do not say for each whether it has a sign.
    **dict.fromkeys(("cman.votes", "cman.expected_votes"), range(0x01010101, 0x7FFFFFFF)),
}


class Maker:
    """The layers of one datagram. Its name seeds what is drawn, so a new vector changes no other."""

    def __init__(self, dialect: str, name: str, order: Order = "little") -> None:
        self.dialect = dialect
        self.name = name
        self.order = order
        self.draw = random.Random(f"{dialect} {name} {order}")

    def build(self, layout: Callable[[Reader], object], given: Given) -> bytes:
        return Builder(self.draw, self.order, given, fills_text=self.order == "big").build(layout)

    def ring(self, message: str, given: Given | None = None) -> bytes:
        values = {**RING, "type": totem.messages(self.dialect).index(message), **(given or {})}

        def layout(r: Reader) -> None:
            with r.inside("totem"):
                totem.ring_message(r, self.dialect)

        return self.build(layout, values)

    def knet(self, kind: int, given: Given | None = None) -> bytes:
        return self.build(totem.knet, {**KNET, "type": kind, **(given or {})})

    def service(self, group: str, given: Given) -> bytes:
        values = {**SERVICE, "group_count": 1, "group_len": len(group), "names": group, **given}
        state = self.draw.getstate()
        size = len(self.build(lambda r: services.message(r, self.dialect), values)) - 4 - len(group)
        self.draw.setstate(state)
        return self.build(lambda r: services.message(r, self.dialect), {**values, "header.size": size})

    def application(self) -> bytes:
        """A short message that no service interprets."""
        return self.service("CMAN" if self.dialect == T2005 else "mine", {"tgtport": 100})

    def mcast(self, *messages: bytes, given: Given | None = None) -> bytes:
        unset = {T2005: (), OPENAIS: (), CS1: ("version",)}.get(self.dialect, ("version", "type"))
        values = {**dict.fromkeys(unset, 0), "fragmented": 0, "continuation": 0, "msg_count": 0, **(given or {})}
        header = self.build(totem.totempg, values)[:6]
        counts = b"".join(count.to_bytes(2, self.order) for count in (len(messages), *map(len, messages)))
        return self.ring("mcast", {"encapsulated": 2}) + header + counts + b"".join(messages)

    def whole(self, message: str, given: Given | None = None) -> bytes:
        return self.mcast(self.application()) if message == "mcast" else self.ring(message, given)

    def case(
        self, comment: str, plaintext: bytes, ids: str = "", flaw: Flaw | None = None, security: Security | None = None
    ) -> Case:
        security = security or WITHOUT_KEY.get(self.dialect)
        datagram = security.seal(plaintext, self.draw.randbytes(SALT)) if security else plaintext
        name = self.name + ("-big" if self.order == "big" else "")
        return Case(name, comment, datagram, self.order, security, flaw, ids)


def cases(dialect: str) -> Iterator[Case]:
    for part in (ring_messages, packing, service_messages, knet_packets, invalid_ring_messages, invalid_packing):
        for order in ORDERS:
            yield from part(dialect, order)
    yield from envelopes(dialect)


def long_lists(dialect: str, order: Order) -> list[str]:
    """The lists of a join to fill. 384 full addresses take up to 200 kB of JSON, so each byte order gets one list."""
    if dialect in (T2005, CS3):
        return ["proc_list", "failed_list"]
    return ["proc_list" if order == "little" else "failed_list"]


def ring_messages(dialect: str, order: Order) -> Iterator[Case]:
    for message in totem.messages(dialect):
        m = Maker(dialect, message, order)
        yield m.case("Every field has a value of its own.", m.whole(message))
        if message == "mcast":
            continue
        m = Maker(dialect, f"{message}-trailing", order)
        if message not in totem.RING_TESTS:
            yield m.case("Trailing bytes are accepted.", m.whole(message) + b"\x5a\xa5\x33", "TOTEM-4.7-1")
        if dialect in (OPENAIS, CS1, CS2) and message not in totem.RING_TESTS:
            m = Maker(dialect, f"{message}-ipv6", order)
            yield m.case("The addresses are IPv6.", m.whole(message, {"family": 10}))
    m = Maker(dialect, "token-30-retransmissions", order)
    yield m.case("The longest retransmit list.", m.ring("token", {"rtr_list_entries": 30}), "TOTEM-4.1-2")
    count = totem.SLOTS_2005 if dialect == T2005 else totem.MEMBER_LIMIT
    for name in long_lists(dialect, order):
        m = Maker(dialect, f"join-{count}-in-{name}", order)
        yield m.case("The longest list.", m.ring("join", {f"{name}_entries": count}))
    if dialect not in (T2005, OPENAIS):
        m = Maker(dialect, "leave", order)
        yield m.case("A join with the node id 0.", m.ring("join", {"totem.nodeid": 0}), "SRP-8-1")


def packing(dialect: str, order: Order) -> Iterator[Case]:
    m = Maker(dialect, "mcast-packed", order)
    yield m.case("Three messages share a packet.", m.mcast(*(m.application() for _ in range(3))), "TOTEM-5.3-1")
    m = Maker(dialect, "mcast-stale-version", order)
    packet = m.mcast(m.application(), given={"version": 0x1234, "type": -0x5678})
    yield m.case("Receivers ignore the version and the type of totempg.", packet)
    m = Maker(dialect, "mcast-first-fragment", order)
    packet = m.mcast(m.application(), m.application()[:-3], given={"fragmented": 1})
    yield m.case("A whole message, and the start of another.", packet, "TOTEM-5.3-2")
    m = Maker(dialect, "mcast-middle-fragment", order)
    packet = m.mcast(m.draw.randbytes(23), given={"fragmented": 7, "continuation": 6})
    yield m.case("The message neither begins nor ends here.", packet, "TOTEM-5.3-2")
    m = Maker(dialect, "mcast-recovery", order)
    packet = m.ring("mcast", {"encapsulated": totem.RECOVERY}) + m.whole("mcast")
    yield m.case("An mcast of an old ring inside one of the new ring.", packet)
    if dialect in (OPENAIS, CS1):
        m = Maker(dialect, "mcast-padded", order)
        yield m.case("Stale bytes follow the messages.", m.whole("mcast") + b"\x5a\xa5", "TOTEM-4.7-1")


def service_shapes(dialect: str) -> Iterator[tuple[str, str, Given]]:
    """The name, the group and the distinguishing values of each message, and of each of its shapes."""
    for (group, number), name in services.with_header(dialect).items():
        given: Given = {"header.id": number}
        if name == "evt.chancmd":
            for operation in range(8):
                yield f"{name}-{operation}", group, {**given, "chc_op": operation}
            continue
        yield name, group, {**given, "msglen": 70000} if name == "cpg.partial-mcast" else given
        if name == "cmap.mcast":
            yield f"{name}-unset", group, {**given, "no_items": 1, "value_type": 0, "value_len": 0}
    if dialect != T2005:
        yield "ykd.state", "ykd", {}
        yield "ykd.attempt", "ykd", {"size of state": 0}
    for number, name in enumerate(services.cman_commands(dialect), 1):
        yield f"cman.{name}", "CMAN", {"cmd": number, "minor": 2 if dialect == CS1 else 1}
    if services.cman_commands(dialect):
        yield "cman.data", "CMAN", {"tgtport": 100}


def service_messages(dialect: str, order: Order) -> Iterator[Case]:
    for name, group, given in service_shapes(dialect):
        m = Maker(dialect, name, order)
        ids = "SVC-7.0-1 SVC-7.0-2" if group == "a" else ""
        yield m.case("Every field has a value of its own.", m.mcast(m.service(group, given)), ids)


def knet_packets(dialect: str, order: Order) -> Iterator[Case]:
    if dialect != CS3:
        return
    for message in totem.MESSAGES:
        m = Maker(dialect, f"knet-{message}", order)
        header = m.knet(0, {"bcast": int("token" not in message)})
        yield m.case("Totem inside knet.", header + m.whole(message), "TOTEM-6.4-1")
    m = Maker(dialect, "knet-zlib", order)
    # Stored blocks are the same with every version of zlib.
    yield m.case("The data is a zlib stream.", m.knet(0, {"compress": 1}) + zlib.compress(m.whole("mcast"), 0))
    m = Maker(dialect, "knet-fragment", order)
    yield m.case("The second of three fragments.", m.knet(0, {"frag_num": 3, "frag_seq": 2, "channel": 4}))
    for kind, name in totem.KNET.items():
        m = Maker(dialect, f"knet-{name}", order)
        if name == "pmtud":
            packet = m.knet(kind, {"size": 572}).ljust(572 - 28, b"\0")
            yield m.case("The size is in the sender's byte order, which only the packet's length tells.", packet)
        elif kind and order == "little":
            yield m.case("Every field has a value of its own.", m.knet(kind, {"size": 572}))
    if order == "big":
        return
    m = Maker(dialect, "knet")
    for name, flaw, comment, packet in (
        ("short", Flaw.TRUNCATED, "The header has five bytes.", m.knet(0x81)[:5]),
        ("ping-short", Flaw.TRUNCATED, "The ping lacks its last byte.", m.knet(0x81)[:-1]),
        ("version-2", Flaw.VERSION, "The version is not 1.", m.knet(0x81, {"version": 2})),
        ("type-0x85", Flaw.TYPE, "There is no such type.", b"\x01\x85" + m.knet(0x81)[2:]),
        ("link-8", Flaw.LIMIT, "The links are 0 to 7.", m.knet(0x81, {"link": 8})),
        ("fragment-4-of-3", Flaw.LIMIT, "There is no such fragment.", m.knet(0, {"frag_num": 3, "frag_seq": 4})),
    ):
        yield Maker(dialect, f"knet-{name}").case(comment, packet, "TOTEM-6.1-1", flaw)


def invalid_ring_messages(dialect: str, order: Order) -> Iterator[Case]:
    def case(name: str, flaw: Flaw, comment: str, packet: bytes, ids: str) -> Case:
        return Maker(dialect, name, order).case(comment, packet, ids, flaw)

    def patched(packet: bytes, offset: int, value: int, size: int = 1) -> bytes:
        return packet[:offset] + value.to_bytes(size, order) + packet[offset + size :]

    m = Maker(dialect, "invalid", order)
    identity = {T2005: "TOTEM-4.8-1", CS3: "TOTEM-0-1"}.get(dialect, "TOTEM-0-3")
    for message in totem.messages(dialect):
        yield case(f"{message}-short", Flaw.TRUNCATED, "It lacks its last byte.", m.ring(message)[:-1], "TOTEM-4.7-1")
    for number in (6 if dialect in (T2005, CS3) else 8, 0x80):
        packet = patched(m.ring("token"), 3 if dialect == CS3 else 0, number)
        yield case(f"type-{number}", Flaw.TYPE, "There is no such type.", packet, identity)
    for name, count, flaw, comment in (
        ("31", 31, Flaw.LIMIT, "The retransmit list has 31 entries."),
        ("negative", -1, Flaw.LIMIT, "The retransmit list has -1 entries."),
    ):
        packet = m.ring("token", {"rtr_list_entries": count})
        yield case(f"token-{name}-retransmissions", flaw, comment, packet, "TOTEM-4.1-2")
    if dialect == T2005:
        packet = m.ring("commit-token", {"addr_entries": 17})
        yield case("commit-token-17-members", Flaw.LIMIT, "There are 16 slots.", packet, "TOTEM-4.5-1")
    else:
        # Times the size of an entry, these wrap around to a small number in 32 bits.
        offset = {CS3: 37}.get(dialect, 50)
        packet = patched(m.ring("commit-token"), offset, 0x80000003, 4)
        yield case("commit-token-overflow", Flaw.TRUNCATED, "The count is 2^31 + 3.", packet, "TOTEM-4.7-1")
        offset = {CS3: 17, CS2: 53}.get(dialect, 52)
        packet = patched(m.ring("join"), offset, 0x40000003, 4)
        yield case("join-overflow", Flaw.LIMIT, "The count is 2^30 + 3.", packet, "TOTEM-4.7-1")
    count = 1 + (totem.SLOTS_2005 if dialect == T2005 else totem.MEMBER_LIMIT)
    # Drawing from `m` would change the later vectors of corosync 2.
    maker = Maker(dialect, "join-too-long", order) if dialect == CS2 else m
    for name in long_lists(dialect, order):
        packet = maker.ring("join", {f"{name}_entries": count})
        yield case(f"join-{count}-in-{name}", Flaw.LIMIT, "The list is one entry too long.", packet, "TOTEM-4.4-1")
    if dialect == CS3:
        packet = patched(m.ring("token"), 1, 0x71)
        yield case("magic", Flaw.MAGIC, "The second byte of the magic number is wrong.", packet, identity)
        yield case("version-4", Flaw.VERSION, "The version is not 3.", m.ring("token", {"version": 4}), identity)
    if dialect == CS2:
        for count in (0, 3):
            packet = m.ring("join", {"proc_list[1].no_addrs": count})
            yield case(f"join-{count}-addresses", Flaw.ADDRESS, "A processor has 1 or 2.", packet, "TOTEM-4.8-3")
        for message, field, family in (
            ("join", "system_from.addr[0]", 0),
            ("join", "failed_list[1].addr[1]", 7),
            ("merge-detect", "system_from.addr[0]", 7),
            ("merge-detect", "ring_id.rep", 0),
            ("token", "ring_id.rep", 0),
            ("token", "rtr_list[1].ring_id.rep", 7),
            ("hold-cancel", "ring_id.rep", 7),
            ("commit-token", "addr[2].addr[0]", 0),
            ("commit-token", "memb_list[1].ring_id.rep", 7),
        ):
            name = f"{message}-family-{family}-in-{field.partition('.')[0].partition('[')[0]}"
            packet = m.ring(message, {f"{field}.family": family})
            yield case(name, Flaw.ADDRESS, f"{field} has the family {family}.", packet, "TOTEM-4.8-3")


def invalid_packing(dialect: str, order: Order) -> Iterator[Case]:
    m = Maker(dialect, "totempg-short", order)
    comment = "The lengths of the messages exceed the packet."
    yield m.case(comment, m.whole("mcast")[:-1], "TOTEM-5.1-1 TOTEM-4.7-1", Flaw.TRUNCATED)
    if dialect == CS3:
        m = Maker(dialect, "totempg-padded", order)
        comment = "The lengths of the messages do not add up to the packet's. corosync checks that since 3.0.3."
        yield m.case(comment, m.whole("mcast") + b"\x5a", "TOTEM-5.1-1", Flaw.LENGTHS)
    shapes = {name: (group, given) for name, group, given in service_shapes(dialect)}
    for name, ids in (("cpg.mcast", "SVC-7.2-3"), ("cman.reconfigure", "AIS-4-6")):
        if name in shapes:
            m = Maker(dialect, f"{name}-short", order)
            yield m.case(
                "The message lacks its last byte.", m.mcast(m.service(*shapes[name])[:-1]), ids, Flaw.TRUNCATED
            )


def schemes(dialect: str) -> Iterator[Security]:
    if dialect == T2005:
        yield WITHOUT_KEY[T2005]
    elif dialect in (OPENAIS, CS1):
        envelope = Envelope.OPENAIS if dialect == OPENAIS else Envelope.COROSYNC_1
        yield from (Security(envelope, "sober128", "sha1", key) for key in (SHORT_KEY, CLUSTER_KEY))
        if dialect == CS1:
            yield Security(envelope, "aes256", "sha1", SHORT_KEY)
    elif dialect == CS2:
        for cipher, digest in itertools.product(CIPHERS, HASHES[1:]):
            yield Security(Envelope.COROSYNC_2_3, cipher, digest, KEY)
        for envelope in (Envelope.COROSYNC_2_0, Envelope.COROSYNC_2_2):
            yield Security(envelope)
            yield from (Security(envelope, *pair, KEY) for pair in zip(CIPHERS, HASHES[1:], strict=True))
    else:
        for cipher, digest in itertools.product([*CIPHERS, "aes128-ctr", "aes192-ctr", "aes256-ctr"], HASHES[1:]):
            yield Security(Envelope.KNET, cipher, digest, KEY)


def envelopes(dialect: str) -> Iterator[Case]:
    for security in schemes(dialect):
        name = f"{security.envelope}-{security.cipher}-{security.hash}"
        m = Maker(dialect, name + ("-cluster-key" if security.key == CLUSTER_KEY else ""))
        plaintext = (m.knet(0, {"bcast": 0}) if dialect == CS3 else b"") + m.ring("token")
        ids = "TOTEM-2.1-3" if security.key == CLUSTER_KEY else ""
        sound = m.case("A token in this envelope.", plaintext, ids, security=security)
        yield sound
        if security.cipher in ("sober128", "aes256") and security.hash in ("sha1", "sha256"):
            yield from damaged(sound, security, plaintext, m.draw.randbytes(SALT))


def damaged(sound: Case, security: Security, plaintext: bytes, salt: bytes) -> Iterator[Case]:
    def flipped(offset: int) -> bytes:
        datagram = bytearray(sound.datagram)
        datagram[offset] ^= 1
        return bytes(datagram)

    digest = len(security.header) if security.has_leading_digest else -1
    changes = [
        ("digest", "A bit of the digest is wrong.", flipped(digest)),
        ("ciphertext", "A bit of the ciphertext is wrong.", flipped(len(sound.datagram) // 2)),
        ("short", "It is shorter than its envelope.", sound.datagram[:30]),
    ]
    # Up to corosync 2.2, the digest does not depend on the key.
    if security.envelope not in (Envelope.COROSYNC_2_0, Envelope.COROSYNC_2_2):
        other = security._replace(key=KEY[::-1][: len(security.key) or 128])
        changes.append(("other-key", "It was sealed with another key.", other.seal(plaintext, salt)))
    if security.envelope == Envelope.COROSYNC_2_3:
        datagram = security.seal(plaintext, salt, header=b"\xfe\xfe\0\1")
        changes.append(("header", "The header's last byte is not 0, although the digest is right.", datagram))
    for name, comment, datagram in changes:
        yield dataclasses.replace(
            sound, id=f"{sound.id}-{name}", comment=comment, datagram=datagram, flaw=Flaw.ENVELOPE
        )
