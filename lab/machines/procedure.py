"""The rolling upgrade of docs/upgrade/manual-upgrade.md and the rollback of docs/upgrade/rollback.md, with the Debian package.

crm_attribute and cibadmin stand in for crmsh, which is slow to start in a guest.
"""

import shutil
from pathlib import Path

from lab.machines.evidence import CLUSTER, Kind
from lab.machines.guests import RING_ID, Guests
from lab.machines.images import Image
from lab.machines.machine import Machine

_INSTALL = "dpkg --force-unsafe-io -i /lab/ringbridge.deb"
_FILES = "--old /lab/upgrade/corosync-old.conf --new /lab/upgrade/corosync.conf"
# Older packages have the drop-ins among their documentation.
_INSTALL_DROP_INS = (
    "cd /usr/share/ringbridge || cd /usr/share/doc/ringbridge;"
    "for unit in corosync pacemaker; do install -D -m 644 -t /etc/systemd/system/$unit.service.d $unit-ringbridge.conf; done"
)
_NO_RESET = (
    "sed '/^ExecStart=/s/$/ --no-reset/' /lib/systemd/system/ringbridge-guard.service "
    "> /etc/systemd/system/ringbridge-guard.service"
)


async def prepare(cluster: Guests, node: Machine, package: Path) -> None:
    """Installs the package and converts corosync.conf. /lab/upgrade stands for the directory that the operator copies to every node."""
    cluster.recorder.event(CLUSTER, Kind.NOTE, f"converting corosync.conf with {package}")
    shutil.copyfile(package, cluster.share / "ringbridge.deb")
    await node.run(
        f"{_INSTALL}; mkdir /lab/upgrade; cd /lab/upgrade; cp ../corosync.conf corosync-old.conf;"
        "install -m 400 ../authkey /etc/corosync/; ringbridge convert corosync-old.conf --output corosync.conf"
    )


async def preflight(cluster: Guests) -> None:
    cluster.recorder.event(CLUSTER, Kind.NOTE, "preflight checks")
    await cluster.on_all(lambda node: node.run(_INSTALL), cluster.nodes[1:])
    # Status 3: no old node has the new scheduler.
    await cluster.on_all(lambda node: node.run(f"ringbridge check {_FILES} --network || [ $? = 3 ]"))
    await cluster.nodes[0].run(f"nice ringbridge rehearse {_FILES} --seeds 1")


async def upgrade(cluster: Guests, node: Machine, image: Image) -> None:
    await _leave(cluster, node)
    await node.shut_down()
    await cluster.install_system(node, image)
    await node.run(_INSTALL)
    await configure(cluster, node)
    await _join_ring(cluster, node)
    await _start_pacemaker(cluster, node)
    await node.retry("ringbridge status")


async def configure(cluster: Guests, node: Machine) -> None:
    """Gives a new system that has the package its configuration and the drop-ins."""
    await node.run(
        "cd /lab/upgrade; install -m 644 corosync-old.conf corosync.conf /etc/corosync/; install -m 400 ../authkey /etc/corosync/;"
        f"{_INSTALL_DROP_INS}; {_NO_RESET if cluster.plan.no_reset else ':'}; systemctl daemon-reload"
    )


async def confirm_bypass(cluster: Guests) -> None:
    await cluster.on_all(lambda node: node.retry("ringbridge status --json | grep 'stop the guards, then the relays'"))
    await cluster.on_all(
        lambda node: node.retry("corosync-cfgtool -s > /run/links; cat /run/links; ! grep -q disconnected /run/links")
    )
    await cluster.on_all(cluster.wait_for_membership)
    cluster.recorder.event(CLUSTER, Kind.NOTE, "the relays are bypassed")


async def reopen(cluster: Guests) -> None:
    cluster.recorder.event(CLUSTER, Kind.NOTE, "reopening the upgrade")
    await cluster.nodes[0].run("ringbridge reopen")


async def roll_back(cluster: Guests, node: Machine, image: Image) -> None:
    """Takes an upgraded node back to a new installation of the old system."""
    cluster.recorder.event(node.name, Kind.NOTE, "rolling back")
    await _leave(cluster, node)
    await node.run("systemctl disable --now ringbridge-guard ringbridge-relay")
    await node.shut_down()
    await cluster.install_system(node, image)
    await node.run(
        "install -m 644 /lab/upgrade/corosync-old.conf /etc/corosync/corosync.conf; "
        "install -m 400 /lab/authkey /etc/corosync/"
    )
    await _join_ring(cluster, node)
    await _start_pacemaker(cluster, node)


async def finish(cluster: Guests) -> None:
    """Removes Ringbridge once the relays are bypassed, which must not change the membership."""
    cluster.recorder.event(CLUSTER, Kind.NOTE, "removing Ringbridge")
    ring = (await cluster.nodes[0].run(RING_ID)).strip()
    await cluster.on_all(
        lambda node: node.run("rm /etc/systemd/system/*.service.d/*-ringbridge.conf; systemctl daemon-reload")
    )
    await cluster.on_all(
        lambda node: node.run("systemctl disable --now ringbridge-guard; systemctl disable --now ringbridge-relay")
    )
    await cluster.on_all(lambda node: node.run("dpkg --purge ringbridge; rm /etc/corosync/corosync-old.conf"))
    await cluster.nodes[0].run("cibadmin --upgrade --force")
    # Had the relays still been needed, corosync would lose the token in this time.
    await cluster.on_all(
        lambda node: cluster.wait_for_records(node, 2 * cluster.plan.stall_limit, count=cluster.plan.token)
    )
    await cluster.nodes[0].run(f"{RING_ID} | grep -Fx '{ring}'")


async def _leave(cluster: Guests, node: Machine) -> None:
    cluster.recorder.event(node.name, Kind.RELEASED)
    await node.run(_standby(node, "on"))
    await node.retry("! pidof dlm_controld")
    await node.run("systemctl stop pacemaker; systemctl stop corosync; systemctl --no-reload mask corosync pacemaker")


async def _join_ring(cluster: Guests, node: Machine) -> None:
    cluster.recorder.event(node.name, Kind.NOTE, "starting corosync")
    await node.run("systemctl start corosync")
    await cluster.wait_for_membership(node)


async def _start_pacemaker(cluster: Guests, node: Machine) -> None:
    cluster.recorder.event(node.name, Kind.NOTE, "starting Pacemaker")
    await node.run("systemctl start pacemaker")
    await node.retry(f"""cibadmin --query --xpath "//node_state[@uname='{node.name}'][@join='member']" --no-children""")
    await node.run(_standby(node, "off"))
    await cluster.wait_for_records(node, 2 * cluster.plan.stall_limit)
    cluster.recorder.event(node.name, Kind.WRITING)


def _standby(node: Machine, value: str) -> str:
    return f"crm_attribute --node {node.name} --lifetime forever --name standby --update {value}"
