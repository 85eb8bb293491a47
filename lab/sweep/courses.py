"""The sound upgrades. Each runs once, and leaves a snapshot wherever a hazard needs one."""

import xml.etree.ElementTree as ET
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

from lab.legacy.system import CLUSTER_CONF, Generation
from lab.sweep.machines import ADDRESS, DISK, NODES, PORT
from lab.sweep.model import corosync, pacemaker, system
from lab.sweep.model.state import MOUNT, Cluster, Node, Part

Change = Callable[[Cluster], object]
CERTIFICATES = "/etc/corosync/qdevice/net/nssdb"
PATIENCE = "--query-timeout=45"
"""On a busy machine, an answer that has expired would close a gate that should have been seen to open."""
WAITS_FOR_SYSTEM = 3
HOOKS = ("upgrade-system", "restore-system", "healthy", "serving", "after-node")


@dataclass(frozen=True)
class Command:
    text: str
    before: Change | None = None
    status: int = 0

    @property
    def words(self) -> list[str]:
        verb, *options = self.text.split()
        if verb == "plan":
            answers = ["--old-programs-may-open-data=yes", "--accept=archived"]
            return [verb, "--ssh=root@node1", "--output=plan", "--seeds=0", *answers, PATIENCE, *options]
        return [verb, "plan", "--json", "--settle=0", PATIENCE, *options]


@dataclass(frozen=True)
class Course:
    build: Change
    commands: dict[str, Command]
    hooks: tuple[str, ...] = HOOKS
    nodes: tuple[str, ...] = NODES[:2]


def _switch_off(cluster: Cluster, node: Node) -> None:
    cluster.machines.write(node.name, "/run/is-off", "")
    node.daemons.clear()
    node.parts.clear()


def _everywhere(cluster: Cluster, files: dict[str, str]) -> None:
    for node in cluster.state.nodes:
        for path, text in files.items():
            cluster.machines.write(node, path, text)


def _add_tools(cluster: Cluster, *paths: str) -> None:
    for node in cluster.state.nodes:
        for path in paths:
            cluster.machines.write(node, path)


# From cman

RESOURCES = {
    Part.PRIMARY: '<drbd name="mirror" resource="r0"/>',
    Part.VOLUME: '<lvm name="volume" vg_name="shop" lv_name="data"/>',
    Part.MOUNT: f'<fs name="files" device="{DISK}" mountpoint="{MOUNT}" fstype="ext4"/>',
    Part.ADDRESS: f'<ip address="{ADDRESS}"/>',
    Part.DAEMON: '<script name="daemon" file="/etc/init.d/shop"/>',
}
PAIR = '<cman two_node="1" expected_votes="1"/>'


def _cman(cluster: Cluster, *parts: Part, generation: Generation = Generation.RHEL6, quorum: str = PAIR) -> None:
    """node1 has the service, so node2 is upgraded first."""
    cluster.state.generation = generation
    cluster.state.service = parts
    cluster.state.cib = pacemaker.EMPTY_CIB
    nodes = ""
    for node in cluster.state.nodes.values():
        fence = f'<fence><method name="1"><device name="pdu" port="{node.number}"/></method></fence>'
        nodes += f'<clusternode name="{node.name}" nodeid="{node.number}">{fence}</clusternode>\n'
        node.daemons |= {"fenced", *generation.init_scripts}
        node.enabled |= set(generation.init_scripts)
    for part in parts:
        cluster.node1.switch(part, True)
    text = (
        f'<?xml version="1.0"?>\n<cluster name="shop" config_version="7">\n{quorum}\n<clusternodes>\n{nodes}'
        '</clusternodes>\n<fencedevices><fencedevice name="pdu" agent="fence_mock"/></fencedevices>\n'
        f'<rm>\n<service name="shop">{"".join(map(RESOURCES.__getitem__, parts))}</service>\n</rm>\n</cluster>\n'
    )
    _everywhere(cluster, {CLUSTER_CONF: text})


def _shop(cluster: Cluster) -> None:
    _cman(cluster, Part.VOLUME, Part.MOUNT, Part.ADDRESS, Part.DAEMON)


def _script(cluster: Cluster) -> None:
    _cman(cluster, Part.DAEMON)


def _three(cluster: Cluster) -> None:
    _cman(cluster, Part.DAEMON, quorum="<cman/>")


def _lose_node3(cluster: Cluster) -> None:
    _switch_off(cluster, cluster.state.nodes["node3"])


def _ports(cluster: Cluster) -> None:
    _cman(cluster, Part.ADDRESS, Part.DAEMON)
    cluster.state.has_ports = True


def _gfs2(cluster: Cluster) -> None:
    _cman(cluster, Part.DAEMON)
    cluster.state.lock_table = "shop:data"
    _everywhere(cluster, {"/etc/fstab": f"{DISK} {MOUNT} gfs2 defaults 0 0\n"})
    _add_tools(cluster, "/etc/init.d/clvmd")
    for node in cluster.state.nodes.values():
        node.parts |= {Part.MOUNT, Part.CLVMD}


def _add_drbd(cluster: Cluster) -> None:
    _everywhere(cluster, {"/proc/drbd": "version: 8.4.11\n", "/dev/sdc": "", "/sys/block/drbd0/size": "2048\n"})
    _add_tools(cluster, "/usr/sbin/drbdadm", "/usr/sbin/drbdsetup")


def _cman_drbd(cluster: Cluster) -> None:
    _cman(cluster, Part.PRIMARY, Part.DAEMON)
    _add_drbd(cluster)


def _score_replica(cluster: Cluster) -> None:
    """As DRBD's agent does."""
    resource = ET.fromstring(cluster.state.cib).findall(".//primitive[@type='drbd']")[0].get("id")
    pacemaker.change(cluster, "crm_attribute", "--node=node2", f"--name=master-{resource}", "--update=10000")


def _old_postgresql(cluster: Cluster) -> None:
    _cman(cluster, Part.MOUNT, Part.DAEMON)
    _everywhere(cluster, {f"{MOUNT}/orders/global/pg_control": "", f"{MOUNT}/orders/PG_VERSION": "8.4\n"})


def _mysql(cluster: Cluster) -> None:
    _cman(cluster, Part.MOUNT, Part.DAEMON)
    _everywhere(cluster, {f"{MOUNT}/orders/mysql/user.frm": ""})
    _add_tools(cluster, "/usr/sbin/mysqld", "/usr/sbin/mariadbd")


def _quorum_disk(cluster: Cluster) -> None:
    _cman(cluster, Part.DAEMON, quorum='<cman expected_votes="3"/><quorumd label="disk" votes="1"/>')
    cluster.state.has_ports = True
    _everywhere(cluster, {f"{CERTIFICATES}/cert9.db": ""})
    _add_tools(cluster, "/etc/init.d/qdiskd")
    for node in cluster.state.nodes.values():
        node.daemons.add("qdiskd")


def _kernel_cman(cluster: Cluster) -> None:
    _cman(cluster, Part.DAEMON, generation=Generation.RHEL4, quorum="<cman/>")
    cluster.state.quorum = 2


def _reject_proxies(cluster: Cluster) -> None:
    cluster.state.proxy_version = cluster.state.version - 1


# With Pacemaker


def _pairs(tag: str, owner: str, values: dict[str, object]) -> str:
    pairs = "".join(f'<nvpair id="{owner}-{name}" name="{name}" value="{value}"/>' for name, value in values.items())
    return f'<{tag} id="{owner}-{tag}">{pairs}</{tag}>'


def primitive(name: str, agent: str, **parameters: object) -> str:
    standard, *provider, kind = agent.split(":")
    source = "".join(f' provider="{each}"' for each in provider)
    monitor = f'<operations><op id="{name}-monitor" name="monitor" interval="1s"/></operations>'
    content = _pairs("instance_attributes", name, parameters) + monitor
    return f'<primitive id="{name}" class="{standard}"{source} type="{kind}">{content}</primitive>'


def _pacemaker(
    cluster: Cluster, resources: str = primitive("daemon", "ocf:heartbeat:shop"), transport: str = "knet"
) -> None:
    nodes = ""
    nodelist = ""
    for node in (cluster.node1, cluster.node2):
        node.daemons |= {"corosync", "pacemaker", "corosync-qdevice", "backup", "firewalld"}
        node.enabled |= node.daemons
        states = {"master-data": 10000, "data-status": "HS:async", "data-data-status": "STREAMING|ASYNC"}
        nodes += (
            f'<node id="{node.number}" uname="{node.name}">{_pairs("instance_attributes", node.name, states)}</node>'
        )
        nodelist += f"node {{\nname: {node.name}\nnodeid: {node.number}\nring0_addr: 192.0.2.{node.number}\n}}\n"
    text = (
        f"totem {{\nversion: 2\ncluster_name: shop\ntransport: {transport}\ntoken: 10000\n"
        "crypto_cipher: none\ncrypto_hash: none\n}\n"
        f"nodelist {{\n{nodelist}}}\nquorum {{\nprovider: corosync_votequorum\ntwo_node: 1\n}}\n"
    )
    _everywhere(
        cluster, {corosync.CONFIGURATION: text, f"{CERTIFICATES}/cert9.db": "", "/etc/dlm/dlm.conf": "protocol=tcp\n"}
    )
    for number, name in enumerate(cluster.state.nodes, 1):
        resources += primitive(f"pdu-{name}", "stonith:fence_mock", pcmk_host_map=f"{name}:{number}")
    options = _pairs("cluster_property_set", "options", {"dc-version": "2.1.5-0", "cluster-name": "shop"})
    defaults = _pairs("meta_attributes", "defaults", {"resource-stickiness": 100})
    cluster.state.cib = pacemaker.EMPTY_CIB.replace(
        "<crm_config/><nodes/><resources/><constraints/>",
        f"<crm_config>{options}</crm_config><nodes>{nodes}</nodes><resources>{resources}</resources>"
        f"<constraints/><rsc_defaults>{defaults}</rsc_defaults>",
    )


def _replicated(cluster: Cluster, agent: str, primaries: int = 1, **parameters: object) -> None:
    options = _pairs("meta_attributes", "clone", {"promotable": "true", "promoted-max": primaries})
    _pacemaker(cluster, f'<clone id="data-clone">{options}{primitive("data", agent, **parameters)}</clone>')


def _managed_drbd(cluster: Cluster) -> None:
    _replicated(cluster, "ocf:linbit:drbd", drbd_resource="r0")
    _add_drbd(cluster)


def _unmanaged_drbd(cluster: Cluster) -> None:
    _pacemaker(cluster)
    _add_drbd(cluster)


def _remote(cluster: Cluster) -> None:
    _pacemaker(cluster, primitive("node3", "ocf:pacemaker:remote"))
    cluster.state.nodes["node3"].daemons.add("pacemaker_remote")
    entry = '<node_state id="node3" uname="node3" remote_node="true" in_ccm="true"/>'
    cluster.state.cib = cluster.state.cib.replace("<status/>", f"<status>{entry}</status>")


def _lose_peer(cluster: Cluster) -> None:
    system.boot(cluster, cluster.node2, is_upgraded=False)
    _switch_off(cluster, cluster.node1)


def _refuse_clients(cluster: Cluster) -> None:
    cluster.state.nodes["node2"].refuses_clients = True


def _plan(options: str = "") -> dict[str, Command]:
    return {"plan": Command(f"plan --hooks=hooks {options}"), "first": Command("apply")}


HANDOVER = {"handover": Command("apply")}
LAST = {"last": Command("apply --past-point-of-no-return")}
FINISH = {"finish": Command("finish")}
ROLLBACK = {"rollback": Command("rollback")}
ROLLING = _plan("--order=node2,node1")
BRIDGED = _plan(
    "--method=bridge --new-address=node1=192.0.2.11 --new-address=node2=192.0.2.12 "
    "--new-address=node3=192.0.2.13 --order=node2,node3,node1 --spare-address=192.0.2.21 --spare-address=192.0.2.22 "
    "--allow-quorum-overlap"
)
COURSES = {
    "shop": Course(_shop, _plan() | HANDOVER | ROLLBACK),
    "script": Course(_script, _plan() | HANDOVER | LAST | FINISH),
    "lost": Course(
        _three, _plan("--order=node2,node3,node1") | {"fence": Command("apply --fence=node3", _lose_node3)}, nodes=NODES
    ),
    "ports": Course(_ports, _plan(f"--port={ADDRESS}:{PORT}") | HANDOVER),
    "gfs2": Course(_gfs2, _plan() | HANDOVER | ROLLBACK),
    "drbd": Course(_cman_drbd, _plan() | {"handover": Command("apply", _score_replica)} | ROLLBACK),
    "conversion": Course(_old_postgresql, _plan() | HANDOVER, (*HOOKS, "convert-data")),
    "mysql": Course(_mysql, _plan() | HANDOVER | ROLLBACK),
    "qdisk": Course(_quorum_disk, _plan("--qdevice=192.0.2.2") | ROLLBACK),
    "qdevice": Course(_quorum_disk, _plan("--qdevice=192.0.2.2") | HANDOVER | LAST | FINISH),
    "bridge": Course(_kernel_cman, BRIDGED | {"repair": Command("apply", _reject_proxies)}, nodes=NODES),
    "rolling": Course(_pacemaker, _plan("--order=node2,node1 --failback") | LAST | FINISH),
    "undo": Course(_pacemaker, ROLLING | ROLLBACK),
    "relay": Course(partial(_pacemaker, transport="udpu"), _plan("--order=node2,node1 --method=relay") | LAST | FINISH),
    "reload": Course(
        _pacemaker,
        {"plan": Command("plan --address=node1=203.0.113.1 --address=node2=203.0.113.2"), "first": Command("apply")},
    ),
    "restart": Course(
        _remote,
        {"plan": Command("plan --keep-system --method=rolling --order=node2,node1,node3"), "first": Command("apply")}
        | LAST,
        nodes=NODES,
    ),
    "alone": Course(
        _pacemaker,
        {
            "plan": Command("plan --order=node2,node1"),
            "first": Command("apply", status=WAITS_FOR_SYSTEM),
            "survive": Command("apply --system-done --confirm-fenced=node1 --past-point-of-no-return", _lose_peer),
        },
    ),
    "retreat": Course(
        partial(_replicated, agent="ocf:heartbeat:Stateful"),
        ROLLING | {"last": Command("apply --past-point-of-no-return", _refuse_clients)},
    ),
    "paf": Course(partial(_replicated, agent="ocf:heartbeat:pgsqlms"), ROLLING | LAST),
    "pgsql": Course(partial(_replicated, agent="ocf:heartbeat:pgsql", rep_mode="async"), ROLLING | LAST),
    "galera": Course(partial(_replicated, agent="ocf:heartbeat:galera", primaries=2), ROLLING),
    "managed-drbd": Course(_managed_drbd, ROLLING),
    "unmanaged-drbd": Course(_unmanaged_drbd, ROLLING),
}
