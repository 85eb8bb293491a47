"""corosync.conf of each host, with the mistake that the plan asks for."""

from dataclasses import dataclass, replace

from lab.cluster.corosync_conf import DEFAULT_PORT, NO_REAL_TIME, CorosyncConf, Member, Options, reference
from lab.cluster.shape import TOKEN_COEFFICIENT
from lab.outages.plan import COROSYNC2, DEBIAN12, DEBIAN13, Cause, Plan

STRANGERS = (21, 22, 23)
"""The numbers of hosts that are no nodes of the cluster."""
LOG_FILE = "/var/log/cluster/corosync.log"
DEFAULT_TOKEN = 3000
"""Of corosync 3, in milliseconds."""


@dataclass(frozen=True)
class Settings:
    """What can differ between hosts. `plan` holds most of it."""

    plan: Plan
    nodelist: tuple[tuple[int, int], ...]
    """Each entry's node ID and host number."""
    cluster_name: str = "production"
    config_version: int = 7

    def text(self) -> str:
        """corosync.conf."""
        plan = self.plan
        members = [
            Member([plan.address(host, link) for link in range(plan.links)], plan.name(host), node)
            for node, host in self.nodelist
        ]
        logging = {
            "to_logfile": "yes",
            "logfile": LOG_FILE,
            "to_syslog": "yes",
            "timestamp": "hires" if plan.daemon != COROSYNC2 and plan.seed % 2 else "on",
            "blackbox": "off",
        }
        has_interfaces = plan.transport == "udp" or plan.port != DEFAULT_PORT
        interfaces = [self._interface(link) for link in range(plan.links) if has_interfaces]
        quorum = reference(replace(plan.shape, nodes=len(members)), is_knet=plan.transport == "knet").quorum
        text = CorosyncConf(self._totem(), members, quorum, logging, interfaces).text()
        return text + NO_REAL_TIME * (plan.daemon != COROSYNC2)

    def _totem(self) -> Options:
        plan = self.plan
        return {
            "cluster_name": self.cluster_name,
            "config_version": self.config_version,
            "transport": plan.transport,
            "ip_version": "ipv6" if plan.ipv6 else "ipv4",
            "crypto_cipher": plan.cipher,
            "crypto_hash": plan.hash,
            "token": plan.token if plan.token != DEFAULT_TOKEN or plan.daemon == COROSYNC2 else None,
            "token_coefficient": plan.coefficient if plan.coefficient != TOKEN_COEFFICIENT else None,
            # The default of 30 rotations after each message would be most of the cost of a busy ring.
            "seqno_unchanged_const": 3,
            "rrp_mode": "passive" if plan.links == 2 and plan.daemon == COROSYNC2 else None,
        }

    def _interface(self, link: int) -> Options:
        plan = self.plan
        is_corosync2 = plan.daemon == COROSYNC2
        return {
            "ringnumber" if is_corosync2 else "linknumber": link,
            "bindnetaddr": plan.shape.subnet(link).partition("/")[0] if is_corosync2 else None,
            "mcastaddr": plan.shape.multicast_group(link) if plan.transport == "udp" else None,
            "mcastport": plan.port + link * (plan.transport == "knet"),
        }


def _without(settings: Settings, node: int) -> Settings:
    return replace(settings, nodelist=tuple(entry for entry in settings.nodelist if entry[0] != node))


def _complete(plan: Plan) -> Settings:
    return Settings(plan, tuple((node, node) for node in plan.members))


def common(plan: Plan) -> Settings:
    """What the nodes have that make no mistake. Nobody has told them of an unlisted node."""
    return _without(_complete(plan), plan.victim) if plan.cause is Cause.UNLISTED_NODE else _complete(plan)


def mistaken(plan: Plan) -> Settings:
    """What the victim of a mismatch starts with. A wrong key is not in this file."""
    settings = _complete(plan)
    match plan.cause:
        case Cause.CIPHER if plan.variant < 2:
            return replace(settings, plan=replace(plan, cipher="none"))
        case Cause.CIPHER:
            return replace(settings, plan=replace(plan, cipher="aes128" if plan.cipher == "aes256" else "aes256"))
        case Cause.HASH:
            return replace(settings, plan=replace(plan, hash="sha1" if plan.hash == "sha256" else "sha256"))
        case Cause.TRANSPORT:
            return replace(
                settings,
                plan=replace(
                    plan, transport="udpu" if plan.transport == "knet" else "knet", cipher="none", hash="none"
                ),
            )
        case Cause.VERSION:
            return replace(settings, plan=replace(plan, daemon=DEBIAN12 if plan.daemon == COROSYNC2 else COROSYNC2))
        case Cause.PORT:
            return replace(settings, plan=replace(plan, port=plan.port + 2 * (1 + plan.variant)))
        case Cause.CONFIG_VERSION:
            return replace(settings, config_version=settings.config_version - 1 - plan.variant)
        case Cause.SHORT_NODELIST:
            return _without(settings, plan.victims[1])
        case Cause.TIMEOUTS:
            return replace(settings, plan=replace(plan, token=1000 * round(plan.between(20, 24))))
        case Cause.SHORT_TOKEN:
            return replace(settings, plan=replace(plan, token=1000))
    return settings


def reinstalled(plan: Plan) -> Settings:
    """What the victim of an upgrade, or of a rollback, boots with."""
    plan = replace(plan, daemon=DEBIAN13 if plan.daemon == DEBIAN12 else DEBIAN12)
    rejected = (
        replace(plan, cipher="aes256", hash="sha1", transport="udpu"),
        replace(plan, cipher="aes256", hash="none"),
    )
    return _complete(rejected[plan.variant % len(rejected)] if plan.cause is Cause.REJECTED_CONFIG else plan)


def second_cluster(plan: Plan) -> Settings:
    """Another cluster that was given the same multicast address and port. Its node IDs may be the same too."""
    hosts = STRANGERS[: 2 + plan.variant % 2]
    first = 1 if plan.variant < 3 else plan.nodes + 1
    return Settings(plan, tuple(enumerate(hosts, first)), cluster_name="staging")


def clone(plan: Plan) -> Settings:
    """A copy of the victim that was given an address of its own, but kept the node ID."""
    return Settings(plan, tuple((node, STRANGERS[0] if node == plan.victim else node) for node in plan.members))
