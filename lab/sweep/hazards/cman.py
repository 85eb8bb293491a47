"""The hazards of a move from cman. node2 is upgraded first, and takes the service from node1."""

from lab.legacy.system import CLUSTER_CONF
from lab.sweep.hazards import hazard as a
from lab.sweep.hazards.hazard import ERASURE, SUCCESS, Hazard
from lab.sweep.machines import DISK
from lab.sweep.model.state import UUID, Part
from lab.sweep.model.system import TEST_START

STOP = r"node\d: clusvcadm -d"
START = r"node2: crm_resource .*=Started"
RESTART = r"node1: (clusvcadm -e|cman_tool version)"
"""rgmanager may start a service as soon as cluster.conf has it again."""
UNDO = r"node2: crm_resource .*=Stopped"
LEAVE = r"node\d: chkconfig \w+ off"
JOIN = r"node\d: systemctl start corosync"
RENAMING = r"node\d: tunegfs2 -o"
RELOAD = r"node\d: corosync-cfgtool -R"
GIVING_UP = rf"node\d: cman_tool (expected|version)|{STOP}|{ERASURE}"
RELEASED = "shop handover/remove-service"
RETURNED = "shop rollback/stop-service"
PARTS = (Part.VOLUME, Part.MOUNT, Part.ADDRESS, Part.DAEMON)
DOWN = a.both(a.state(owner=None), a.inactive("node1", Part.DAEMON))
FAILED_START = a.says(r"node\d: python3 .*test_start.launch", TEST_START.format("failed"))
TWO_DISKS = "".join(f'{disk}: UUID="{UUID}"\n' for disk in (DISK, "/dev/sdz"))
LAGGING = a.says("workstation: healthy", "lags\n", 1)

OF_DATA = [
    *(Hazard(f"stopped-by-rgmanager/{part.value}", RELEASED, a.active("node1", part), START) for part in PARTS),
    *(Hazard(f"stopped-by-pacemaker/{part.value}", RETURNED, a.active("node2", part), RESTART) for part in PARTS),
    Hazard("stop-known/dead-script", RELEASED, a.says("node1: shop status", "dead but pid file exists\n", 1), START),
    Hazard("devices-released/old", RELEASED, a.active("node1", Part.HIDDEN_MOUNT), START),
    Hazard("devices-released/new", RETURNED, a.active("node2", Part.HIDDEN_MOUNT), RESTART),
    Hazard("devices-released/gfs2", "gfs2 handover/release-storage", a.active("node1", Part.HIDDEN_MOUNT), RENAMING),
    Hazard("storage-released/clvmd", "gfs2 handover/change-lock-tables", a.active("node1", Part.CLVMD), START),
    Hazard(
        "storage-released/fstab",
        "gfs2 handover/change-lock-tables",
        a.edited("node1", "/etc/fstab", "#ringbridge#", ""),
        START,
    ),
    Hazard("stopped-by-rgmanager/drbd", "drbd handover/remove-service", a.active("node1", Part.PRIMARY), START),
    Hazard("replication/cman-drbd", "drbd handover/remove-service", a.state(is_in_sync=False), START),
    Hazard("published/still-listed", RELEASED, a.state(is_listed=True), START),
    Hazard("published/old-version", "script handover/disable-service", a.stuck("node1", "version"), START),
    Hazard("one-owner/mount", "shop handover", a.active("node2", Part.HIDDEN_MOUNT), STOP),
    Hazard("one-owner/return", "shop rollback", a.active("node1", Part.HIDDEN_MOUNT), UNDO),
    Hazard("one-disk/copy", "shop handover", a.says("node2: blkid -c /dev/null -s UUID /", TWO_DISKS), STOP),
    Hazard("one-disk/return", "shop rollback", a.says("node1: blkid -c /dev/null -s UUID /", TWO_DISKS), UNDO),
    Hazard("same-disk/copy", "shop handover", a.stale_copy("node2"), STOP),
    Hazard("same-disk/return", "shop rollback", a.stale_copy("node1"), UNDO),
    Hazard("replication/return", "drbd rollback", a.says("node1: drbdadm dstate", "Diskless/UpToDate\n"), UNDO),
    Hazard("healthy/handover", "shop handover", LAGGING, STOP),
    Hazard("healthy-in-rollback/return", "shop rollback", LAGGING, UNDO),
    Hazard("inactive/address", "shop first/stage", a.active("node2", Part.ADDRESS), JOIN),
    Hazard("one-owner/volume", "shop first/stage", a.active("node2", Part.VOLUME), JOIN),
    Hazard("inactive/daemon", "script first/stage", a.active("node2", Part.DAEMON), JOIN),
    Hazard("inactive/at-boot", "script first/stage", a.enabled("node2", "shop"), JOIN),
    Hazard("inactive/volume-list", "shop first/stage", a.says("node2: lvm dumpconfig", 'volume_list=["shop"]\n'), JOIN),
    Hazard(
        "devices-known/other-group",
        "shop handover",
        a.says("node2: lvm vgs .*vg_uuid", "  ZZZZZZ-bbbb-cccc-dddd-eeee-ffff-GGGGGG\n"),
        STOP,
    ),
    Hazard(
        "disks-hidden/visible",
        "drbd first/boot",
        a.says("node2: lvm lvmdiskscan", "  /dev/sdc [ 1.00 GiB] LVM physical volume\n"),
        JOIN,
    ),
    Hazard("data/other-uid", "mysql handover", a.edited("node2", "/etc/passwd", "501", "990"), STOP),
    Hazard(
        "data/unconverted",
        "conversion handover/start-service",
        a.stuck("node2", "convert-data"),
        "node2: Pacemaker: start shop",
    ),
    Hazard("collation/handover", "conversion handover", a.node("node2", sort_order="new"), STOP),
    Hazard("converted-data/newer-mysql", "mysql rollback", a.node("node2", package="7.0"), RESTART),
    Hazard("stack-stopped/cman", "script first/remove-node", a.active("node2", "cman"), ERASURE),
    Hazard("stack-stopped/last-cman", "script last/stop", a.active("node1", "cman"), ERASURE),
    Hazard("departed/still-a-member", "lost fence", a.active("node3", "cman"), GIVING_UP),
    Hazard("departed/victim", "lost fence", a.state(has_victim=True), GIVING_UP),
]

OF_SERVICES = [
    Hazard("rgmanager-runs/stopped", "shop rollback", a.inactive("node1", "rgmanager"), UNDO),
    Hazard("validation/invalid", "shop handover", a.says("node2: .*IPaddr2 validate-all", "no interface\n", 6), STOP),
    Hazard("test-start/handover", "shop handover", FAILED_START, STOP),
    Hazard("test-start/last-node", "script last/stage", FAILED_START, JOIN),
    Hazard("prepared/other-uid", "mysql first/boot", a.edited("node2", "/etc/passwd", "501", "990"), JOIN),
    Hazard(
        "recorded/failing-tar",
        "script first/publish",
        a.both(a.written("node2", "/etc/shop.conf"), a.says("node2: tar ", "tar: write error\n", 2)),
        LEAVE,
    ),
    Hazard("tags/lost", "shop first/publish", a.state(tag=""), LEAVE),
    Hazard("lock-tables/no-tool", "gfs2 handover", a.removed("node2", "/usr/sbin/tunegfs2"), STOP),
    Hazard("standby/handover", "script handover", a.banned("shop", "node2"), STOP),
    Hazard("fencing/handover", "script handover", a.node("node2", reaches_switch=False), STOP),
    Hazard("fencing/last-node", "script last/stage", a.node("node1", reaches_switch=False), JOIN),
    Hazard(
        "mounted/no-start", "conversion handover/hold-application", a.state(is_frozen=True), "workstation: convert-data"
    ),
    Hazard("monitored/no-start", "script handover/remove-service", a.state(is_frozen=True), SUCCESS),
    Hazard("serving/handover", "script handover/start-service", a.says("workstation: serving", "down\n", 1), SUCCESS),
    Hazard("ports/closed", "ports first/publish", a.inactive("node1", Part.SERVER), LEAVE),
    Hazard(
        "started-by-rgmanager/no-start",
        "shop rollback/restore-service",
        a.says("node1: clusvcadm -e", "Success\n"),
        "node2: systemctl stop",
    ),
    Hazard("services-run/rgmanager", "script first/remove-node", DOWN, ERASURE),
    Hazard("services-run/baseline", "script plan", DOWN, ERASURE, after=SUCCESS, spoils_baseline=True),
]

OF_NODES = [
    Hazard("cman-healthy/no-quorum", "script first/publish", a.state(quorum=3), LEAVE),
    Hazard("cman-answers/no-quorum", "script first/remove-node", a.state(quorum=2), ERASURE),
    Hazard("cluster-healthy/new-side", "script last", a.MAINTENANCE, LEAVE),
    Hazard("cluster-conf/edited", "script first/publish", a.edited("node1", CLUSTER_CONF, '"pdu"', '"apc"'), LEAVE),
    Hazard("quorum-lowered/unchanged", "script first/stop", a.state(quorum=2), "node1: cman_tool version"),
    Hazard("quorum-margin/bridge", "bridge first/publish", a.state(quorum=3), LEAVE),
    Hazard("votes/kept", "bridge repair/begin", a.says("node2: corosync-cfgtool -R", ""), "node1: cman_tool votes"),
    Hazard("quorum-disk/no-votes", "qdisk rollback/end", a.stuck_everywhere("qdiskd"), SUCCESS),
    Hazard("quorum-server/closed", "qdevice finish", a.inactive("node2", Part.SERVER), RELOAD),
    Hazard("system/other-host", "script first/upgrade-system", a.says("node2: uname -n", "localhost\n"), JOIN),
    Hazard(
        "firewall/cman",
        "script first/boot",
        a.both(a.active("node2", "firewalld"), a.node("node2", has_firewall_open=False)),
        JOIN,
    ),
    Hazard(
        "joined-ring/cman", "script last/start-corosync", a.state(is_split=True), "node1: systemctl start pacemaker"
    ),
    Hazard("joined-cman/alone", "shop rollback/add-node", a.state(is_split=True), "node2: cman start$"),
    Hazard("proxies-admitted/rejected", "bridge repair", a.stuck_everywhere("version"), r"node\d: ccsd stop"),
    Hazard("fencing-idle/victim", "bridge repair", a.state(has_victim=True), r"node\d: ccsd stop"),
    Hazard("served/old-version", "bridge repair", a.stuck("node1", "version"), r"node\d: cman_tool version -r 9"),
    Hazard(
        "one-version/old-version",
        "bridge repair",
        a.says(r"node\d: cman_tool version -r 9", ""),
        "workstation: healthy",
    ),
]
