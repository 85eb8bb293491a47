"""Reads what corosync-quorumtool prints and what corosync logs."""

import re
from dataclasses import dataclass


@dataclass(frozen=True)
class Answer:
    """What `corosync-quorumtool -s -i` says, without what differs between the nodes of a ring."""

    ring: str
    members: dict[int, str]
    """The Qdevice column by node id, such as `A,V,NMW`. Empty strings without that column."""
    expected: int
    total: int
    needed: int
    is_quorate: bool
    device_votes: int

    @property
    def has_device_decided(self) -> bool:
        """Whether all members have the same vote from the device. corosync-qdevice is alive only once the server has answered."""
        flags = set(self.members.values())
        return len(flags) == 1 and flags.pop().startswith("A,")

    def step(self, after: str) -> dict[str, object]:
        """An element of `steps` in the table."""
        return {
            "after": after,
            "present": sorted(self.members),
            "expected": self.expected,
            "total": self.total,
            "needed": self.needed,
            "quorate": self.is_quorate,
            "deviceVotes": self.device_votes,
        }


def parse_answer(text: str) -> Answer | None:
    """None unless the text is complete and agrees with itself. The tool asks several times, and the state may change in between."""
    fields = dict(re.findall(r"(?m)^(\w[\w ]*): +(\S+)", text))
    rows = re.findall(r"(?m)^ *(\d+) +(\d+) +(NR|N?A,N?V,N?MW)? *\S.*\n", text)
    members = {int(node): flags for node, _, flags in rows if node != "0"}
    try:
        count, expected, total, needed = (
            int(fields[key]) for key in ("Nodes", "Highest expected", "Total votes", "Quorum")
        )
        ring, is_quorate = fields["Ring ID"], {"Yes": True, "No": False}[fields["Quorate"]]
    except (KeyError, ValueError):
        return None
    if (
        count != len(members)
        or total != sum(int(votes) for _, votes, _ in rows)
        or is_quorate == ("Activity blocked" in text)
    ):
        return None
    return Answer(
        ring, members, expected, total, needed, is_quorate, sum(int(votes) for node, votes, _ in rows if node == "0")
    )


@dataclass(frozen=True)
class History:
    """What a node's log says about its rings."""

    rings: int
    losses: int
    """How many of the rings lacked a member of the one before."""
    size: int
    """How many members the last ring has; 0 until its services have synchronized. The log truncates long lists of node ids."""
    has_lost_device: bool


def parse_history(log: str) -> History:
    """Reads the log of corosync 2 or 3."""
    rings = log.split("A new membership")[1:]
    last = rings[-1] if rings and "Completed service synchronization" in rings[-1] else ""
    sizes = re.findall(r"\[QUORUM\] Members\[(\d+)\]", last)
    losses = sum("left:" in ring.partition("\n")[0] for ring in rings)
    return History(len(rings), losses, int(sizes[-1]) if sizes else 0, "lost contact with quorum" in log)
