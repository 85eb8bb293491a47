"""Seeded scripts whose outcome under cman depends on no timing.

Within a round, a port is bound only before the messages for it, and closed only by its one sender.
"""

from dataclasses import dataclass
from enum import Enum, auto
from random import Random

NODES = (1, 2, 3, 4)
PORTS = (5, 11, 200)
ALL = 0
STEPS_PER_PORT = 8


class Action(Enum):
    """What a program or the administrator does."""

    BIND = auto()
    """The program broadcasts at once."""
    CLOSE = auto()
    SEND = auto()
    ASK = auto()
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


def draw(seed: int) -> list[Step]:
    """A script that begins and ends with all ports closed."""
    random = Random(seed)
    bound = {port: random.sample(NODES, random.randint(0, 3)) for port in PORTS}
    steps = []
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
    return Step(Action.SEND, node, port, target, random.choice([1, 1, 3, 30]), pause)
