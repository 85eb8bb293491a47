"""`set-cib-aside` never moves the only CIB away."""

from dataclasses import dataclass

from lab.regressions.case import Case, Stage

ONE_UPGRADED = "cluster nodes=2 token=2000 pacemaker; upgrade 2"


@dataclass(frozen=True)
class _KeepsItsCIB:
    """The upgrade has set node2's CIB aside once, and `script` must not do so again. The judge sees to it that the service runs."""

    script: str

    def __call__(self, stage: Stage) -> None:
        directory = stage[2].host.disk / "var/lib/pacemaker"
        stage.expect("the CIB is set aside beside an old Pacemaker", lambda: len(list(directory.glob("cib.*"))) == 1)
        stage.play(self.script)
        stage.expect("the only CIB stays", lambda: len(list(directory.glob("cib.*"))) == 1)
        stage.expect("Pacemaker runs on node2", lambda: stage[2].runs("pacemaker"))


CASES = (
    Case("cib-of-the-only-node", ONE_UPGRADED, _KeepsItsCIB("stop-stack 1; restart 2 pacemaker")),
    Case("cib-beside-a-stopped-pacemaker", ONE_UPGRADED, _KeepsItsCIB("stop 2 pacemaker; stop 1 pacemaker; start-pacemaker 2")),
)
