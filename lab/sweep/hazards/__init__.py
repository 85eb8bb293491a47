"""A hazard for each check of docs/reference/checks.md, or the reason why it needs none."""

import re

from lab.harness import REPOSITORY
from lab.sweep.hazards import cman, pacemaker

CHECKS = REPOSITORY / "docs/reference/checks.md"
OF_DATA = [*cman.OF_DATA, *pacemaker.OF_DATA]
HAZARDS = {
    hazard.name: hazard
    for hazard in (
        *OF_DATA,
        *cman.OF_SERVICES,
        *cman.OF_NODES,
        *pacemaker.OF_LEAVING,
        *pacemaker.OF_RETURNING,
        *pacemaker.OF_BASELINES,
    )
}
WITHOUT_TOOLS = {
    "bridge-spared": "the agent reads the bridge's socket",
    "files-unchanged": "the agent hashes the files",
    "fsck": "the plan's directory has the record that `one-owner` has written",
    "host-settings": "the agent reads the files",
    "node-answers": "any report passes, unless the lock or the process of a step exists, which needs no tool to see",
    "old-nodes-present": "the journal has the fenced nodes",
    "others-answer": "any report passes, and a node without one closes the gate",
    "relays-bypassed": "the agent reads the relay's socket",
    "relays-reopened": "the agent reads the relay's socket",
    "ring-address": "the agent resolves the names",
    "switchover": "the plan and the hooks' files decide it, and `replicas` closes the gate if the CIB cannot be read",
    "wire": "the agent captures the packets",
}
"""The checks whose result no tool of a node decides."""
BROKEN_ELSEWHERE = {"archived": "lab/tests/test_node_archives.py"}
"""The checks that would read a node's whole root in each trial, and the tests that break their tools instead."""


def omissions(manual: str) -> list[str]:
    """What keeps the sweep from covering exactly the checks that `manual` lists."""
    checks = set(re.findall(r"^## `?([\w-]+)", manual, re.MULTILINE))
    known = {hazard.check for hazard in HAZARDS.values()} | WITHOUT_TOOLS.keys() | BROKEN_ELSEWHERE.keys()
    missing = [f"the check {name} has no hazard: add one in lab/sweep/hazards" for name in sorted(checks - known)]
    return missing + [f"there is no check {name}: remove it from lab/sweep/hazards" for name in sorted(known - checks)]
