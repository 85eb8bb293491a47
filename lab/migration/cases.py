"""The named cases: an old cluster, and what happens during its upgrade."""

from dataclasses import dataclass, replace
from enum import StrEnum
from itertools import zip_longest

from lab.bridged.plan import BridgedShape
from lab.legacy.system import Generation
from lab.migration.storage.mistakes import MISTAKES, Mistake, Variant, draw


class Course(StrEnum):
    """docs/internals/migration-cluster.md describes each."""

    UPGRADE = "upgrade"
    ROLLBACK = "rollback"
    SECOND_ATTEMPT = "second-attempt"
    FAILED_START = "failed-start"
    FAILED_STOP = "failed-stop"
    SILENT_NODE = "silent-node"
    HUNG_NODE = "hung-node"
    DEAD_NODE = "dead-node"
    RETURNING_NODE = "returning-node"
    RETURNING_UPGRADED_NODE = "returning-upgraded-node"
    KILLED_DRIVER = "killed-driver"
    DEATH_BETWEEN_HANDOVERS = "death-between-handovers"
    LATE_CCSD = "late-ccsd"
    KILLED_PUBLISHER = "killed-publisher"
    RESET_WHILE_PUBLISHING = "reset-while-publishing"
    LOST_QUORUM = "lost-quorum"
    FAILOVER = "failover"
    LOST_BRIDGE = "lost-bridge"


class VoteFault(StrEnum):
    """docs/internals/migration-cluster.md describes each."""

    CLOSED_GATE = "closed-gate"
    LATE_FENCE = "late-fence"
    TAKEOVER = "takeover"
    SPLIT = "split"
    LATER_SPLIT = "later-split"
    NO_BRIDGE = "no-bridge"
    LATER_NO_BRIDGE = "later-no-bridge"
    LOST_VOTE = "lost-vote"

    @property
    def nodes(self) -> int:
        """The smallest cluster that has its state."""
        return {VoteFault.SPLIT: 5, VoteFault.LATER_SPLIT: 5, VoteFault.LOST_VOTE: 4}.get(self, 3)


@dataclass(frozen=True)
class Case:
    """One run."""

    generation: Generation
    nodes: int
    course: Course
    has_bridge_host: bool = False
    """Otherwise the bridge runs on upgraded nodes."""
    has_bare_nodes: bool = False
    """The new systems lack Ringbridge's package, so the driver uploads its executable, which must be static."""
    has_second_link: bool = False
    """The ring and its proxies also use the public network."""
    has_heavy_node: bool = False
    """node1 has two votes."""
    vote_fault: VoteFault | None = None
    """It replaces the course after the plan."""
    gets_quorum_device: bool = False
    tests_failover: bool = False
    has_live_kernels: bool = False
    """The old nodes are guests with the real daemons."""
    has_storage: bool = False
    """The services are PostgreSQL and Apache on HA-LVM. The remaining settings need that."""
    variant: Variant = Variant.PLAIN
    first_mistake: Mistake | None = None
    last_mistake: Mistake | None = None
    """Those of the first and the last new system."""
    is_measured: bool = False
    """The report must be precise, which needs a machine that is not overloaded."""

    def __str__(self) -> str:
        mistakes = {"first": self.first_mistake, "last": self.last_mistake}
        return (
            f"{self.nodes} nodes of {self.generation}, {self.vote_fault or self.course}"
            + ", with a host for the bridge" * self.has_bridge_host
            + ", without the package" * self.has_bare_nodes
            + ", with a second link" * self.has_second_link
            + ", with two votes for node1" * self.has_heavy_node
            + ", to a quorum device" * self.gets_quorum_device
            + ", with the failover test" * self.tests_failover
            + ", with live kernels" * self.has_live_kernels
            + ", with HA-LVM" * self.has_storage
            + "".join(f", {mistake.name} on the {which} node" for which, mistake in mistakes.items() if mistake)
        )

    @property
    def is_bridged(self) -> bool:
        """Whether `plan` should choose the method `bridge`."""
        return self.generation is Generation.RHEL4 and self.nodes > 2

    @property
    def shape(self) -> BridgedShape:
        """The second network is for ssh and the services."""
        return BridgedShape(nodes=self.nodes, rings=2)


FOR_BOTH_METHODS = (
    Course.UPGRADE,
    Course.ROLLBACK,
    Course.FAILED_START,
    Course.FAILED_STOP,
    Course.SILENT_NODE,
    Course.DEAD_NODE,
    Course.RETURNING_NODE,
    Course.KILLED_DRIVER,
)
STORAGE = Case(Generation.RHEL6, 2, Course.UPGRADE, has_storage=True, is_measured=True)
_LATE_MISTAKES = [mistake for mistake in MISTAKES.values() if not mistake.is_in_data]
"""Each case `first-*` also makes one of these on the last node, which saves a cluster."""
CASES = {
    **{f"cutover-{course}": Case(Generation.RHEL6, 2, course) for course in FOR_BOTH_METHODS},
    # CI runs this one on a busy machine.
    "cutover-upgrade": replace(STORAGE, is_measured=False),
    **{f"lvm-{course}": replace(STORAGE, course=course) for course in (Course.ROLLBACK, Course.FAILOVER)},
    **{f"lvm-{variant}": replace(STORAGE, variant=variant) for variant in Variant if variant is not Variant.PLAIN},
    **{
        f"first-{first.name}": replace(STORAGE, first_mistake=first, last_mistake=last)
        for first, last in zip_longest(MISTAKES.values(), reversed(_LATE_MISTAKES))
    },
    **{f"bridge-{course}": Case(Generation.RHEL4, 3, course) for course in FOR_BOTH_METHODS},
    **{
        f"{generation}-{course}": Case(generation, 3, course)
        for generation in (Generation.RHEL5, Generation.RHEL6)
        for course in (Course.UPGRADE, Course.ROLLBACK, Course.DEATH_BETWEEN_HANDOVERS)
    },
    "bridge-death-between-handovers": Case(Generation.RHEL4, 3, Course.DEATH_BETWEEN_HANDOVERS),
    "bridge-lost-bridge": Case(Generation.RHEL4, 3, Course.LOST_BRIDGE),
    "separate-bridge-upgrade": Case(Generation.RHEL4, 3, Course.UPGRADE, has_bridge_host=True),
    "separate-bridge-rollback": Case(Generation.RHEL4, 3, Course.ROLLBACK, has_bridge_host=True),
    "two-links-bridge-rollback": Case(Generation.RHEL4, 3, Course.ROLLBACK, has_second_link=True),
    "kernel-cutover-rollback": Case(Generation.RHEL4, 2, Course.ROLLBACK),
    "rhel5-killed-publisher": Case(Generation.RHEL5, 3, Course.KILLED_PUBLISHER),
    "cutover-returning-upgraded-node": Case(Generation.RHEL6, 2, Course.RETURNING_UPGRADED_NODE),
    "cutover-hung-node": Case(Generation.RHEL6, 2, Course.HUNG_NODE),
    **{f"votes-{fault}": Case(Generation.RHEL4, fault.nodes, Course.UPGRADE, vote_fault=fault) for fault in VoteFault},
    "one-node": Case(Generation.RHEL6, 1, Course.UPGRADE),
    "rhel6-votes": Case(Generation.RHEL6, 3, Course.UPGRADE, has_heavy_node=True),
    "cutover-quorum-device": Case(Generation.RHEL6, 2, Course.UPGRADE, gets_quorum_device=True),
    "rhel6-test-failover": Case(Generation.RHEL6, 3, Course.UPGRADE, tests_failover=True),
    "rhel6-lost-quorum": Case(Generation.RHEL6, 3, Course.LOST_QUORUM),
    # With four nodes, two old ones are left at the handover.
    "four-cutover-rollback": Case(Generation.RHEL6, 4, Course.ROLLBACK),
    "four-cutover-silent-node": Case(Generation.RHEL6, 4, Course.SILENT_NODE),
    **{
        f"four-bridge-{course}": Case(Generation.RHEL4, 4, course)
        for course in (Course.LATE_CCSD, Course.KILLED_PUBLISHER, Course.RESET_WHILE_PUBLISHING, Course.LOST_BRIDGE)
    },
}
LIVE_CASES = {"live-second-attempt": Case(Generation.RHEL4, 3, Course.SECOND_ATTEMPT, has_live_kernels=True)}
"""They need RINGBRIDGE_KERNEL."""


def drawn_cases(seed: int) -> dict[str, Case]:
    """The clusters for the mistakes of a seed."""
    return {
        f"seed-{seed}-{number}": replace(STORAGE, first_mistake=first, last_mistake=last)
        for number, (first, last) in enumerate(draw(seed), 1)
    }
