"""The faults, and the seeds that draw their times. node1 has the primary, and is updated last."""

import random
from dataclasses import dataclass, replace
from enum import StrEnum

from lab.driver.plan import Layout
from lab.patching.harm.cases import POSTGRESQL

LONGEST_DELAY = 30
"""In seconds: two of the database's monitor intervals."""
SETTLE = LONGEST_DELAY + 2
"""The driver's --settle, so that every fault comes before the end of the trial."""
DEFAULT_TOKEN = 3000
DEMOTION_TIME = 40
"""In seconds, for a slow one."""


class Fault(StrEnum):
    """What happens to the updated node."""

    HANG = "hang"
    """It neither sends nor receives."""
    RING = "lost-ring"
    """It receives no packet of corosync."""
    FENCE = "fence"
    REBOOT = "reboot"
    PORT = "closed-port"
    """Its firewall drops the database's clients and new connections, and keeps an established replica."""


class Moment(StrEnum):
    """The line of the driver from which the delay counts, as STEP:STATE. A node's step is that of node2."""

    JOINED = "start-pacemaker:done"
    ONLINE = "online:done"
    SWITCHOVER = "switchover:started"


class Ending(StrEnum):
    """Which of the driver's ways on the administrator takes."""

    FINISH = "finish"
    RETRY = "apply"


@dataclass(frozen=True)
class Strike:
    """One patch run."""

    fault: Fault
    moment: Moment
    delay: float
    nodes: int = 2
    ending: Ending = Ending.FINISH
    demotes_slowly: bool = False
    """node1's first demotion takes longer than a fence race."""

    @property
    def layout(self) -> Layout:
        """PostgreSQL under PAF with its default timeouts, and corosync's."""
        return replace(POSTGRESQL, nodes=self.nodes, token=DEFAULT_TOKEN)

    def __str__(self) -> str:
        return f"{self.nodes} nodes; {self.fault} {self.delay:.1f} s after {self.moment}; then {self.ending}"


def draw(seed: int) -> Strike:
    """Consecutive seeds go through all faults. A third of the delays are short, and hit the steps that follow."""
    chance = random.Random(seed)
    return Strike(
        fault=list(Fault)[seed % len(Fault)],
        moment=chance.choice((Moment.JOINED, Moment.ONLINE, *[Moment.SWITCHOVER] * 3)),
        delay=chance.uniform(0, chance.choice((LONGEST_DELAY / 3, LONGEST_DELAY, LONGEST_DELAY))),
        nodes=chance.choice((2, 2, 3)),
        ending=chance.choice(list(Ending)),
    )


CASES = {f"trial-{fault}": Strike(fault, Moment.SWITCHOVER, 25) for fault in Fault} | {
    "trial-retry": Strike(Fault.FENCE, Moment.SWITCHOVER, 25, ending=Ending.RETRY),
    "replica-lost-ring": Strike(Fault.RING, Moment.JOINED, 25),
    "demotion-lost-ring": Strike(Fault.RING, Moment.SWITCHOVER, 4, demotes_slowly=True),
}
