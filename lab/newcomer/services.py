"""The shop's services. shop/etc/cluster/cluster.conf has the first three."""

from collections.abc import Sequence
from typing import NamedTuple


class Service(NamedTuple):
    name: str
    address: str
    device: str = ""
    mountpoint: str = ""
    application: str = ""
    """Its element, unless cluster.conf has the service already."""


SHOP = (
    Service("db", "10.77.0.101", "/dev/sdb", "/data"),
    Service("orders", "10.77.0.102"),
    Service("files", "10.77.0.103", "/dev/sdc", "/srv/share"),
)
ALL = (
    *SHOP,
    Service("stock", "10.77.0.104", "/dev/sdd", "/var/lib/pgsql", '<postgres-8 name="stock"/>'),
    Service("web", "10.77.0.105", "/dev/sde", "/srv/web", '<apache name="web" shutdown_wait="10"/>'),
    Service("people", "10.77.0.106", "/dev/sdf", "/srv/people", '<openldap name="people" shutdown_wait="10"/>'),
    Service("carts", "10.77.0.107", "/dev/sdg", "/srv/carts", '<script name="carts" file="/etc/init.d/carts"/>'),
)
TILL = Service("till", "10.77.0.108", "/dev/sdb", "/srv/till", '<script name="till" file="/etc/init.d/till"/>')
"""It writes each number to its shared disk, and to a local file."""
SAFE = Service("safe", "10.77.0.109", "/dev/sdc", "/srv/safe", '<script name="safe" file="/etc/init.d/safe"/>')
"""It has no local data."""
DEPENDS = {"orders": "db"}
_ELEMENT = """\t\t<service domain="db-nodes" name="{name}" recovery="relocate">
\t\t\t<fs device="{device}" force_unmount="on" fstype="ext4" mountpoint="{mountpoint}" name="{name}"/>
\t\t\t<ip address="{address}" sleeptime="0"/>
\t\t\t{application}
\t\t</service>
"""


def extended(cluster_conf: str, services: Sequence[Service]) -> str:
    elements = "".join(_ELEMENT.format(**service._asdict()) for service in services if service.application)
    return cluster_conf.replace("\t</rm>", f"{elements}\t</rm>")
