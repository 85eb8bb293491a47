"""Four nodes: all on cman, or two on cman and two with corosync and a bridge each."""

import json
import os
import signal
import time
from collections import defaultdict
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from lab.cluster.waiting import wait_until
from lab.harness import Host, Laboratory, LaboratoryError, System
from lab.ports.observations import Observations
from lab.ports.programs import Child, CmanPrograms, ExamplePrograms, Programs
from lab.ports.script import NODES, UPGRADED

TIMEOUT = 90
RESTART_SECONDS = 0.2
"""As in the unit of the bridge."""
CHECK_SECONDS = 3
"""A CHECK transition can follow a join, and the daemon of 2005 loses the messages that it blocks."""
BRIDGE_YAML = "/mnt/bridge.yaml"
FAST_TIMERS = "{ joinWait: 1500, newCluster: 700, duplicateJoin: 1 s, hello: 1 s }"
"""Shortens the forming of an emulated cluster."""


class ClusterError(LaboratoryError):
    """A cluster has not done what a script needs."""


def require(what: str, condition: Callable[[], object], period: float = 0.005) -> None:
    """Waits until `condition` holds."""
    if not wait_until(condition, TIMEOUT, period):
        raise ClusterError(f"waited {TIMEOUT} s in vain for {what}")


@dataclass(frozen=True)
class Software:
    """What the hosts run."""

    ringbridge: Path
    example: Path
    daemon: Path | None
    """The prefix of a real cman; None to emulate it."""


class PortCluster:
    """It has formed when the constructor returns."""

    def __init__(self, laboratory: Laboratory, software: Software, is_bridged: bool) -> None:
        self.is_bridged = is_bridged
        self.is_emulated = software.daemon is None
        self.observations: Observations = defaultdict(list)
        self.programs: dict[int, Programs] = {}
        self._laboratory = laboratory
        self._software = software
        self._bridge_hosts: list[Host] = []
        """The first has the active bridge."""
        for name, text in _files("{}" if software.daemon else FAST_TIMERS).items():
            (laboratory.shared / name).write_text(text)
        (laboratory.shared / "key").touch(0o600)
        (laboratory.shared / "key").write_bytes(os.urandom(256))
        for node in NODES:
            start = self._start_upgraded if is_bridged and node in UPGRADED else self._start_legacy
            self.programs[node] = start(node)
        if is_bridged:
            require("a healthy bridge", lambda: self._is_ready(needs_health=True), 0.3)

    def _boot(self, node: int, *addresses: str) -> Host:
        software = self._software
        host = self._laboratory.add_host(f"node{node}", node, [[]])
        binds = {software.ringbridge.parent, software.example.parent, software.daemon, Path(__file__).parent}
        host.boot(System(binds=tuple(sorted(filter(None, binds)))))
        for address in addresses:
            host.configure_network("ip", "address", "add", f"{address}/16", "broadcast", "+", "dev", "eth0")
        return host

    def _start_legacy(self, node: int) -> Programs:
        host = self._boot(node, f"10.77.1.{node}")
        if daemon := self._software.daemon:
            tool = str(daemon / "sbin/cman_tool")
            options = f"-X -d -c lab -r 1 -e {len(NODES)} -n 10.77.1.{node} -o node{node} -N {node}"
            Child(host, tool, "join", *options.split())
            require(f"cman on node{node}", lambda: host.run(tool, "wait").code == 0, 0.5)
            time.sleep(CHECK_SECONDS)
            client = Path(__file__).with_name("libcman_client.py")
            return CmanPrograms(node, self.observations, host, "python3", client, daemon / "lib/libcman.so")
        command = [self._software.ringbridge, "node", "--json", "--config", f"/mnt/node{node}.yaml"]
        programs = CmanPrograms(node, self.observations, host, *command)
        require(f"cman on node{node}", lambda: programs.has_joined)
        return programs

    def _start_upgraded(self, node: int) -> Programs:
        host = self._boot(node, f"10.77.2.{node}", f"10.77.3.{node}")
        Child(host, "corosync", "-f", "-c", "/mnt/corosync.conf")
        self._bridge_hosts.append(host)
        self._start_bridge(host)
        return ExamplePrograms(node, self.observations, host, self._software.example)

    def _start_bridge(self, host: Host) -> None:
        Child(host, self._software.ringbridge, "bridge", "--config", BRIDGE_YAML)

    def _is_ready(self, needs_health: bool = False) -> bool:
        output = self._bridge_hosts[0].run(str(self._software.ringbridge), "status", "--json", "--config", BRIDGE_YAML)
        if not output.text:
            return False
        status = json.loads(output.text)
        return status["isConverged"] and status["standby"]["isReady"] and not (needs_health and status["problems"])

    def await_standby(self) -> None:
        """Waits until the bridges could swap roles."""
        require("the standby bridge", self._is_ready, 0.3)

    def _command(self, option: str) -> None:
        command = [str(self._software.ringbridge), "bridge", "--config", BRIDGE_YAML, option]
        if (output := self._bridge_hosts[0].run(*command, timeout=TIMEOUT)).code:
            raise ClusterError(f"{option}: {output.errors.strip()}")

    def restart(self) -> None:
        """A planned restart of the active bridge."""
        self._command("--restart")

    def swap(self) -> None:
        """The bridges swap roles."""
        self._command("--hand-over")
        self._bridge_hosts.reverse()

    def kill(self) -> None:
        """Kills the active bridge, and starts it again."""
        host = self._bridge_hosts[0]

        def bridges() -> list[int]:
            return [process.pid for process in host.processes() if "bridge" in process.arguments]

        host.signal(bridges(), signal.SIGKILL)
        require("the end of the bridge", lambda: not bridges())
        time.sleep(RESTART_SECONDS)
        self._start_bridge(host)


def _files(timers: str) -> dict[str, str]:
    nodelist = "".join(f"node {{\nnodeid: {n}\nname: node{n}\nring0_addr: 10.77.2.{n}\n}}\n" for n in NODES)
    names = "".join(f'<clusternode name="node{n}" nodeid="{n}"/>' for n in NODES)
    addresses = ", ".join(f"node{n}: 10.77.1.{n}" for n in NODES)
    first, second = (f"{{ name: node{n}, address: 10.77.3.{n} }}" for n in UPGRADED)
    files = {
        "corosync.conf": "totem {\nversion: 2\ncluster_name: lab\ntransport: knet\nknet_mtu: 1280\n}\n"
        "system {\nsched_rr: no\n}\nlogging {\nto_syslog: no\ntimestamp: hires\n}\n"
        f"quorum {{\nprovider: corosync_votequorum\n}}\nnodelist {{\n{nodelist}}}\n",
        "cluster.conf": f'<cluster name="lab" config_version="1"><clusternodes>{names}</clusternodes></cluster>',
        "bridge.yaml": "cluster: lab\nmanageAddresses: true\nfencing: { method: manual }\n"
        "totem: { corosyncConf: corosync.conf, interface: eth0 }\n"
        f"legacy: {{ clusterConf: cluster.conf, interface: eth0, addresses: {{ {addresses} }}, timers: {timers} }}\n"
        f"standby: {{ first: {first}, second: {second}, keyFile: /mnt/key }}\n",
    }
    for node in NODES:
        files[f"node{node}.yaml"] = (
            f"protocol: cman\ncluster: lab\nname: node{node}\nid: {node}\nexpectedVotes: {len(NODES)}\n"
            f"address: 10.77.1.{node}\ntimers: {timers}\n"
        )
    return files
