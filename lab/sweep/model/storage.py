"""LVM, GFS2, DRBD and the databases."""

from lab.sweep.calls import DONE, Reply, failure
from lab.sweep.machines import DISK
from lab.sweep.model.state import UUID, Cluster, Node, Part

TOOLS = ("lvm", "lvs", "vgs", "pvs", "vgchange", "blkid", "dmsetup", "tunegfs2", "dlm_tool", "mount", "umount")
GROUP_UUID = "AAAAAA-bbbb-cccc-dddd-eeee-ffff-GGGGGG"


def answer(cluster: Cluster, node: Node, words: list[str]) -> Reply | None:
    state = cluster.state
    match words:
        case ["lvm", "dumpconfig", *_]:
            return Reply('volume_list=["root"]\n')
        case ["lvm", "lvmdiskscan", *_]:
            return Reply("  0 LVM physical volume whole disks\n  0 LVM physical volumes\n")
        case ["lvm", *rest]:
            return answer(cluster, node, rest)
        case ["lvs" | "vgs" | "pvs", *options] if "-o" in options:
            return _report(cluster, node, options)
        case ["vgs", "--version"]:
            return Reply("  LVM version:     2.02.143(2)-RHEL6 (2016-12-13)\n")
        case ["blkid", *options]:
            kind = "gfs2" if state.lock_table else "ext4"
            return Reply(f"{UUID}\n" if "value" in options else f'{DISK}: UUID="{UUID}" TYPE="{kind}"\n')
        case ["dmsetup", "info"] if Part.VOLUME in node.parts:
            return Reply("Name:              shop-data\nState:             ACTIVE\n")
        case ["dmsetup", *_]:
            return Reply("No devices found\n")
        case ["tunegfs2", "-l", _]:
            return Reply(f"Lock protocol: lock_dlm\nLock table: {state.lock_table}\n")
        case ["tunegfs2", "-o", setting, _]:
            state.lock_table = setting.removeprefix("locktable=")
        case ["mount" | "umount" as tool, *_]:
            node.switch(Part.MOUNT, tool == "mount")
        case ["dlm_tool", "ls"]:
            return Reply("dlm lockspaces\nname          data\nflags         0x00000000\n" * node.has_locks)
        case ["sync", *_]:
            # The real one could wait for this machine's disks.
            pass
        case _:
            return _replicas(cluster, node, words)
    return DONE


def _report(cluster: Cluster, node: Node, options: list[str]) -> Reply:
    fields = {
        "lv_attr": "-wi-ao" if Part.VOLUME in node.parts else "-wi---",
        "lv_name": "data",
        "lv_tags": cluster.state.tag,
        "pv_name": DISK,
        "segtype": "linear",
        "vg_attr": "wz--n-",
        "vg_name": "shop",
        "vg_tags": "",
        "vg_uuid": GROUP_UUID,
    }
    values = dict(zip(options, options[1:], strict=False))
    return Reply(f"  {values.get('--separator', ' ').join(fields[name] for name in values['-o'].split(','))}\n")


def _replicas(cluster: Cluster, node: Node, words: list[str]) -> Reply | None:
    """If the copies are not in sync, that of node2 is behind."""
    is_in_sync = cluster.state.is_in_sync
    pair = (node, cluster.node2 if node is cluster.node1 else cluster.node1)
    roles = ["Primary" if Part.PRIMARY in each.parts else "Secondary" for each in pair]
    disks = ["UpToDate" if is_in_sync or each is cluster.node1 else "Outdated" for each in pair]
    settings = {"sh-resources": "r0", "sh-minor": "0", "sh-ll-dev": "/dev/sdc", "sh-dev": "/dev/drbd0"}
    settings |= {"role": "/".join(roles), "dstate": "/".join(disks)}
    match words:
        case ["drbdadm", question, *_] if question in settings:
            return Reply(f"{settings[question]}\n")
        case ["drbdadm", "up" | "down", _]:
            return DONE
        case ["drbdsetup", "events2", *_]:
            return Reply(
                f"exists resource name:r0 role:{roles[0]} suspended:no\n"
                f"exists connection name:r0 conn-name:peer connection:Connected role:{roles[1]}\n"
                f"exists device name:r0 volume:0 minor:0 disk:{disks[0]}\nexists -\n"
            )
        # It runs psql.
        case ["runuser", *_, query] if "pg_is_in_recovery" in query:
            return Reply("row|150000|f|on||\n")
        case ["runuser", *_, query] if "sync_state" in query:
            return Reply(f"row|streaming|async|0|100|{pair[1].name}\n" * is_in_sync)
        case ["runuser", *_]:
            return failure("ERROR:  permission denied")
        case ["mariadb", *_]:
            phase = "Synced" if disks[0] == "UpToDate" else "Initialized"
            return Reply(f"wsrep_local_state_comment\t{phase}\nwsrep_cluster_size\t2\nwsrep_cluster_status\tPrimary\n")
        case ["mysqld" | "mariadbd", *_]:
            return Reply(f"mysqld  Ver 5.{node.package} for Linux on x86_64 (Source distribution)\n")
    return None
