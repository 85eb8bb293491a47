"""`set-cib-aside` never moves the only CIB away."""

from lab.regressions.case import Case, Stage

ONE_UPGRADED = "cluster nodes=2 token=2000 pacemaker; upgrade 2"


def _expect_set_aside_once(stage: Stage) -> None:
    """That is at node2's upgrade, beside node1's Pacemaker. The judge checks that the service runs."""
    directory = stage[2].host.disk / "var/lib/pacemaker"
    stage.expect("the CIB has been set aside exactly once", lambda: len(list(directory.glob("cib.*"))) == 1)
    stage.expect("Pacemaker runs on node2", lambda: stage[2].runs("pacemaker"))


def _old_node_without_pacemaker(stage: Stage) -> None:
    """Pacemaker starts no resource while it cannot probe a member, so node1 has to leave before the service is judged."""
    stage[2].services.start("pacemaker")
    _expect_set_aside_once(stage)
    stage.play("stop-stack 1; start-pacemaker 2")


CASES = (
    Case("cib-of-the-only-node", f"{ONE_UPGRADED}; stop-stack 1; restart 2 pacemaker", _expect_set_aside_once),
    Case(
        "cib-beside-a-stopped-pacemaker",
        f"{ONE_UPGRADED}; stop 2 pacemaker; stop 1 pacemaker",
        _old_node_without_pacemaker,
    ),
)
