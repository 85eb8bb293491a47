"""Draws a quorum configuration from a seed, and what happens to its cluster."""

from dataclasses import dataclass
from random import Random

from lab.cluster.shape import Shape

COROSYNC2 = "2.4.6"
COROSYNC3 = "3.1.7"
NETWORK = Shape()
"""The hosts have the addresses that they have in the simplest campaign."""
QUORUM_SERVER = 9
"""The host number of corosync-qnetd, whose address is part of the recorded table."""
WINDOW = 1000
"""last_man_standing_window, in milliseconds."""

Votes = dict[int, int | None]
"""quorum_votes by node id, in the order of the nodelist. None where it is not written."""
Options = dict[str, str]
"""The keys of the quorum section, by their paths below `quorum.`."""


@dataclass(frozen=True)
class Experiment:
    """A cluster that starts whole, and then loses nodes one by one or splits."""

    seed: int
    daemon: str
    votes: Votes
    options: Options
    stops: tuple[int, ...]
    parts: tuple[frozenset[int], ...]

    @property
    def has_device(self) -> bool:
        """Whether the nodes run corosync-qdevice."""
        return "device.model" in self.options


def _device(algorithm: str | None, votes: int | None) -> Options:
    options = {"device.model": "net", "device.net.host": NETWORK.address(QUORUM_SERVER), "device.net.tls": "off"}
    return (
        options
        | ({"device.net.algorithm": algorithm} if algorithm else {})
        | ({} if votes is None else {"device.votes": str(votes)})
    )


_TWO: Votes = {1: None, 2: None}
_THREE: Votes = {1: None, 2: None, 3: None}
_FFSPLIT = _device("ffsplit", 1)
LISTED: dict[int, tuple[Votes, Options]] = {
    1: (_TWO, {"expected_votes": "3"} | _FFSPLIT),
    2: (_THREE | {1: 4}, _FFSPLIT),
    3: (_THREE, _device("lms", None)),
    4: (_THREE, {"two_node": "1"}),
    5: (_TWO, {"expected_votes": "3", "two_node": "0", "device.net.tie_breaker": "lowest"} | _FFSPLIT),
    6: (_TWO, {"expected_votes": "2", "two_nodes": "1"}),
    7: (_TWO, {"expected_votes": "6", "device.net.tie_breaker": "lowest"} | _FFSPLIT),
}
"""The first seeds are configurations whose votes are easy to miscount. Seed 6 misspells two_node on purpose."""


def draw(seed: int) -> Experiment:
    """The same seed always gives the same experiment."""
    random = Random(seed)
    if seed in LISTED:
        votes, options = LISTED[seed]
        return Experiment(seed, COROSYNC3, votes, options, _stops(random, list(votes)), ())
    daemon = COROSYNC2 if random.random() < 0.25 else COROSYNC3
    votes = _votes(random)
    ids, total = list(votes), sum(1 if count is None else count for count in votes.values())
    options = _with_device(random, ids, total) if random.random() < 0.42 else _without_device(random, ids, total)
    if random.random() < 0.07:
        options = _spoil(random, options, ids, total)
    # Tie-breakers show only in a partition, and mostly in an even one.
    has_tie_breaker = "auto_tie_breaker" in options or "device.net.tie_breaker" in options
    if random.random() < (0.35 if has_tie_breaker else 0.1):
        part = frozenset(random.sample(ids, len(ids) // 2 if random.random() < 0.7 else random.randrange(1, len(ids))))
        return Experiment(seed, daemon, votes, options, (), (part, frozenset(ids) - part))
    return Experiment(seed, daemon, votes, options, _stops(random, ids), ())


def _stops(random: Random, ids: list[int]) -> tuple[int, ...]:
    return tuple(random.sample(ids, min(2, len(ids) - 1)))


def _votes(random: Random) -> Votes:
    count = random.choices((2, 3, 4, 5, 6), (33, 30, 25, 7, 5))[0]
    ids = random.choices(
        (list(range(1, count + 1)), random.sample(range(1, 20), count), random.sample(range(1, 2**31), count)),
        (60, 32, 8),
    )[0]
    kind = random.choices(("unwritten", "even", "uneven", "zero"), (52, 14, 24, 10))[0]
    if kind == "unwritten":
        return dict.fromkeys(ids)
    if kind == "even":
        return dict.fromkeys(ids, random.choice((1, 1, 2, 3)))
    votes = {node: random.choice((None, 1, 1, 2, 2, 3, 5) if kind == "uneven" else (None, None, 1, 2)) for node in ids}
    return votes | {random.choice(ids): 0 if kind == "zero" else random.choice((2, 3, 4))}


def _expected_votes(random: Random, right: int, least: int) -> Options:
    value = random.choices((None, right, right - random.randint(1, 2), right + random.randint(1, 3)), (52, 18, 14, 16))[
        0
    ]
    return {} if value is None else {"expected_votes": str(max(least, value))}


def _switch(random: Random, key: str, on: float, off: float = 0.04) -> Options:
    return random.choices(({key: "1"}, {key: "0"}, {}), (on, off, 1 - on - off))[0]


def _last_man_standing() -> Options:
    return {"last_man_standing": "1", "last_man_standing_window": str(WINDOW)}


def _without_device(random: Random, ids: list[int], total: int) -> Options:
    options = _expected_votes(random, total, least=1)
    options |= _switch(random, "two_node", {2: 0.45, 3: 0.15}.get(len(ids), 0.04))
    options |= _switch(random, "wait_for_all", 0.27, off=0.12)
    options |= _switch(random, "allow_downscale", 0.12)
    if random.random() < 0.38:
        options["auto_tie_breaker"] = "1"
        listed = " ".join(map(str, random.sample(ids, random.randint(1, min(3, len(ids))))))
        if node := random.choice((None, "lowest", "highest", listed, listed)):
            options["auto_tie_breaker_node"] = node
    return options | (_last_man_standing() if random.random() < 0.25 else {})


def _with_device(random: Random, ids: list[int], total: int) -> Options:
    # ffsplit, the default, runs only if every node and the device have one vote. Anything else is therefore rare with it.
    is_plain = total == len(ids)
    algorithm = random.choices(("ffsplit", None, "lms"), (55, 12, 33) if is_plain else (7, 2, 91))[0]
    if algorithm == "lms":
        votes = random.choices((None, len(ids) - 1, random.randint(0, 3)), (80 * is_plain, 30, 25))[0]
    else:
        votes = random.choices((None, 1, 2), (7, 90, 3))[0]
    options = _device(algorithm, votes)
    if votes is not None:
        options |= _expected_votes(random, total + votes, least=votes + 2)
    if tie_breaker := random.choice((None, None, "lowest", "highest", str(random.choice(ids)))):
        options["device.net.tie_breaker"] = tie_breaker
    return options | _switch(random, "wait_for_all", 0.15) | _switch(random, "two_node", 0, off=0.08)


def _spoil(random: Random, options: Options, ids: list[int], total: int) -> Options:
    """Adds a mistake that corosync or corosync-qdevice is likely to refuse. Whether it does is for the run to show."""
    if "device.model" not in options:
        options = _with_device(random, ids, total)

    def without(unwanted: str) -> Options:
        return {key: value for key, value in options.items() if key != unwanted}

    return random.choice(
        (
            options | {"two_node": "1"},
            options | {"auto_tie_breaker": "1"},
            options | {"allow_downscale": "1"},
            options | _last_man_standing(),
            options | {"device.votes": str(total), "expected_votes": str(total + random.randint(0, 1))},
            without("device.votes") | {"expected_votes": str(total + 1)},
            without("device.votes"),
            options | {"device.net.algorithm": random.choice(("majority", "LMS"))},
            options | {"device.net.tie_breaker": random.choice(("first", "0"))},
            without("device.net.host"),
        )
    )
