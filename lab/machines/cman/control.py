"""Mounts GFS2 on both sides without Ringbridge, to show that the judge notices it."""

from collections.abc import Iterable

from lab.machines.cman import mounts
from lab.machines.cman.site import Site
from lab.machines.configuration import CLUSTER_NAME, address

_NEW_NAME = f"{CLUSTER_NAME}-pcmk"
_COROSYNC_CONF = f"""totem {{
    version: 2
    cluster_name: {_NEW_NAME}
}}
quorum {{
    provider: corosync_votequorum
}}
nodelist {{
    node {{
        nodeid: 2
        ring0_addr: {address(2, 0)}
    }}
}}
"""


async def mount_twice(site: Site) -> None:
    """node2 forms a cluster of another name, and overrides the lock table of the plain disk, which node1 is using."""
    old, new = site.nodes
    await new.run(";".join(f"/etc/init.d/{name} stop" for name in reversed(site.init_scripts)))
    await site.upgrade_system(new)
    (site.share / "corosync.conf").write_text(_COROSYNC_CONF)
    await new.run(
        "cp /lab/corosync.conf /etc/corosync/; systemctl start corosync;"
        "modprobe dlm; mount -t configfs none /sys/kernel/config; dlm_controld --enable_fencing=0"
    )
    await new.retry("dlm_tool status | grep 'quorate 1'")
    await mounts.try_on(site, new, "control", f"locktable={_NEW_NAME}:plain")
    await mounts.try_on(site, old, "control")


def is_detected(findings: Iterable[str]) -> bool:
    """Both the kernels' logs and the attempts must show it. A failure for another reason does not count."""
    return {"both-sides", "both-can-mount"} <= {finding.partition(":")[0] for finding in findings}
