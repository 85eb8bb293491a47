"""Seeded scripts whose outcome under cman depends on no timing.

Within a round, a port is bound only before the messages for it, and closed only by its one sender.
"""

from dataclasses import dataclass
from enum import Enum, auto
from random import Random

NODES = (1, 2, 3, 4)
LEGACY = (1, 2)
UPGRADED = (3, 4)
PORTS = (5, 11, 200)
MANY_PORTS = range(20, 70)
LENGTHS = (0, 0, 730, 1461, 1480)
"""With the ends of the two ranges that a kernel receives intact."""
PERIOD = 65535
"""Of a sender's sequence numbers, which skip 0."""
SEEDS_PER_LONG_FLOOD = 10
ALL = 0
STEPS_PER_PORT = 8


class Action(Enum):
    """What a program or the administrator does."""

    BIND = auto()
    """The program broadcasts at once."""
    CLOSE = auto()
    SEND = auto()
    ASK = auto()
    JUMP = auto()
    """The node uses up `count` sequence numbers between two broadcasts."""
    FLOOD = auto()
    """As fast as the target receives. Only real messages use up the numbers of a proxy."""
    STALL = auto()
    """The target's programs stop reading while the node broadcasts."""
    RESTART = auto()
    SWAP = auto()
    KILL = auto()
    """Only while no message is under way."""
    SETTLE = auto()


@dataclass(frozen=True)
class Step:
    """An action, and the seconds until the next."""

    action: Action
    node: int = 0
    port: int = 0
    target: int = ALL
    count: int = 1
    pause: float = 0
    length: int = 0
    is_reliable: bool = True
    """False for MSG_NOACK."""


def draw(seed: int) -> list[Step]:
    """A script that begins and ends with all ports closed."""
    random = Random(seed)
    bound = {port: random.sample(NODES, random.randint(0, 3)) for port in PORTS}
    if random.choice([True, False, False]):
        bound |= {port: [random.choice(side) for side in random.sample([LEGACY, UPGRADED], 2)] for port in MANY_PORTS}
    steps = _load(random, has_long_flood=seed % SEEDS_PER_LONG_FLOOD == 0)
    for turn in range(len(NODES) - 1):
        steps += [Step(Action.BIND, nodes[turn], port) for port, nodes in bound.items() if turn < len(nodes)]
        steps.append(Step(Action.SETTLE))
    for event in random.sample([Action.RESTART, Action.SWAP, Action.KILL], 3):
        calls = [step for port in random.sample(PORTS, len(PORTS)) for step in _calls(random, port, bound[port])]
        calls.insert(0 if event is Action.KILL else random.randrange(len(calls) // 2), Step(event))
        steps += [*calls, Step(Action.SETTLE)]
    while any(bound.values()):
        steps += [Step(Action.CLOSE, nodes.pop(), port) for port, nodes in bound.items() if nodes]
        steps.append(Step(Action.SETTLE))
    return steps


def _load(random: Random, has_long_flood: bool) -> list[Step]:
    old, new = random.choice(LEGACY), random.choice(UPGRADED)
    steps = [_jump(random, is_reliable) for is_reliable in (True, False)]
    steps.append(Step(Action.FLOOD, new, target=old, count=33000 if has_long_flood else 600))
    steps.append(Step(Action.FLOOD, old, target=new, count=600))
    sender, reader = random.sample([old, new], 2)
    return [*steps, Step(Action.STALL, sender, target=reader, count=80, length=max(LENGTHS))]


def _jump(random: Random, is_reliable: bool) -> Step:
    # cman itself expels a node if two reliable messages have one number, so these leave room for some HELLOs.
    counts = [
        random.randrange(1, PERIOD - 100),
        PERIOD // 2 + random.randint(-2, 2),
        PERIOD - random.randint(12, 70),
        PERIOD if is_reliable else PERIOD - 1,
    ]
    return Step(Action.JUMP, random.choice(LEGACY), count=random.choice(counts), is_reliable=is_reliable)


def _calls(random: Random, port: int, bound: list[int]) -> list[Step]:
    node = random.choice(NODES)
    steps = []
    if node not in bound:
        bound.append(node)
        steps.append(Step(Action.BIND, node, port))
    elif random.choice([True, False]):
        bound.remove(node)
        return [_send(random, node, port, 0), Step(Action.CLOSE, node, port)]
    for actor in random.choices(bound, k=STEPS_PER_PORT):
        pause = random.choice([0, random.uniform(0, 0.3)])
        query = Step(Action.ASK, actor, port, random.choice([*NODES, node]), pause=pause)
        steps += random.choices([query, _send(random, actor, port, pause)], weights=[1, 2])
    return steps


def _send(random: Random, node: int, port: int, pause: float) -> Step:
    target = random.choice([ALL, ALL, ALL, *(other for other in NODES if other != node)])
    # The daemon of 2005 reorders what does not fit into a program's socket, so a burst has short messages.
    count, length = random.choice([(30, 0), *((count, random.choice(LENGTHS)) for count in (1, 1, 3))])
    return Step(Action.SEND, node, port, target, count, pause, length)
