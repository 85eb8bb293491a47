"""Types `ringbridge upgrade`, and records for the judge what should be true afterwards."""

import itertools
import re
import shlex
import time
from collections.abc import Callable
from pathlib import Path

from lab.cluster.waiting import wait_until
from lab.driver.administrator import DIRECTORY
from lab.driver.command import Command, Line
from lab.driver.installation import HOOKS
from lab.driver.server import Server
from lab.driver.site import WORKSTATION
from lab.legacy.system import CLUSTER_CONF, Generation
from lab.migration.configuration import SECOND_LINK, SPARE_HOSTS, public_address
from lab.migration.site import Site

PATIENT = 180
IMPATIENT = 30
"""--timeout in seconds. The short one is for a gate that a fault keeps closed."""
SETTLE = 2
CLIENT_PATIENCE = 10
LEFTOVERS = (
    "ls -d /etc/ringbridge/* /etc/systemd/system/ringbridge* /etc/systemd/system/*/ringbridge*"
    " /opt/ringbridge-upgrade /var/lib/ringbridge-upgrade/* /var/lib/ringbridge/* /run/ringbridge/*"
    " /etc/rc?.d/*ringbridge* /etc/cluster/*ringbridge*"
)
NEW_UNITS = ("corosync.service", "pacemaker.service")
RUNNING_UNITS = "systemctl list-units --plain --no-legend 'ringbridge*' | cut -d ' ' -f 1"
ASK_CCSD = (
    "n=$(ccs_test connect force | sed -n 's/.* = //p');"
    " ccs_test get $n /cluster/@config_version; ccs_test disconnect $n"
)
VERSIONS = {"disk": r"config_version=.(\d+)", "ccsd": r"Value = <(\d+)>", "cman": r"Config [Vv]ersion: (\d+)"}

Reaction = Callable[[Command, Line], None]


class Stuck(Exception):
    """The driver has not done what its manual says, which fails the run."""


class Administrator:
    """Works at the workstation of a site."""

    def __init__(self, site: Site, directory: Path) -> None:
        self.site = site
        self.command: Command | None = None
        """The latest call of the driver."""
        self.code = 0
        """Its exit status."""
        self._directory = directory
        self._numbers = itertools.count(1)

    def call(self, *words: str, react: Reaction | None = None) -> Line:
        """Returns the last line. Its outcome is `killed` if `react` has killed the driver."""
        if words[0] == "rollback":
            # A node's root is a view of this host's files. The hook `snapshot` replaces the old system's archive.
            words += ("--accept=archived", "--old-programs-may-open-data=yes")
        stem = self._directory / f"{next(self._numbers):02}-{words[0]}"
        since = time.time()
        command = Command(self.site.workstation.host, shlex.join(["ringbridge", "upgrade", *words, "--json"]), stem)
        self.command = command
        self.code = command.follow((lambda line: react(command, line)) if react else None)
        lines: list[Line] = [{"summary": stem.with_suffix(".err").read_text()}, *command.lines]
        result = {"outcome": "killed"} if command.was_killed else lines[-1]
        self.site.journal.record(
            "driver", since=since, words=words, code=self.code, outcome=result.get("outcome"), result=result
        )
        return result

    def drive(self, verb: str, *options: str, timeout: int = PATIENT, react: Reaction | None = None) -> Line:
        """Calls `apply`, `rollback` or `finish`."""
        return self.call(verb, DIRECTORY, f"--timeout={timeout}", f"--settle={SETTLE}", *options, react=react)

    def plan(self) -> None:
        """Leaves the choice of the method to the driver."""
        site = self.site
        shape = site.shape
        options = ["--ssh=root@node1", f"--output={DIRECTORY}", f"--hooks={HOOKS}"]
        if site.case.is_bridged:
            options += [f"--new-address={shape.name(node)}={shape.address(node)}/24" for node in shape.members]
        if site.case.has_second_link:
            options.append(f"--converted={self._convert_with_second_link()}")
        # The plan may be that of an earlier release, which does not ask.
        overlap = "--allow-quorum-overlap"
        usage = site.workstation.host.run("sh", "-c", "ringbridge upgrade plan --help", timeout=PATIENT).text
        if site.case.is_bridged and overlap in usage:
            options.append(overlap)
        if site.case.has_bridge_host:
            options.append("--bridge-host=root@bridge")
        elif site.case.is_bridged:
            options += [f"--spare-address={shape.legacy_address(host)}" for host in SPARE_HOSTS]
        if site.case.vote_fault:
            options.append(f"--order={','.join(map(shape.name, shape.members))}")
        if site.case.gets_quorum_device:
            options.append(f"--qdevice={public_address(WORKSTATION)}")
        expect(self.call("plan", *options), method="bridge" if site.case.is_bridged else "cutover")
        expect(self.call("apply", DIRECTORY, "--dry-run"), event="dry-run")

    def _convert_with_second_link(self) -> str:
        """Returns the directory of the conversion."""
        shape = self.site.shape
        workstation = self.site.workstation
        workstation.write("/root/cluster.conf", self.site.cluster_conf())
        addresses = " ".join(f"--new-address={shape.name(node)}={shape.address(node)}" for node in shape.members)
        script = [f"ringbridge convert /root/cluster.conf --output=/root/new {addresses}", "cd /root/new"]
        for node in shape.members:
            script.append(f"sed -i '/nodeid: {node}$/a ring1_addr: {public_address(SECOND_LINK + node)}' corosync.conf")
        script.append(r"sed -i '/^totem:/a \  secondInterface: eth1' bridge.yaml")
        if (output := workstation.host.run("sh", "-ec", "\n".join(script), timeout=PATIENT)).code:
            raise Stuck(f"the conversion failed: {output.errors}")
        return "/root/new"

    def _check_links(self) -> None:
        """Each upgraded node should reach all other nodes, or their proxies, on both links."""
        for node in self.site.side(upgraded=True):
            links = self.site.shell(node, "corosync-cfgtool -s").text
            if links.split().count("connected") != 2 * (self.site.case.nodes - 1):
                raise Stuck(f"{node.host.name} lacks a link: {links}")

    def await_services(self, seconds: float) -> bool:
        """Whether each client has got a new acknowledgement in time."""
        site = self.site
        logs = [site.workstation.host.disk / f"var/log/{site.client}-{name}.log" for name in site.services]
        sizes = {log: log.stat().st_size for log in logs}
        return wait_until(lambda: all(b"acknowledged" in log.read_bytes()[sizes[log] :] for log in logs), seconds, 0.25)

    def checkpoint(self, upgraded: bool, crossings: int) -> None:
        """All services should run on one side, and have changed sides that often since the start."""
        since = time.time()
        self.await_services(CLIENT_PATIENCE)
        self.site.journal.record("checkpoint", since=since, upgraded=upgraded, crossings=crossings)
        self.note_versions()
        if self.site.case.has_second_link:
            self._check_links()

    def note_versions(self) -> None:
        """All disks, ccsd and cman of the old cluster should have one version of cluster.conf."""
        site = self.site
        running = [node for node in site.side(upgraded=False) if node.host.is_on]
        nodes = [node for node in running if site.shell(node, "chkconfig cman").code == 0]
        site.journal.record("versions", nodes={node.number: self._versions(node) for node in nodes})

    def _versions(self, node: Server) -> dict[str, str]:
        """Each is empty without an answer. A node outside the cluster has no entry for cman."""
        shell = self.site.shell
        outputs = {"disk": shell(node, f"cat {CLUSTER_CONF}").text}
        if self.site.case.generation is not Generation.RHEL6:
            outputs["ccsd"] = shell(node, ASK_CCSD).text
        if "Cluster Member: Yes" in (status := shell(node, "cman_tool status").text):
            outputs["cman"] = status
        return {holder: "".join(re.findall(VERSIONS[holder], text)[:1]) for holder, text in outputs.items()}

    def take_inventory(self) -> None:
        """Records the state in which the driver has left each node."""
        site = self.site
        for node in site.servers.values():
            if node.upgraded:
                disabled = [name for name in NEW_UNITS if site.shell(node, f"systemctl is-enabled {name}").code]
            else:
                scripts = site.case.generation.init_scripts
                disabled = [name for name in scripts if site.shell(node, f"chkconfig {name}").code]
            address = site.shape.address if node.upgraded and site.case.is_bridged else site.shape.legacy_address
            site.journal.record(
                "inventory",
                node=node.number,
                disabled=disabled,
                files=site.shell(node, LEFTOVERS).text.split(),
                address=address(node.number),
                interface=site.shell(node, "ip -o addr show dev eth0").text,
                corosync_conf=site.shell(node, "cat /etc/corosync/corosync.conf").text if node.upgraded else "",
                units=site.shell(node, RUNNING_UNITS).text.split() if node.upgraded else [],
                cib=site.shell(node, "cibadmin --query").text if node.upgraded else "",
            )


def stop_at(step: str) -> Reaction:
    """Kills the driver when it reaches a step."""

    def react(command: Command, line: Line) -> None:
        if line.get("step") == step:
            command.kill()

    return react


def expect(result: Line, **values: str) -> None:
    """Ends the run unless the driver's last line has these values."""
    if not values.items() <= result.items():
        raise Stuck(f"expected {values}, but the driver ended with {result}")
