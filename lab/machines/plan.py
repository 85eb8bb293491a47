"""The scenarios: the shape of the cluster, and what happens to it."""

import random
from dataclasses import dataclass, replace
from enum import StrEnum
from typing import Any, Literal

from lab.machines.errors import SetupError

# corosync's token timeout in seconds. Shorter ones expire while a guest starts its daemons.
TOKEN = 10
# Seconds after which the guard gives up on a relay: 0.8 token + consensus / 2.
GUARD_DEADLINE = 1.4 * TOKEN
# A relay that may start again within so many seconds is back before that deadline, even in a slow guest.
IN_TIME = 0.8 * TOKEN
# The token timeout of the cloud providers' guides for SAP, in seconds.
CLOUD_TOKEN = 30
# The NFS server's grace period in seconds. Linux's default is 90.
NFS_GRACE = 15


class Sbd(StrEnum):
    DISK = "disk"
    WATCHDOG = "watchdog"


class Method(StrEnum):
    """The method that `ringbridge upgrade` must choose."""

    RELAY = "relay"  # the old cluster uses udpu
    ROLLING = "rolling"  # the old cluster uses knet


class Replica(StrEnum):
    """How the first node's DRBD returns from the upgrade. Every node then has a slow resynchronisation."""

    SLOW = "slow"
    DISCONNECTED = "disconnected"  # its shared secret is wrong, so its stale disk still calls itself UpToDate
    DISKLESS = "diskless"  # writes to its disk fail


class Fault(StrEnum):
    RELAY_HANGS = "relay-hangs"
    RELAY_DIES = "relay-dies"
    RESTART_STALLS = (
        "restart-stalls"  # the relay dies and systemd's restart hangs, so only the guard's stand-in can help
    )
    COROSYNC_KILLED = "corosync-killed"


# What an operator types on the faulty node.
FOLLOW_UPS = {
    "none": None,
    "stop": "systemctl stop pacemaker corosync",
    "start": "systemctl start corosync pacemaker",
    "restart": "systemctl restart corosync pacemaker",
    # What `reboot` does through logind, which the guests lack. In another job mode, the start of any service would cancel the reboot.
    "reboot": "systemctl start --no-block --job-mode=replace-irreversibly reboot.target",
}


class Cue(StrEnum):
    GUARD = "guard"  # as soon as corosync has ended
    FENCING = "fencing"  # as soon as the other nodes have begun to fence the node
    NEVER = "never"


# A cue, or so many seconds after the fault.
Moment = Cue | float


@dataclass(frozen=True)
class Plan:
    nodes: int
    # How many nodes are upgraded, from the highest id down. Without a rollback, "all" includes the preflight checks and the clean-up.
    upgrade: Literal["none", "one", "all"]
    sbd: Sbd = Sbd.DISK
    rings: int = 1
    lvm: bool = False
    # Afterwards, the node with the highest id goes back to the old system.
    rollback: bool = False
    # The guard only latches, and does not reset its host.
    no_reset: bool = False
    # The fault strikes the node with the highest id.
    fault: Fault | None = None
    relay_returns: Moment = Cue.NEVER
    follow_up: str = "none"
    follow_up_at: Moment = Cue.GUARD
    # With a method, `ringbridge upgrade` does the work instead of the manual procedure.
    method: Method | None = None
    # Under `ringbridge upgrade`, a node's new system keeps only its ssh host key, its addresses and its SBD settings.
    reinstall: bool = False
    # The old corosync.conf has no node ids, so corosync derives them from the addresses.
    no_ids: bool = False
    # With a replica, the cluster serves NFS from DRBD to one client instead of mounting GFS2.
    replica: Replica | None = None
    # The nodes run firewalld, and block the DLM after their reinstallation.
    firewalld: bool = False
    # Instead of an upgrade, a patch run on the new system, whose first update is harmful.
    retreats: bool = False

    @property
    def token(self) -> int:
        """corosync's token timeout in seconds."""
        return CLOUD_TOKEN if self.method else TOKEN

    @property
    def is_harmless(self) -> bool:
        """Whether a relay can be back in time, so that the fault must cost no node."""
        return self.fault is Fault.RESTART_STALLS or (
            not isinstance(self.relay_returns, Cue) and self.relay_returns <= IN_TIME
        )

    @property
    def watchdog(self) -> int:
        """SBD's watchdog timeout in seconds.

        A real host restarts the cluster stack within its watchdog timeout, and a stack that is back in time feeds the watchdog again.
        Without a disk that race decides the outcome, so the timeout must also be longer than the restart in a guest.
        """
        if self.method:
            return 2 * self.token
        return 15 if self.sbd is Sbd.DISK else 45

    @property
    def self_fencing(self) -> int:
        """Seconds after which the other nodes assume that SBD has reset a node: msgwait, or stonith-watchdog-timeout."""
        return 2 * self.watchdog

    @property
    def stall_limit(self) -> int:
        """Seconds that a writer may pause: enough for a lost token and the new membership after it, or for a switchover."""
        return (6 if self.replica else 3) * self.token

    @property
    def recovery_limit(self) -> int:
        """Seconds that an NFS client may need once its server is back: TCP's backoff, the grace period and its own retries."""
        return self.token + 2 * NFS_GRACE

    @property
    def fencing_limit(self) -> int:
        """Seconds from a fault to completed fencing: the new membership, the election of a new DC, and the wait for SBD."""
        return 2 * self.stall_limit + self.self_fencing

    def check(self, has_corosync2: bool) -> None:
        """Raises SetupError if the plan cannot be run."""
        if self.sbd is Sbd.WATCHDOG and self.nodes < 3:
            raise SetupError("SBD without a disk needs real quorum; use --nodes 3 or --sbd disk")
        if self.method and (self.fault or self.no_reset):
            raise SetupError("the driver's scenarios have no faults; use the scenario relay-failure")
        if self.reinstall and not self.method:
            raise SetupError("--reinstall needs `ringbridge upgrade`; use the scenario driver-relay or driver-rolling")
        if self.replica and (not self.method or self.firewalld or self.nodes != 2 or self.rings != 1):
            raise SetupError(
                "DRBD needs the driver, two nodes and one ring; use the scenario drbd-relay or drbd-rolling"
            )
        if self.no_ids and self.method is not Method.RELAY:
            raise SetupError("--no-ids needs udpu and `ringbridge upgrade`; use the scenario driver-relay")
        if self.rings > 1 and not has_corosync2 and self.method is not Method.ROLLING:
            raise SetupError(
                "corosync 3 over udpu has one ring only; set RINGBRIDGE_DAEMON to the prefix of a corosync 2.4"
            )
        relay_fails = self.fault not in (None, Fault.COROSYNC_KILLED)
        if relay_fails and (self.upgrade != "one" or self.rollback):
            raise SetupError(f"--fault {self.fault} needs a running relay; use the scenario relay-failure")
        if self.relay_returns is not Cue.NEVER and not relay_fails:
            raise SetupError("--relay-returns needs a relay that fails; use the scenario relay-failure")
        if self.no_reset and self.upgrade == "none":
            raise SetupError("--no-reset needs a guard; use the scenario relay-failure")
        if self.follow_up != "none" and self.fault is None:
            raise SetupError("--follow-up needs a fault; use the scenario relay-failure or control")

    def __str__(self) -> str:
        storage = f"NFS on DRBD, replica {self.replica}" if self.replica else f"GFS2{' on lvmlockd' * self.lvm}"
        text = f"{self.nodes} nodes, {self.rings} ring{'s' * (self.rings > 1)}, SBD with a {self.sbd}, {storage}"
        text += ", firewalld" * self.firewalld + ", a harmful patch" * self.retreats
        text += f"; nodes to upgrade: {self.upgrade}{', then a rollback' * self.rollback}{'; guard --no-reset' * self.no_reset}"
        if self.method:
            text += f"; by the driver's method {self.method}{', with reinstallation' * self.reinstall}{', without node ids' * self.no_ids}"
        if self.fault:
            text += f"; fault: {self.fault}, relay returns: {self.relay_returns}, follow-up: {self.follow_up}"
            text += f" at {self.follow_up_at}" * (self.follow_up != "none")
        return text


FIXED_SCENARIOS = {
    "upgrade": Plan(nodes=3, upgrade="all", lvm=True),
    "driver-relay": Plan(nodes=2, upgrade="all", method=Method.RELAY),
    "driver-rolling": Plan(nodes=2, upgrade="all", method=Method.ROLLING),
    "drbd-relay": Plan(nodes=2, upgrade="all", method=Method.RELAY, replica=Replica.DISKLESS),
    "drbd-rolling": Plan(nodes=2, upgrade="all", method=Method.ROLLING, replica=Replica.DISCONNECTED),
    "drbd-retreat": Plan(nodes=2, upgrade="one", method=Method.ROLLING, replica=Replica.SLOW, retreats=True),
    "firewall": Plan(nodes=2, upgrade="all", method=Method.RELAY, reinstall=True, firewalld=True),
    "two-rings": Plan(nodes=2, upgrade="one", rings=2),
    "rollback": Plan(nodes=3, upgrade="all", rollback=True),
    "early-rollback": Plan(nodes=2, upgrade="one", rollback=True),
    "stand-in": Plan(nodes=2, upgrade="one", fault=Fault.RESTART_STALLS, relay_returns=2.0 * TOKEN),
    "restart-after-guard": Plan(
        nodes=3, upgrade="one", sbd=Sbd.WATCHDOG, fault=Fault.RELAY_DIES, relay_returns=Cue.FENCING
    ),
    "stop-after-guard": Plan(nodes=2, upgrade="one", fault=Fault.RELAY_HANGS, follow_up="stop"),
    "latch": Plan(
        3, "one", Sbd.WATCHDOG, no_reset=True, fault=Fault.RELAY_DIES, relay_returns=Cue.GUARD, follow_up="start"
    ),
    "control": Plan(nodes=2, upgrade="none", fault=Fault.COROSYNC_KILLED),
}
SEEDED_SCENARIO = "relay-failure"


def plan_of(scenario: str, seed: int, overrides: dict[str, Any]) -> Plan:
    """The plan of a scenario, with the fields replaced that the command line names."""
    if scenario != SEEDED_SCENARIO:
        return replace(FIXED_SCENARIOS[scenario], **overrides)

    # Any twenty consecutive seeds have every follow-up with each kind of SBD, with a relay that stays dead and with one that returns.
    follow_up = list(FOLLOW_UPS)[seed % 5]
    returns = seed // 5 % 2 == 1
    sbd = list(Sbd)[seed // 10 % 2]
    nodes = 2 + seed % 2
    # Every draw is made whatever the overrides are, so that an override does not change the other choices of a seed.
    draw = random.Random(seed)
    fault = draw.choice([Fault.RELAY_HANGS, Fault.RELAY_DIES])
    delay, typing = (round(draw.uniform(0, GUARD_DEADLINE + 1), 1) for _ in range(2))
    relay_returns: Moment = delay if returns else Cue.NEVER
    # If the relay returns, corosync may never end.
    follow_up_at: Moment = Cue.GUARD if draw.random() < 0.5 and not returns else typing
    if overrides.get("nodes") == 2:
        sbd = Sbd.DISK
    if overrides.get("sbd", sbd) is Sbd.WATCHDOG:
        nodes = 3
    if overrides.get("fault") is Fault.COROSYNC_KILLED:
        relay_returns = Cue.NEVER
    plan = Plan(
        nodes, "one", sbd, fault=fault, relay_returns=relay_returns, follow_up=follow_up, follow_up_at=follow_up_at
    )
    return replace(plan, **overrides)
