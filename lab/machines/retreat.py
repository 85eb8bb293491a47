"""A patch run whose update keeps the service's address from starting, once DRBD is primary on the updated node."""

import json
import re
import shlex
from pathlib import Path
from typing import Any

from lab.machines.errors import StepError
from lab.machines.evidence import CLUSTER, Kind
from lab.machines.guests import Guests
from lab.machines.program import Program
from lab.machines.workstation import Workstation

_COMMAND_TIMEOUT = 3600
_AGENT = "/usr/lib/ocf/resource.d/heartbeat/IPaddr2"
_HARM = f"""sed -i '1a [ "$1" = start ] && exit 1' {_AGENT}; touch /root/updated"""
# Debian 13's agent nfsserver does not stop it, and then cannot unmount /var/lib/nfs.
_STOP_FSIDD_WITH_NFS = (
    "mkdir /run/systemd/system/fsidd.service.d;"
    r"printf '[Unit]\nPartOf=nfs-server.service\n' > /run/systemd/system/fsidd.service.d/lab.conf;"
    "systemctl daemon-reload"
)


async def retreat(cluster: Guests, workstation: Workstation, program: Program) -> None:
    """Expects the driver to return the service to the unchanged node, and then ends the run as it advises."""
    await cluster.on_all(workstation.admit)
    await cluster.on_all(lambda node: node.run(_STOP_FSIDD_WITH_NFS))
    ssh = shlex.join(["ssh", "-F", workstation.ssh_config])
    hook = f'#!/bin/sh -e\n{ssh} "$1" {shlex.quote(_HARM)}\necho ringbridge-reboot no\n'
    Path(workstation.hooks, "upgrade-system").write_text(hook)

    async def command(arguments: list[str], status: int) -> dict[str, Any]:
        objects: list[dict[str, Any]] = [{}]

        def receive(line: str) -> None:
            objects.append(event := json.loads(line))
            if (event.get("step"), event.get("state")) == ("upgrade-system", "done"):
                cluster.recorder.event(event["node"], Kind.HARMFUL_UPDATE)
            elif event.get("event") == "waiting":
                cluster.recorder.event(event.get("node", CLUSTER), Kind.WAITING, event["text"])
            elif event.get("state") == "started":
                cluster.recorder.event(event.get("node", CLUSTER), Kind.NOTE, f"step {event['step']}")

        reply = await workstation.run([str(program.path), "upgrade", *arguments, "--json"], receive, _COMMAND_TIMEOUT)
        if reply.status != status:
            raise StepError(f"`upgrade {arguments[0]}` exited with {reply.status}: {objects[-1]} {reply.output[-500:]}")
        return objects[-1]

    access = ["--ssh", "root@node1", "--ssh-config", workstation.ssh_config, "--hooks", workstation.hooks]
    await command(["plan", "--patch", *access, "--output", "plan", *program.options], status=0)
    result = await command(["apply", "plan"], status=1)
    claims = {key: result.get(key, []) for key in ("interruptions", "notes")}
    cluster.recorder.event(CLUSTER, Kind.REPORT, json.dumps(claims))
    await cluster.nodes[-1].run("test ! -e /root/updated")
    if not (advice := re.search(r"`ringbridge upgrade (finish[^`]*)`", result.get("remedy", ""))):
        raise StepError(f"the driver does not say how to end the run: {result}")
    await command(shlex.split(advice[1]), status=0)
    # The standby has stopped the updated node's copy.
    await cluster.nodes[-1].run("crm_attribute --node node1 --lifetime forever --name standby --delete")
    await cluster.on_all(lambda node: node.retry("drbdadm dstate r0 | grep -x UpToDate/UpToDate"))
