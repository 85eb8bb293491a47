"""Pacemaker without its daemons: its real tools and scheduler work on the model's CIB, and actions take no time."""

import hashlib
import os
import pickle
import re
import subprocess
import xml.etree.ElementTree as ET
from collections.abc import Sequence

from lab.harness import LaboratoryError
from lab.sweep.calls import DONE, RUN, Call, Reply, failure
from lab.sweep.machines import PATH, Machines
from lab.sweep.model.state import Cluster, Node, Part

EMPTY_CIB = (
    '<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0">'
    "<configuration><crm_config/><nodes/><resources/><constraints/></configuration><status/></cib>"
)
WORK = "/work"
CIB = f"{WORK}/cib.xml"
STORED_CIB = "/var/lib/pacemaker/cib/cib.xml"
PARTS = {"IPaddr2": Part.ADDRESS, "Filesystem": Part.MOUNT, "LVM-activate": Part.VOLUME}
PARTS |= {"shop": Part.DAEMON, "mysql": Part.DAEMON}
"""By the agent that manages it."""
TOOLS = ("cibadmin", "crm_attribute", "crm_resource", "crm_mon", "crmadmin", "crm_node", "stonith_admin")
FENCE_EVENT = '<fence_event action="reboot" target="{}" status="success" completed="2099-01-01 00:00:00Z"/>'
NOT_CONNECTED = 102
TRANSITION_LIMIT = 8


def answer(cluster: Cluster, node: Node, words: list[str]) -> Reply | None:
    state = cluster.state
    match words:
        case ["pacemakerd", "--features"]:
            features = "3.16.2" if node.is_upgraded else "3.16.1"
            return Reply(f"Pacemaker 2.1.5 (Build: 0)\n Supporting v{features}: systemd\n")
        case [tool, *options] if tool not in TOOLS or re.search("--(list|show|version)", " ".join(options)):
            return None
        case _ if "pacemaker" not in node.daemons:
            return failure("Could not connect to the CIB: Transport endpoint is not connected", NOT_CONNECTED)
        case ["crmadmin", *_]:
            return Reply("S_IDLE\n")
        case ["crm_node", *_]:
            return Reply(" ".join(each.name for each in cluster.running("pacemaker")) + "\n")
        case ["stonith_admin", *_] | ["crm_resource", "--cleanup", *_] | ["crm_resource", _, "--force-check"]:
            return DONE
        case ["crm_mon", *_] if state.fenced:
            event = FENCE_EVENT.format(state.fenced)
            return Reply(
                change(cluster, *words).text.replace("<status ", f"<fence_history>{event}</fence_history><status ")
            )
        case ["cibadmin", "--query"]:
            return Reply(state.cib)
        case [*command, file] if file.startswith("--xml-file="):
            words = [*command, "--xml-text=" + cluster.machines.read(node.name, file.partition("=")[2])]
    return change(cluster, *words)


def change(cluster: Cluster, *words: str) -> Reply:
    """Runs a tool on the live CIB, and lets the cluster react."""
    reply, cib = _run(cluster, *words)
    if cib != cluster.state.cib:
        cluster.state.cib = cib
        settle(cluster)
    return reply


def answer_on_copy(cluster: Cluster, call: Call) -> Reply:
    """For a tool that works in the directory of its CIB_file. One that runs an agent must do so on the node."""
    if {"--force-check", "--validate"} & set(call.words) or not call.cib_file.endswith("/cib.xml"):
        return RUN
    directory = os.path.dirname(call.cib_file)
    words = [word.replace(directory, WORK) for word in (call.tool, *call.words)]
    reply, files = _run_real(cluster.machines, cluster.machines.read(call.host, call.cib_file), words)
    for name, text in files.items():
        cluster.machines.write(call.host, f"{directory}/{name}", text)
    return reply


def _run(cluster: Cluster, *words: str) -> tuple[Reply, str]:
    """The reply and the new CIB."""
    reply, files = _run_real(cluster.machines, cluster.state.cib, words)
    return reply, files["cib.xml"]


def _run_real(machines: Machines, cib: str, words: Sequence[str]) -> tuple[Reply, dict[str, str]]:
    """The reply and the files in WORK. Thousands of runs ask the same questions, so the lanes share the answers."""
    stored = machines.scratch / "answers" / hashlib.sha256("\0".join([cib, *words]).encode()).hexdigest()
    if not stored.exists():
        machines.remove("tools", WORK)
        machines.write("tools", CIB, cib)
        command = ["chroot", str(machines.path("tools", "/")), *words]
        done = subprocess.run(command, env={"PATH": PATH, "CIB_file": CIB}, capture_output=True, text=True, check=False)
        files = {path.name: path.read_text() for path in machines.path("tools", WORK).iterdir()}
        temporary = stored.with_suffix(f".{os.getpid()}")
        temporary.write_bytes(pickle.dumps((Reply(done.stdout, done.returncode, done.stderr), files)))
        temporary.rename(stored)
    result: tuple[Reply, dict[str, str]] = pickle.loads(stored.read_bytes())
    return result


def settle(cluster: Cluster) -> None:
    """Lets the CIB follow the nodes, and the nodes follow the scheduler."""
    if not cluster.running("pacemaker"):
        return
    _note_members(cluster)
    for _ in range(TRANSITION_LIMIT):
        if cluster.state.is_frozen or not _transition(cluster):
            break
    for node in cluster.running("pacemaker"):
        if STORED_CIB not in node.stuck:
            cluster.machines.write(node.name, STORED_CIB, cluster.state.cib)


def _note_members(cluster: Cluster) -> None:
    root = ET.fromstring(cluster.state.cib)
    members = cluster.running("pacemaker")
    for node in members:
        for section, tag in (("configuration/nodes", "node"), ("status", "node_state")):
            if root.find(f"{section}/*[@id='{node.number}']") is None:
                ET.SubElement(root.findall(section)[0], tag, id=str(node.number), uname=node.name)
    for node in cluster.state.nodes.values():
        for entry in root.iterfind(f"status/*[@id='{node.number}']"):
            if node in members:
                entry.attrib |= {"in_ccm": "true", "crmd": "online", "join": "member", "expected": "member"}
            else:
                entry.attrib |= {"in_ccm": "false", "crmd": "offline", "join": "down", "expected": "down"}
                entry[:] = []
    # The oldest Pacemaker wins the election.
    root.attrib |= {"dc-uuid": str(min(members, key=lambda node: node.is_upgraded).number), "have-quorum": "1"}
    cluster.state.cib = ET.tostring(root, encoding="unicode")


def _transition(cluster: Cluster) -> bool:
    """Returns whether the scheduler had anything to do."""
    state = cluster.state
    failures = [f"--op-fail={action}=1" for action in sorted(state.failing)]
    reply, cib = _run(cluster, "crm_simulate", "--simulate", f"--xml-file={CIB}", f"--save-output={CIB}", *failures)
    if reply.status and not failures:
        raise LaboratoryError(f"crm_simulate refuses the CIB: {reply.errors}")
    actions = re.findall(r"Resource action: +([^\s:]+)\S* +(\S+) on (\S+)", reply.text)
    if not actions:
        return False
    root = ET.fromstring(cib)
    agents = {each.get("id"): each.get("type", "").rpartition("/")[2] for each in root.iter("primitive")}
    for resource, action, name in actions:
        cluster.log.append(f"{name}: Pacemaker: {action} {agents.get(resource, resource)}")
        part = Part.PRIMARY if action in ("promote", "demote") else PARTS.get(agents.get(resource, resource))
        if part and name in state.nodes and action in ("start", "stop", "promote", "demote"):
            state.nodes[name].switch(part, action in ("start", "promote"))
        if action == "start" and agents.get(resource) == "pgsqlms":
            # PAF's primary scores a replica that has returned.
            for score in root.iterfind(f".//node[@uname='{name}']//*[@value='-1000']"):
                score.set("value", "10000")
    for entry in root.iterfind("status/node_state"):
        for operation in entry.iter("lrm_rsc_op"):
            operation.set("on_node", entry.attrib["uname"])
    state.cib = ET.tostring(root, encoding="unicode")
    return True
