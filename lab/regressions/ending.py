"""The end of the upgrade is a commit: it waits for the direct paths, survives restarts and strangers, and can be reopened."""

import re

from lab.campaign.procedure import STOP_RELAYS
from lab.cluster.corosync_conf import DEFAULT_PORT
from lab.regressions.case import Case, Stage

ALL_UPGRADED = "upgrade 3; upgrade 2; upgrade 1"


def _expect_held_back(stage: Stage, pair: str) -> None:
    """node2 and node3 are upgraded, and corosync 3's port is closed for `pair`."""
    ports = "|".join(map(str, stage.cluster.ports["new"]))
    problem = rf"UDP port ({ports}) is blocked from {pair}"
    stage.expect_status(3, 1, problems=problem)
    stage.play("upgrade 1")
    with stage.steady():
        stage.wait(3)
        for number in stage.cluster.nodes:
            stage.expect_status(
                number, 1, problems=rf"UDP port ({ports}) is blocked from node\d to node\d", progress="^(?!aside)"
            )
        stage.play("repair")
        stage.expect_bypass()
        stage.wait(1.5)


def _closed_everywhere(stage: Stage) -> None:
    _expect_held_back(stage, "node[23] to node[23]")


def _closed_on_node3(stage: Stage) -> None:
    _expect_held_back(stage, "node2 to node3")


def _late_relay(stage: Stage) -> None:
    """Only the last node still has a relay."""
    last = len(stage.cluster.nodes)
    stage.expect("the other relays are stopped", lambda: not any(stage[number].relays() for number in range(1, last)))
    stage.play_steadily(f"kill {last} relay")
    stage.play(f"reboot {last}")

    def is_over() -> object:
        answer = stage[last].run_status()
        return re.search(f"{STOP_RELAYS}|upgrade is complete", answer.text + answer.errors)

    stage.expect("status says that the upgrade is over", is_over)


def _rollback(stage: Stage) -> None:
    stage.expect_bypass()
    stage.play("rollback 1")
    stage.expect_status(3, 0, progress="mixed")
    stage.play("reboot 3; upgrade 1")
    stage.expect_bypass()


def _strangers_after_the_bypass(stage: Stage) -> None:
    stage.expect_bypass()
    sockets = [node.host.path("/proc/1/net/udp") for node in stage.cluster.nodes.values()]
    stage.expect(
        "the old port is closed",
        lambda: all(f":{DEFAULT_PORT:04X} " not in path.read_text() for path in sockets),
    )
    stage.play_steadily("disturb 1 junk; disturb 3 replay")
    stage.expect_bypass()


def _strangers_with_an_old_key(stage: Stage) -> None:
    stage.play_steadily("disturb 2 junk")
    stage.expect_status(3, 0, progress="mixed")


RETIRED = "retire-relay 1; retire-relay 2"
CASES = (
    Case(
        "late-relay-of-two", "cluster nodes=2 token=2000 pacemaker; upgrade 2; upgrade 1; retire-relay 1", _late_relay
    ),
    Case("late-relay", f"cluster nodes=3 token=2000; {ALL_UPGRADED}; {RETIRED}", _late_relay),
    Case(
        "late-relay-without-netmtu",
        f"cluster nodes=3 token=2000; {ALL_UPGRADED}; {RETIRED}; reload no-netmtu",
        _late_relay,
    ),
    Case(
        "closed-port",
        "cluster nodes=3 token=2000; upgrade 3; close-port-on-new-systems new; upgrade 2",
        _closed_everywhere,
    ),
    Case(
        "closed-port-ipv6", "cluster nodes=3 token=2000 ipv6; upgrade 3; upgrade 2; close-port 3 new", _closed_on_node3
    ),
    Case(
        "closed-port-of-one-link",
        "cluster nodes=3 token=2000 rings=2; upgrade 3; upgrade 2; close-link 3 1",
        _closed_on_node3,
    ),
    Case("rollback-after-bypass", f"cluster nodes=3 token=2000; {ALL_UPGRADED}", _rollback),
    Case(
        "rollback-after-retirement",
        f"cluster nodes=3 token=2000; {ALL_UPGRADED}; {RETIRED}; retire-relay 3; rollback 1",
    ),
    Case("strangers-after-bypass", f"cluster nodes=3 token=2000; {ALL_UPGRADED}", _strangers_after_the_bypass),
    Case(
        "strangers-with-old-key",
        "cluster nodes=3 token=2000 encrypted; upgrade 3; upgrade 2",
        _strangers_with_an_old_key,
    ),
)
