"""The packaged alerts, evaluated by Prometheus on what a confined monitor serves: none on a healthy cluster, the right ones otherwise."""

import json
import shlex
import signal
import tempfile
from collections.abc import Mapping
from pathlib import Path

from lab.cluster.node import Excuse, Node
from lab.harness import REPOSITORY, LaboratoryError, run
from lab.regressions.case import PROMTOOL, Case, Stage, UnmetError
from lab.regressions.status import WITH_DEVICE, WITHOUT_MARGIN

RULES = REPOSITORY / "packaging/monitoring/ringbridge-alerts.yml"
MONITOR = "ringbridge-monitor"
SCRAPES = 20
"""One a minute, for longer than any alert waits."""
SCRAPE = r"exec 3<> /dev/tcp/127.0.0.1/9809 && printf 'GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n' >&3 && cat <&3"
READ_ONLY = 'for path in / /run /var/lib/pacemaker /var/log; do mount --rbind $path $path; mount -o remount,bind,ro $path; done; exec "$@"'

Samples = Mapping[str, float]


def parse_metrics(text: str) -> Samples:
    """The value of each series."""
    samples = (line.rpartition(" ") for line in text.splitlines() if line.startswith("ringbridge_"))
    return {series: float(value) for series, _, value in samples}


def rule_test(first: Samples, second: Samples, alerts: set[str]) -> dict[str, object]:
    """A test for promtool, in which gauges stay as they are in `second`, and counters go on growing as they did since `first`."""
    inputs = [{"series": 'up{job="ringbridge",instance="node"}', "values": f"1+0x{SCRAPES}"}]
    for series, value in second.items():
        name, _, labels = series.partition("{")
        growth = value - first.get(series, 0) if name.endswith(("_total", "_bucket", "_count", "_sum")) else 0
        labelled = f'{name}{{job="ringbridge",instance="node"{"," * bool(labels)}{labels or "}"}'
        inputs.append({"series": labelled, "values": f"{value:f}+{growth:f}x{SCRAPES}"})
    expected = [{"labels": f'{{alertname="{name}"}}', "value": 1} for name in sorted(alerts)]
    query = {
        "expr": 'group by (alertname) (ALERTS{alertstate="firing"})',
        "eval_time": f"{SCRAPES}m",
        "exp_samples": expected,
    }
    return {
        "rule_files": [str(RULES)],
        "tests": [{"interval": "1m", "input_series": inputs, "promql_expr_test": [query]}],
    }


def _start_monitor(node: Node) -> None:
    """With the capabilities of its unit, and the read-only file system. A node without a relay gets `--cluster`."""
    unit = node.services.unit(MONITOR)
    kept = "".join(f",+{name.removeprefix('CAP_').lower()}" for name in unit.words("CapabilityBoundingSet"))
    confined = [
        "unshare",
        "--mount",
        "sh",
        "-ec",
        READ_ONLY,
        "sh",
        "setpriv",
        "--no-new-privs",
        f"--bounding-set=-all{kept}",
    ]
    options = "--listen 127.0.0.1:9809" + " --cluster" * (not node.has_ringbridge)
    command = f"{shlex.join(confined)} {unit.last('ExecStart', '')} {options}"
    node.drop_in(MONITOR, "confined.conf", f"ExecStart=\nExecStart={command}\n")
    node.services.start(MONITOR)


def _scrape(node: Node) -> Samples:
    return parse_metrics(node.host.run("bash", "-c", SCRAPE).text)


def _await(stage: Stage, number: int, wanted: Samples) -> Samples:
    """The first scrape that has the `wanted` values."""
    scrapes: list[Samples] = [{}]

    def has_them() -> bool:
        scrapes[0] = _scrape(stage[number])
        return wanted.items() <= scrapes[0].items()

    try:
        stage.expect(f"the monitor of node{number} serves {wanted}", has_them)
    except UnmetError as error:
        raise UnmetError(f"{error}, but it serves { {series: scrapes[0].get(series) for series in wanted} }") from None
    return scrapes[0]


def _expect_alerts(stage: Stage, number: int, wanted: Samples, *alerts: str, tokens: float = 0.75) -> None:
    """Exactly these alerts fire if the cluster stays as it is once the monitor serves the `wanted` values."""
    first = _await(stage, number, wanted)
    stage.wait(tokens)
    test = rule_test(first, _await(stage, number, wanted), {f"Ringbridge{name}" for name in alerts})
    with tempfile.TemporaryDirectory() as directory:
        Path(directory, "test.yml").write_text(json.dumps(test))
        output = run([str(PROMTOOL), "test", "rules", f"{directory}/test.yml"])
    if output.code not in (0, 1):
        raise LaboratoryError(f"promtool exits with {output.code}: {output.errors}")
    if output.code:
        raise UnmetError(
            f"the alerts of node{number} are {list(alerts)}, but promtool says: {' '.join((output.text + output.errors).split())}"
        )


def _running(*daemons: str) -> dict[str, float]:
    return {f'ringbridge_observed{{source="{daemon}",status="running"}}': 1 for daemon in daemons}


HEALTHY: dict[str, float] = {"ringbridge_problems": 0, **_running("corosync")}


def _two_nodes(stage: Stage) -> None:
    """Only a monitor that reaches Pacemaker's IPC sees it running: 2.1 on node1, and 3.0 on node2."""
    for number in (1, 2):
        _start_monitor(stage[number])
    for number in (1, 2):
        _expect_alerts(stage, number, HEALTHY | _running("pacemaker") | {"ringbridge_pacemaker_idle": 1})
    stage[1].host.run("crm_resource", "--fail", "--resource", "writer", "--node", "node1", timeout=30)
    failed = _running("corosync") | {"ringbridge_pacemaker_failed_actions": 1, "ringbridge_pacemaker_idle": 1}
    _expect_alerts(stage, 2, failed, "NeedsAttention", "PacemakerActionFailed")


def _device(stage: Stage) -> None:
    _start_monitor(stage[2])
    _expect_alerts(stage, 2, HEALTHY | {"ringbridge_quorum_device_voting": 1})
    stage.play("stop 2 qdevice")
    without = {"ringbridge_quorum_device_voting": 0, 'ringbridge_quorum_votes{side="ring",type="total_votes"}': 2}
    _expect_alerts(stage, 2, without, "NeedsAttention", "QuorumAtRisk", "QuorumDeviceNotVoting")


def _no_margin(stage: Stage) -> None:
    node = stage[3]
    _start_monitor(node)
    _expect_alerts(
        stage, 3, {'ringbridge_quorum_votes{side="ring",type="quorum"}': 2}, "NeedsAttention", "QuorumAtRisk"
    )
    stage.play("stop-stack 1")
    _expect_alerts(stage, 3, {'ringbridge_quorate{side="ring"}': 0}, "NeedsAttention", "NotQuorate", "RingLacksVotes")
    node.impair(Excuse.UNTIL_REPAIR)
    node.signal("corosync", signal.SIGSTOP)
    _expect_alerts(
        stage, 3, {'ringbridge_observed{source="corosync",status="unknown"}': 1}, "NeedsAttention", "DaemonNotAnswering"
    )


def _long_token(stage: Stage) -> None:
    """Without its clients the ring is idle, and holds the token for almost 6 s."""
    _start_monitor(stage[2])
    for node in stage.cluster.nodes.values():
        node.services.signal("witness", signal.SIGSTOP)
    stage.wait(0.1)
    _expect_alerts(stage, 2, HEALTHY | {"ringbridge_token_timeout_seconds": 30}, tokens=0.45)


CASES = (
    Case("alerts-with-a-long-token", "cluster nodes=2 token=30000; upgrade 2", _long_token, needs_promtool=True),
    Case("alerts-with-two-node", "cluster nodes=2 token=3000 pacemaker; upgrade 2", _two_nodes, needs_promtool=True),
    Case("alerts-with-a-device", WITH_DEVICE, _device, needs_promtool=True),
    Case("alerts-without-margin", WITHOUT_MARGIN, _no_margin, needs_promtool=True),
)
