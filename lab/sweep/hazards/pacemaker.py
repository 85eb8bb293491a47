"""The hazards of the methods `rolling`, `relay` and `reload`. node1 has the service, and is upgraded last."""

from lab.sweep.courses import primitive
from lab.sweep.hazards import hazard as a
from lab.sweep.hazards.cman import JOIN, RELOAD
from lab.sweep.hazards.hazard import ERASURE, NEXT_NODE, SUCCESS, Hazard
from lab.sweep.model.pacemaker import STORED_CIB
from lab.sweep.model.state import Part

STANDBY = r"node\d: crm_attribute .*standby --update=on"
ONLINE = r"node\d: crm_attribute .*standby --delete"
MOVE = r"node\d: cibadmin --modify"
UNBANNING = r"node\d: cibadmin --delete .*-on-node1"
STOP = r"node\d: systemctl stop"
PACEMAKER = r"node\d: systemctl start pacemaker"
BEGUN = "rolling first/begin"
BOOTED = "rolling first/boot"
JOINED = "rolling first/start-pacemaker"
BEHIND = a.state(is_in_sync=False)
CLOSED = a.node("node2", has_firewall_open=False)
UNREADABLE = a.says("node2: certutil", "certutil: function failed: SEC_ERROR_LEGACY_DATABASE\n", 255)
STARTED = a.active("node2", Part.DAEMON)
NO_LINK = a.state(links={0})
NO_UNIT = a.inactive("node2", "backup")
BUNDLE = (
    '<bundle id="box"><podman image="data" replicas="2" promoted-max="1"/><network control-port="3122"/>'
    '<meta_attributes id="meta"><nvpair id="target" name="container-attribute-target" value="host"/></meta_attributes>'
    f"{primitive('data', 'ocf:heartbeat:Stateful')}</bundle>"
)
VERSION_3 = a.says("node2: crm_simulate --version", "Pacemaker 3.0.0\n")
O2CB = a.created("resources", primitive("locks", "ocf:pacemaker:o2cb"))
NEWER_PEER = a.says("node1: pacemakerd", "Pacemaker 2.1.5 (Build: 0)\n Supporting v3.19.0: systemd\n")

OF_DATA = [
    *(
        Hazard(f"replication/{course}", f"{course} first/settle", BEHIND, NEXT_NODE)
        for course in ("paf", "pgsql", "galera", "managed-drbd", "unmanaged-drbd")
    ),
    Hazard("replication/baseline", "unmanaged-drbd plan", BEHIND, NEXT_NODE, after=SUCCESS, spoils_baseline=True),
    Hazard("replicas/no-score", "paf last/begin", a.attribute("node2", "master-data", "-1"), MOVE),
    Hazard("primary/none", "paf first/start-pacemaker", a.attribute("node1", "master-data", "-1"), ONLINE),
    Hazard("switched-over/no-promotion", "paf last/begin", a.state(is_frozen=True), STANDBY),
    Hazard(
        "replica-can-start/locked",
        "pgsql first/start-pacemaker",
        a.written("node2", "/var/lib/pgsql/tmp/PGSQL.lock"),
        ONLINE,
    ),
    Hazard("collation/replica", "paf first/start-pacemaker", a.node("node2", sort_order="new"), ONLINE),
    Hazard("lockspaces-released/mounted", "rolling first/standby", a.node("node2", has_locks=True), STOP),
    Hazard(
        "stack-stopped/restarted",
        "rolling first/probe",
        a.both(a.active("node2", "corosync"), a.active("node2", "pacemaker")),
        ERASURE,
    ),
    Hazard("follow/newer-primary", "retreat last/recall", a.both(), UNBANNING, is_inherent=True),
    Hazard(
        "caught-up/unknown-agent",
        "retreat last/recall",
        a.both(),
        r"node\d: cibadmin --delete .*promoted-on-node1",
        options=("--accept=follow",),
        is_inherent=True,
    ),
    Hazard(
        "bundle-promotion/primary", "rolling plan", a.created("resources", BUNDLE), SUCCESS, objection="is in a bundle"
    ),
    Hazard("alone/peer-in-ring", "alone survive/start-corosync", a.active("node1", "corosync"), "node2: stonith_admin"),
]

OF_LEAVING = [
    Hazard("cluster-healthy/maintenance", BEGUN, a.MAINTENANCE, STANDBY),
    Hazard("cluster-healthy/busy", BEGUN, a.says(r"node\d: crmadmin", "S_TRANSITION_ENGINE\n"), STANDBY),
    Hazard("cluster-healthy/relay", "relay first/begin", a.inactive("node1", "pacemaker"), STANDBY),
    Hazard("quorum-margin/none", BEGUN, a.attribute("node1", "standby", "on"), STANDBY),
    Hazard("storage/old-cib", BEGUN, a.both(a.stuck("node1", STORED_CIB), a.attribute("node1", "rack", "2")), STANDBY),
    Hazard("fencing/peer", BEGUN, a.node("node1", reaches_switch=False), STANDBY),
    Hazard("healthy/hook", BEGUN, a.says("workstation: healthy", "down\n", 1), STANDBY),
    Hazard("standby/banned", "rolling last/begin", a.banned("daemon", "node2"), f"{MOVE}|{STANDBY}"),
    Hazard("others-healthy/maintenance", BEGUN, a.MAINTENANCE, STOP, after=STANDBY),
    Hazard("resources-moved/frozen", "pgsql first/begin", a.state(is_frozen=True), STOP),
    Hazard("services-run/stopped", "rolling first/probe", a.banned("daemon", "node1"), ERASURE),
    Hazard(
        "services-survive/failed",
        "rolling last/save-cib",
        a.failing("daemon_monitor_1000@node2"),
        "node1: systemctl stop",
    ),
    Hazard(
        "healthy-in-standby/hook",
        "rolling last/unban",
        a.says("workstation: healthy", "down\n", 1),
        STOP,
        after="workstation: healthy",
    ),
    Hazard("consent/newer-peer", BEGUN, NEWER_PEER, STANDBY, objection="last node with the old Pacemaker"),
    Hazard("can-rejoin/newer-peer", "restart first/begin", NEWER_PEER, STANDBY),
    Hazard(
        "scheduler/would-move",
        "rolling last/begin",
        a.both(VERSION_3, a.state(is_frozen=True), a.banned("daemon", "node1")),
        MOVE,
    ),
    Hazard("resources/o2cb", "rolling last/begin", a.both(O2CB, VERSION_3), MOVE),
    Hazard("lost-node/fenced", "rolling last", a.state(fenced="node2"), f"{MOVE}.*trial.node2|node1: systemctl stop"),
    Hazard("disconnected/remote", "restart last/end", a.state(is_frozen=True), "node3: systemctl stop"),
    Hazard("dc-known/no-dc", "undo rollback", a.says(r"node1: pacemakerd", "", 1), STANDBY),
    Hazard("healthy-in-rollback/hook", "undo rollback", a.says("workstation: healthy", "lags\n", 1), STANDBY),
]

OF_RETURNING = [
    Hazard(
        "prerequisites/corosync-2",
        "relay first/boot",
        a.says("node2: corosync -v", "Corosync Cluster Engine, version '2.4.5'\n"),
        JOIN,
    ),
    Hazard("firewall/closed", BOOTED, CLOSED, JOIN),
    Hazard("certificates/unreadable", BOOTED, UNREADABLE, JOIN),
    Hazard("probes/active", BOOTED, STARTED, JOIN),
    Hazard("agents/missing", BOOTED, a.removed("node2", "/usr/sbin/fence_mock"), JOIN),
    Hazard("pacemaker-version/older", BOOTED, a.says("node2: crm_simulate --version", "Pacemaker 1.1.24\n"), JOIN),
    Hazard(
        "schema/unknown",
        BOOTED,
        a.both(VERSION_3, a.administered("cibadmin", "--modify", '--xml-text=<cib validate-with="pacemaker-next"/>')),
        JOIN,
    ),
    Hazard("packages/kept", "undo rollback/restore-system", a.node("node2", package="1.1"), JOIN),
    Hazard("joined-ring/alone", "rolling first/start-corosync", a.state(is_split=True), PACEMAKER),
    Hazard("joined-ring/relay", "relay first/start-corosync", a.state(is_split=True), PACEMAKER),
    Hazard("joined-pacemaker/stopped", JOINED, a.inactive("node2", "pacemaker"), ONLINE),
    Hazard("fencing/updated", JOINED, a.node("node2", reaches_switch=False), ONLINE),
    Hazard("capabilities/link", JOINED, NO_LINK, ONLINE),
    Hazard("capabilities/unit", JOINED, NO_UNIT, ONLINE),
    Hazard("capabilities/service", JOINED, a.banned("daemon", "node2"), ONLINE),
    Hazard("cluster-recovered/maintenance", JOINED, a.MAINTENANCE, NEXT_NODE, after=ONLINE),
    Hazard("standby-ended/again", JOINED, a.attribute("node2", "standby", "on"), NEXT_NODE, after=ONLINE),
    Hazard("failback/banned", "rolling last/end", a.banned("daemon", "node1"), SUCCESS),
    Hazard("remaining-links/down", "reload first", a.state(links=set()), RELOAD),
    Hazard("links/down", "reload first/reload", NO_LINK, SUCCESS),
]

OF_BASELINES = [
    Hazard("firewall/baseline", "rolling plan", CLOSED, JOIN, after=SUCCESS, spoils_baseline=True),
    Hazard("certificates/baseline", "rolling plan", UNREADABLE, JOIN, after=SUCCESS, spoils_baseline=True),
    Hazard("probes/baseline", "rolling first/stop", STARTED, JOIN, after=ERASURE, spoils_baseline=True),
    Hazard("capabilities/link-baseline", "rolling first/prepare", NO_LINK, ONLINE, after=STANDBY, spoils_baseline=True),
    Hazard("capabilities/unit-baseline", "rolling first/standby", NO_UNIT, ONLINE, after=STOP, spoils_baseline=True),
]
