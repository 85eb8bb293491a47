"""The named cases: an old cluster, and what happens during its upgrade."""

from dataclasses import dataclass
from enum import StrEnum

from lab.bridged.plan import BridgedShape


class Generation(StrEnum):
    """The old system."""

    RHEL4 = "rhel4"
    RHEL6 = "rhel6"

    @property
    def init_scripts(self) -> tuple[str, ...]:
        """Those of the cluster, in the order of a boot."""
        return ("ccsd", "cman", "fenced", "rgmanager") if self is Generation.RHEL4 else ("cman", "rgmanager")


class Course(StrEnum):
    """docs/internals/migration-cluster.md describes each."""

    UPGRADE = "upgrade"
    ROLLBACK = "rollback"
    FAILED_START = "failed-start"
    FAILED_STOP = "failed-stop"
    SILENT_NODE = "silent-node"
    DEAD_NODE = "dead-node"
    KILLED_DRIVER = "killed-driver"


@dataclass(frozen=True)
class Case:
    """One run."""

    generation: Generation
    nodes: int
    course: Course
    has_bridge_host: bool = False
    """Otherwise the bridge runs on upgraded nodes."""

    def __str__(self) -> str:
        return (
            f"{self.nodes} nodes of {self.generation}, {self.course}"
            + ", with a host for the bridge" * self.has_bridge_host
        )

    @property
    def is_bridged(self) -> bool:
        """Whether `plan` should choose the method `bridge`."""
        return self.generation is Generation.RHEL4 and self.nodes > 2

    @property
    def shape(self) -> BridgedShape:
        """The second network is for ssh and the services."""
        return BridgedShape(nodes=self.nodes, rings=2)


CASES = {
    **{f"cutover-{course}": Case(Generation.RHEL6, 2, course) for course in Course},
    **{f"bridge-{course}": Case(Generation.RHEL4, 3, course) for course in Course},
    "separate-bridge-upgrade": Case(Generation.RHEL4, 3, Course.UPGRADE, has_bridge_host=True),
    "separate-bridge-rollback": Case(Generation.RHEL4, 3, Course.ROLLBACK, has_bridge_host=True),
    "kernel-cutover-rollback": Case(Generation.RHEL4, 2, Course.ROLLBACK),
    # With four nodes, two old ones are left at the handover.
    "four-cutover-rollback": Case(Generation.RHEL6, 4, Course.ROLLBACK),
    "four-cutover-silent-node": Case(Generation.RHEL6, 4, Course.SILENT_NODE),
    "four-bridge-upgrade": Case(Generation.RHEL4, 4, Course.UPGRADE),
}
