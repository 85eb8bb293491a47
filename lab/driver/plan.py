"""A plan: a cluster, the upgrade that its administrator wants, and what goes wrong meanwhile."""

from dataclasses import dataclass, fields
from enum import StrEnum

from lab.cluster.shape import Shape


class Workload(StrEnum):
    """The replicated applications besides the reference cluster's PostgreSQL under PAF."""

    PGSQL = "pgsql"
    GALERA = "galera"
    REDIS = "redis"
    MYSQL = "mysql"
    MARIADB = "mariadb"
    # The others are modelled.
    HANA = "hana"
    HANA_MANUAL = "hana-manual"
    """AUTOMATED_REGISTER is false."""
    ENQUEUE = "ascs-ers"
    DB2 = "db2"
    SQL_SERVER = "sql-server"


@dataclass(frozen=True)
class Layout(Shape):
    """A cluster before its upgrade. Unless it is on knet, it runs udpu or udp."""

    token: int = 5000
    knet: bool = False
    corosync2: bool = False
    """The old system has the corosync in RINGBRIDGE_DAEMON."""
    pacemaker1: bool = False
    """The old system is the one in RINGBRIDGE_PACEMAKER, with corosync 2 and Pacemaker 1.1, and the new one is Debian 12."""
    anonymous: bool = False
    """The nodelist has no node ids."""
    sudo: bool = False
    """The driver logs in as a user other than root."""
    bare: bool = False
    """Ringbridge is not installed on the nodes."""
    promotable: bool = False
    delays: bool = False
    """The fence delays that crmsh gives two nodes."""
    remote: bool = False
    """A remote node and a guest node."""
    application: Workload | None = None
    asynchronous: bool = False
    """The agent `pgsql` has `rep_mode=async`."""
    untuned: bool = False
    """PostgreSQL has its default WAL retention and replication timeouts."""
    idle_resources: int = 0
    """How many resources that do nothing the cluster has besides the others."""

    def __post_init__(self) -> None:
        super().__post_init__()
        if self.application and (self.postgresql or self.ipv6 or not self.pacemaker):
            raise ValueError("`application` needs `pacemaker` and IPv4, and excludes `postgresql`")

    @property
    def has_database(self) -> bool:
        """Whether a client writes to a replicated application."""
        return self.postgresql or self.application is not None


class Ending(StrEnum):
    """Where the administrator takes the upgrade."""

    FINISH = "finish"
    PLAN = "plan-only"
    TWO_HOPS = "plan-for-pacemaker-3"
    """From Pacemaker 1.1 that must be refused, with the advice to upgrade twice."""
    FIRST_NODE = "rollback-after-first-node"
    LAST_OLD_NODE = "rollback-before-point-of-no-return"
    UPGRADED = "rollback-when-upgraded"
    """After the bypass of the relays. Past the point of no return that must be refused, and the upgrade is then finished."""
    FAILURE = "rollback-after-failure"


class Mishap(StrEnum):
    """What happens at a step of the driver, or in a hook."""

    KILL = "kill"
    """The driver gets SIGKILL."""
    CUT_SSH = "cut-ssh"
    """The sessions on the step's node end."""
    BLOCK_SSH = "block-ssh"
    """They end, and port 22 stays closed until the driver has given up."""
    CRASH = "crash"
    """Another node loses power until the driver has given up."""
    BOUNCE = "bounce"
    """Another node goes down, and boots again when it is fenced or the others have recovered."""
    PAUSE = "pause"
    SECOND_DRIVER = "second-driver"
    HOOK_FAILS = "hook-fails"
    HOOK_HANGS = "hook-hangs"
    KILL_IN_HOOK = "kill-in-hook"
    OLD_SYSTEM = "old-system"
    """upgrade-system succeeds, but the node boots its old system."""
    STALE_REPLICA = "stale-replica"
    """The node returns from upgrade-system with a copy that does not work until it is repaired."""
    SLOW_REPLICA = "slow-replica"
    """The node returns from upgrade-system to a backlog, which it receives slowly."""


ANY_STEP = "step"
"""Stands for every step."""


@dataclass(frozen=True)
class Fault:
    """A mishap `before`, `during` or `after` a step, or `in` a hook, when that comes up for the `occurrence`th time."""

    mishap: Mishap
    when: str
    step: str
    occurrence: int = 1

    def __str__(self) -> str:
        return f"{self.mishap} {self.when} {self.step} {self.occurrence}"


@dataclass(frozen=True)
class Plan:
    """One run."""

    layout: Layout
    ending: Ending = Ending.FINISH
    faults: tuple[Fault, ...] = ()
    keep_system: bool = False
    reinstall: bool = False
    """The new system has nothing of the old one but its name, its addresses and its host key."""
    late_reboot: bool = False
    """upgrade-system returns before the node reboots."""
    no_hooks: bool = False
    encrypt: bool = False
    new_key: bool = False
    new_addresses: bool = False
    restart: bool = False
    """`finish --restart`."""
    runbook: bool = False
    """The commands come from the runbook."""
    kill_everywhere: bool = False
    """The driver is killed before and after every step."""
    cut_everywhere: bool = False
    """The replication of Redis or MariaDB hangs at every step."""
    order: tuple[int, ...] = ()
    """`plan --order`."""
    failback: bool = False
    before_online: bool = False
    """A hook prepares the former primary, so that the driver need not hold."""
    manual_switchover: bool = False
    """The administrator first switches over by hand, for a comparison."""

    @property
    def method(self) -> str:
        """The method that `plan` should choose."""
        return (
            "reload"
            if self.encrypt or self.new_key or self.new_addresses
            else "rolling"
            if self.layout.knet
            else "relay"
        )

    @property
    def changes_system(self) -> bool:
        """Whether the nodes get a new system."""
        return self.method != "reload" and not self.keep_system

    @property
    def networks(self) -> int:
        """New addresses are on a network of their own."""
        return self.layout.rings + self.new_addresses

    def __str__(self) -> str:
        flags = [field.name.replace("_", "-") for field in fields(self) if getattr(self, field.name) is True]
        flags += [f"order={','.join(map(str, self.order))}"] if self.order else []
        return "; ".join(
            [
                " ".join(["cluster", *self.layout.words()]),
                " ".join([self.method, *flags]),
                *map(str, self.faults),
                self.ending,
            ]
        )
