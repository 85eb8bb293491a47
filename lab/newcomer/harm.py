"""Checks the labels of changes.toml without the driver: a service really starts on a changed node, with its client."""

import xml.etree.ElementTree as ET
from collections.abc import Sequence

from lab.newcomer.changes import Change, made
from lab.newcomer.container import Container
from lab.newcomer.services import DEPENDS
from lab.newcomer.site import NODES, Site

_AGENT_TIME = 20
_CLIENT_TIME = 10


def check_labels(site: Site, changes: Sequence[Change]) -> list[str]:
    """Takes the services of a finished cluster away from Pacemaker. Returns the labels that are wrong."""
    node = site.nodes[NODES[-1]]
    node.run("crm_attribute --name stop-all-resources --update true; crm_resource --wait")
    faults = []
    for change in changes:
        is_harmful = _harms(site, node, change)
        print(f"{change.name}: {'harms its client' if is_harmful else 'all clients are served'}", flush=True)
        if is_harmful != bool(change.service) and not change.at_boot:
            faults.append(f"{change.name} has the wrong label")
    return faults


def _harms(site: Site, node: Container, change: Change) -> bool:
    names = [service.name for service in site.services if change.service in ("", service.name)]
    groups = [DEPENDS[change.service], *names] if change.service in DEPENDS else names
    cib = ET.fromstring(node.run("cibadmin --query --scope resources"))
    resources = [member.attrib["id"] for name in groups for member in cib.findall(f"group[@id='{name}']/primitive")]

    def call(action: str, resource: str) -> bool:
        command = f"crm_resource --force-{action} --resource {resource} --timeout {_AGENT_TIME}s"
        return node.attempt(f"{command} &>> /tmp/agents.log").code == 0

    # Samba would remember the ids of an earlier change.
    node.run("net cache flush")
    with made([change], node):
        has_started = all(call("start", resource) for resource in resources)
        is_served = has_started and not site.unserved(names, _CLIENT_TIME)
        for resource in reversed(resources):
            call("stop", resource)
    return not is_served
