"""Compares what an undisturbed `ringbridge upgrade` ran with its dry run, and its logs with the laboratory's record."""

import re
from collections.abc import Iterator

from lab.judge.evidence import Event, Evidence, Finding, Kind

PREAMBLE = ("write /var/lib/ringbridge-upgrade/owner.json", "write /opt/ringbridge-upgrade/")
"""The dry run announces these once, because they precede whichever change reaches a node first."""
MOVED = re.compile(r'(<resource_ref id="[^"]*"/>)+')
"""The dry run cannot know which resources a trial moves."""


def check(evidence: Evidence) -> Iterator[Finding]:
    """All violations."""
    for logs in evidence.events("command-logs"):
        for text in differences(logs, evidence.events("systemctl")):
            yield evidence.finding("hidden-command", Kind.CLAIM, logs["time"], text)


def differences(logs: Event, systemctl: list[Event]) -> Iterator[str]:
    """`logs` has the dry run's `steps`, the log of the `plan`, and those of the `nodes`."""
    for name, records in logs["nodes"].items():
        if records != [record for record in logs["plan"] if record.get("node") == name]:
            yield f"the log of {name} differs from the plan's"
        calls = [call for call in systemctl if f"node{call['node']}" == name]
        seen = [(" ".join(["systemctl", *call["words"]]), call["code"]) for call in calls]
        logged = [(r["command"], r.get("status")) for r in records if r["command"].startswith("systemctl ")]
        if seen != logged:
            yield f"{name} ran {seen}, but logged {logged}"
    changes = [
        record
        for record in logs["plan"]
        if not record["command"].startswith(PREAMBLE) and not record["command"].split()[0].endswith("/healthy")
    ]
    listed = [
        command | {"is_certain": "condition" not in step and "condition" not in command}
        for step in logs["steps"]
        for command in step["commands"]
    ]
    # Whichever gate is waiting renews and lifts the ban of a returning copy.
    unordered = {command["command"] for command in listed if "-stale-on-" in command["command"]}
    for place in [None, *logs["nodes"]]:
        commands = [record["command"] for record in changes if record.get("node") == place]
        commands = [command for command in commands if command not in unordered]
        ran = [
            MOVED.sub('<resource_ref id="RESOURCE"/>', command)
            for command, previous in zip(commands, ["", *commands], strict=False)
            # A gate repeats this one until it has helped.
            if command != previous or not command.endswith("--force-check")
        ]
        if not _explains(listed, ran, place):
            yield f"the dry run does not match what ran on {place or 'the workstation'}: {ran}"
    for command in listed:
        if command["is_certain"] and not any(record["command"] == command["command"] for record in changes):
            yield f"`{command['command']}` was listed, but ran nowhere"


def _explains(listed: list[Event], ran: list[str], node: str | None) -> bool:
    """Whether `ran` is `listed`, less commands that have a condition or may run on another node."""
    positions = {0}
    for command in listed:
        if (command["place"] == "workstation") != (node is None) or node not in command.get("nodes", [node]):
            continue
        advanced = {position + 1 for position in positions if ran[position : position + 1] == [command["command"]]}
        is_required = command["is_certain"] and command["place"] in ("nodes", "workstation")
        positions = advanced if is_required else positions | advanced
    return len(ran) in positions
