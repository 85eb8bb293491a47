"""The layouts of the messages above Totem (docs/protocol/totem-services.md and the pages that it links)."""

import functools

from lab.vectors import totem
from lab.vectors.reader import Flaw, Reader
from lab.vectors.totem import CS1, CS2, CS3, OPENAIS, T2005

CPG = "procjoin procleave joinlist mcast downlist-old"
CKPT = (
    "checkpointopen checkpointclose checkpointunlink checkpointretentiondurationset checkpointretentiondurationexpire "
    "sectioncreate sectiondelete sectionexpirationtimeset sectionwrite sectionoverwrite sectionread synccheckpoint "
    "synccheckpointsection synccheckpointrefcount"
)
SA_FORUM = {
    0: ("evs", "mcast"),
    1: ("clm", "nodejoin"),
    3: ("ckpt", CKPT),
    4: ("evt", "eventdata chancmd recovery-eventdata"),
}
VOTEQUORUM = "nodeinfo reconfigure qdevice-reg qdevice-reconfigure"
SINCE_2 = {0: ("cmap", "mcast"), 2: ("cpg", f"{CPG} downlist partial-mcast"), 4: ("pload", "start mcast")}
SERVICES = {
    OPENAIS: SA_FORUM
    | {
        2: ("amf", "component-register component-error-report clc-cleanup-completed healthcheck-tmo response"),
        5: ("lck", "resourceopen resourceclose resourcelock resourceunlock resourcelockorphan lockpurge"),
        6: (
            "msg",
            "queueopen queueclose queuestatusget queueunlink queuegroupcreate queuegroupinsert queuegroupremove "
            "queuegroupdelete queuegrouptrack queuegrouptrackstop messagesend messageget messagecancel "
            "messagesendreceive messagereply",
        ),
        7: ("cfg", "ringreenable"),
        8: ("cpg", CPG),
    },
    CS1: SA_FORUM
    | {
        5: (
            "lck",
            "resourceopen resourceopenasync resourceclose resourcelock resourcelockasync resourceunlock "
            "resourceunlockasync lockpurge limitget resourcelock-timeout sync-resource sync-resource-lock "
            "sync-resource-refcount",
        ),
        6: (
            "msg",
            "queueopen queueopenasync queueclose queuestatusget queueretentiontimeset queueunlink queuegroupcreate "
            "queuegroupinsert queuegroupremove queuegroupdelete queuegrouptrack queuegrouptrackstop "
            "queuegroupnotificationfree messagesend messagesendasync messageget messagedatafree messagecancel "
            "messagesendreceive messagereply messagereplyasync queuecapacitythresholdsset queuecapacitythresholdsget "
            "metadatasizeget limitget sync-queue sync-queue-message sync-queue-refcount sync-group sync-group-member "
            "sync-reply queue-timeout messageget-timeout sendreceive-timeout",
        ),
        7: ("cfg", "ringreenable killnode shutdown crypto-set"),
        8: ("cpg", f"{CPG} downlist"),
        13: ("pload", "start mcast"),
        15: ("votequorum", "nodeinfo reconfigure killnode"),
    },
    CS2: SINCE_2 | {1: ("cfg", "ringreenable killnode shutdown reload"), 5: ("votequorum", VOTEQUORUM)},
    CS3: SINCE_2
    | {
        1: ("cfg", "ringreenable killnode shutdown reload crypto-reconfig"),
        5: ("votequorum", f"{VOTEQUORUM} qdevice-set-extra-info"),
    },
}
"""The name and the functions of each service, by dialect and number."""

CMAN = [
    "ack",
    "portopened",
    "portclosed",
    "barrier",
    "transition",
    "killnode",
    "leave",
    "reconfigure",
    "portenq",
    "portstatus",
    "fencestatus",
]
FIRST_CMAN = ["ack", "portopened", "portclosed", "barrier", "joinreq", "killnode", "leave", "reconfigure", "joinconf"]
YKD_SLOTS = 32


@functools.cache
def with_header(dialect: str) -> dict[tuple[str, int], str]:
    """The messages that begin with the service header, by group and id."""
    names = {
        ("a", number << 16 | function): f"{service}.{name}"
        for number, (service, functions) in SERVICES.get(dialect, {}).items()
        for function, name in enumerate(functions.split())
    }
    if dialect != T2005:
        names["sync", 0] = "sync.barrier"
    if dialect in (CS2, CS3):
        names["sync", 1] = "sync.service-build"
    if dialect == CS1:
        for function, name in enumerate(("barrier", "service-build", "memb-determine")):
            names["syncv2", function] = f"syncv2.{name}"
    return names


def cman_commands(dialect: str) -> list[str]:
    return {T2005: FIRST_CMAN, OPENAIS: CMAN, CS1: CMAN}.get(dialect, [])


def message(r: Reader, dialect: str) -> str:
    """Reads a reassembled message, and returns its name."""
    group = "CMAN" if dialect == T2005 else "".join(totem.groups(r)[:1])
    if group == "CMAN":
        with r.inside("cman"):
            return f"cman.{cman(r, dialect)}"
    if group == "ykd":
        with r.inside("ykd"):
            return f"ykd.{ykd(r)}"
    if group not in ("a", "sync", "syncv2"):
        r.raw("totempg.message")
        return "totempg.message"
    # The header's fields are named after the service, which only the header tells.
    for field in ("id", "size") if dialect in (CS2, CS3) else ("size", "id"):
        r.each(f"header.{field}", stride=8)
    number = r.fields["header.id"]
    name = with_header(dialect).get((group, number), "") if isinstance(number, int) else ""
    r.require(bool(name), Flaw.TYPE)
    service, function = name.split(".")
    for field in ("header.id", "header.size"):
        r.fields[f"{service}.{field}"] = r.fields.pop(field)
    with r.inside(service):
        LAYOUTS.get(service, opaque)(r, function, dialect)
    return name


def source(r: Reader) -> None:
    r.each("source.nodeid", stride=8)
    r.integer("source.conn", 8)


def name(r: Reader, field: str, length_size: int = 2, room: int = 256) -> None:
    with r.inside(field):
        length = r.integer("length", length_size)
        r.require(length <= room, Flaw.LIMIT)
        r.pad(8 - length_size)
        r.text("value", length)
        r.pad(room - length)


def group_name(r: Reader) -> None:
    name(r, "group_name", 4, 128)


def opaque(r: Reader, function: str, dialect: str) -> None:
    r.raw("data")


def sync(r: Reader, function: str, dialect: str) -> None:
    totem.ring_id(r, dialect)
    r.pad(4 if dialect == CS3 else 2)
    if function == "service-build":
        count = r.integer("service_list_entries", signed=True)
        r.pad(4)
        r.integers("service_list", 4, 128, signed=True)
        r.keep("service_list", count, 128)


def cpg(r: Reader, function: str, dialect: str) -> None:
    match function:
        case "procjoin" | "procleave":
            group_name(r)
            r.each("pid reason", stride=8)
        case "joinlist":
            r.each("error", stride=8)
            for _ in r.entries("entries"):
                r.each("pid", stride=8)
                group_name(r)
        case "mcast" | "partial-mcast":
            group_name(r)
            if function == "partial-mcast":
                r.each("msglen", stride=8)
            length = r.integer("msglen" if function == "mcast" else "fraglen")
            r.pad(4)
            r.each("pid" if function == "mcast" else "pid type", stride=8)
            source(r)
            r.raw("message", length)
        case _:
            if function == "downlist":
                r.each("old_members", stride=8)
            count = r.integer("left_nodes")
            r.pad(4)
            r.integers("nodeids", 4, totem.MEMBER_LIMIT)
            r.keep("nodeids", count, totem.MEMBER_LIMIT)


def cfg(r: Reader, function: str, dialect: str) -> None:
    match function:
        case "ringreenable" | "reload":
            source(r)
        case "killnode":
            r.each("nodeid", stride=8)
            name(r, "reason")
        case "crypto-set":
            r.each("type", stride=8)
        case "crypto-reconfig":
            r.each("phase", stride=8)


def cmap(r: Reader, function: str, dialect: str) -> None:
    r.each("reason", 1, stride=8)
    count = r.integer("no_items", 1)
    r.pad(23)
    for _ in r.entries("items", count):
        name(r, "key")
        r.each("value_type", 1, stride=8)
        length = r.integer("value_len", 8)
        r.require(length in (0, 8), Flaw.LIMIT)
        if length:
            r.integer("value", 8)


def pload(r: Reader, function: str, dialect: str) -> None:
    if function == "mcast":
        r.raw("data")
    else:
        r.each("msg_code msg_count msg_size time_interval" if dialect == CS1 else "msg_count msg_size")


def votequorum(r: Reader, function: str, dialect: str) -> None:
    match function:
        case "nodeinfo" if dialect == CS1:
            r.each("first_trans votes expected_votes major minor patch config_version flags")
        case "reconfigure" if dialect == CS1:
            r.each("param nodeid value")
            r.pad(4)
        case "killnode":
            r.each("reason nodeid")
        case "nodeinfo":
            r.each("nodeid votes expected_votes flags")
        case "reconfigure":
            r.each("nodeid value")
            r.each("param", 1, stride=8)
        case "qdevice-reg":
            r.integer("operation")
            r.text("name", 255)
            r.pad(5)
        case "qdevice-reconfigure":
            r.text("oldname", 255)
            r.text("newname", 255)
            r.pad(2)
        case "qdevice-set-extra-info":
            r.integer("nodeid")
            r.raw("extra_info", r.integer("ei_size"))


def clm(r: Reader, function: str, dialect: str) -> None:
    r.each("node_id", stride=8)
    length = r.integer("addr.length", 2)
    r.pad(6)
    r.each("addr.family", stride=8)
    r.text("addr.value", length)
    r.pad(64 - length)
    name(r, "name")
    r.each("member", stride=8)
    r.each("boot_timestamp initial_view_number", 8)


def evs(r: Reader, function: str, dialect: str) -> None:
    size = 8 if dialect == CS1 else 4
    count, length = r.integer("group_entries", size), r.integer("msg_len", size)
    for _ in r.entries("groups", count):
        r.text("key", 32)
    r.raw("message", length)


def evt(r: Reader, function: str, dialect: str) -> None:
    if function == "chancmd":
        return channel_command(r, dialect)
    r.each("error led_nodeid", stride=8)
    r.integer("led_receive_time", 8)
    r.each("led_svr_channel_handle", stride=8)
    r.integer("led_lib_channel_handle", 8)
    name(r, "led_chan_name")
    r.each("led_chan_unlink_id led_event_id led_msg_id led_sub_id", 8)
    r.each("led_publisher_node_id", stride=8)
    name(r, "led_publisher_name")
    r.each("led_retention_time led_publish_time", 8)
    r.each("led_priority", 1, stride=8)
    r.each("led_user_data_offset led_user_data_size led_patterns_number", stride=8)
    r.raw("led_body")


def channel_command(r: Reader, dialect: str) -> None:
    end = r.offset + 280
    operation = r.integer("chc_op")
    r.pad(4)
    match operation:
        case 0 | 1 | 2:
            with r.inside("chcu" if operation else "chc_chan"):
                name(r, "name")
                r.integer("number", 8)
        case 3:
            r.integer("chc_event_id", 8)
        case 4:
            r.each("chc_set_id.chc_nodeid", stride=8)
            r.integer("chc_set_id.chc_last_id", 8)
        case 6:
            name(r, "chc_set_opens.chc_chan_name")
            r.each("chc_set_opens.chc_open_count", stride=8)
    if dialect == OPENAIS:
        r.pad(end - r.offset)


def ckpt(r: Reader, function: str, dialect: str) -> None:
    if function.startswith("sync"):
        totem.ring_id(r, dialect)
        r.pad(2)
    elif function != "checkpointretentiondurationexpire":
        source(r)
    name(r, "checkpoint_name")
    if function != "checkpointunlink":
        r.each("ckpt_id", stride=8)
    if "section" in function:
        r.each("id_len", stride=8)
    r.raw("data")


LAYOUTS = {layout.__name__: layout for layout in (sync, cpg, cfg, cmap, pload, votequorum, clm, evs, evt, ckpt)} | {
    "syncv2": sync
}


def ykd(r: Reader) -> str:
    def session() -> None:
        r.integers("member_list", 4, YKD_SLOTS)
        r.keep("member_list", min(YKD_SLOTS, max(0, r.integer("member_list_entries", signed=True))), YKD_SLOTS)
        r.integer("session_id", signed=True)

    r.integer("id", signed=True)
    if not r.remaining("state"):
        return "attempt"
    with r.inside("last_primary"):
        session()
    for field in ("last_formed", "ambiguous_sessions"):
        for _ in r.entries(field, YKD_SLOTS):
            session()
        r.keep(field, r.integer(f"{field}_entries", signed=True), YKD_SLOTS)
    r.integer("session_id", signed=True)
    return "state"


def cman(r: Reader, dialect: str) -> str:
    """docs/protocol/cman-on-totem.md"""
    port = r.integer("tgtport", 1)
    r.each("srcport", 1, stride=3)
    r.integer("flags")
    r.each("srcid tgtid", signed=True)
    if port:
        r.raw("data")
        return "data"
    commands = cman_commands(dialect)
    number = r.integer("cmd", 1)
    r.require(1 <= number <= len(commands), Flaw.TYPE)
    command = commands[number - 1]
    match command:
        case "portopened" | "portclosed":
            r.integer("port", 1)
        case "barrier":
            r.each("subcmd", 1, stride=3)
            r.each("barrier.flags barrier.nodes" if dialect == T2005 else "")
            r.text("name", 33)
            r.pad(3 if dialect == T2005 else 1)
        case "transition":
            transition(r)
        case "killnode":
            r.pad(3 if dialect == T2005 else 1)
            r.each("" if dialect == T2005 else "reason", 2)
            r.integer("nodeid", signed=True)
        case "leave":
            r.pad(1)
            r.integer("reason", 2)
        case "reconfigure":
            r.each("param", 1, stride=3)
            r.integer("nodeid", signed=True)
            r.integer("value")
        case "portstatus":
            r.raw("port_bits", 32)
        case "fencestatus":
            r.each("fenced", 1, stride=3)
            r.integer("nodeid", signed=True)
            r.integer("timesec", 8)
            r.text("agent")
        case "joinreq":
            r.pad(1)
            r.integer("cluster_id", 2)
            r.each("nodeid votes expected_votes", signed=True)
            r.each("major minor patch config_version")
            r.text("clustername", 16)
            r.text("name")
            r.pad(3)
        case "joinconf":
            r.pad(3)
            r.integer("nodeid", signed=True)
            for _ in r.entries("nodes"):
                r.integer("nodeid", signed=True)
                r.each("expected_votes votes state")
                r.address("ais_nodeid")
                r.raw("port_bits", 32)
                r.text("name", 64)
    return command


def transition(r: Reader) -> None:
    r.integer("first_trans", 1)
    r.integer("cluster_id", 2)
    r.each("votes expected_votes", signed=True)
    r.integer("major")
    if r.integer("minor") < 2:
        r.fields["cman.high_nodeid"] = r.fields.pop("cman.votes")
    r.each("patch config_version transition.flags")
    r.each("fence_time join_time", 8)
    r.text("clustername", 16)
    r.text("fence_agent")
