"""The layouts of kernel cman (docs/protocol/cman.md, cman-messages.md and cman-services.md)."""

from lab.vectors.reader import Flaw, Reader

DIALECTS = ("cman-2a", "cman-2b", "cman-3", "cman-4", "cman-5")
PROTOCOL = ["ack", "listenreq", "listenresp", "portclosed", "barrier"]
MEMBERSHIP = [
    "joinconf",
    "joinreq",
    "leave",
    "hello",
    "kill",
    "joinack",
    "endtrans",
    "reconfig",
    "masterview",
    "starttrans",
    "joinrej",
    "viewack",
    "startack",
    "transition",
    "newcluster",
    "confack",
    "nominate",
    "nodedown",
]
GROUPS = [
    "join-req",
    "join-rep",
    "jstop-req",
    "jstop-rep",
    "jstart-cmd",
    "leave-req",
    "leave-rep",
    "lstop-req",
    "lstop-rep",
    "lstart-cmd",
    "lstart-done",
    "recover",
]
GROUPD = [*GROUPS, "barrier"]
GROUPD_SIZE = 88
NEWNODE = 1
ADDRESS_LIMIT = 10
NAME_LIMIT = 254


def membership(dialect: str) -> list[str]:
    return MEMBERSHIP if dialect == "cman-5" else MEMBERSHIP[:-1]


def packet(r: Reader, dialect: str) -> str:
    """Reads a datagram, and returns the name of its message."""
    with r.inside("cman"):
        port = header(r, dialect)
        if port > 2:
            r.raw("data")
            return "cman.data"
        if port < 2:
            name = named(r, "cmd", membership(dialect) if port else PROTOCOL)
            (membership_message if port else protocol_message)(r, name, dialect)
            return f"cman.{name}"
        if dialect != "cman-5" or r.remaining("body") != GROUPD_SIZE:
            return f"cman.sm-{service_manager(r)}"
    with r.inside("groupd"):
        return f"groupd.groupd-{groupd(r)}"


def header(r: Reader, dialect: str) -> int:
    port = r.integer("target_port", 1)
    if dialect in ("cman-2a", "cman-2b"):
        r.integer("flags", 1)
        r.each("cluster sequence", 2)
        if dialect == "cman-2b":
            r.integer("ack", 2)
        else:
            r.pad(2)
    else:
        r.integer("source_port", 1)
        r.each("sequence ack cluster", 2)
        r.integer("flags")
    r.each("source_id target_id", signed=True)
    return port


def named(r: Reader, field: str, names: list[str]) -> str:
    number = r.integer(field, 1)
    r.require(1 <= number <= len(names), Flaw.TYPE)
    return names[number - 1]


def protocol_message(r: Reader, name: str, dialect: str) -> None:
    match name:
        case "ack":
            r.each("remote_port status", 1)
            r.pad(1)
            if dialect == "cman-2a":
                r.each("acked_seq", 2, stride=4)
        case "listenreq" | "listenresp":
            r.each("port listening", 1)
            r.pad(1)
            r.integer("tag", 2)
        case "portclosed":
            r.integer("port", 1)
        case "barrier":
            r.each("subcmd", 1, stride=3)
            r.each("barrier.flags nodes")
            r.text("name", 33)
            r.pad(3)


def membership_message(r: Reader, name: str, dialect: str) -> None:
    match name:
        case "joinconf" | "masterview":
            node_list(r)
        case "joinreq":
            r.integer("votes", 1)
            count = r.integer("num_addr", 2)
            r.each("expected_votes wanted_node_id major minor patch config_version")
            length = r.integer("addr_len")
            r.text("cluster_name", 16)
            r.require(length in (16, 28), Flaw.ADDRESS)
            addresses(r, count)
            r.require(len(r.text("node_name")) <= NAME_LIMIT, Flaw.LIMIT)
        case "leave":
            r.integer("reason", 1)
        case "hello":
            r.integer("hello.flags", 1)
            r.integer("members", 2)
            r.integer("generation")
        case "joinack":
            r.integer("type", 1)
        case "endtrans":
            r.pad(3)
            r.each("quorum total_votes generation new_node_id")
        case "reconfig":
            r.each("param", 1, stride=3)
            r.integer("value")
        case "starttrans" | "nominate":
            reason = r.integer("reason", 1)
            r.each("leave_reason votes", 1)
            r.each("expected_votes generation node_id")
            count = r.integer("num_addr", 2)
            r.pad(2)
            if reason == NEWNODE:
                addresses(r, count)
                r.text("node_name")
        case "viewack":
            r.integer("opinion", 1)
        case "startack":
            r.pad(3)
            r.integer("generation")
            if dialect not in ("cman-4", "cman-5"):
                r.each("node_id highest_node_id")
        case "newcluster" if dialect != "cman-2a":
            r.integer("value")
        case "nodedown":
            r.each("reason", 1, stride=3)
            r.integer("node_id")


def node_list(r: Reader) -> None:
    r.integer("seqflags", 1)
    for _ in r.entries("entries"):
        r.text("name", r.integer("name_len", 1))
        r.integer("state", 1)
        addresses(r, r.integer("num_addr", 2))
        r.integer("votes", 1)
        r.each("expected_votes node_id")


def addresses(r: Reader, count: int) -> None:
    r.require(count <= ADDRESS_LIMIT, Flaw.LIMIT)
    for _ in r.entries("addresses", count):
        # A receiver swaps nothing, although the family and the scope id are in the sender's order.
        family = r.integer("family", 2)
        r.require(family in (2, 10, 0x0200, 0x0A00), Flaw.ADDRESS)
        r.integer("port", 2, order="big")
        if family in (2, 0x0200):
            r.address("ip")
            r.pad(8)
        else:
            r.integer("flowinfo", order="big")
            r.address("ip", 16)
            r.integer("scope_id")


def service_manager(r: Reader) -> str:
    name = named(r, "type", GROUPS)
    r.integer("status", 1)
    r.integer("sevent_id", 2)
    r.each("global_sgid global_lastid")
    r.integer("level", 2)
    length = r.integer("length", 2)
    if name == "join-req":
        r.text("data_JOIN_REQ", length)
    elif name == "jstop-req":
        r.integer("data_JSTOP_REQ", order="big")
    return name


def groupd(r: Reader) -> str:
    name = named(r, "type", GROUPD)
    r.integer("status", 1)
    r.integer("level", 2)
    r.integer("to_nodeid", signed=True)
    r.each("event_id group_id last_id count")
    r.text("info", 32)
    r.text("name", 32)
    return name
