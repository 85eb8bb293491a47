"""Plants secrets on the sweep's nodes, and searches each program's arguments and each report of an upgrade for them."""

import socket
import tempfile
import unittest
import warnings
from pathlib import Path

from lab.campaign import campaign
from lab.sweep import snapshots
from lab.sweep.calls import DONE, WORKSTATION, Call, failure
from lab.sweep.courses import COURSES
from lab.sweep.machines import Machines, install
from lab.sweep.model.state import Cluster
from lab.sweep.run import WAIT_SECONDS, Run, Stop

SECRET = "canary"
FENCE_PASSWORD = f"{SECRET}-fence"
CLUSTER_CONF = "/etc/cluster/cluster.conf"
LEFTOVERS = "/var/lib/cluster-preparation"
FAILING_HOOK = "workstation: upgrade-system"
REPORTS = ("*report.*", "*.ndjson", "*.txt", "*.json", "systems/*/*.sh", "systems/*/*.txt", "systems/*/*.json")


class WatchedRun(Run):
    """Adds the arguments of every program to `lines`."""

    def __init__(self, cluster: Cluster, words: list[str], lines: list[str]) -> None:
        self._lines = lines
        super().__init__(cluster, words)

    def _serve(self, connection: socket.socket, call: Call) -> None:
        # For a fence agent without arguments, the laboratory passes the lines of its input instead.
        is_input = call.tool.startswith("fence_") and not any(word.startswith("-") for word in call.words)
        self._lines.append(call.tool if is_input else call.line)
        super()._serve(connection, call)

    def complete(self) -> int | None:
        try:
            while self.advance(lambda: False) is Stop.WAITING:
                self.cluster.machines.driver_clocks.advance(wall=WAIT_SECONDS)
        finally:
            self.close()
        self._lines.append(self.output)
        return self.status


def plant(cluster: Cluster) -> None:
    machines = cluster.machines
    pair = f'<nvpair id="secret" name="password" value="{FENCE_PASSWORD}"/>'
    cluster.state.cib = cluster.state.cib.replace('<nvpair id="pdu-node1', f'{pair}<nvpair id="pdu-node1', 1)
    for node in cluster.state.nodes:
        machines.write(node, "/etc/shadow", f"shop:$6${SECRET}:1::::::\n")
        machines.write(node, "/etc/sysconfig/shop", f"PASSWORD={SECRET}-file\n")
        machines.write(node, "/etc/init.d/shop", machines.read(node, "/etc/init.d/shop") + "\n. /etc/sysconfig/shop\n")
        if cluster.state.generation:
            device = f'agent="fence_mock" passwd="{FENCE_PASSWORD}"'
            machines.write(node, CLUSTER_CONF, machines.read(node, CLUSTER_CONF).replace('agent="fence_mock"', device))


def upgrade(scratch: Path, course: str) -> list[str]:
    """Returns all that another user of a host, or the reader of a ticket, could have seen."""
    # The machines end with the lane's process.
    warnings.simplefilter("ignore", ResourceWarning)
    machines = Machines(scratch)
    cluster = snapshots.build(machines, course)
    plant(cluster)
    lines: list[str] = []
    for label, command in COURSES[course].commands.items():
        if label == "first":
            # The hook prints the password without any marker.
            cluster.state.answers[FAILING_HOOK] = failure(f"the device refuses {FENCE_PASSWORD} today")
            WatchedRun(cluster, command.words, lines).complete()
            del cluster.state.answers[FAILING_HOOK]
        if label == "finish" and cluster.state.generation:
            machines.write("node1", f"{LEFTOVERS}/replaced/1/etc/shadow", SECRET)
            # The model runs the real tool on a host that is no node, which it then cannot find in the CIB.
            cluster.state.answers[r"node\d: crm_attribute --type=rsc_defaults"] = DONE
        run = WatchedRun(cluster, command.words, lines)
        if run.complete() != command.status:
            raise AssertionError(f"`{command.text}` fails: {run.last_words}")
    files = [path for pattern in REPORTS for path in machines.path(WORKSTATION, "plan").glob(pattern)]
    for node in cluster.state.nodes:
        files += machines.path(node, "/var/log").glob("ringbridge*.log")
        files += [path for path in machines.path(node, LEFTOVERS).rglob("*") if path.is_file()]
    return lines + [f"{path.name}: {path.read_text(errors='replace')}" for path in files]


class SecretTests(unittest.TestCase):
    def check(self, course: str) -> None:
        with tempfile.TemporaryDirectory() as output, campaign.claim(Path(output)) as scratch:
            install(scratch)
            with campaign.pool(1) as lane:
                texts = lane.submit(upgrade, scratch, course).result()
        self.assertTrue(any("the device refuses *** today" in text for text in texts))
        leaks = [(text[:60], text.partition(SECRET)[0][-100:]) for text in texts if SECRET in text]
        self.assertEqual(leaks, [])

    def test_a_move_from_cman(self) -> None:
        self.check("script")

    def test_an_upgrade_through_the_relay(self) -> None:
        self.check("relay")
