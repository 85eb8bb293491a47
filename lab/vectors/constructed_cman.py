"""Constructed datagrams of kernel cman."""

import random
from collections.abc import Iterator

from lab.vectors import cman
from lab.vectors.builder import Builder, Given
from lab.vectors.case import OF_DIALECT, OF_KERNEL_MESSAGE, Case
from lab.vectors.reader import Flaw

CLUSTER = "fifteen-letters"
NOACK = 0x10000
SHORT_HEADER = ("cman-2a", "cman-2b")
IDS = range(0x101, 0x1000, 2)
LEGAL: Given = {
    "cluster": sum(byte << shift for shift, byte in enumerate(reversed(CLUSTER.encode()))) & 0xFFFF,
    "cluster_name": CLUSTER,
    "family": 2,
    "addr_len": 16,
    "num_addr": 2,
    "name_len": range(5, 12),
    "state": (2, 3),
    "seqflags": 3,
    "subcmd": (4, 5),
    "hello.flags": (1, 2, 3),
    "listening": 1,
    "opinion": 1,
    "status": 1,
    "param": (1, 2, 3),
    "reason": range(2, 8),
    "leave_reason": range(1, 8),
}
USUAL: Given = {
    **dict.fromkeys(
        ["source_id", "target_id", "node_id", "wanted_node_id", "new_node_id", "highest_node_id", "to_nodeid"], IDS
    ),
    "minor": 0,
    "patch": 1,
    "level": 3,
}
"""The ranges that real clusters stay in. The `wide` vectors leave them, to fill every byte of a field."""
WIDE: Given = dict.fromkeys(("node_id", "highest_node_id", "to_nodeid"), range(0x01010101, 0x7FFFFFFF))
IPV6: Given = {"family": 10, "addr_len": 28}


def variants(dialect: str) -> Iterator[tuple[str, Given]]:
    """Each message, and each of its shapes."""
    for port, names in enumerate((cman.PROTOCOL, cman.membership(dialect))):
        for number, name in enumerate(names, 1):
            given: Given = {"target_port": port, "source_port": port, "cmd": number, "type": (1, 2, 3)}
            if name == "ack":
                given = {**given, "sequence": 0}
            elif name in ("starttrans", "nominate"):
                given = {**given, "num_addr": 0}
            yield name, given
            if name in ("starttrans", "nominate"):
                newnode = {**given, "reason": cman.NEWNODE, "num_addr": 2}
                yield f"{name}-newnode", newnode
                yield f"{name}-newnode-ipv6", {**newnode, **IPV6}
            elif name in ("joinreq", "joinconf", "masterview"):
                yield f"{name}-ipv6", {**given, **IPV6}
    for number, name in enumerate(cman.GROUPS, 1):
        length = {"join-req": 9, "jstop-req": 4}.get(name, 0)
        yield f"sm-{name}", {"target_port": 2, "source_port": 2, "type": number, "length": length, "status": 2}
    for number, name in enumerate(cman.GROUPD if dialect == "cman-5" else [], 1):
        given = {"target_port": 2, "source_port": 2, "type": number, "status": 2, "level": 3}
        yield f"groupd-{name}", {**given, "size of body": cman.GROUPD_SIZE}
    yield "data", {"target_port": 100, "source_port": 101}


def build(dialect: str, name: str, given: Given, *, wide: bool = False) -> bytes:
    # An application can set any flag.
    flags = 0x09 if dialect in SHORT_HEADER else 0x21490240 if wide and name == "data" else 0x90040
    values = {**LEGAL, **(WIDE if wide else USUAL), "cman.flags": flags, "major": int(dialect[5]), **given}
    builder = Builder(random.Random(f"{dialect} {name} {wide}"), "little", values, fills_text=wide)
    return builder.build(lambda r: cman.packet(r, dialect))


def cases(dialect: str) -> Iterator[Case]:
    shapes = dict(variants(dialect))
    for name, given in shapes.items():
        yield Case(name, "Values in their usual ranges.", build(dialect, name, given))
    for name, given in shapes.items():
        yield Case(f"{name}-wide", "Values that fill their fields.", build(dialect, name, given, wide=True))
        if name.startswith(("joinreq", "joinconf", "masterview")) or "newnode" in name:
            comment = (
                "A big-endian host sends the family of an address in its own order, so a receiver reads it swapped."
            )
            family = 0x0A00 if name.endswith("ipv6") else 0x0200
            yield Case(f"{name}-big", comment, build(dialect, name, {**given, "family": family}), "big")
    comment = "It is well formed, but a member refuses this version."
    datagram = build(dialect, "joinreq", {**shapes["joinreq"], "major": 0x04030209})
    yield Case("joinreq-other-version", comment, datagram, requirements="CMAN-5.6-1")
    comment = "This reply sets only its type, its status and its event, and the other fields hold stale memory."
    datagram = build(dialect, "sm-stale", {**shapes["sm-leave-rep"], "length": 0x6B1D}, wide=True)
    yield Case("sm-leave-rep-stale", comment, datagram)
    if dialect not in SHORT_HEADER:
        comment = "A big-endian host sends the flags of an ACK in its own order, so a receiver reads NOACK as 0x100."
        flags = int.from_bytes(NOACK.to_bytes(4, "big"), "little")
        yield Case("ack-big", comment, build(dialect, "ack", {**shapes["ack"], "cman.flags": flags}), "big")
    if dialect not in SHORT_HEADER:
        for name in ("hello", "sm-leave-req", "data"):
            datagram = build(dialect, f"{name}-source-port-0", {**shapes[name], "source_port": 0})
            yield Case(f"{name}-source-port-0", "Only the target port tells which message it is.", datagram)
    yield from invalid(dialect, shapes)
    yield from limits(dialect, shapes)


def invalid(dialect: str, shapes: dict[str, Given]) -> Iterator[Case]:
    def case(name: str, flaw: Flaw, comment: str, datagram: bytes, shape: str = "") -> Case:
        ids = OF_KERNEL_MESSAGE.get(f"cman.{shape}", "CMAN-4.1-1" if shape in ("joinconf", "masterview") else "")
        return Case(name, comment, datagram, flaw=flaw, requirements=f"{OF_DIALECT[dialect]} {ids}")

    def patched(shape: str, offset: int, byte: int) -> bytes:
        """`offset` is from the end of the header."""
        datagram = bytearray(build(dialect, shape, shapes[shape]))
        datagram[header + offset] = byte
        return bytes(datagram)

    header = 16 if dialect in SHORT_HEADER else 20
    hello = build(dialect, "hello", shapes["hello"])
    yield case("header-short", Flaw.TRUNCATED, "The header lacks its last byte.", hello[: header - 1])
    for shape in ["hello", "endtrans", "reconfig", "starttrans", "startack", "joinconf", "masterview", "barrier"]:
        datagram = build(dialect, shape, shapes[shape])
        cut = 4 if shape == "barrier" else 1
        yield case(f"{shape}-short", Flaw.TRUNCATED, "The last field lacks a byte.", datagram[:-cut], shape)
    for shape, port, number in (("portclosed", 0, 6), ("hello", 1, 19)):
        comment = f"Port {port} has no command {number}."
        yield case(f"command-{number}", Flaw.TYPE, comment, patched(shape, 0, number))
    comment = "The number of addresses has a high byte, and exceeds both the limit of 10 and the datagram."
    for shape, offset in (("joinreq", 3), ("starttrans-newnode", 17), ("nominate-newnode", 17)):
        yield case(f"{shape}-258-addresses", Flaw.LIMIT, comment, patched(shape, offset, 1), shape)
    for shape in ("joinconf", "masterview"):
        name_length = build(dialect, shape, shapes[shape])[header + 2]
        yield case(f"{shape}-258-addresses", Flaw.LIMIT, comment, patched(shape, 5 + name_length, 1), shape)
    comment = "The length of an address is neither 16 nor 28, if all four bytes are read."
    yield case("joinreq-address-length", Flaw.ADDRESS, comment, patched("joinreq", 31, 1), "joinreq")


def limits(dialect: str, shapes: dict[str, Given]) -> Iterator[Case]:
    """JOINREQ's limits, and the end of a node's name. No case has 0 or 11 addresses: the decoder accepts them."""

    def joinreq(name: str, comment: str, given: Given, flaw: Flaw | None = None) -> Case:
        datagram = build(dialect, f"joinreq-{name}", {**shapes["joinreq"], **given})
        return Case(f"joinreq-{name}", comment, datagram, flaw=flaw, requirements="CMAN-4.2-1")

    yield joinreq("1-address", "The shortest list of addresses.", {"num_addr": 1})
    count = cman.ADDRESS_LIMIT
    yield joinreq(f"{count}-addresses", "The longest list of addresses.", {"num_addr": count})
    name = "n" * cman.NAME_LIMIT
    yield joinreq(f"name-{len(name)}-bytes", "The longest name.", {"node_name": name})
    yield joinreq(
        f"name-{len(name) + 1}-bytes", "The name is one byte too long.", {"node_name": name + "n"}, Flaw.LIMIT
    )
    for shape in ("joinreq", "starttrans-newnode", "nominate-newnode"):
        datagram = build(dialect, shape, shapes[shape])
        yield Case(f"{shape}-trailing", "The node's name ends at its NUL.", datagram + b"stale")
        ids = f"{OF_DIALECT[dialect]} {OF_KERNEL_MESSAGE.get(f'cman.{shape}', '')}"
        comment = "The node's name lacks its NUL."
        yield Case(f"{shape}-short", comment, datagram[:-1], flaw=Flaw.TRUNCATED, requirements=ids)
