"""The updates, the clusters that get them, and the seeds that draw both. node1 has the primary."""

import random
import shlex
from dataclasses import dataclass, replace
from enum import Enum, StrEnum, auto
from pathlib import Path

from lab.cluster.postgresql import AS_POSTGRES, DATA, PROGRAMS
from lab.driver.plan import Layout, Workload

TWO = Layout(nodes=2, token=10_000, pacemaker=True, knet=True, names=True, coefficient=True, untuned=True)
POSTGRESQL = replace(TWO, postgresql=True)
AGENTS = "/usr/lib/ocf/resource.d"
WRITER = f"{AGENTS}/lab/writer"
FENCE_AGENT = "/usr/sbin/fence_lab"
WEB_ADDRESS = TWO.address(95)
GUEST = Path(__file__).parents[1] / "guest"
PAF = f"{AGENTS}/heartbeat/pgsqlms"


class Shows(Enum):
    """When an update's harm can be seen."""

    NEVER = auto()
    BEFORE_SERVICE = auto()
    IN_SERVICE = auto()


class Accident(StrEnum):
    """What else happens during a run."""

    PEER_TO_FENCE = "--fence"
    """The serving node loses power for good while the other one is out."""
    PEER_TO_CONFIRM = "--confirm-fenced"
    DEAD_DRIVER = "dead-driver"
    """The driver is killed after the switchover. Once its ban has expired, the new primary loses power."""


@dataclass(frozen=True)
class Update:
    """`script` runs on a node in place of the package manager."""

    script: str
    shows: Shows
    victim: str = "writer"
    setup: str = ""
    """A script that runs on every node before the run."""
    resource: str = ""
    """The XML of a further resource."""
    rings: int = 1
    cause: str = ""
    """A regular expression that the driver's last message must match."""
    ends_in_standby: bool = False
    """The updated node must be in standby when `apply` ends."""


def _insert(agent: str, after: str, line: str) -> str:
    return shlex.join(["sed", "--in-place", "--follow-symlinks", f"/{after}/a {line}", agent])


def _break_writer(action: str, command: str) -> str:
    return _insert(WRITER, "^pidfile=", f"[ $1 != {action} ] || {command}")


def _unit(name: str, setting: str = "") -> str:
    file = rf"printf 'ExecStart=/bin/sleep infinity\n{setting}\n' > /etc/systemd/system/{name}.service"
    return f"{file}; systemctl enable {name}.service; systemctl start {name}.service"


_ADDRESS = """<primitive id="address" class="ocf" provider="heartbeat" type="IPaddr2"><instance_attributes id="a">
<nvpair id="a-ip" name="ip" value="192.0.2.50"/><nvpair id="a-nic" name="nic" value="front0"/>
<nvpair id="a-mask" name="cidr_netmask" value="24"/></instance_attributes></primitive>"""
_BUNDLE = """<bundle id="shop"><podman image="shop" replicas="3" promoted-max="1" network="host"/>
<network control-port="3121"/><primitive id="store" class="ocf" provider="pacemaker" type="Stateful"><operations>
<op id="s1" name="monitor" interval="10s" role="Promoted"/><op id="s2" name="monitor" interval="11s"/>
</operations></primitive></bundle>"""
_SHOP = '<primitive id="shop" class="service" type="shop"/>'
# Without systemd's D-Bus interface, Pacemaker reaches the unit through its init script.
_SHOP_SETUP = r"""printf 'ExecStart=/bin/sleep infinity\n' > /usr/lib/systemd/system/shop.service
cat > /etc/init.d/shop << 'END'
#!/bin/sh
[ "$1" = status ] || exec systemctl "$1" shop.service
systemctl show --all -- shop.service | grep -qx ActiveState=active || exit 3
END
chmod +x /etc/init.d/shop"""
_WEB = f"""<group id="web"><primitive id="web-address" class="ocf" provider="heartbeat" type="IPaddr2">
<instance_attributes id="w"><nvpair id="w-ip" name="ip" value="{WEB_ADDRESS}"/>
<nvpair id="w-nic" name="nic" value="eth0"/>
<nvpair id="w-mask" name="cidr_netmask" value="24"/></instance_attributes></primitive>
<primitive id="nginx" class="lsb" type="web"/></group>"""
_WEB_SETUP = f"""printf %s {shlex.quote((GUEST / "nginx").read_text())} > /usr/sbin/nginx
cat > /etc/init.d/web << 'END'
#!/bin/sh
case $1 in
    start) setsid /usr/sbin/nginx {WEB_ADDRESS} > /dev/null 2>&1 & echo $! > /run/nginx.pid ;;
    stop) kill "$(cat /run/nginx.pid)"; rm -f /run/nginx.pid ;;
    status) [ -e /run/nginx.pid ] || exit 3 ;;
esac
END
chmod +x /usr/sbin/nginx /etc/init.d/web"""
_PODMAN = shlex.quote((GUEST / "podman").read_text())
_PG_CTL = shlex.join([*AS_POSTGRES, f"{PROGRAMS}/pg_ctl", "--pgdata", DATA])

UPDATES = {
    "nothing": Update("true", Shows.NEVER),
    "restarted-unit": Update(
        "systemctl stop exporter.service; systemctl start exporter.service",
        Shows.NEVER,
        setup=f"{_unit('exporter')}; {_unit('notifier', 'Requires=corosync.service')}",
    ),
    "slower-agent": Update(_break_writer("monitor", "sleep 1"), Shows.NEVER),
    "probe": Update(_break_writer("monitor", "exit 6"), Shows.BEFORE_SERVICE),
    # Only Pacemaker's own probe fails.
    "late-probe": Update(_break_writer("monitor", "! pgrep -x corosync || exit 5"), Shows.BEFORE_SERVICE),
    "lost-agent": Update(f"rm {WRITER}", Shows.BEFORE_SERVICE),
    "stray-start": Update("echo 1 > /run/writer.pid", Shows.BEFORE_SERVICE),
    "stray-database": Update(
        f"{_PG_CTL} start --log /dev/null",
        Shows.BEFORE_SERVICE,
        "pgsqld",
    ),
    "link": Update("ip link set eth1 arp off", Shows.BEFORE_SERVICE, rings=2),
    "interface": Update(
        "ip link set front0 down; ip link set front0 name front1",
        Shows.BEFORE_SERVICE,
        setup="ip link add front0 up type bridge; ip address add 192.0.2.1/24 dev front0",
        resource=_ADDRESS,
    ),
    "lost-unit": Update("systemctl stop exporter.service", Shows.BEFORE_SERVICE, setup=_unit("exporter")),
    # "Not configured" keeps a resource off every node.
    "start": Update(_break_writer("start", "exit 6"), Shows.IN_SERVICE),
    "start-error": Update(_break_writer("start", "exit 1"), Shows.IN_SERVICE),
    "monitor": Update(_break_writer("write", "(sleep 8; kill $$) &"), Shows.IN_SERVICE),
    "replica": Update(_insert(PAF, "^sub pgsql_start ", "return 1;"), Shows.IN_SERVICE, "pgsqld"),
    "promotion": Update(_insert(PAF, "^sub pgsql_promote ", "return 1;"), Shows.IN_SERVICE, "pgsqld"),
    "primary": Update(
        _insert(PAF, "^sub pgsql_promote ", f'system("(sleep 12; {_PG_CTL} stop) > /dev/null 2>&1 &");'),
        Shows.IN_SERVICE,
        "pgsqld",
    ),
    # The replicas connect through this address too.
    "address": Update(_insert(f"{AGENTS}/heartbeat/IPaddr2", "^ip_start()", "exit 1"), Shows.IN_SERVICE, "pgsqld"),
}
DRAWN = list(UPDATES)
UPDATES["failing-script"] = Update("sleep 10; exit 1", Shows.NEVER)
# PAF monitors through the local socket, so Pacemaker sees no failure.
UPDATES["listen-addresses"] = Update(
    f"echo \"listen_addresses = 'localhost'\" >> {DATA}/postgresql.conf", Shows.IN_SERVICE, "pgsqld", cause=r"\b5432\b"
)
UPDATES["enabled-unit"] = Update(
    "systemctl enable shop.service",
    Shows.BEFORE_SERVICE,
    setup=_SHOP_SETUP,
    resource=_SHOP,
    cause=r"unit shop|shop\.service",
)
UPDATES["fence-agent"] = Update(
    _insert(FENCE_AGENT, "^action=", "python3 -S -c 'import pycurl' || exit"),
    Shows.BEFORE_SERVICE,
    "pgsqld",
    cause="No module named .*pycurl",
    ends_in_standby=True,
)
# It fails only after the node has passed its checks, and has got a service.
UPDATES["fence-device"] = Update(
    _insert(FENCE_AGENT, "^done", "[ $action = metadata ] || [ ! -e /run/writer.pid ] || exit 1"),
    Shows.IN_SERVICE,
    "pgsqld",
    cause="fence-node",
    ends_in_standby=True,
)
UPDATES["web-backend"] = Update(
    "touch /etc/no-backend", Shows.IN_SERVICE, "web", _WEB_SETUP, _WEB, cause=r"\b502\b", ends_in_standby=True
)
UPDATES["voter"] = Update(
    "true",
    Shows.NEVER,
    # Where Pacemaker is only stopped, `plan` reports a fault.
    setup='[ "$(uname -n)" != node3 ] || { systemctl stop pacemaker.service; systemctl disable pacemaker.service;'
    " rm /usr/lib/systemd/system/pacemaker.service; }",
)
UPDATES["bundle"] = Update(
    "true", Shows.NEVER, setup=f"printf %s {_PODMAN} > {AGENTS}/heartbeat/podman", resource=_BUNDLE
)


@dataclass(frozen=True)
class Harm:
    """One patch run."""

    name: str
    layout: Layout
    prefers_first: bool = False
    """node1 is updated first, and constraints bring the services back there."""
    accident: Accident | None = None
    is_measured: bool = False
    """The retreat must be prompt and the report precise, which needs a machine that is not overloaded."""
    manual_rounds: int = 0
    """So many times, a switchover by hand and a patch run take turns."""

    @property
    def update(self) -> Update:
        """What the nodes install."""
        return UPDATES[self.name]

    @property
    def order(self) -> list[int]:
        """That of the nodes."""
        return sorted(self.layout.members, reverse=not (self.prefers_first or self.manual_rounds))

    def __str__(self) -> str:
        remarks = ["prefers-first"] * self.prefers_first + ([self.accident] if self.accident else [])
        return "; ".join([" ".join(self.layout.words()), self.name, *remarks])


def _harm(name: str, layout: Layout = TWO) -> Harm:
    update = UPDATES[name]
    return Harm(name, replace(layout, rings=update.rings, postgresql=layout.postgresql or update.victim == "pgsqld"))


def draw(seed: int) -> Harm:
    """Consecutive seeds go through all updates. The tokens are the default of corosync 3, and what vendors advise."""
    chance = random.Random(seed)
    nodes = chance.choice((2, 2, 3))
    token = chance.choice((3000, 5000, 10_000))
    harm = _harm(DRAWN[seed % len(DRAWN)], replace(TWO, nodes=nodes, token=token, postgresql=chance.random() < 0.5))
    prefers_first = harm.update.shows is not Shows.BEFORE_SERVICE and chance.random() < 0.25
    return replace(harm, prefers_first=prefers_first, is_measured=True)


CASES = {
    f"harm-{name}": _harm(name) for name in (*DRAWN, "listen-addresses", "enabled-unit", "fence-agent", "fence-device")
} | {
    "harm-nothing-postgresql": Harm("nothing", POSTGRESQL),
    "harm-web-backend": Harm("web-backend", POSTGRESQL),
    # The new primary acknowledges writes, which the old one must get before it takes over again.
    "harm-after-switchover": Harm("monitor", POSTGRESQL),
    "harm-after-return": Harm("promotion", POSTGRESQL, prefers_first=True),
    "harm-three-nodes": Harm("start", replace(POSTGRESQL, nodes=3)),
    # The service fails on both synchronous standbys, of which only one may go into standby.
    "harm-both-standbys": Harm("start-error", replace(POSTGRESQL, nodes=3)),
    "harm-lost-peer": Harm("nothing", POSTGRESQL, accident=Accident.PEER_TO_CONFIRM),
    "harm-fence-peer": Harm("nothing", POSTGRESQL, accident=Accident.PEER_TO_FENCE),
    "harm-fence-peer-pgsql": Harm("nothing", replace(TWO, application=Workload.PGSQL), accident=Accident.PEER_TO_FENCE),
    "harm-fence-peer-failing": Harm("failing-script", POSTGRESQL, accident=Accident.PEER_TO_FENCE),
    "harm-fence-peer-relay": Harm("nothing", replace(TWO, knet=False), accident=Accident.PEER_TO_FENCE),
    "harm-dead-driver": Harm("nothing", POSTGRESQL, accident=Accident.DEAD_DRIVER),
    "bundle": Harm("bundle", replace(TWO, nodes=3)),
    "voter": Harm("voter", replace(TWO, nodes=3)),
    "pause": Harm("nothing", POSTGRESQL, manual_rounds=3),
}
