"""Draws a plan from a seed: a shape, a moment in the upgrade, faults, and what a hurried operator does next."""

import random
from collections.abc import Mapping
from dataclasses import replace
from typing import TypeVar

from lab.campaign.plan import PORTS, Plan, Step, step
from lab.cluster.shape import TOKENS, Shape

T = TypeVar("T")


def draw(seed: int, has_corosync2: bool) -> Plan:
    """The plan of `seed`. Without a corosync 2 the old ring has one network and no key, because corosync 3 has neither over udpu."""
    drawing = _Drawing(seed, has_corosync2)
    drawing.moment()
    for _ in range(drawing.pick({1: 3, 2: 4, 3: 3})):
        drawing.fault()
        if drawing.chance(0.4):
            drawing.command()
    drawing.ending()
    return Plan(drawing.shape, tuple(drawing.steps))


class _Drawing:
    def __init__(self, seed: int, has_corosync2: bool) -> None:
        self.random = random.Random(seed)
        shape = self._shape()
        self.shape = shape if has_corosync2 else replace(shape, rings=1, encrypted=False)
        self.order = self.random.sample(range(1, shape.nodes + 1), shape.nodes)
        self.steps: list[Step] = []
        self.upgraded: list[int] = []
        self.postponed: list[Step] = []
        """The rest of the move that the first fault interrupts."""

    def pick(self, weights: Mapping[T, float]) -> T:
        return self.random.choices(list(weights), list(weights.values()))[0]

    def chance(self, probability: float) -> bool:
        return self.random.random() < probability

    def add(self, verb: str, *arguments: object) -> None:
        self.steps.append(step(verb, *arguments))

    def _shape(self) -> Shape:
        nodes = self.pick({2: 30, 3: 45, 4: 15, 5: 10})
        quorum = self.pick({"plain": 65, "qdevice": 35 if nodes % 2 == 0 else 8, "uneven": 20 if nodes > 2 else 0})
        network = self.pick({"udpu": 60, "multicast": 25, "ipv6": 15})
        return Shape(
            nodes=nodes,
            token=self.pick(TOKENS),
            message=self.pick({200: 2, 6000: 2, 40_000: 1}),
            pacemaker=True,
            postgresql=network != "ipv6" and nodes <= 3 and self.chance(0.25),
            qdevice=quorum == "qdevice",
            uneven=quorum == "uneven",
            rings=self.pick({1: 4, 2: 1}),
            multicast=network == "multicast",
            ipv6=network == "ipv6",
            names=self.chance(0.2),
            encrypted=self.chance(0.5),
            coefficient=self.chance(0.2),
            reversed=self.chance(0.3),
            noise=self.chance(0.5),
        )

    def moment(self) -> None:
        """Walks to a point in the upgrade, the rollback, the end, or after the end."""
        count = self.shape.nodes
        phase = self.pick({"between nodes": 40, "within a move": 20, "rollback": 12, "end": 20, "after the end": 8})
        # A newer Pacemaker lets no older one back in once the last old node has left.
        furthest = count - 1
        self.upgraded = self.order[: count if phase.endswith("end") else self.random.randint(1, furthest)]
        for node in self.upgraded:
            self.add("upgrade", node)
        if phase == "within a move":
            self._interrupt(self.order[len(self.upgraded)], "boot-new")
        elif phase == "rollback":
            for _ in range(self.random.randrange(len(self.upgraded))):
                self.add("rollback", self.upgraded.pop())
            self._interrupt(self.upgraded[-1], "boot-old")
        elif phase.endswith("end"):
            for node in self.order[: self.random.randrange(count) if phase == "end" else count]:
                self.add("retire-relay", node)
            for node in self.order[: self.random.randint(0, count) if phase == "after the end" else 0]:
                self.add("uninstall", node)

    def _interrupt(self, node: int, boot: str) -> None:
        move = [step(verb, node) for verb in ("stop-stack", boot, "start-corosync", "start-pacemaker")]
        done = self.random.randint(1, 3)
        self.steps += move[:done]
        self.postponed = move[done:]

    def node(self) -> int:
        """Any node, but more often an upgraded one, and most often one that something has happened to."""
        touched = [
            node
            for done in self.steps[-2:]
            for node in done.nodes[:1]
            if done.verb not in ("retire-relay", "uninstall")
        ]
        return self.pick({n: 1 + 2 * (n in self.upgraded) + 2 * (n in touched) for n in self.order})

    def process(self, node: int) -> str:
        ours = node in self.upgraded
        return self.pick(
            {
                "relay": 6 * ours,
                "guard": ours,
                "corosync": 2,
                "pacemaker": 3,
                "qdevice": 3 * self.shape.qdevice,
            }
        )

    def duration(self) -> float:
        """Mostly shorter than the token timeout, which a cluster should survive."""
        return self.pick({0.2: 1, 0.4: 2, 0.7: 4, 3.0: 2})

    def fault(self) -> None:
        node, network = self.node(), self.random.randrange(self.shape.rings)
        peer = self.random.choice([other for other in self.order if other != node])
        ours, is_over = node in self.upgraded, len(self.upgraded) == self.shape.nodes and not self.postponed
        reloads = {
            "token": 2,
            "token-and-copy": 2,
            "node": 2 * self._can_resize(),
            "no-netmtu": 3 * is_over,
            "nothing": 1,
        }
        self.steps.append(
            self.pick(
                {
                    step("kill", node, self.process(node)): 16,
                    step("hang", node, self.process(node), self.duration()): 8,
                    step("restart", node, self.process(node)): 4,
                    step("pause", node, self.duration()): 9,
                    step("crash", node): 3,
                    step("reboot", node): 4,
                    step("unplug", node, network): 4,
                    step("flap", node, self.pick({0.3: 1, 3.0: 1})): 3,
                    step("recreate-interfaces", node): 6,
                    step("remove-address", node, network): 2,
                    step("close-port", node, self.random.choice(PORTS)): 6,
                    step("close-port-on-new-systems", self.random.choice(PORTS[1:])): 6,
                    step("close-link", node, network): 4 * (self.shape.rings > 1),
                    step("firewall", node, self.random.choice(("in", "out"))): 2,
                    step("drop-fragments", node): 3,
                    step("blackhole-route", node, peer): 2,
                    step("source-rule", node): 3,
                    step("first-rule", node): 2,
                    step("lower-mtu", node): 2,
                    step("break-dns", node, self.random.choice(("refused", "silent"))): 12 * self.shape.names,
                    step("break-disk", node, self.random.choice(("full", "read-only"))): 3,
                    step("replace-key", node): 2,
                    step("slow-exit", node, self.random.choice(("hung", "killed")), 3.0): 4 * ours,
                    step("abandon-relay", node): 4 * ours,
                    step("break-relay", node): 4 * ours,
                    step("disturb", node, self.random.choice(("junk", "replay"))): 4
                    * (self.shape.encrypted or is_over),
                    step("reload", self.pick(reloads)): 9,
                    step("remove-node", node): 2 * self._can_resize(),
                }
            )
        )
        self.steps += self.postponed
        self.postponed = []

    def _can_resize(self) -> bool:
        return self.shape.nodes > 2 and not self.shape.qdevice

    def command(self) -> None:
        node = self.node()
        self.steps.append(
            self.pick(
                {
                    step("restart", node, self.process(node)): 6,
                    step("stop", node, self.process(node)): 4,
                    step("reboot", node): 2,
                    step("flush-rules", node): 1,
                    step("repair"): 2,
                    step("follow-advice"): 3,
                }
            )
        )

    def ending(self) -> None:
        """The operator may repair what is broken, and then carries on as `status` advises."""
        if self.chance(0.4):
            self.add("repair")
        for _ in range(self.pick({1: 3, 2: 2, self.shape.nodes + 1: 2})):
            self.add("follow-advice")
