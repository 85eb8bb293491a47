"""Records what the real daemons of RHEL 6 do."""

import contextlib
import re
import shutil
import time
from pathlib import Path

from lab.conversion.files import ROOTS
from lab.conversion.recovery.record import Record, draw
from lab.conversion.recovery.services import SERVICES, cluster_conf
from lab.conversion.recovery.site import GUEST, Site
from lab.harness import Host, Laboratory, System

# clulog would multiply the cost of each agent. -w keeps rgmanager from starting its watchdog.
START = """
rm /usr/sbin/clulog
ln -s true /usr/bin/arping
mkdir -p /run/cluster
cman_tool join -DNONE -w -t 100
cman_tool wait -q -t 100
fenced
until fence_tool join -w 100; do sleep 1; done
cpglockd
rgmanager -w -q -C1
"""
AT_REST = {"started", "stopped", "disabled", "failed"}


class Rgmanager(Site):
    def start_manager(self, host: Host) -> None:
        host.path("/etc/cluster/cluster.conf").write_text(cluster_conf(self.shape.nodes, self.services))
        for tool in ("ethtool", "ping"):
            shutil.copy(GUEST / tool, host.path("/usr/sbin"))
        self.shell(host, START)

    def is_idle(self) -> bool:
        text = self.survivors[0].run("clustat", "-x").text
        names = {host.name for host in self.survivors}
        groups = re.findall(r'state_str="(\w+)".* owner="(\w+)"', text)
        return (
            set(re.findall(r'<node name="(\w+)".* rgmanager="1"', text)) == names
            and len(groups) == len(self.services)
            and all(state in AT_REST and owner in {*names, "none"} for state, owner in groups)
        )


def record(seed: int, daemons: Path, directory: Path) -> Record:
    nodes, steps = draw(seed)
    result = Record(nodes, steps, [], {service.name: [] for service in SERVICES})
    with (
        Laboratory(directory, networks=2) as laboratory,
        contextlib.closing(Rgmanager(laboratory, System(ROOTS[0], layers=(daemons,)), nodes, SERVICES)) as site,
    ):
        for step in steps:
            start = time.monotonic()
            for name, state in site.take(step).items():
                result.states[name].append(state)
            result.seconds.append(round(time.monotonic() - start))
    return result
