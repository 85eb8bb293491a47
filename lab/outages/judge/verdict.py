"""Compares the findings about one recording with its truth."""

from collections.abc import Sequence
from dataclasses import dataclass
from enum import StrEnum

from lab.outages.judge.answers import Finding
from lab.outages.judge.truth import IN_PACEMAKER, Fault, Truth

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
SEQUELS = {
    "resource-failed": r"Result of (start|monitor) operation for .*: (error|Timed Out|not running)",
    "stop-failed": r"Result of stop operation for .*: (error|Timed Out)",
    "pacemaker-died": r"Shutting cluster down because|\] (exited with status [1-9]|terminated with signal)",
    "daemon-died": r"Can't store blackbox|corosync\.service: Main process exited",
    "node-paused": "was not scheduled",
    "rejoined-early": "allegedly just fenced",
}
"""What a node logs if a cause has really happened to it, as a result of the fault or because the machine was busy."""
NO_CLAIM = ({"recording"}, {"symptom"})


class Grade(StrEnum):
    """How a report compares with the truth."""

    RIGHT = "right"
    """It names the cause of each fault with exactly its nodes, or has no alarm for a healthy cluster."""
    UNDECIDED = "undecided"
    """It says nothing false, but leaves a fault, its place or its cause open."""
    WRONG = "wrong"


@dataclass(frozen=True)
class Verdict:
    """The result for one report."""

    grade: Grade
    false_findings: tuple[Finding, ...] = ()


def true_names(fault: Fault, truth: Truth) -> set[str]:
    """The names that are right for the cause."""
    names = {name for name, causes in NAMES.items() if fault.cause in causes.split()}
    if fault.cause == "isolation" and len(truth.nodes) == 2:
        names |= {"partition", "pair-blocked"}
    if fault.cause == "cipher" and truth.variant < 2:
        names.add("config-mismatch:crypto")
    return names


def blamed(finding: Finding, truth: Truth) -> set[int]:
    """An unknown address or name counts as a host 0."""
    by_address = {truth.hosts.get(address, 0) for address in finding.addresses}
    return by_address | set(finding.nodes) or {truth.numbers.get(name, 0) for name in finding.names}


def _restarts(finding: Finding, truth: Truth) -> set[int]:
    return set(finding.restarts) | {truth.numbers.get(name, 0) for name in finding.restart_names}


def has_right_nodes(finding: Finding, fault: Fault, truth: Truth) -> bool:
    """Whether the finding blames the nodes at fault, and no other."""
    cause, hosts, victims = fault.cause, blamed(finding, truth), set(fault.victims)
    if cause in ("dead-link", "flapping-link") and not finding.links <= {truth.variant % 2}:
        return False
    if cause == "started-at-boot":
        return victims <= hosts <= truth.service_hosts
    if cause == "forgotten-ban":
        return hosts <= victims
    if cause == "qdevice" or (cause == "multicast" and truth.variant % 2 == 0):
        return True
    if len(truth.nodes) == 2 and cause in MUTUAL:
        return hosts <= truth.nodes and (bool(hosts) or cause in ON_A_PATH)
    if cause == "second-cluster":
        # The other cluster has node IDs of its own, which may be those of this one.
        return {truth.hosts.get(address, 0) for address in finding.addresses} <= truth.strangers
    if cause == "partition":
        # A second fault may have taken a node from either side.
        others = {victim for other in truth.faults if other is not fault for victim in other.victims}
        return any(side - others <= hosts <= side for side in (victims, truth.nodes - victims)) and bool(hosts)
    if cause == "too-many-stopped":
        return bool(hosts) and hosts <= victims
    if cause == "short-nodelist":
        return hosts == {fault.victims[0]}
    return hosts - truth.strangers == victims


def _has_true_consequences(finding: Finding, truth: Truth) -> bool:
    happened = {
        "quorum-lost": truth.quorum.was_lost or truth.is_cman,
        "split-brain": truth.quorum.was_split,
        "node-fenced": bool(truth.fenced) and finding.fenced <= truth.fenced,
        "fencing-failed": bool(truth.who_logged("was not terminated")),
        "fence-race": truth.was_race,
    }
    restarts = _restarts(finding, truth)
    is_service_right = restarts <= truth.service_hosts and finding.is_service_down <= truth.is_service_down
    return is_service_right and all(happened.get(kind, True) for kind in finding.consequences)


def _has_whole_chain(finding: Finding, fault: Fault, truth: Truth) -> bool:
    """The faults of fencing and of Pacemaker's layer must be told with what followed from them."""
    needed = {
        "fence-race": truth.scenario == "fence-race" and truth.was_race,
        "fencing-failed": truth.scenario == "fencing-fails" and bool(truth.who_logged("was not terminated")),
        "node-fenced": fault.cause in IN_PACEMAKER and fault.victims[0] in truth.fenced,
    }
    if any(is_needed and kind not in finding.consequences for kind, is_needed in needed.items()):
        return False
    if fault.cause in ("starts-nowhere", "missing-agent", "forgotten-ban"):
        return finding.is_service_down
    is_on_the_service = fault.cause in ("monitor-fails", "monitor-hangs", "stop-fails", "uplink-lost")
    restarts = _restarts(finding, truth)
    return not is_on_the_service or (bool(restarts) == bool(truth.restarts) and restarts <= truth.restarts)


def _fits(finding: Finding, fault: Fault, truth: Truth) -> bool:
    """Whether it has this fault's cause, and blames no node or the right ones."""
    if not finding.causes & true_names(fault, truth):
        return False
    # Two nodes have only one path, so naming both accuses neither.
    is_between = len(truth.nodes) == 2 and not finding.is_decided and blamed(finding, truth) == truth.nodes
    return not blamed(finding, truth) or has_right_nodes(finding, fault, truth) or is_between


def _is_sequel(finding: Finding, truth: Truth) -> bool:
    """A report may also tell what followed from a fault, if it happened to those nodes."""
    hosts = blamed(finding, truth)
    if finding.causes == {"unknown"}:
        return hosts <= truth.absent | truth.fenced and (bool(hosts) or finding.is_service_down)
    # A fence is a loss of power, so a report that cannot see it has to leave that open.
    if "node-killed" in finding.causes or "host-down" in finding.causes:
        may_be_fence = "fence" in finding.summary or not finding.is_decided
        if may_be_fence and truth.fenced and hosts <= truth.fenced:
            return True
    if "planned-leave" in finding.causes and truth.stopped and hosts <= truth.stopped:
        return truth.quorum.was_lost or not finding.is_decided
    # Kernel cman kills a node that it still hears after it has dropped it.
    if truth.is_cman and finding.causes == {"node-killed"}:
        return hosts <= truth.absent
    patterns = [SEQUELS[cause] for cause in finding.causes if cause in SEQUELS]
    return bool(hosts) and any(hosts <= truth.who_logged(pattern) for pattern in patterns)


def is_true(finding: Finding, truth: Truth) -> bool:
    """Whether all that an alarm claims has happened. It may be undecided, and it may name no node."""
    if not truth.faults or not _has_true_consequences(finding, truth):
        return False
    is_cause = any(_fits(finding, fault, truth) for fault in truth.faults)
    return is_cause or set(finding.causes) in NO_CLAIM or _is_sequel(finding, truth)


def _is_named(fault: Fault, alarms: Sequence[Finding], truth: Truth) -> bool:
    return any(
        finding.is_decided
        and finding.causes <= true_names(fault, truth)
        and has_right_nodes(finding, fault, truth)
        and _has_whole_chain(finding, fault, truth)
        for finding in alarms
    )


def judge(findings: Sequence[Finding], truth: Truth, is_called_good: bool = False) -> Verdict:
    """`is_called_good` is whether the report says that nothing is wrong."""
    alarms = [finding for finding in findings if finding.severity != "notice"]
    false = tuple(finding for finding in alarms if not is_true(finding, truth))
    if false or (is_called_good and (truth.is_service_down or truth.absent - truth.stopped) and truth.faults):
        return Verdict(Grade.WRONG, false)
    return Verdict(Grade.RIGHT if all(_is_named(fault, alarms, truth) for fault in truth.faults) else Grade.UNDECIDED)
