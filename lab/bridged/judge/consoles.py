"""No live kernel crashes, drops a message at a full socket, or loses its membership without a fault of its own."""

import re
from collections.abc import Iterator

from lab.bridged.judge.evidence import Check, Evidence, Finding

BANNER = re.compile(r"CMAN .* installed")
CRASH = re.compile(
    r"Oops|\bBUG\b|Kernel panic|Unable to handle kernel|invalid operand|general protection|Call Trace|Badness in"
    r"|Assertion failed"
)
OVERFLOW = "Error queueing request"
REMOVAL = re.compile(r"CMAN: (?:removing node node(\d+) from|node node(\d+) has been removed from)")
DEPARTURE = re.compile(r"CMAN: (we are leaving the cluster|Being told to leave|killed by)")


def are_complete(evidence: Evidence) -> Iterator[Finding]:
    """Each boot has a console, from cman's start to the line that the laboratory has printed at each checkpoint."""
    if not evidence.events("guest"):
        yield Finding(evidence.journal[-1]["time"], Check.NO_CONSOLE, "no guest has booted")
    for event in evidence.events("guest", "mark"):
        node = event["node"]
        wanted = re.compile(re.escape(event["text"]) + "$") if event["event"] == "mark" else BANNER
        if not any(wanted.search(line.text) for line in evidence.consoles.get((node, event["boot"]), [])):
            yield Finding(event["time"], Check.NO_CONSOLE, f"the console of node{node} lacks `{wanted.pattern}`")


def _lines(evidence: Evidence) -> Iterator[tuple[int, float, str]]:
    for (node, _), lines in evidence.consoles.items():
        for time, text in lines:
            yield node, time, text


def show_no_harm(evidence: Evidence) -> Iterator[Finding]:
    """A kernel goes on after an oops and still reports quorum, so only its console shows the crash."""
    for node, time, text in _lines(evidence):
        if CRASH.search(text):
            yield Finding(time, Check.KERNEL_CRASH, f"node{node}: {text}")
        elif OVERFLOW in text:
            yield Finding(time, Check.SOCKET_OVERFLOW, f"node{node}: {text}")


def removed_node(text: str) -> int | None:
    """The member whose removal a line reports."""
    found = REMOVAL.search(text)
    return int(found[1] or found[2]) if found else None


def removals(evidence: Evidence) -> Iterator[tuple[float, int, str]]:
    """When a kernel has removed a member, which one, and the line that says so."""
    for _, time, text in _lines(evidence):
        if node := removed_node(text):
            yield time, node, text


def _is_healthy_kernel(evidence: Evidence, node: int, time: float) -> bool:
    events = [event for event in evidence.events("boot", "wanted") if event["node"] == node and event["time"] <= time]
    latest = {event["event"]: event for event in events}
    return "wanted" in latest and latest["wanted"]["value"] and not latest["boot"]["upgraded"]


def show_no_expulsion(evidence: Evidence) -> Iterator[Finding]:
    """Neither another healthy kernel nor the node itself reports the end of a healthy kernel's membership."""
    for witness, time, text in _lines(evidence):
        node = witness if DEPARTURE.search(text) else removed_node(text)
        # A kernel that is cut off removes all the others.
        if node and all(_is_healthy_kernel(evidence, each, time) for each in (node, witness)):
            yield Finding(time, Check.KERNEL_EXPELLED, f"node{node} was healthy: {text}")
