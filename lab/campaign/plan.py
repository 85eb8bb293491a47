"""A plan: the shape of a cluster and what happens to it, and the script that spells it out.

cluster nodes=3 token=2000 multicast; upgrade 3; pause 3 0.7; follow-advice
"""

import re
from dataclasses import dataclass, fields
from typing import Any

from lab.cluster.shape import Shape

LONGEST_SCRIPT = 10_000
PROCESSES = ("relay", "guard", "corosync", "pacemaker", "qdevice")
PORTS = ("old", "new", "relay")
NETWORKS = ("0", "1")
NODE = "a node number"
TOKENS = "a duration in token timeouts, below 10"

Argument = str | tuple[str, ...]

PROCEDURE: dict[str, tuple[Argument, ...]] = {
    "upgrade": (NODE,),
    "rollback": (NODE,),
    "stop-stack": (NODE,),
    "boot-new": (NODE,),
    "boot-old": (NODE,),
    "start-corosync": (NODE,),
    "start-pacemaker": (NODE,),
    "retire-relay": (NODE,),
    "uninstall": (NODE,),
}
"""The steps of the documented upgrade, and their arguments."""

FAULTS: dict[str, tuple[Argument, ...]] = {
    "kill": (NODE, PROCESSES),
    "hang": (NODE, PROCESSES, TOKENS),
    "pause": (NODE, TOKENS),
    "crash": (NODE,),
    "unplug": (NODE, NETWORKS),
    "flap": (NODE, TOKENS),
    "recreate-interfaces": (NODE,),
    "remove-address": (NODE, NETWORKS),
    "close-port": (NODE, PORTS),
    "close-port-on-new-systems": (PORTS,),
    "close-link": (NODE, NETWORKS),
    "firewall": (NODE, ("in", "out")),
    "drop-fragments": (NODE,),
    "blackhole-route": (NODE, NODE),
    "source-rule": (NODE,),
    "first-rule": (NODE,),
    "lower-mtu": (NODE,),
    "break-dns": (NODE, ("refused", "silent")),
    "break-disk": (NODE, ("full", "read-only")),
    "replace-key": (NODE,),
}

RELAY_FAULTS: dict[str, tuple[Argument, ...]] = {
    "slow-exit": (NODE, ("hung", "killed"), TOKENS),
    "abandon-relay": (NODE,),
    "break-relay": (NODE,),
    "disturb": (NODE, ("junk", "replay")),
}

RELOADS: dict[str, tuple[Argument, ...]] = {
    "reload": (("token", "token-and-copy", "node", "no-netmtu", "nothing"),),
    "remove-node": (NODE,),
}

COMMANDS: dict[str, tuple[Argument, ...]] = {
    "restart": (NODE, PROCESSES),
    "stop": (NODE, PROCESSES),
    "reboot": (NODE,),
    "flush-rules": (NODE,),
    "repair": (),
    "follow-advice": (),
}
"""What an operator types."""

REMEDIES: dict[str, tuple[Argument, ...]] = {"clean-up": (NODE,)}
"""What an operator types only when `status` advises it. No seed draws these."""

VERBS = PROCEDURE | FAULTS | RELAY_FAULTS | RELOADS | COMMANDS | REMEDIES


class ScriptError(Exception):
    """A script is malformed."""


RANGES = {"nodes": range(2, 6), "token": range(1000, 30_001), "message": range(64, 100_001), "rings": range(1, 3)}


@dataclass(frozen=True)
class Step:
    """One line of a script."""

    verb: str
    arguments: tuple[str, ...] = ()

    def __str__(self) -> str:
        return " ".join((self.verb, *self.arguments))

    @property
    def nodes(self) -> list[int]:
        """The nodes that it names."""
        return [int(value) for kind, value in zip(VERBS[self.verb], self.arguments, strict=True) if kind == NODE]


def step(verb: str, *arguments: object) -> Step:
    """A step with arguments of any type."""
    return Step(verb, tuple(map(str, arguments)))


@dataclass(frozen=True)
class Plan:
    """One run."""

    shape: Shape
    steps: tuple[Step, ...]

    @property
    def needs_corosync2(self) -> bool:
        """corosync 3 has neither a key nor a second ring over udpu."""
        return self.shape.encrypted or self.shape.rings > 1

    def __str__(self) -> str:
        return "; ".join([" ".join(["cluster", *self.shape.words()]), *map(str, self.steps)])


def parse(script: str) -> Plan:
    """Reads a script whose lines end with newlines or semicolons."""
    if len(script) > LONGEST_SCRIPT:
        raise ScriptError(f"the script has {len(script)} characters; the limit is {LONGEST_SCRIPT}")
    lines = [words for line in re.split(r"[;\n]", script.removeprefix("\ufeff")) if (words := line.split())]
    if not lines or lines[0][0] != "cluster":
        raise ScriptError("a script starts with a line like `cluster nodes=3 token=2000`")
    shape = _parse_shape(lines[0][1:])
    return Plan(shape, tuple(_parse_step(words, shape) for words in lines[1:]))


def _parse_shape(words: list[str]) -> Shape:
    flags = [field.name for field in fields(Shape) if field.name not in RANGES]
    values: dict[str, Any] = {}
    for word in words:
        name, _, value = word.partition("=")
        if word in flags:
            values[name] = True
        elif name not in RANGES:
            raise ScriptError(
                f"{word!r} does not describe a cluster: use {', '.join([*(f'{n}=N' for n in RANGES), *flags])}"
            )
        elif re.fullmatch(r"[0-9]{1,6}", value) and int(value) in RANGES[name]:
            values[name] = int(value)
        else:
            raise ScriptError(f"{word!r}: {name} must be between {RANGES[name][0]} and {RANGES[name][-1]}")
    try:
        return Shape(**values)
    except ValueError as error:
        raise ScriptError(str(error)) from None


def _parse_step(words: list[str], shape: Shape) -> Step:
    verb, arguments, line = words[0], tuple(words[1:]), " ".join(words)
    if verb not in VERBS:
        raise ScriptError(f"{line!r}: unknown step; use one of {', '.join(VERBS)}")
    wanted = [kind if isinstance(kind, str) else "one of " + "|".join(kind) for kind in VERBS[verb]]
    if len(arguments) != len(wanted) or not all(
        _fits(value, kind, shape) for value, kind in zip(arguments, VERBS[verb], strict=True)
    ):
        raise ScriptError(
            f"{line!r}: in this cluster of {shape.nodes} nodes, {verb} takes {'; '.join(wanted) or 'no arguments'}"
        )
    return Step(verb, arguments)


def _fits(value: str, kind: Argument, shape: Shape) -> bool:
    if kind == NODE:
        return value in map(str, range(1, shape.nodes + 1))
    if kind == TOKENS:
        return re.fullmatch(r"[0-9](\.[0-9]{1,3})?", value) is not None
    return value in (kind[: shape.rings] if kind == NETWORKS else kind)
