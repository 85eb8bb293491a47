"""Follows the manual on the workstation, and keeps a transcript."""

import json
import os
import time
from typing import Any

from lab.conversion.simulation import require
from lab.machines.images import NEW_RELEASE
from lab.newcomer.container import Container
from lab.newcomer.site import DOMAIN, NODES, PROGRAM, CmanSite, Site

PLAN = "move"
_OLD_PROGRAMS = "--old-programs-may-open-data"
Event = dict[str, Any]


def type_in(site: Site, command: str) -> tuple[int, str]:
    """Returns the exit status, and all that the command has printed."""
    with (site.shared / "transcript").open("a") as transcript:
        print(f"### {time.strftime('%T')} load {os.getloadavg()[0]:.1f} $ {command}", file=transcript)
    output = site.workstation.attempt(f"cd /mnt; set -o pipefail; ({command}) 2>&1 | tee -a transcript")
    return output.code, output.text


def succeed(site: Site, command: str) -> str:
    code, text = type_in(site, command)
    require(code == 0, f"`{command}` exits with {code}:\n{text[-3000:]}")
    return text


def upgrade(site: Site, command: str) -> Event:
    """Runs a command on the plan, and returns its result."""
    _, text = type_in(site, f"ringbridge upgrade {command} {PLAN} --json")
    results = [event for event in events(text) if event["event"] in ("result", "dry-run")]
    require(bool(results), f"`{command}` has no result:\n{text}")
    return results[-1]


def events(text: str) -> list[Event]:
    return [json.loads(line) for line in text.splitlines() if line.startswith('{"')]


def plan(site: CmanSite) -> None:
    order = ",".join(f"{name}.{DOMAIN}" for name in reversed(NODES))
    options = f"--release {NEW_RELEASE} --order {order} --program {PROGRAM}/launch"
    options += "".join(f" --accept {waiver}" for waiver in site.waivers)
    # An earlier release, which may run as the control, does not ask.
    if _OLD_PROGRAMS in site.workstation.run("ringbridge upgrade plan --help"):
        options += f" {_OLD_PROGRAMS} yes"
    succeed(site, f"ringbridge upgrade plan --ssh root@{NODES[0]} {options} --output {PLAN}")


def prepare(site: Site, name: str) -> None:
    # Until the script has restored the host keys, the node has the installer's.
    unknown = "-o UserKnownHostsFile=/dev/null -o StrictHostKeyChecking=no -o LogLevel=error"
    succeed(site, f"scp -r {unknown} {PLAN}/systems/{name}.{DOMAIN} root@{name}:preparation")
    succeed(site, f"ssh {unknown} root@{name} sh preparation/prepare.sh")


def waiting_node(site: Site, result: Event) -> Container:
    return site.nodes[result["node"].partition(".")[0]]


def expect(result: Event, outcome: str, command: str) -> None:
    require(result["outcome"] == outcome, f"`{command}` ends with {json.dumps(result, indent=1)}")


def carry_on(site: CmanSite, command: str, result: Event) -> Event:
    """Changes the system of each node that the driver waits for, and repeats the command that has had this result."""
    while result["outcome"] == "waiting":
        node = waiting_node(site, result)
        if command.startswith("rollback"):
            site.restore(node)
        else:
            site.reinstall(node)
            prepare(site, node.name)
        result = upgrade(site, f"{command} --system-done")
    return result


def complete(site: CmanSite, command: str, outcome: str) -> None:
    """Nothing gets a second attempt."""
    expect(carry_on(site, command, upgrade(site, command)), outcome, command)


def apply(site: CmanSite, outcome: str, options: str = "") -> None:
    complete(site, f"apply {options}", outcome)
