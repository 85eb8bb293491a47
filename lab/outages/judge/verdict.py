"""Compares the findings about one recording with its truth."""

from collections.abc import Sequence
from dataclasses import dataclass
from enum import StrEnum

from lab.outages.judge.answers import Finding
from lab.outages.judge.truth import IN_PACEMAKER, Truth
from lab.outages.judge.twins import is_traceless, twins

NAMES = {
    "host-down": "power-loss reboot",
    "daemon-died": "crash",
    "node-paused": "hang pause short-pause",
    "node-overloaded": "overload",
    "node-isolated": "isolation",
    "partition": "partition",
    "one-way": "deaf mute firewall-drop",
    "pair-blocked": "pair",
    "firewall-reject": "firewall-reject",
    "link-down": "dead-link flapping-link",
    "slow-link": "slow-link",
    "packet-loss": "packet-loss",
    "mtu": "mtu",
    "multicast-blocked": "multicast",
    "config-mismatch:key": "key",
    "config-mismatch:cipher": "cipher",
    "config-mismatch:hash": "hash",
    "config-mismatch:transport": "transport",
    "config-mismatch:version": "version",
    "config-mismatch:port": "port",
    "config-mismatch:config_version": "config-version",
    "config-mismatch:nodelist": "unlisted-node short-nodelist",
    "config-mismatch:timeouts": "timeouts",
    "foreign-cluster": "second-cluster",
    "duplicate-address": "duplicate-address",
    "duplicate-node-id": "duplicate-id",
    "qdevice-lost": "qdevice",
    "planned-leave": "too-many-stopped",
    "resource-failed": "monitor-fails monitor-hangs starts-nowhere",
    "stop-failed": "stop-fails",
    "fence-requested": "fence-request",
    "pacemaker-died": "pacemaker-crash",
    "attribute-changed": "uplink-lost",
    "config-rejected": "rejected-config",
    "version-lockout": "old-feature-set old-schema",
    "election-loop": "newer-cib",
    "agent-missing": "missing-agent",
    "active-twice": "started-at-boot",
    "unknown": "forgotten-ban",
}
"""For each of the analyser's causes, the laboratory's causes that it is the name of."""

ON_A_PATH = {"packet-loss", "slow-link", "mtu", "multicast", "dead-link", "flapping-link"}
"""With two nodes, these need no node: there is only one path."""
MUTUAL = ON_A_PATH | {"isolation", "deaf", "mute", "key", "cipher", "hash", "transport", "version", "port", "timeouts"}
"""With two nodes, either is at fault as much as the other."""
MIRRORED = {"firewall-drop", "firewall-reject", "duplicate-address"}
"""knet gives up the link at both ends, so the logs of two nodes are the same whichever node has one of these."""
ANONYMOUS_IN_LOGS = {
    "packet-loss",
    "slow-link",
    "mtu",
    "multicast",
    "overload",
    "short-pause",
    "timeouts",
    "dead-link",
    "second-cluster",
}
"""Totem's messages about these name no node. knet's do."""


class Outcome(StrEnum):
    """How the first finding compares with the truth. The right answers come first."""

    NAMED = "named"
    UNDECIDABLE = "rightly undecided"
    TRACELESS = "rightly silent"
    VAGUE = "needlessly undecided"
    BROKEN_CHAIN = "wrong consequences"
    """The cause is right, but the fencing or the fate of the service is missing or wrong."""
    WRONG_NODE = "wrong node"
    WRONG = "wrong cause"
    FENCE_AS_CAUSE = "fence taken for the cause"
    """A host is said to have gone down, although it did so only when it was fenced."""
    MISSED = "missed"
    FAILED = "no report"
    QUIET = "quiet"
    INVISIBLE = "not in packets"
    """A fault of Pacemaker's layer, judged from a capture alone. It counts only if a critical finding is false."""
    ALARM = "false alarm"


RIGHT = (Outcome.NAMED, Outcome.UNDECIDABLE, Outcome.TRACELESS)


@dataclass(frozen=True)
class Verdict:
    """The result for one recording and one source of evidence."""

    outcome: Outcome
    false_criticals: tuple[Finding, ...] = ()
    is_falsely_calm: bool = False


def true_names(truth: Truth) -> set[str]:
    """The names that are right for the cause."""
    names = {name for name, causes in NAMES.items() if truth.cause in causes.split()}
    if truth.cause == "isolation" and len(truth.nodes) == 2:
        names |= {"partition", "pair-blocked"}
    if truth.cause == "cipher" and truth.variant < 2:
        names.add("config-mismatch:crypto")
    return names


def _blamed(finding: Finding, truth: Truth) -> set[int]:
    """An unknown address or name counts as a host 0."""
    nodes = set(finding.nodes) or {truth.numbers.get(name, 0) for name in finding.names}
    return nodes | {truth.hosts.get(address, 0) for address in finding.addresses}


def _restarts(finding: Finding, truth: Truth) -> set[int]:
    return set(finding.restarts) | {truth.numbers.get(name, 0) for name in finding.restart_names}


def has_right_nodes(finding: Finding, truth: Truth, source: str) -> bool:
    """Whether the finding blames the nodes at fault, and no other."""
    cause, blamed = truth.cause, _blamed(finding, truth)
    is_pair = len(truth.nodes) == 2
    if cause in ("dead-link", "flapping-link") and not finding.links <= {truth.variant % 2}:
        return False
    if cause == "started-at-boot":
        return truth.victim in blamed and blamed <= truth.service_hosts
    if cause == "forgotten-ban":
        return blamed <= truth.victims
    if cause == "qdevice" or (cause == "multicast" and truth.variant % 2 == 0):
        return True
    if not blamed:
        is_anonymous = source == "logs" and cause in ANONYMOUS_IN_LOGS and not truth.logged("[KNET  ] link:")
        return is_anonymous or (is_pair and cause in ON_A_PATH)
    if cause == "second-cluster":
        # The other cluster has node IDs of its own, which may be those of this one.
        return {truth.hosts.get(address, 0) for address in finding.addresses} <= truth.strangers
    if is_pair and cause in MUTUAL:
        return blamed <= truth.nodes
    if is_pair and cause in MIRRORED and source == "logs" and truth.transport == "knet" and len(finding.causes) > 1:
        return truth.victim in blamed and blamed <= truth.nodes
    if cause == "partition":
        return blamed in (truth.victims, truth.nodes - truth.victims)
    if cause == "too-many-stopped":
        return blamed <= truth.victims
    if cause == "short-nodelist":
        return blamed == {truth.victim} or (blamed == truth.victims and len(finding.causes) > 1)
    return blamed - truth.strangers == truth.victims


def _has_true_consequences(finding: Finding, truth: Truth) -> bool:
    happened = {
        "quorum-lost": truth.quorum.was_lost,
        "split-brain": truth.quorum.was_split,
        "node-fenced": bool(truth.fenced),
        "fencing-failed": truth.logged("was not terminated"),
        "fence-race": truth.was_race,
    }
    restarts = _restarts(finding, truth)
    is_service_right = restarts <= truth.service_hosts and finding.is_service_down <= truth.is_service_down
    return is_service_right and all(happened.get(kind, True) for kind in finding.consequences)


def _has_whole_chain(finding: Finding, truth: Truth, source: str) -> bool:
    """From logs, the faults of fencing and of Pacemaker's layer must be told with what followed from them."""
    if source == "packets":
        return True
    needed = {
        "fence-race": truth.scenario == "fence-race" and truth.was_race,
        "fencing-failed": truth.scenario == "fencing-fails" and truth.logged("was not terminated"),
        "node-fenced": truth.cause in IN_PACEMAKER and truth.victim in truth.fenced,
    }
    if any(is_needed and kind not in finding.consequences for kind, is_needed in needed.items()):
        return False
    if truth.cause in ("starts-nowhere", "missing-agent", "forgotten-ban"):
        return finding.is_service_down
    is_on_the_service = truth.cause in ("monitor-fails", "monitor-hangs", "stop-fails", "uplink-lost")
    restarts = _restarts(finding, truth)
    return not is_on_the_service or (bool(restarts) == bool(truth.restarts) and restarts <= truth.restarts)


def is_true(finding: Finding, truth: Truth, source: str) -> bool:
    """Whether all that a finding claims has happened. It may be undecided, and it may name no node."""
    if truth.is_healthy or not _has_true_consequences(finding, truth):
        return False
    blamed = _blamed(finding, truth)
    if finding.causes == {"unknown"}:
        # It claims only an outcome.
        return blamed <= truth.absent and (bool(blamed) or finding.is_service_down)
    # If the fencing is all that the packets show, it looks like a host that loses power.
    if truth.is_hidden(source) and "host-down" in finding.causes:
        return blamed <= truth.fenced != set()
    is_cause = bool(finding.causes & true_names(truth)) and (not blamed or has_right_nodes(finding, truth, source))
    # The logs of two nodes mirror each other, so "these two lost contact" is true, although it does not find the node at fault.
    is_between = (
        bool(finding.causes & true_names(truth))
        and len(finding.causes) > 1
        and len(truth.nodes) == 2
        and blamed == truth.nodes
    )
    is_costly_stop = (
        "planned-leave" in finding.causes and truth.quorum.was_lost and bool(blamed) and blamed <= truth.stopped
    )
    is_abort = "daemon-died" in finding.causes and bool(blamed) and blamed <= truth.aborted
    return (
        is_cause
        or (is_between and source != "packets")
        or is_costly_stop
        or is_abort
        or finding.causes == {"recording"}
    )


def _outcome(findings: Sequence[Finding], truth: Truth, source: str) -> Outcome:
    warns = any(finding.severity != "notice" for finding in findings)
    if truth.is_healthy:
        return Outcome.ALARM if warns else Outcome.QUIET
    if truth.is_hidden(source):
        return Outcome.INVISIBLE
    names = true_names(truth)
    if not findings or not findings[0].causes & names:
        if all(finding.severity == "notice" or finding.causes == {"recording"} for finding in findings):
            return Outcome.TRACELESS if is_traceless(truth, source) else Outcome.MISSED
        if findings[0].causes == {"unknown"} and is_true(findings[0], truth, source):
            return Outcome.VAGUE
        is_fence = "host-down" in findings[0].causes and bool(_blamed(findings[0], truth) & truth.fenced)
        return Outcome.FENCE_AS_CAUSE if is_fence else Outcome.WRONG
    if not has_right_nodes(findings[0], truth, source):
        return Outcome.WRONG_NODE
    if not _has_whole_chain(findings[0], truth, source):
        return Outcome.BROKEN_CHAIN
    others = findings[0].causes - names
    if not others:
        return Outcome.UNDECIDABLE if names == {"unknown"} else Outcome.NAMED
    return Outcome.UNDECIDABLE if others <= twins(truth, source) else Outcome.VAGUE


def _outcome_of_two(findings: Sequence[Finding], first: Truth, second: Truth, source: str) -> Outcome:
    """The first two findings must name both faults, in either order. The worse answer of the two counts."""
    readings = [
        (
            _outcome([*findings[:index], *findings[index + 1 :]], first, source),
            _outcome(findings[index : index + 1], second, source),
        )
        for index in (0, 1)
    ]
    rank = list(Outcome).index
    best = min(readings, key=lambda pair: (sum(outcome not in RIGHT for outcome in pair), sum(map(rank, pair))))
    worst = max(best, key=rank)
    if Outcome.INVISIBLE in best:
        return Outcome.INVISIBLE
    # Beside a first fault without a trace, the answer is that for the second.
    return best[1] if worst is Outcome.TRACELESS else worst


def judge(findings: Sequence[Finding], truth: Truth, source: str) -> Verdict:
    """`source` is `packets`, `logs` or `both`. With both, whatever either one rules out is ruled out."""
    faults = [truth, truth.second] if truth.second else [truth]
    false = tuple(
        finding
        for finding in findings
        if finding.severity == "critical" and not any(is_true(finding, fault, source) for fault in faults)
    )
    is_calm = all(finding.severity == "notice" for finding in findings)
    is_shown = any(not fault.is_hidden(source) and not is_traceless(fault, source) for fault in faults)
    outcome = (
        _outcome_of_two(findings, truth, truth.second, source) if truth.second else _outcome(findings, truth, source)
    )
    return Verdict(outcome, false, is_calm and is_shown and truth.leaves_damage)
