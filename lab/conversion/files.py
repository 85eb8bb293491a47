"""Runs the conversion, and judges its files other than the CIB."""

import copy
import os
import re
import subprocess
import xml.etree.ElementTree as ET
from pathlib import Path

from lab.conversion.expected import Cluster
from lab.conversion.simulation import require
from lab.harness import BUILD, REPOSITORY
from lab.schedulers.tools import Pacemaker

CASES = Path(__file__).parent / "cases"
ROOTS = [REPOSITORY / ".build" / "debian" / release for release in ("bookworm", "trixie")]
REFUSED = 2
MEANINGFUL_IDS = ("primitive", "group", "clone", "node", "resource_ref", "rsc_location")
ORDERED = {"group": "primitive", "rsc_colocation": "resource_set", "resource_set": "resource_ref"}
DEFAULTS = {("first-action", "start"), ("then-action", "start")}
# pcs needs /dev/null, and refuses a script that is not installed.
PREPARE_ROOT = """
[ -c /dev/null ] || { mkdir -p /dev && rm -f /dev/null && mknod /dev/null c 1 3; }
for file; do [ -e "$file" ] || install -D /tmp/script "$file"; done
"""


def program() -> str:
    return os.environ.get("RINGBRIDGE") or str(BUILD / "ringbridge")


def convert(path: Path, output: Path, *options: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [program(), "convert", str(path), "--output", str(output), *options],
        capture_output=True,
        text=True,
        check=False,
    )


def check_corosync_conf(cluster: Cluster, text: str, pacemaker: Pacemaker) -> None:
    nodes = [dict(re.findall(r"(\w+): (.*)", block)) for block in re.findall(r"node \{(.*?)\}", text, re.DOTALL)]
    require([node["name"] for node in nodes] == list(cluster.nodes), "corosync.conf has other nodes")
    has_equals = len(nodes) == 2 or len({node.get("votes", "1") for node in cluster.nodes.values()}) == 1
    for new, old in zip(nodes, cluster.nodes.values(), strict=True):
        alternate = next((element.get("name") for element in old.iterfind("altname")), None)
        votes = "1" if cluster.has_quorum_disk and has_equals else old.get("votes", "1")
        expected = (old.get("nodeid", new["nodeid"]), votes, alternate)
        require((new["nodeid"], new["quorum_votes"], new.get("ring1_addr")) == expected, f"{new['name']} differs")
    is_pair = bool(cluster.root.findall("cman[@two_node='1']")) or (cluster.has_quorum_disk and len(nodes) == 2)
    require(("two_node: 1" in text) == is_pair, "two_node differs")
    require(not (cluster.has_quorum_disk and "expected_votes" in text), "the votes of the quorum disk are expected")
    token = next((element.get("token") for element in cluster.root.iterfind("totem[@token]")), "10000")
    require(f" token: {token}\n" in text, "token differs")

    # corosync needs a key, and addresses of which one is local.
    numbers = iter(range(1, 255))
    text = re.sub(r"(ring\d_addr): .*", lambda match: f"{match[1]}: 127.0.0.{next(numbers)}", text)
    (pacemaker.work / "authkey").write_bytes(bytes(256))
    (pacemaker.work / "corosync.conf").write_text(text.replace("totem {", "totem {\nkeyfile: /tmp/authkey"))
    script = "ip link set lo up && corosync -t -f -c /tmp/corosync.conf"
    result = pacemaker.run(ET.Element("cib"), "unshare", "--net", "sh", "-c", script)
    require(result.returncode == 0, f"corosync refuses its file: {result.stdout}{result.stderr}")


def check_commands(cib: ET.Element, commands: str, installer: str, pacemaker: Pacemaker) -> None:
    """Runs the commands on a CIB that has only nodes, and compares the result with `cib`."""
    empty = copy.deepcopy(cib)
    ET.SubElement(empty, "status")
    configuration = empty.findall("configuration")[0]
    configuration[:] = [
        ET.Element("crm_config"),
        *configuration.findall("nodes"),
        ET.Element("resources"),
        ET.Element("constraints"),
    ]
    scripts = [
        str(Path("/etc/init.d", p.attrib["type"]))
        for p in cib.iter("primitive")
        if p.get("class") in ("lsb", "service")
    ]
    (pacemaker.work / "script").write_text("#!/bin/sh\nexit 3\n")
    pacemaker.run(empty, "sh", "-c", PREPARE_ROOT, "sh", *scripts)
    (pacemaker.work / "installer").write_text(installer)
    require(pacemaker.run(empty, "sh", "/tmp/installer").returncode == 0, "the agents cannot be installed")
    (pacemaker.work / "commands").write_text(commands)
    result = pacemaker.run(empty, "unshare", "--net", "sh", "/tmp/commands", "/tmp/in.xml")
    require(result.returncode == 0, f"pcs failed: {result.stderr.splitlines()[-3:]}")
    compare(cib, ET.parse(pacemaker.work / "in.xml").getroot())


def compare(cib: ET.Element, other: ET.Element) -> None:
    first, second = ({_canonical(element) for element in root.iterfind("configuration/*/*")} for root in (cib, other))
    require(first == second, f"pcs makes another CIB: {sorted(first ^ second)}")


def _canonical(element: ET.Element) -> str:
    """Without generated ids, and without an order where that means nothing."""
    attributes = [
        pair for pair in element.items() if pair not in DEFAULTS and (pair[0] != "id" or element.tag in MEANINGFUL_IDS)
    ]
    ordered = [_canonical(child) for child in element if child.tag == ORDERED.get(element.tag)]
    others = sorted(_canonical(child) for child in element if child.tag != ORDERED.get(element.tag))
    return f"<{element.tag} {sorted(attributes)}{''.join(ordered + others)}>"
