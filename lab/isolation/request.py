"""Asks `ringbridge upgrade step` for a test start. That protocol is not stable: change this file with it."""

import json
from collections.abc import Mapping, Sequence
from typing import Any
from xml.sax.saxutils import quoteattr

from lab.releases.agent import MARKER

AGENT = ("upgrade", "step", "/nonexistent")
MOUNT = "/srv/data"
PORT_DELAY = 5


def primitive(agent: str, **parameters: str) -> str:
    """`agent` is CLASS:TYPE or CLASS:PROVIDER:TYPE. The type is also the id."""
    standard, *provider, kind = agent.split(":")
    pairs = "".join(f"<nvpair name={quoteattr(name)} value={quoteattr(value)}/>" for name, value in parameters.items())
    attributes = f'id="{kind}" class="{standard}" provider="{"".join(provider)}" type="{kind}"'
    return f"<primitive {attributes}><instance_attributes>{pairs}</instance_attributes></primitive>"


def line(
    application: str,
    address: str,
    ports: Sequence[int] = (),
    sample: str | None = None,
    limits: Mapping[str, int] | None = None,
    prerequisite: str | None = None,
    greets: bool = False,
) -> str:
    """The service has a file system at MOUNT, the address, and the primitive `application`.

    `prerequisite` is the primitive of a service that starts first, and shares that file system.
    """
    members = primitive("ocf:heartbeat:Filesystem", directory=MOUNT) + primitive("ocf:heartbeat:IPaddr2", ip=address)
    groups = ({"first": prerequisite} if prerequisite else {}) | {"app": members + application}
    elements = "".join(f'<group id="{name}">{content}</group>' for name, content in groups.items())
    start = {
        "groups": [{"id": name, "mounts": [MOUNT], "sample": sample, "startLimits": limits or {}} for name in groups],
        "ports": [{"address": address, "number": port, "delay": PORT_DELAY, "greets": greets} for port in ports],
        "source": {"text": {"_0": f"<cib>{elements}</cib>"}},
    }
    envelope = {
        "request": {"query": {"_0": {"testStart": {"_0": start}}}},
        "owner": {"plan": "", "driver": ""},
        "node": "node1",
        "ring": {"own": [], "peers": []},
        "answerLifetime": 15,
        "contents": {},
    }
    return json.dumps(envelope) + "\n"


def result(output: str) -> str:
    """The verdict, the summary and the details on one line; any other reply as it is."""
    reply: dict[str, Any] = json.loads(output.partition(MARKER)[2] or "{}").get("reply", {})
    if "testStart" not in reply:
        return output
    fields = reply["testStart"]["_0"]
    return " | ".join([fields["verdict"], fields["summary"], *fields["details"]])
