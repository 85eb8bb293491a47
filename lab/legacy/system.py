"""The old systems that the stand-ins can play."""

from enum import StrEnum

CLUSTER_CONF = "/etc/cluster/cluster.conf"


class Generation(StrEnum):
    """The old system."""

    RHEL4 = "rhel4"
    RHEL5 = "rhel5"
    RHEL6 = "rhel6"

    @property
    def init_scripts(self) -> tuple[str, ...]:
        """Those of the cluster, in the order of a boot."""
        return ("ccsd", "cman", "fenced", "rgmanager") if self is Generation.RHEL4 else ("cman", "rgmanager")

    @property
    def manager(self) -> str:
        """The name of rgmanager's process."""
        return "rgmanager" if self is Generation.RHEL6 else "clurgmgrd"
