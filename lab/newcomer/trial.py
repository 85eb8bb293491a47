"""Asks the driver about changed systems, while it holds after the first node."""

import re
import time
from collections.abc import Sequence

from lab.conversion.simulation import require
from lab.newcomer import administrator
from lab.newcomer.changes import Change, made
from lab.newcomer.course import longest_pause
from lab.newcomer.services import Service
from lab.newcomer.site import NODES, Site

ALLOWED_MISSES = 2
# Some agents keep waiting for a server that has exited.
_DRY_RUN = "apply --dry-run --start-timeout 40"
_OBJECTION = "This will stop a handover"
_LONGEST_GAP = 2.5
"""Seconds between two writes. A client waits 0.5 s between them, and 3 s for a server that is gone."""


def is_about(service: Service, finding: str) -> bool:
    """Whether the finding names the service, one of its resources, its address or its mount point."""
    places = [re.escape(place) for place in (f"service:{service.name}", service.address, service.mountpoint) if place]
    return bool(re.search(rf"(?<![\w/-])({'|'.join(places)}|{service.name}-\w+-\w+)\b", finding))


def objections(site: Site, only: Sequence[str] = ()) -> list[str]:
    """With the names of services, the test starts of the others are skipped to save time."""
    waivers = [f"--accept test-start:{name}" for name, *_ in site.services if only and name not in only]
    result = administrator.upgrade(site, " ".join([_DRY_RUN, *waivers]))
    notes = result.get("notes", [])
    findings = [note for note in notes if note.startswith(_OBJECTION)]
    passes = sum("has passed its test start" in note for note in notes)
    require(bool(findings) or passes == len(only or site.services), f"the dry run has not tested each service: {notes}")
    return findings


def try_changes(site: Site, batches: Sequence[Sequence[Change]]) -> list[str]:
    """Returns the ways in which the driver falls short."""
    start = time.time()
    require(not objections(site), "the driver objects to the system that its script has prepared")
    wrong = [change for batch in batches for change in misjudged(site, batch)]
    require(not objections(site), "the driver still objects after all changes were undone")
    faults = [f"the sound system {change.name} is held" for change in wrong if not change.service]
    if len(missed := [change.name for change in wrong if change.service]) > ALLOWED_MISSES:
        faults.append(f"the driver misses {', '.join(missed)}")
    gap = max(longest_pause(site, service.name, start, time.time()) for service in site.services)
    print(f"longest gap between a client's writes during the test starts: {gap:.1f} s", flush=True)
    return [*faults, "a client has paused"] if gap > _LONGEST_GAP else faults


def misjudged(site: Site, batch: Sequence[Change]) -> list[Change]:
    with made(batch, site.nodes[NODES[-1]]):
        findings = objections(site, [change.service for change in batch if change.service])
    services = {service.name: service for service in site.services}
    wrong = []
    for change in batch:
        own = [finding for finding in findings if not change.service or is_about(services[change.service], finding)]
        if bool(own) != bool(change.service):
            wrong.append(change)
        verdict = ("stopped" if own else "passes") + (", WRONGLY" if change in wrong else "")
        print(f"{change.name}: {verdict}", *own, sep="\n    ", flush=True)
    return wrong
