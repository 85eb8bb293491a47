"""A plan: the shape of a bridged cluster, and what happens to it. Its text is a script that repeats the run."""

from dataclasses import dataclass
from enum import StrEnum

from lab.cluster.shape import Shape

BRIDGE = 80
"""The number of the bridge's host."""
SERVICES = ("web", "mail")
"""With two, each side can have one."""
DEFAULT_TOKEN = 3000


@dataclass(frozen=True)
class BridgedShape(Shape):
    """A cluster that starts on cman. `address` is a host's address on the ring."""

    token: int = DEFAULT_TOKEN
    pacemaker: bool = True
    names: bool = True
    coefficient: bool = True
    udpu: bool = False
    """The ring uses udpu instead of encrypted knet."""
    pacemaker3: bool = False
    """Upgraded nodes boot Debian 13 instead of Debian 12, which has Pacemaker 2.1."""
    standby: bool = False
    """The bridge runs on the highest node, and its standby on the next, instead of on a host of its own."""
    careless: bool = False
    """The administrator skips the guide's precautions for Pacemaker and fencing."""
    upgraded: int = 0
    """How many nodes, from the highest, start on the ring. With all of them there is no bridge."""
    hello_timer: int = 0
    deadnode_timeout: int = 0
    """cman's timers in seconds, which only live kernels obey. With 0, cluster.conf does not set them."""

    @property
    def timers(self) -> dict[str, int]:
        """Those of cman's timers that are set."""
        timers = {"hello_timer": self.hello_timer, "deadnode_timeout": self.deadnode_timeout}
        return {name: seconds for name, seconds in timers.items() if seconds}

    def name(self, host: int) -> str:
        """A host's name, which resolves to its legacy address."""
        return "bridge" if host == BRIDGE else super().name(host)

    def ring_name(self, host: int, network: int) -> str:
        """The name of a host's address on the ring."""
        return f"{self.name(host)}-ring{network or ''}"

    @property
    def homes(self) -> dict[str, int]:
        """The node of each service that starts under Pacemaker: the driver hands over once half are upgraded."""
        return dict(zip(SERVICES, reversed(self.members), strict=False)) if 2 * self.upgraded >= self.nodes else {}

    @property
    def pair(self) -> tuple[int, ...]:
        """The nodes that run a bridge once they are upgraded, in that order."""
        return (self.nodes, self.nodes - 1) if self.standby else ()

    def spare_address(self, host: int) -> str:
        """The address on the legacy side of a node that runs a bridge."""
        return self.legacy_address(100 + host)

    def legacy_address(self, host: int) -> str:
        """A host's address on the legacy side."""
        return f"10.84.0.{host}"


class Action(StrEnum):
    """What a step does. docs/internals/bridged-cluster.md describes each."""

    UPGRADE = "upgrade"
    HAND_OVER = "hand-over"
    CRASH = "crash"
    CRASH_UNFENCED = "crash-unfenced"
    ISOLATE = "isolate"
    CUT_BRIDGE = "cut-bridge"
    DEAFEN_BRIDGE = "deafen-bridge"
    KILL_BRIDGE = "kill-bridge"
    CRASH_BRIDGE = "crash-bridge"
    COLD_START = "cold-start"
    SWAP_BRIDGES = "swap-bridges"
    RESTART_BRIDGE = "restart-bridge"
    CRASH_ACTIVE = "crash-active"
    ISOLATE_ACTIVE = "isolate-active"
    SUFFER = "suffer"


class Fault(StrEnum):
    """A single fault that is not repaired, for the comparison with pure Pacemaker."""

    POWER = "power"
    POWER_AND_DEVICE = "power-and-device"
    HANG = "hang"
    DEAF = "deaf"
    MUTE = "mute"
    CABLE = "cable"
    SHORT_CABLE = "short-cable"
    RING_PORT = "ring-port"
    RING_PORT_OUT = "ring-port-out"
    CMAN_PORT = "cman-port"
    CMAN_PORT_OUT = "cman-port-out"
    PAIR_PORT = "pair-port"
    PAIR_PORT_OUT = "pair-port-out"
    PING = "ping"
    PING_OUT = "ping-out"
    COROSYNC = "corosync"
    FIRST_LINK = "first-link"
    PATH = "path"


ON_A_NODE = (Action.UPGRADE, Action.CRASH, Action.CRASH_UNFENCED, Action.ISOLATE)
FOR_A_TIME = (Action.CUT_BRIDGE, Action.DEAFEN_BRIDGE, Action.CRASH_BRIDGE)
WITH_A_STANDBY = (Action.SWAP_BRIDGES, Action.RESTART_BRIDGE, Action.CRASH_ACTIVE, Action.ISOLATE_ACTIVE)
WITH_A_SEPARATE_HOST = (Action.CRASH_BRIDGE, Action.COLD_START)


@dataclass(frozen=True)
class Step:
    """An action, with its node, service or number of seconds."""

    action: Action
    argument: str = ""

    def __str__(self) -> str:
        return f"{self.action} {self.argument}".rstrip()


@dataclass(frozen=True)
class Plan:
    """The steps begin when cman and its services run, and the bridge if it has a host of its own."""

    shape: BridgedShape
    steps: tuple[Step, ...]

    def __str__(self) -> str:
        return "; ".join([" ".join(["cluster", *self.shape.words()]), *map(str, self.steps)])


def parse(script: str) -> Plan:
    """Reads a script. A ValueError says what is wrong with it."""
    first, *rest = (line.split() for line in script.split(";"))
    if first[:1] != ["cluster"]:
        raise ValueError("a script begins with `cluster`")
    shape = _shape(first[1:])
    return Plan(shape, tuple(_step(words, shape) for words in rest if words))


def _shape(words: list[str]) -> BridgedShape:
    numbers = {"nodes": 3, "token": DEFAULT_TOKEN, "upgraded": 0, "rings": 1}
    for word in words:
        key, _, value = word.partition("=")
        if key in numbers and value.isdecimal():
            numbers[key] = int(value)
        elif word not in ("udpu", "pacemaker3", "standby", "careless"):
            known = "nodes=N, token=MILLISECONDS, upgraded=N, rings=N, udpu, pacemaker3, standby and careless"
            raise ValueError(f"`{word}` is none of {known}")
    if not 3 <= numbers["nodes"] <= 9:
        raise ValueError("the cluster needs 3 to 9 nodes")
    if numbers["upgraded"] > numbers["nodes"] or numbers["rings"] not in (1, 2):
        raise ValueError("the cluster has one or two rings, and no more upgraded nodes than nodes")
    return BridgedShape(
        upgraded=numbers["upgraded"],
        rings=numbers["rings"],
        nodes=numbers["nodes"],
        token=numbers["token"],
        udpu="udpu" in words,
        pacemaker3="pacemaker3" in words,
        standby="standby" in words,
        careless="careless" in words,
    )


def _step(words: list[str], shape: BridgedShape) -> Step:
    if words[0] not in list(Action):
        raise ValueError(f"`{words[0]}` is none of {', '.join(Action)}")
    step = Step(Action(words[0]), " ".join(words[1:]))
    if step.action in (WITH_A_SEPARATE_HOST if shape.standby else WITH_A_STANDBY):
        raise ValueError(f"`{step.action}` needs a cluster {'without' if shape.standby else 'with'} `standby`")
    if step.action in ON_A_NODE:
        if step.argument not in map(str, shape.members):
            raise ValueError(f"`{step}` needs a node from 1 to {shape.nodes}")
    elif step.action in FOR_A_TIME:
        if not step.argument.replace(".", "", 1).isdecimal():
            raise ValueError(f"`{step}` needs a number of seconds")
    elif step.action is Action.SUFFER:
        fault, _, node = step.argument.partition(" ")
        if fault not in list(Fault) or node not in map(str, shape.members):
            raise ValueError(f"`{step}` needs one of {', '.join(Fault)}, and a node from 1 to {shape.nodes}")
    elif step.action is Action.HAND_OVER:
        if step.argument not in SERVICES:
            raise ValueError(f"`{step}` needs one of {', '.join(SERVICES)}")
    elif step.argument:
        raise ValueError(f"`{step.action}` has no argument")
    return step
