"""Replaces the running bridges with the commands of docs/upgrade/bridge.md, word for word."""

import re
import shutil
from pathlib import Path

from lab.cluster.cluster import START_TIME
from lab.driver.server import Server
from lab.harness import REPOSITORY, LaboratoryError
from lab.migration.administrator import Stuck
from lab.migration.site import Site

PAGE = REPOSITORY / "docs/upgrade/bridge.md"
HEADING = "### How do I replace a running bridge?"
COPY = "/root/ringbridge"
STANDBY_RESTART = "systemctl restart ringbridge-bridge@upgrade"
STATUS = f"{COPY} status"


def replace_bridges(site: Site, program: Path, version: str) -> None:
    """Every upgraded node must have a bridge, which then runs `program`."""
    section = PAGE.read_text().partition(HEADING)[2].partition("\n#")[0]
    lines = re.findall(r"^ {7}(\S.*)$", section, re.M)
    if len(lines) != 4 or not all(f"`{text}`" in section for text in (COPY, STANDBY_RESTART, STATUS)):
        raise LaboratoryError(f"the steps in {PAGE} have changed: adapt {__file__}")
    definition, installation, restart, check = lines
    for node in site.side(upgraded=True):
        shutil.copy(program, node.host.path(COPY))
        _type(site, node, f"{definition}\n{installation}")
        _type(site, node, f"said=$({restart} 2>&1) || {{ echo $said | grep 'standby bridge' && {STANDBY_RESTART}; }}")
        if version not in (printed := _type(site, node, f"{definition}\n{check}")):
            raise Stuck(f"the bridge of node {node.number} does not run {version}: {printed}")
        _type(site, node, f"for _ in $(seq {START_TIME // 2:.0f}); do {STATUS} && exit; sleep 1; done; {STATUS}")


def _type(site: Site, node: Server, script: str) -> str:
    output = site.shell(node, script)
    if output.code:
        raise Stuck(f"`{script}` fails on node {node.number}: {output.text}{output.errors}")
    return output.text
