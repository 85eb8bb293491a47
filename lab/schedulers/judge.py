"""Prepares one CIB, finds what the two schedulers do with it, and compares that with the report of `check`."""

import json
import re
import subprocess
import xml.etree.ElementTree as ET
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from lab.cluster.corosync_conf import CorosyncConf, Member, Transport
from lab.schedulers.tools import Pacemaker

ROUNDS = 5
# The subjects under which `check` reports what the new Pacemaker does differently.
PREDICTIONS = {"scheduler", "schema", "resources"}


@dataclass
class Verdict:
    """The result for one CIB."""

    name: str
    truth: str
    """What the new Pacemaker does: same, rejects, drops or disrupts. Or why the CIB was skipped."""
    failed: list[str] = field(default_factory=list)
    """The subjects of the failed checks."""
    errors: list[str] = field(default_factory=list)
    """Each false pass and false refusal."""


def cluster_nodes(cib: ET.Element) -> list[ET.Element]:
    """The nodes that corosync would list."""
    return [node for node in cib.iterfind("configuration/nodes/node") if node.get("type") != "remote"]


def prepare(cib: ET.Element, version: str) -> None:
    """Makes a test input look like the CIB of a corosync cluster that runs `version`."""
    numbers = {node.get("id"): str(number) for number, node in enumerate(cluster_nodes(cib), 1)}
    for element in [*cluster_nodes(cib), *cib.iterfind("status/node_state")]:
        element.set("id", numbers.get(element.get("id"), element.get("id", "")))
    if cib.get("dc-uuid") in numbers:
        cib.set("dc-uuid", numbers[cib.get("dc-uuid")])
    for section in cib.iterfind("configuration/crm_config"):
        for properties in list(section.iter()):
            for pair in properties.findall("nvpair[@name='dc-version']"):
                properties.remove(pair)
        properties = ET.SubElement(section, "cluster_property_set", id="judge-options")
        ET.SubElement(properties, "nvpair", id="judge-dc-version", name="dc-version", value=version)


def settle(cib: ET.Element, old: Pacemaker) -> ET.Element | None:
    """The CIB after the old scheduler's transitions. One without node states gets all its nodes online first."""
    if cib.find("status/node_state") is None:
        status = cib.find("status")
        status = ET.SubElement(cib, "status") if status is None else status
        cib.set("have-quorum", "1")
        for node in cluster_nodes(cib):
            state = {"in_ccm": "true", "crmd": "online", "join": "member", "expected": "member"}
            ET.SubElement(status, "node_state", state, id=node.get("id", ""), uname=node.get("uname", ""))
    for _ in range(ROUNDS):
        plan = old.plan(cib, simulate=True)
        if plan is None:
            return None
        cib = plan.cib
        if not plan.actions:
            break
    return cib


def resources(cib: ET.Element) -> set[str | None]:
    """The ids of primitives and bundles."""
    return {
        element.get("id")
        for tag in ("primitive", "bundle")
        for element in cib.iterfind(f"configuration/resources//{tag}")
    }


def truth(cib: ET.Element, old: Pacemaker, new: Pacemaker) -> str:
    """What the new scheduler does beyond the old one."""
    after = new.plan(cib)
    if after is None:
        return "rejects"
    before = old.plan(cib)
    if before is None:
        return "skipped: only the old version rejects it"
    if resources(cib) - resources(after.cib):
        return "drops"
    return "disrupts" if after.disruptions - before.disruptions else "same"


def check(program: Path, cib: ET.Element, old: Pacemaker, new: Pacemaker) -> list[dict[str, Any]] | str:
    """The failed checks, or the error if `check` gave no report."""
    members = [
        Member([f"192.0.2.{node.attrib['id']}"], node.get("uname"), int(node.attrib["id"]))
        for node in cluster_nodes(cib)
    ]
    (old.work / "old.conf").write_text(CorosyncConf({"secauth": "off", "transport": Transport.UDPU}, members).text())
    ET.ElementTree(cib).write(old.work / "cib.xml")
    roots = ["--old-root", str(old.root), "--new-root", str(new.root)]
    for arguments in (
        ["convert", "old.conf", "--udpu", "--output", "new.conf", "--force"],
        ["check", "--old", "old.conf", "--new", "new.conf", "--json", *roots],
    ):
        result = subprocess.run(
            [program, *arguments, "--cib", "cib.xml"], cwd=old.work, capture_output=True, text=True, check=False
        )
        if result.returncode not in (0, 1, 3):
            return f"{arguments[0]} exited with {result.returncode}: {result.stderr.strip()}"
    return [entry for entry in json.loads(result.stdout)["checks"] if entry["verdict"] == "fail"]


def lacks_fencing(cib: ET.Element, status: ET.Element) -> bool:
    """Whether fencing is off, or some node has no enabled device that lists it and may run on another node."""
    if status.find("summary/cluster_options[@stonith-enabled='false']") is not None:
        return True
    nodes = {node.get("uname", "").lower() for node in cluster_nodes(cib)}
    is_opt_in = status.find("summary/cluster_options[@symmetric-cluster='false']") is not None
    uncovered = set(nodes)
    for device in status.iterfind("resources//resource"):
        name = device.get("id", "").partition(":")[0]
        if (
            not device.get("resource_agent", "").startswith("stonith:")
            or device.get("target_role", "").lower() == "stopped"
        ):
            continue
        if is_opt_in and device.get("active") != "true":
            continue
        hosts = nodes - {ban.get("node", "").lower() for ban in status.iterfind(f"bans/ban[@resource='{name}']")}
        pairs = cib.iterfind(f"configuration/resources//primitive[@id='{name}']/*/nvpair")
        lists = [
            pair.get("value", "").lower() for pair in pairs if pair.get("name") in ("pcmk_host_list", "pcmk_host_map")
        ]
        targets = set(re.split(r"[\s,;:=]+", " ".join(lists))) if lists else nodes
        uncovered -= {target for target in targets if hosts - {target} or hosts == nodes}
    return bool(uncovered)


def is_unready(status: ET.Element) -> bool:
    """Whether crm_mon shows a cluster that cannot spare a node."""
    nodes = status.findall("nodes/node[@type='member']")
    return (
        any(
            node.get("online") != "true"
            or "true" in (node.get("maintenance"), node.get("pending"), node.get("shutdown"))
            for node in nodes
        )
        or sum(node.get("standby") == "true" for node in nodes) == len(nodes) - 1 > 0
        or status.find("summary/cluster_options[@maintenance-mode='true']") is not None
    )


def is_confirmed(subject: str, cib: ET.Element, status: ET.Element | None) -> bool:
    """Whether the old Pacemaker's own view supports a failure that does not depend on the new version."""
    if status is None:
        return False
    if subject.endswith("fencing"):
        return lacks_fencing(cib, status)
    if subject == "cluster state":
        ignores_quorum = status.find("summary/cluster_options[@no-quorum-policy='ignore']") is not None
        return is_unready(status) or (cib.get("have-quorum") in ("0", "false") and not ignores_quorum)
    if subject == "constraints":
        return any(ban.get("id", "").startswith("cli-") for ban in status.iterfind("bans/ban"))
    return False


def judge(path: Path, program: Path, old: Pacemaker, new: Pacemaker, version: str) -> Verdict:
    """Judges `check` on the CIB at `path`."""
    try:
        cib = ET.parse(path).getroot()
    except ET.ParseError:
        return Verdict(path.name, "skipped: not well-formed")
    if not cluster_nodes(cib):
        return Verdict(path.name, "skipped: no cluster nodes")
    prepare(cib, version)
    # The old crm_simulate saves a CIB in a later schema, which would hide that the new one rejects the original.
    settled = None if new.plan(cib) is None else settle(cib, old)
    cib = cib if settled is None else settled
    verdict = Verdict(path.name, truth(cib, old, new))
    if verdict.truth.startswith("skipped"):
        return verdict
    failures = check(program, cib, old, new)
    if isinstance(failures, str):
        verdict.errors.append(f"no report: {failures}")
        return verdict
    verdict.failed = sorted({failure["subject"] for failure in failures})
    # A failure for another reason, such as disabled fencing, does not excuse a missed difference.
    if verdict.truth != "same" and "scheduler" not in verdict.failed:
        verdict.errors.append(f"false pass: the new Pacemaker {verdict.truth}")
    status = old.status(cib) if set(verdict.failed) - PREDICTIONS else None
    for failure in failures:
        subject = failure["subject"]
        if verdict.truth != "rejects" and not (
            verdict.truth != "same" if subject in PREDICTIONS else is_confirmed(subject, cib, status)
        ):
            verdict.errors.append(f"false refusal: {subject}: {failure['finding']} {failure.get('details', '')}")
    return verdict
