"""The layouts of knet, Totem's ring and totempg (docs/protocol/knet.md, totem.md, totem-messages.md and
process-groups.md)."""

from typing import NamedTuple

from lab.vectors.reader import Flaw, Reader

DIALECTS = (T2005, OPENAIS, CS1, CS2, CS3) = ("totem-2005", "openais-0.80", "corosync-1", "corosync-2", "corosync-3")
MESSAGES = ["token", "mcast", "merge-detect", "join", "commit-token", "hold-cancel"]
RING_TESTS = ["ring-test-active", "ring-test-activate"]
KNET = {0: "data", 0x81: "ping", 0x82: "pong", 0x83: "pmtud", 0x84: "pmtud-reply"}
MAGIC = 0xC070
DETECTOR = 0xFF22
RECOVERY = 1
SLOTS_2005 = 16
MEMBER_LIMIT = 384
RETRANSMIT_LIMIT = 30


def messages(dialect: str) -> list[str]:
    return MESSAGES + RING_TESTS if dialect in (CS1, CS2) else MESSAGES


def knet(r: Reader) -> str:
    """Reads a packet up to its data, and returns the name of its type."""
    with r.inside("knet"):
        r.require(r.integer("version", 1) == 1, Flaw.VERSION)
        name = KNET.get(r.integer("type", 1), "")
        r.require(bool(name), Flaw.TYPE)
        r.integer("node", 2, order="big")
        r.pad(2)
        if name == "data":
            r.integer("seq_num", 2, order="big")
            r.each("compress", 1, stride=2)
            r.integer("bcast", 1)
            fragments = r.integer("frag_num", 1)
            r.require(r.integer("frag_seq", 1) <= fragments, Flaw.LIMIT)
            r.integer("channel", 1, signed=True)
            if fragments > 1:
                r.raw("userdata")
            return name
        r.require(r.integer("link", 1) < 8, Flaw.LIMIT)
        if name in ("ping", "pong"):
            r.raw("time", 16)
            r.integer("seq_num", 2, order="big")
            r.integer("timed", 1)
        else:
            r.integer("size", 2)
        return name


def ring_message(r: Reader, dialect: str) -> str:
    """Reads a message up to its payload, and returns its name. The cursor adopts the sender's byte order."""
    name = header(r, dialect)
    match name:
        case "token":
            token(r, dialect)
        case "mcast":
            mcast(r, dialect)
        case "merge-detect":
            sender(r, dialect)
            ring_id(r, dialect)
        case "join":
            join(r, dialect)
        case "commit-token":
            commit_token(r, dialect)
        case "hold-cancel":
            ring_id(r, dialect)
        case _:
            r.each("ring_number nodeid_activator", signed=True)
    return name


def header(r: Reader, dialect: str) -> str:
    if dialect == CS3:
        r.order = r.detect_order(0, MAGIC)
        r.integer("magic", 2)
        r.require(r.integer("version", 1) == 3, Flaw.VERSION)
    else:
        r.order = r.detect_order(2, DETECTOR)
    number = r.integer("type", 1, signed=True)
    r.require(0 <= number < len(messages(dialect)), Flaw.TYPE)
    name = messages(dialect)[number]
    r.integer("encapsulated", 1, signed=True)
    if dialect == CS3:
        r.each("nodeid target_nodeid")
    else:
        r.integer("endian_detector", 2)
        if dialect != T2005 and name not in RING_TESTS:
            r.integer("nodeid")
    return name


def ip_address(r: Reader, *, may_be_unset: bool) -> None:
    r.integer("nodeid")
    family = r.integer("family", 2)
    r.require(family in (2, 10) or (may_be_unset and family == 0), Flaw.ADDRESS)
    r.address("addr", 4 if family == 2 else 16)
    r.pad(12 if family == 2 else 0)


def processor(r: Reader, dialect: str) -> None:
    if dialect == T2005:
        r.address("addr")
    elif dialect == CS3:
        r.integer("nodeid")
    else:
        if dialect == CS2:
            r.require(r.integer("no_addrs", 1) in (1, 2), Flaw.ADDRESS)
        for network in r.entries("addr", 2):
            ip_address(r, may_be_unset=network == 1)


def processors(r: Reader, dialect: str, name: str, count: int) -> None:
    for _ in r.entries(name, count):
        processor(r, dialect)


def sender(r: Reader, dialect: str) -> None:
    if dialect != T2005:
        with r.inside("system_from"):
            processor(r, dialect)


def ring_id(r: Reader, dialect: str, *, may_be_unset: bool = False) -> None:
    with r.inside("ring_id"):
        if dialect == T2005:
            r.address("rep")
        elif dialect == CS3:
            r.integer("rep")
        else:
            with r.inside("rep"):
                ip_address(r, may_be_unset=may_be_unset)
        r.integer("seq", 8)


def token(r: Reader, dialect: str) -> None:
    r.each("seq token_seq aru", signed=dialect == T2005)
    if dialect == T2005:
        r.address("aru_addr")
        ring_id(r, dialect)
        r.integer("fcc", 2, signed=True)
    else:
        r.integer("aru_addr")
        ring_id(r, dialect)
        r.each("backlog fcc")
    r.integer("retrans_flg", signed=True)
    count = r.integer("rtr_list_entries", signed=True)
    r.require(0 <= count <= RETRANSMIT_LIMIT, Flaw.LIMIT)
    for _ in r.entries("rtr_list", count):
        ring_id(r, dialect)
        r.integer("seq")


def mcast(r: Reader, dialect: str) -> None:
    sender(r, dialect)
    r.integer("seq", signed=dialect == T2005)
    r.integer("this_seqno", signed=True)
    ring_id(r, dialect)
    if dialect == T2005:
        r.address("source.addr")
    else:
        r.integer("node_id")
    r.integer("guarantee", signed=True)


def join(r: Reader, dialect: str) -> None:
    lists = ("proc_list", "failed_list")
    if dialect == T2005:
        for name in lists:
            processors(r, dialect, name, SLOTS_2005)
            r.keep(name, r.integer(f"{name}_entries"), SLOTS_2005)
        r.integer("ring_seq", 8)
        return
    sender(r, dialect)
    counts = [r.integer(f"{name}_entries") for name in lists]
    r.require(max(counts) <= MEMBER_LIMIT, Flaw.LIMIT)
    r.integer("ring_seq", 8)
    for name, count in zip(lists, counts, strict=True):
        processors(r, dialect, name, count)


def commit_token(r: Reader, dialect: str) -> None:
    r.integer("token_seq")
    ring_id(r, dialect)
    r.integer("retrans_flg")
    r.integer("memb_index", signed=True)
    count = r.integer("addr_entries", signed=True)
    slots = SLOTS_2005 if dialect == T2005 else count
    processors(r, dialect, "addr", slots)
    for _ in r.entries("memb_list", slots):
        ring_id(r, dialect, may_be_unset=True)
        r.each("aru high_delivered received_flg")
    for name in ("addr", "memb_list"):
        r.keep(name, count, slots)


class Packing(NamedTuple):
    """The header of a totempg packet."""

    lengths: list[int]
    is_fragmented: bool
    is_continuation: bool


def totempg(r: Reader) -> Packing:
    with r.inside("totempg"):
        r.each("version type", 2, signed=True)
        fragmented, continuation = r.integer("fragmented", 1), r.integer("continuation", 1)
        return Packing(r.integers("msg_lens", 2, r.integer("msg_count", 2)), fragmented != 0, continuation != 0)


def groups(r: Reader) -> list[str]:
    """The names of the groups that a message is for."""
    with r.inside("totempg"):
        lengths = r.integers("group_len", 2, r.integer("group_count", 2))
        return [r.text(f"names[{index}]", length) for index, length in enumerate(lengths)]
