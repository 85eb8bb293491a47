"""The corosync.conf of an experiment."""

from lab.cluster.corosync_conf import NO_REAL_TIME, CorosyncConf, Member, reference
from lab.quorum.draw import COROSYNC3, NETWORK, Experiment


def corosync_conf(experiment: Experiment) -> str:
    """The file that all nodes have. Their addresses ascend in the order of the nodelist."""
    members = [
        Member([NETWORK.address(host)], nodeid=node, votes=votes)
        for host, (node, votes) in enumerate(experiment.votes.items(), 1)
    ]
    file = CorosyncConf(
        totem={**reference(NETWORK, is_knet=False).totem, "cluster_name": f"seed{experiment.seed}"},
        members=members,
        quorum=experiment.options,
        logging={"to_stderr": "yes", "to_syslog": "no"},
    )
    return file.text() + NO_REAL_TIME * (experiment.daemon == COROSYNC3)
