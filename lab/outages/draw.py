"""Draws a plan from a seed. The cause comes first, and then a cluster in which it can happen."""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from enum import Enum, auto
from random import Random
from typing import TypeVar

from lab.cluster.shape import TOKEN_COEFFICIENT, TOKENS
from lab.outages.plan import (
    CMAN,
    COROSYNC2,
    DEBIAN12,
    DEBIAN13,
    HEALTHY,
    MISMATCHES,
    UPGRADES,
    Cause,
    LogStyle,
    Plan,
    SecondFault,
)

Choice = TypeVar("Choice")

WIRES = {
    (DEBIAN12, "knet"): 40,
    (DEBIAN13, "knet"): 20,
    (DEBIAN12, "udpu"): 8,
    (DEBIAN12, "udp"): 4,
    (COROSYNC2, "udpu"): 19,
    (COROSYNC2, "udp"): 9,
}
SIZES = {2: 45, 3: 45, 4: 6, 5: 4}
FORMS = {
    "file": 30,
    "syslog": 20,
    "syslog-iso": 10,
    "journal": 15,
    "journal-iso": 5,
    "journal-precise": 5,
    "journal-json": 15,
}
ZONES = ("Europe/Berlin", "America/New_York", "America/Los_Angeles", "Asia/Kolkata", "Australia/Sydney")
NAMES = ("node{}", "pcmk-{}", "db{:02d}", "hv{}a")


@dataclass(frozen=True)
class Needs:
    """How often a cause is drawn, and what it needs of the cluster and of the capture."""

    weight: float
    nodes: range = range(2, 6)
    transports: tuple[str, ...] = ("knet", "udpu", "udp")
    starts: tuple[str, ...] = ("before", "during", "after")
    encryption: bool | None = None
    links: int | None = None
    traffic: bool | None = None


EARLY = ("before",)
PASSING = ("before", "during")
NEEDS = {
    Cause.NOTHING: Needs(7, starts=EARLY),
    Cause.PLANNED_STOP: Needs(2, starts=EARLY),
    Cause.PLANNED_RESTART: Needs(6, starts=EARLY),
    Cause.ROLLING_RESTART: Needs(3, range(2, 5), starts=EARLY),
    Cause.JOIN: Needs(2, range(3, 6), starts=EARLY),
    Cause.COLD_START: Needs(2, starts=EARLY, traffic=False),
    Cause.RELOAD: Needs(1, starts=EARLY),
    Cause.PLANNED_MOVE: Needs(2, starts=EARLY),
    Cause.MAINTENANCE: Needs(1, starts=EARLY),
    Cause.PLANNED_REBOOT: Needs(2, starts=EARLY),
    Cause.UPGRADE: Needs(6, starts=EARLY),
    Cause.DISABLED: Needs(2, starts=EARLY),
    Cause.POWER_LOSS: Needs(7),
    Cause.REBOOT: Needs(2, starts=PASSING),
    Cause.CRASH: Needs(5),
    Cause.HANG: Needs(2),
    Cause.PAUSE: Needs(4, starts=PASSING),
    Cause.SHORT_PAUSE: Needs(2, starts=EARLY),
    Cause.OVERLOAD: Needs(2, starts=PASSING, traffic=True),
    Cause.ISOLATION: Needs(6),
    Cause.PARTITION: Needs(3, range(4, 6)),
    Cause.DEAF: Needs(2),
    Cause.MUTE: Needs(2),
    Cause.PAIR: Needs(2, range(3, 6), ("knet", "udpu")),
    Cause.FIREWALL_REJECT: Needs(2),
    Cause.FIREWALL_DROP: Needs(1),
    Cause.PACKET_LOSS: Needs(3, starts=PASSING, links=1, traffic=True),
    Cause.SLOW_LINK: Needs(3, starts=PASSING, links=1),
    Cause.MTU: Needs(2, range(2, 4), starts=EARLY, links=1, traffic=True),
    Cause.MULTICAST: Needs(2, range(2, 4), ("udp",), EARLY, links=1, traffic=True),
    Cause.DEAD_LINK: Needs(4, links=2),
    Cause.FLAPPING_LINK: Needs(1, transports=("knet",), starts=PASSING, links=2),
    Cause.KEY: Needs(2.5, encryption=True),
    Cause.CIPHER: Needs(1.5, encryption=True),
    Cause.HASH: Needs(1.5, encryption=True),
    Cause.TRANSPORT: Needs(1.5, transports=("knet", "udpu"), links=1),
    Cause.VERSION: Needs(1.5, transports=("udpu", "udp"), encryption=False, links=1),
    Cause.PORT: Needs(1.5, links=1),
    Cause.CONFIG_VERSION: Needs(1.5, starts=EARLY),
    Cause.UNLISTED_NODE: Needs(1, range(3, 6), ("knet", "udpu")),
    Cause.SHORT_NODELIST: Needs(1, range(3, 6), ("knet", "udpu")),
    Cause.TIMEOUTS: Needs(1.5, starts=EARLY, traffic=False),
    Cause.SHORT_TOKEN: Needs(1.5, range(3, 6), starts=EARLY, traffic=False),
    Cause.SECOND_CLUSTER: Needs(1.5, transports=("udp",), links=1),
    Cause.DUPLICATE_ADDRESS: Needs(1.5, links=1),
    Cause.DUPLICATE_ID: Needs(1, range(2, 4), ("udp",), EARLY, links=1),
    Cause.QDEVICE: Needs(3, range(2, 3), starts=PASSING, links=1),
    Cause.TOO_MANY_STOPPED: Needs(1, range(3, 6), starts=EARLY),
    Cause.MONITOR_FAILS: Needs(4, starts=EARLY),
    Cause.MONITOR_HANGS: Needs(3, starts=EARLY),
    Cause.STARTS_NOWHERE: Needs(3, starts=EARLY),
    Cause.STOP_FAILS: Needs(5, starts=EARLY),
    Cause.FENCE_REQUEST: Needs(3, starts=EARLY),
    Cause.PACEMAKER_CRASH: Needs(3, starts=EARLY),
    Cause.FENCE_RACE: Needs(2, range(2, 3), starts=EARLY),
    Cause.FENCING_FAILS: Needs(2, starts=EARLY),
    Cause.UPLINK_LOST: Needs(3, starts=EARLY),
    Cause.FORGOTTEN_BAN: Needs(3, starts=EARLY),
    Cause.REJECTED_CONFIG: Needs(5, starts=EARLY),
    Cause.OLD_FEATURE_SET: Needs(5, starts=EARLY),
    Cause.OLD_SCHEMA: Needs(4, starts=EARLY),
    Cause.NEWER_CIB: Needs(4, starts=EARLY),
    Cause.MISSING_AGENT: Needs(5, starts=EARLY),
    Cause.STARTED_AT_BOOT: Needs(4, starts=EARLY),
}
WITH_QDEVICE = {Cause.NOTHING, Cause.POWER_LOSS, Cause.ISOLATION, Cause.CRASH, Cause.HANG}
RETRANSMITTING = {Cause.MTU, Cause.MULTICAST}
"""A ring that misses messages never rests. Only a delay in its path keeps it from taking a whole core."""
CUTS = {Cause.ISOLATION, Cause.PARTITION, Cause.DEAF, Cause.MUTE, Cause.PAIR}
OF_KERNELS = CUTS | {Cause.POWER_LOSS, Cause.HANG}
"""What can happen to kernel cman, which has no daemon, no key and only one link."""
OVERLAPPING = OF_KERNELS | {Cause.CRASH, Cause.PAUSE, Cause.FIREWALL_REJECT, Cause.FIREWALL_DROP}
OVERLAPPING |= {Cause.PACKET_LOSS, Cause.SLOW_LINK, Cause.DEAD_LINK}
"""The faults during which a second one may strike. They need no Pacemaker."""
SECOND_CAUSES = (Cause.POWER_LOSS, Cause.ISOLATION, Cause.DEAF, Cause.MUTE, Cause.PAUSE, Cause.CRASH)
LARGE = 16
WITHOUT_PACEMAKER = 0.4
"""The share of the clusters that have no fencing, where the cause allows that. Their faults can heal."""


class Kind(Enum):
    """What a seed's place in `ROUND` decides."""

    KNET = auto()
    UDP = auto()
    UDPU = auto()
    KERNEL = auto()
    HEALTHY = auto()
    LARGE = auto()


ROUND = (
    *[(Kind.KNET, True), (Kind.KNET, False), (Kind.UDPU, True), (Kind.KERNEL, False), (Kind.KNET, True)],
    *[(Kind.HEALTHY, False), (Kind.KNET, False), (Kind.KERNEL, True), (Kind.UDPU, False), (Kind.KNET, True)],
    *[(Kind.KNET, False), (Kind.KNET, True), (Kind.UDPU, True), (Kind.KERNEL, False), (Kind.KNET, True)],
    *[(Kind.HEALTHY, False), (Kind.KNET, False), (Kind.KERNEL, True), (Kind.UDPU, False), (Kind.KNET, True)],
    *[(Kind.KNET, False), (Kind.KNET, True), (Kind.UDPU, True), (Kind.KERNEL, True), (Kind.KNET, True)],
    *[(Kind.UDP, False), (Kind.KNET, False), (Kind.KNET, True), (Kind.KNET, False), (Kind.LARGE, False)],
)
"""The kind of each seed, and whether it has two faults. Any 30 consecutive seeds thus have the same mix."""


def _pick(random: Random, weights: Mapping[Choice, float]) -> Choice:
    return random.choices(list(weights), list(weights.values()))[0]


def _wires(cause: Cause, kind: Kind, has_corosync2: bool) -> dict[tuple[str, str], float]:
    """The daemons and transports with which the cause can happen, and their weights."""
    needs = NEEDS[cause]
    if kind is Kind.KERNEL:
        return {(CMAN, CMAN): 1} if cause in OF_KERNELS else {}
    wanted = {Kind.UDP: "udp", Kind.UDPU: "udpu", Kind.HEALTHY: None}.get(kind, "knet")

    def fits(daemon: str, transport: str) -> bool:
        if wanted not in (None, transport) or (daemon == COROSYNC2 and not has_corosync2):
            return False
        if cause is Cause.VERSION and not has_corosync2:
            return False
        # corosync 3 has encryption and a second link only with knet, and corosync 2 has no knet.
        is_plain = daemon != COROSYNC2 and transport != "knet"
        if is_plain and (needs.encryption or needs.links == 2):
            return False
        if cause in UPGRADES and daemon != (DEBIAN13 if cause is Cause.OLD_FEATURE_SET else DEBIAN12):
            return False
        return transport in needs.transports and not (daemon == COROSYNC2 and cause in (Cause.TRANSPORT, Cause.QDEVICE))

    return {wire: weight for wire, weight in WIRES.items() if fits(*wire)}


def _causes(seed: int, kind: Kind, has_two: bool) -> set[Cause]:
    if kind is Kind.LARGE:
        return {(Cause.COLD_START, Cause.JOIN)[seed // len(ROUND) % 2]}
    if kind is Kind.HEALTHY:
        return set(HEALTHY)
    return OVERLAPPING if has_two else set(Cause) - HEALTHY


def _size(random: Random, cause: Cause, kind: Kind, has_two: bool) -> int:
    if kind is Kind.LARGE:
        return LARGE
    # Two faults leave a bystander, and two nodes of cman would need `two_node`.
    least = 3 + (cause in (Cause.PAIR, Cause.PARTITION)) if has_two else 2 + (kind is Kind.KERNEL)
    sizes = dict.fromkeys(SIZES, 1) if has_two else SIZES
    return _pick(
        random, {size: weight for size, weight in sizes.items() if size in NEEDS[cause].nodes and size >= least}
    )


def _victims(random: Random, cause: Cause, nodes: int) -> tuple[int, ...]:
    if cause is Cause.TIMEOUTS:
        # Only the ring's representative holds the token, so only its timeout can surprise the other nodes.
        return (1,)
    if cause is Cause.SHORT_TOKEN:
        return (random.randint(2, nodes),)
    counts = {Cause.PARTITION: random.randint(2, max(2, nodes // 2)), Cause.PAIR: 2, Cause.SHORT_NODELIST: 2}
    counts |= {Cause.ROLLING_RESTART: nodes, Cause.TOO_MANY_STOPPED: (nodes + 1) // 2}
    return tuple(random.sample(range(1, nodes + 1), counts.get(cause, 1)))


def _logs(random: Random, nodes: int, survivor: int) -> tuple[LogStyle, ...]:
    form, zone = _pick(random, FORMS), random.choice(ZONES) if random.random() < 0.4 else "UTC"
    mixes_forms, mixes_zones, has_offsets = (random.random() < share for share in (0.2, 0.15, 0.25))
    return tuple(
        LogStyle(
            _pick(random, FORMS) if mixes_forms else form,
            random.choice((*ZONES, "UTC")) if mixes_zones and random.random() < 0.6 else zone,
            # The captures have the survivor's clock.
            round(random.choice((-1, 1)) * 0.3 * 400 ** random.random(), 3)
            if has_offsets and node != survivor
            else 0.0,
            is_rotated=random.random() < 0.3,
        )
        for node in range(1, nodes + 1)
    )


def _second_fault(random: Random, kind: Kind, bystanders: set[int]) -> SecondFault:
    causes = [cause for cause in SECOND_CAUSES if kind is not Kind.KERNEL or cause in OF_KERNELS]
    return SecondFault(random.choice(causes), random.choice(sorted(bystanders)), round(random.uniform(0.3, 1.3), 2))


def _fitted(plan: Plan) -> Plan:
    """Overrides what a cause cannot leave to chance."""
    if plan.cause in UPGRADES:
        return replace(plan, postgresql=False, starts_at_boot=False)
    if plan.cause is Cause.SHORT_TOKEN:
        return replace(plan, token=10_000, coefficient=0)
    if plan.cause is Cause.DISABLED:
        # Syslog does not show a change of target-role, so it cannot tell this from an outage.
        return replace(plan, logs=tuple(replace(style, form="file") for style in plan.logs))
    return plan


def draw(seed: int, has_corosync2: bool = True) -> Plan:
    """The same arguments always give the same plan."""
    random = Random(f"outage {seed}")
    kind, has_two = ROUND[seed % len(ROUND)]
    causes = {cause for cause in _causes(seed, kind, has_two) if _wires(cause, kind, has_corosync2)}
    cause = _pick(random, {cause: needs.weight for cause, needs in NEEDS.items() if cause in causes})
    needs = NEEDS[cause]
    daemon, transport = _pick(random, _wires(cause, kind, has_corosync2))
    nodes = _size(random, cause, kind, has_two)
    may_lack_pacemaker = cause in OVERLAPPING and random.random() < WITHOUT_PACEMAKER
    pacemaker = kind not in (Kind.KERNEL, Kind.LARGE) and not may_lack_pacemaker and cause is not Cause.COLD_START
    is_plain = daemon != COROSYNC2 and transport != "knet"
    is_encrypted = not is_plain and (random.random() < 0.75 if needs.encryption is None else needs.encryption)
    links = needs.links or (2 if not is_plain and random.random() < 0.25 else 1)
    victims = _victims(random, cause, nodes)
    has_traffic = random.random() < 0.4 if needs.traffic is None else needs.traffic
    sender = random.choice([node for node in range(1, nodes + 1) if node != victims[0]])
    qdevice = cause is Cause.QDEVICE or (
        cause in WITH_QDEVICE and nodes == 2 and daemon != COROSYNC2 and random.random() < 0.3
    )
    is_remote = kind is Kind.HEALTHY and links == 1 and random.random() < 0.2
    start = _pick(
        random,
        {start: weight for start, weight in (("before", 6), ("during", 2), ("after", 2)) if start in needs.starts},
    )
    if has_two or kind is Kind.KERNEL:
        start = "before"
    survivor = random.choice([node for node in range(1, nodes + 1) if node not in victims] or victims)
    ipv6 = transport == "knet" and cause is not Cause.DUPLICATE_ADDRESS and random.random() < 0.12
    plan = Plan(
        seed=seed,
        cause=cause,
        victims=victims,
        variant=random.randrange(6),
        strength=round(random.random(), 3),
        daemon=daemon,
        transport=transport,
        nodes=nodes,
        links=links,
        ipv6=ipv6,
        first_address=random.choice((1, 11, 37, 101)),
        name_pattern=random.choice(NAMES),
        port=5405 if random.random() < 0.9 else 5415,
        cipher=random.choice(("aes256", "aes256", "aes128")) if is_encrypted else "none",
        hash=("sha1" if daemon == COROSYNC2 else random.choice(("sha256", "sha256", "sha1")))
        if is_encrypted
        else "none",
        token=3000 if cause is Cause.TIMEOUTS or kind is Kind.LARGE else _pick(random, TOKENS),
        coefficient=TOKEN_COEFFICIENT
        if kind is Kind.LARGE or (nodes <= 4 and cause is not Cause.TIMEOUTS and random.random() < 0.7)
        else 0,
        qdevice=qdevice,
        pacemaker=pacemaker,
        postgresql=pacemaker and not ipv6 and random.random() < 0.1,
        noise=kind is not Kind.LARGE and random.random() < 0.5,
        starts_at_boot=random.random() < 0.4,
        senders=(sender,) if has_traffic else (),
        distance=0.012 if cause in RETRANSMITTING else round(random.uniform(0.001, 0.005), 4) if is_remote else 0.0,
        survivor=survivor,
        start="after" if cause in MISMATCHES and start == "during" else start,
        lead=round(random.uniform(2, 5), 2),
        link_type=random.choice(("LINUX_SLL2", "LINUX_SLL2", "LINUX_SLL")),
        has_key=is_encrypted and random.random() < 0.6,
        has_config=kind is not Kind.KERNEL and random.random() < 0.5,
        logs=_logs(random, nodes, survivor),
        archive=_pick(random, {"": 7.0, "sosreport": 1.5, "crm_report": 1.5}),
        second=_second_fault(random, kind, set(range(1, nodes + 1)) - {survivor, *victims}) if has_two else None,
    )
    return _fitted(plan)
