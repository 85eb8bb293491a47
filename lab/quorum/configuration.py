"""Writes the corosync.conf of an experiment."""

from lab.campaign.configuration import NO_REAL_TIME, address, section
from lab.quorum.draw import COROSYNC3, NETWORK, Experiment, Options


def corosync_conf(experiment: Experiment) -> str:
    """The file that all nodes have. Their addresses ascend in the order of the nodelist."""
    totem = section(
        "totem",
        "version: 2",
        f"cluster_name: seed{experiment.seed}",
        "token: 2000",
        "token_coefficient: 0",
        "seqno_unchanged_const: 3",
        "ip_version: ipv4",
        "transport: udpu",
        "secauth: off",
    )
    nodes = [
        section(
            "node",
            f"ring0_addr: {address(NETWORK, host, 0)}",
            f"nodeid: {node}",
            "" if votes is None else f"quorum_votes: {votes}",
        )
        for host, (node, votes) in enumerate(experiment.votes.items(), 1)
    ]
    quorum = _nested("quorum", {"provider": "corosync_votequorum"} | experiment.options)
    logging = section("logging", "to_stderr: yes", "to_syslog: no")
    return totem + section("nodelist", *nodes) + quorum + logging + NO_REAL_TIME * (experiment.daemon == COROSYNC3)


def _nested(name: str, options: Options) -> str:
    inner: dict[str, Options] = {}
    lines = []
    for path, value in options.items():
        key, _, rest = path.partition(".")
        if rest:
            inner.setdefault(key, {})[rest] = value
        else:
            lines.append(f"{key}: {value}")
    return section(name, *lines, *(_nested(key, options) for key, options in inner.items()))
