"""Records what is on the nodes and in the CIB, for the judge to compare."""

import re
from pathlib import Path

from lab.driver import tree
from lab.driver.server import KEPT, Server
from lab.driver.site import Site
from lab.driver.systemctl import ORDER
from lab.harness import run

DIRECTORIES = (*KEPT, "etc/corosync", "var/lib/ringbridge", "tmp", "usr/local/bin", "usr/local/sbin")


def record(site: Site, moment: str) -> None:
    """`moment` is `before`, `planned` or `after`."""
    running = [node for node in site.servers.values() if node.host.is_on]
    managers = [node for node in running if node.runs("pacemaker")]
    cib = managers[0].host.run("cibadmin", "--query", "--scope", "configuration", timeout=60).text if managers else ""
    site.journal.record("inventory", moment=moment, cib=cib, nodes={node.number: _of(node) for node in running})


def _of(node: Server) -> dict[str, object]:
    files = tree.read(node.host.path("/"), DIRECTORIES, node.prefix)
    # An --output below /tmp makes the database's volume appear there.
    files = {path: entry for path, entry in files.items() if not Path("/", path).is_relative_to(node.volume)}
    settings = node.host.run("corosync-cmapctl", "totem.", timeout=60).text if node.runs("corosync") else ""
    return {
        "files": {path: str(entry) for path, entry in files.items()},
        "active": [unit for unit in ORDER if node.services.is_active(unit)],
        "processes": [
            p.arguments for p in node.host.processes() if any(word.endswith("/ringbridge") for word in p.arguments[:1])
        ],
        "rules": run([*node.host.enter_network, "ip", "rule"]).text,
        "totem": dict(re.findall(r"^totem\.(\S+) \(\w+\) = (.*)$", settings, re.MULTILINE)),
        "upgraded": node.upgraded,
    }
