"""The cluster.conf of the records. A change here needs new records."""

from collections.abc import Sequence
from dataclasses import dataclass

from lab.bridged.plan import BridgedShape
from lab.migration import configuration

APPLICATION = "a"
HELPER = "h"
CHECK_INTERVAL = 15
EXPIRY = 180
"""Seconds after which rgmanager forgets a restart."""
FIRST_HOST = 100

LIMIT = f'max_restarts="1" restart_expire_time="{EXPIRY}"'
SUBTREE_LIMIT = f'__max_restarts="1" __restart_expire_time="{EXPIRY}"'
CHECK = f'<action name="status" depth="*" interval="{CHECK_INTERVAL}"/>'
POLICIES = {
    "restart": 'recovery="restart"',
    "limited": f'recovery="restart" {LIMIT}',
    "relocate": 'recovery="relocate"',
    "disable": 'recovery="disable"',
    "restartdisable": f'recovery="restart-disable" {LIMIT}',
}
# The flags of each domain, and how many of the last nodes are not in it.
DOMAINS = {
    "preferred": ("", 1),
    "restricted": ('restricted="1"', 1),
    "ordered": ('ordered="1" restricted="1"', 0),
    "nofailback": ('ordered="1" nofailback="1"', 0),
}
SUBTREES = {
    "independent": '__independent_subtree="1"',
    "independentlimited": f'__independent_subtree="1" {SUBTREE_LIMIT}',
    "noncritical": '__independent_subtree="2"',
    "noncriticallimited": f'__independent_subtree="2" {SUBTREE_LIMIT}',
}


@dataclass(frozen=True)
class Service:
    """An address, and an init script for each part."""

    name: str
    policy: str
    domain: str | None = None
    parts: str = APPLICATION
    """In start order."""
    subtree: str = ""
    """The attributes of the helper."""

    @property
    def address(self) -> str:
        return configuration.public_address(FIRST_HOST + SERVICES.index(self))

    def script(self, part: str) -> str:
        return f"{self.name}-{part}"

    def element(self) -> str:
        domain = f'domain="{self.domain}"' if self.domain else ""
        text = f'<service name="{self.name}" {domain} {POLICIES[self.policy]}>'
        text += f'<ip address="{self.address}" sleeptime="0" disable_rdisc="1">{CHECK}</ip>'
        for part in self.parts:
            name = self.script(part)
            flags = self.subtree if part == HELPER else ""
            text += f'<script name="{name}" file="/etc/init.d/{name}" {flags}>{CHECK}</script>'
        return f"{text}</service>"


SERVICES = [
    *(
        Service(f"{policy}-{domain or 'anywhere'}", policy, domain)
        for policy in POLICIES
        for domain in (None, *DOMAINS)
    ),
    *(
        Service(f"{kind}-{place}", "relocate", parts=parts, subtree=flags)
        for kind, flags in SUBTREES.items()
        for place, parts in (("first", HELPER + APPLICATION), ("last", APPLICATION + HELPER))
    ),
]


def cluster_conf(nodes: int, services: Sequence[Service]) -> str:
    text = '<rm status_poll_interval="5" status_child_max="50"><failoverdomains>'
    for name, (flags, outside) in DOMAINS.items():
        members = (f'<failoverdomainnode name="node{n}" priority="{n}"/>' for n in range(1, nodes - outside + 1))
        text += f'<failoverdomain name="{name}" {flags}>{"".join(members)}</failoverdomain>'
    text += f"</failoverdomains>{''.join(service.element() for service in services)}</rm>"
    return configuration.cluster_conf(BridgedShape(nodes=nodes), text)
