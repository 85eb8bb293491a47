"""A model of the fence domain. Membership and quorum come from each node's own cman."""

import math
import time

from lab.cluster.waiting import wait_until
from lab.legacy.cman import Cman

DEFAULT_POST_JOIN_DELAY = 6
SETTLING = 0.1
"""In seconds. A member reports the loss of a node and of its quorum in separate lines."""


class FenceDomain:
    """Fences the members that vanish, and at its formation the nodes of cluster.conf that are absent."""

    def __init__(self) -> None:
        self.members: set[Cman] = set()
        """Includes dead ones that have not been fenced."""

    def join(self, cman: Cman) -> None:
        """`fence_tool join -w`"""
        if not any(member.is_member for member in list(self.members)):
            self.members.clear()
            self._fence_at_startup(cman)
        # A node of two is quorate before the rings merge, but can join its peer's domain only afterwards.
        wait_until(lambda: self._has_merged(cman), DEFAULT_POST_JOIN_DELAY)
        # A victim that has returned is spared.
        self.members = {member for member in list(self.members) if member.host.name != cman.host.name} | {cman}

    def step(self) -> None:
        """Tries to fence each victim once."""
        for victim in list(self.members):
            if not self._fencer(victim):
                continue
            time.sleep(SETTLING)
            if victim in self.members and (fencer := self._fencer(victim)) and _fence(fencer, victim.host.name):
                self.members.discard(victim)

    def _fencer(self, victim: Cman) -> Cman | None:
        """Any member that has lost the victim, because one that hangs notices nothing."""
        members = sorted(self.members, key=lambda member: member.host.name)
        return next((each for each in members if each.is_active and victim.host.name not in each.members), None)

    def _has_merged(self, cman: Cman) -> bool:
        peers = [member for member in list(self.members) if member.is_member]
        return all(cman.host.name in peer.members and peer.host.name in cman.members for peer in peers)

    def _fence_at_startup(self, cman: Cman) -> None:
        def absent() -> set[str]:
            return {node.attrib["name"] for node in cman.configuration.iter("clusternode")} - cman.members.keys()

        settings = cman.configuration.find("fence_daemon[@post_join_delay]")
        delay = DEFAULT_POST_JOIN_DELAY if settings is None else int(settings.attrib["post_join_delay"])
        if not wait_until(lambda: not (absent() and cman.is_member), math.inf if delay < 0 else delay):
            for name in absent():
                _fence(cman, name)


def _fence(cman: Cman, victim: str) -> bool:
    # Without ccsd, fenced waits (fence/fenced/recover.c:444@agents-early).
    configuration = cman.look_up()
    outlet = None if configuration is None else configuration.find(f".//clusternode[@name='{victim}']//device")
    if outlet is None:
        return False
    return cman.host.run("sh", "-c", 'echo "port=$0" | fence_lab', outlet.attrib["port"], timeout=60).code == 0
