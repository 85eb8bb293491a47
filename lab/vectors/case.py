"""A datagram that is to become a vector, and the requirements that it shows (docs/protocol/requirements.md)."""

from dataclasses import dataclass

from lab.vectors.reader import Flaw, Order
from lab.vectors.security import Envelope, Security

OF_DIALECT = {
    "cman-2a": "CMAN-12.1-1",
    "cman-2b": "CMAN-12.1-2",
    "cman-3": "CMAN-12.1-3",
    "cman-4": "CMAN-2.1-1 CMAN-12.1-4",
    "cman-5": "CMAN-2.1-1",
    "totem-2005": "TOTEM-4.8-1 TOTEM-2.1-2",
    "openais-0.80": "TOTEM-0-3",
    "corosync-1": "TOTEM-0-3 TOTEM-4.8-2",
    "corosync-2": "TOTEM-0-2",
    "corosync-3": "",
}
OF_ENVELOPE = {Envelope.OPENAIS: "TOTEM-2.1-1", Envelope.COROSYNC_1: "TOTEM-2.2-1", Envelope.KNET: "TOTEM-2.4-1"}
OF_FIELD = {
    "knet.version": "TOTEM-6.1-1",
    "knet.userdata": "TOTEM-6.1-2",
    "totem.magic": "TOTEM-0-1",
    "totem.type": "TOTEM-3-1",
    "totem.system_from.no_addrs": "TOTEM-4.8-3",
    "totem.recovered.type": "TOTEM-4.2-2",
    "totempg.msg_count": "TOTEM-5.1-1",
    "totempg.group_count": "TOTEM-5.2-1",
    "cman.addresses[0].family": "CMAN-1.5-1",
    "cman.entries[0].name": "CMAN-4.1-1",
    "cman.sevent_id": "CMAN-8.1-1",
    "cman.tgtport": "SVC-7.7-1",
}
OF_KERNEL_MESSAGE = {
    "cman.ack": "CMAN-3.1-1",
    "cman.listenreq": "CMAN-3.2-1",
    "cman.listenresp": "CMAN-3.2-1",
    "cman.portclosed": "CMAN-3.3-1",
    "cman.barrier": "CMAN-3.4-2",
    "cman.joinreq": "CMAN-4.2-1",
    "cman.leave": "CMAN-4.3-1",
    "cman.hello": "CMAN-4.4-1",
    "cman.endtrans": "CMAN-4.7-1",
    "cman.nominate": "CMAN-4.9-8",
    "cman.startack": "CMAN-4.11-1",
    "cman.confack": "CMAN-4.12-1",
    "cman.nodedown": "CMAN-4.13-1",
    "cman.newcluster": "CMAN-4.15-1",
    "cman.sm-join-req": "CMAN-8.1-2",
    "cman.sm-jstop-req": "CMAN-8.1-3",
    "cman.sm-join-rep": "CMAN-8.3-1",
    "cman.sm-recover": "CMAN-8.5-1",
}
OF_KERNEL_VALUE = {
    ("cman.starttrans", "cman.reason"): "CMAN-4.9-",
    ("cman.joinack", "cman.type"): "CMAN-4.6-",
    ("cman.reconfig", "cman.param"): "CMAN-4.8-",
}
"""These have a requirement for each value of a field."""
OF_TOTEM_MESSAGE = {
    "knet.ping": "TOTEM-6.3-1",
    "knet.pong": "TOTEM-6.3-1",
    "knet.pmtud": "TOTEM-6.3-2",
    "knet.pmtud-reply": "TOTEM-6.3-2",
    "totem.token": "TOTEM-4.1-1",
    "totem.mcast": "TOTEM-4.2-1",
    "totem.merge-detect": "TOTEM-4.3-1",
    "totem.join": "TOTEM-4.4-1",
    "totem.commit-token": "TOTEM-4.5-1",
    "totem.hold-cancel": "TOTEM-4.6-1",
    "totem.ring-test-active": "TOTEM-1.4-2",
    "totem.ring-test-activate": "TOTEM-1.4-2",
    "sync.service-build": "SVC-7.1-3",
    "syncv2.memb-determine": "SVC-7.1-2",
    "cpg.procjoin": "SVC-7.2-1",
    "cpg.procleave": "SVC-7.2-1",
    "cpg.mcast": "SVC-7.2-3",
    "cpg.downlist": "SVC-7.2-4",
    "cpg.downlist-old": "SVC-7.2-4",
    "cpg.joinlist": "SVC-7.2-5",
    "cpg.partial-mcast": "SVC-7.2-6",
    "votequorum.nodeinfo": "SVC-7.3-1",
    "cfg.killnode": "SVC-7.4-1",
    "cfg.ringreenable": "SVC-7.4-2",
    "cmap.mcast": "SVC-7.5-1",
    "clm.nodejoin": "SVC-7.6-1",
    "evs.mcast": "SVC-7.6-2",
    "cman.transition": "AIS-3-1",
    "cman.portopened": "AIS-4-1",
    "cman.portclosed": "AIS-4-1",
    "cman.portenq": "AIS-4-2",
    "cman.portstatus": "AIS-4-2",
    "cman.leave": "AIS-4-3",
    "cman.killnode": "AIS-4-5",
    "cman.reconfigure": "AIS-4-6",
    "cman.fencestatus": "AIS-4-7",
    "cman.barrier": "AIS-5-1",
    "cman.joinreq": "AIS-6-1",
    "cman.joinconf": "AIS-6-1",
}


@dataclass(frozen=True)
class Case:
    id: str
    comment: str
    datagram: bytes
    order: Order = "little"
    security: Security | None = None
    flaw: Flaw | None = None
    requirements: str = ""
    """Those that do not follow from its fields."""
    frame: tuple[str, int] | None = None
    """The fixture and the frame of a recorded datagram."""
