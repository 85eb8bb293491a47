"""What the tools of an old node work on."""

from dataclasses import dataclass

from lab.legacy.cman import Cman
from lab.legacy.fenced import FenceDomain
from lab.legacy.rgmanager import ResourceManager
from lab.legacy.system import Generation


@dataclass
class OldNode:
    """One boot of a node."""

    cman: Cman
    address: str
    domain: FenceDomain
    manager: ResourceManager
    has_module: bool = False
    """Whether kernel cman is loaded."""

    @property
    def generation(self) -> Generation:
        """Its system."""
        return self.cman.generation

    @property
    def subsystems(self) -> int:
        """cman's users. The DLM counts twice (sm_services.c:62@cman-kernel, lowcomms.c:1253@dlm-kernel)."""
        cman = self.cman
        return (cman in self.domain.members) + (cman in self.manager.daemons) + 2 * (cman in self.manager.lockspace)
