"""Runs the tools of one Pacemaker in its root directory."""

import subprocess
import xml.etree.ElementTree as ET
from collections import Counter
from dataclasses import dataclass
from pathlib import Path

# The root's /tmp is the work directory, in a mount namespace that ends with the tool.
ENTER = 'mount --bind "$1" "$0/tmp" && shift && exec chroot "$0" "$@"'
DISRUPTIVE = ("stop", "demote", "migrate_to", "stonith")


@dataclass(frozen=True)
class Plan:
    """What a scheduler makes of a CIB."""

    actions: Counter[tuple[str, str, str]]
    """Operation, resource and node of each real action in the transition graph, without monitors and notifications."""
    cib: ET.Element
    """The CIB in the scheduler's own schema, after the transition if it was simulated."""

    @property
    def disruptions(self) -> Counter[tuple[str, str, str]]:
        """The actions that interrupt something."""
        return Counter({action: count for action, count in self.actions.items() if action[0] in DISRUPTIVE})


@dataclass(frozen=True)
class Pacemaker:
    """One version, with a directory for the files of its tools."""

    root: Path
    work: Path

    def run(self, cib: ET.Element, *command: str) -> subprocess.CompletedProcess[str]:
        """Runs a command, for which the CIB is /tmp/in.xml."""
        ET.ElementTree(cib).write(self.work / "in.xml")
        arguments = ["unshare", "--mount", "sh", "-c", ENTER, str(self.root), str(self.work), *command]
        return subprocess.run(arguments, capture_output=True, text=True, errors="replace", timeout=300, check=False)

    def plan(self, cib: ET.Element, *, simulate: bool = False) -> Plan | None:
        """None if the scheduler rejects the CIB, or cannot complete the transition."""
        files = ("-x", "/tmp/in.xml", "-O", "/tmp/out.xml", "-G", "/tmp/graph.xml")
        if self.run(cib, "crm_simulate", "-Q", *files, "-S" if simulate else "-R").returncode != 0:
            return None
        actions: Counter[tuple[str, str, str]] = Counter()
        for action in ET.parse(self.work / "graph.xml").iterfind("synapse/action_set/*"):
            operation, primitive = action.get("operation", ""), action.find("primitive")
            if action.tag != "pseudo_event" and operation in (*DISRUPTIVE, "start", "promote"):
                resource = "" if primitive is None else primitive.get("id", "").partition(":")[0]
                actions[operation, resource, action.get("on_node", "")] += 1
        return Plan(actions, ET.parse(self.work / "out.xml").getroot())

    def status(self, cib: ET.Element) -> ET.Element | None:
        """What crm_mon makes of the CIB."""
        result = self.run(cib, "env", "CIB_file=/tmp/in.xml", "crm_mon", "--output-as=xml", "--inactive")
        return ET.fromstring(result.stdout) if result.returncode == 0 else None
