"""corosync.conf of each host, with the mistake that the plan asks for."""

from dataclasses import dataclass, replace

from lab.campaign.configuration import NO_REAL_TIME, section
from lab.outages.plan import COROSYNC2, DEBIAN12, Cause, Plan

QUORUM_SERVER = 20
STRANGERS = (21, 22, 23)
"""The numbers of hosts that are no nodes of the cluster."""
LOG_FILE = "/var/log/cluster/corosync.log"
DEVICE_TIMEOUT = 4000

CIB = """<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" admin_epoch="0" epoch="1" num_updates="0">
  <configuration>
    <crm_config>
      <cluster_property_set id="options">
        <nvpair id="deadtime" name="dc-deadtime" value="3s"/>
        <nvpair id="fencing" name="stonith-enabled" value="false"/>
      </cluster_property_set>
    </crm_config>
    <nodes/>
    <resources/>
    <constraints/>
  </configuration>
  <status/>
</cib>
"""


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
        nodes = [
            section(
                "node",
                *(f"ring{n}_addr: {plan.address(host, n)}" for n in range(plan.links)),
                f"name: {plan.name(host)}",
                f"nodeid: {node}",
            )
            for node, host in self.nodelist
        ]
        timestamp = "hires" if plan.daemon != COROSYNC2 and plan.seed % 2 else "on"
        logging = section(
            "logging",
            "to_logfile: yes",
            f"logfile: {LOG_FILE}",
            "to_syslog: yes",
            f"timestamp: {timestamp}",
            "blackbox: off",
        )
        return (
            self._totem()
            + section("nodelist", *nodes)
            + self._quorum()
            + logging
            + NO_REAL_TIME * (plan.daemon != COROSYNC2)
        )

    def _totem(self) -> str:
        plan = self.plan
        return section(
            "totem",
            "version: 2",
            f"cluster_name: {self.cluster_name}",
            f"config_version: {self.config_version}",
            f"transport: {plan.transport}",
            f"ip_version: {'ipv6' if plan.ipv6 else 'ipv4'}",
            f"crypto_cipher: {plan.cipher}",
            f"crypto_hash: {plan.hash}",
            f"token: {plan.token}" if plan.token != 3000 or plan.daemon == COROSYNC2 else "",
            f"token_coefficient: {plan.coefficient}" if plan.coefficient != 650 else "",
            # The default of 30 rotations after each message would be most of the cost of a busy ring.
            "seqno_unchanged_const: 3" if plan.senders or plan.pacemaker or plan.nodes > 5 else "",
            "rrp_mode: passive" if plan.links == 2 and plan.daemon == COROSYNC2 else "",
            *map(self._interface, range(plan.links)),
        )

    def _interface(self, link: int) -> str:
        plan = self.plan
        if plan.transport != "udp" and plan.port == 5405:
            return ""
        return section(
            "interface",
            f"ringnumber: {link}" if plan.daemon == COROSYNC2 else f"linknumber: {link}",
            f"bindnetaddr: 10.84.{link}.0" if plan.daemon == COROSYNC2 else "",
            f"mcastaddr: 239.84.{link}.1" if plan.transport == "udp" else "",
            f"mcastport: {plan.port + link * (plan.transport == 'knet')}",
        )

    def _quorum(self) -> str:
        if not self.plan.qdevice:
            return section("quorum", "provider: corosync_votequorum", "two_node: 1" if len(self.nodelist) == 2 else "")
        net = section("net", f"host: {self.plan.address(QUORUM_SERVER)}", "algorithm: ffsplit", "tls: off")
        device = section(
            "device", "model: net", "votes: 1", f"timeout: {DEVICE_TIMEOUT}", f"sync_timeout: {2 * DEVICE_TIMEOUT}", net
        )
        return section("quorum", "provider: corosync_votequorum", device)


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
    return settings


def second_cluster(plan: Plan) -> Settings:
    """Another cluster that was given the same multicast address and port. Its node IDs may be the same too."""
    hosts = STRANGERS[: 2 + plan.variant % 2]
    first = 1 if plan.variant < 3 else plan.nodes + 1
    return Settings(plan, tuple(enumerate(hosts, first)), cluster_name="staging")


def clone(plan: Plan) -> Settings:
    """A copy of the victim that was given an address of its own, but kept the node ID."""
    return Settings(plan, tuple((node, STRANGERS[0] if node == plan.victim else node) for node in plan.members))
