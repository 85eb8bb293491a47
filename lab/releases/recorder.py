"""Stores the points of an upgrade on a real cluster. It asks the nodes' own tools, and never Ringbridge."""

import hashlib
import json
import re
import shutil
from dataclasses import asdict
from pathlib import Path
from xml.etree import ElementTree

from lab.cluster.waiting import wait_until
from lab.driver.administrator import DIRECTORY
from lab.driver.server import Server
from lab.driver.site import Site
from lab.harness import LaboratoryError
from lab.judge.leftovers import AGENTS_OWN, PACEMAKERS_OWN
from lab.migration.site import Site as MigrationSite
from lab.releases.points import Node, State, System, location_key, read_files, write_files, write_json

AnySite = Site | MigrationSite
UNITS = ("corosync", "pacemaker", "ringbridge-guard", "ringbridge-relay")
WRITTEN_ONLY = ("plan-report.html", "rehearsal.html", "report.html", "report.json")
"""These files of a plan are large, and the driver never reads them."""
ARCHIVE = ".tar"
"""The archives in the record of an old system hold Debian's files, which do not belong in this repository."""
HOOK_TIME = 120
"""How many seconds a hook gets to end after its driver was killed."""


class Recorder:
    """Writes the directory of one case."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory
        self._files: dict[str, bytes] = {}
        self._systems: dict[str, System] = {}

    def record(self, site: AnySite, name: str) -> None:
        """Adds the point `name`. For a move from cman it stores only the plan, because its nodes have no model."""
        # A spoiled run starts over.
        if name.startswith("01-"):
            shutil.rmtree(self._directory, ignore_errors=True)
            self._files = {}
        point = self._directory / name
        if isinstance(site, Site):
            self._record_plan(site.workstation.path(DIRECTORY), point)
            self._record_cluster(site, point)
        else:
            self._record_plan(site.workstation.host.path(DIRECTORY), point)

    def _record_plan(self, plan: Path, point: Path) -> None:
        if not wait_until(lambda: _have_hooks_ended(plan), HOOK_TIME):
            raise LaboratoryError("a hook does not end")
        files = {
            name: content
            for name, content in read_files(plan).items()
            if name not in WRITTEN_ONLY and not name.endswith(ARCHIVE)
        }
        point.mkdir(parents=True)
        write_files(point / "plan", dict(files.items() - self._files.items()))
        if deleted := self._files.keys() - files.keys():
            write_json(point / "deleted.json", sorted(deleted))
        self._files = files

    def _record_cluster(self, site: Site, point: Path) -> None:
        servers = list(site.servers.values())
        witness = next(server for server in reversed(servers) if server.runs("pacemaker"))
        cib = ElementTree.fromstring(_ask(witness, "cibadmin", "--query", "--scope", "configuration"))
        ids = {node.attrib["uname"]: int(node.attrib["id"]) for node in cib.iterfind("nodes/node")}
        nodes = {server.host.name: _node(server, ids[server.host.name]) for server in servers}
        State(nodes, _settings(cib), _primary(witness)).write(point / "cluster.json")
        for server in servers:
            self._systems["new" if server.upgraded else "old"] = _system(server)
        write_json(self._directory / "systems.json", {key: asdict(system) for key, system in self._systems.items()})


def _have_hooks_ended(plan: Path) -> bool:
    return all(path.with_suffix(".exit").exists() for path in plan.glob("hooks/*.started"))


def _ask(server: Server, *command: str) -> str:
    output = server.host.run(*command, timeout=60)
    if output.code:
        raise LaboratoryError(f"{command[0]} failed on {server.host.name}: {output.errors.strip()}")
    return output.text


def _match(pattern: str, text: str) -> str:
    if not (match := re.search(pattern, text, re.MULTILINE)):
        raise LaboratoryError(f"{pattern!r} is not in {text!r}")
    return match[1]


def _system(server: Server) -> System:
    release = _ask(server, "cat", "/etc/os-release")
    corosync = _ask(server, "corosync", "-v")
    pacemaker = _ask(server, "pacemakerd", "--features")
    return System(
        release="-".join(_match(f'^{key}="?([^"\n]*)', release) for key in ("ID", "VERSION_ID")),
        corosync=_match(r"version '(.*?)'", corosync),
        corosync_features=_match(r"features:(.*)", corosync).split(),
        pacemaker=_match(r"^Pacemaker (\S+)", pacemaker),
        feature_set=_match(r"Supporting v([\d.]+)", pacemaker),
    )


def _node(server: Server, node_id: int) -> Node:
    host = server.host
    units = host.path("/etc/systemd/system")
    owner = host.path("/var/lib/ringbridge-upgrade/owner.json")
    completion = host.path("/var/lib/ringbridge/completion.json")
    files = read_files(host.path("/etc/corosync"))
    return Node(
        id=node_id,
        is_upgraded=server.upgraded,
        boot_id=_ask(server, "cat", "/proc/sys/kernel/random/boot_id").strip(),
        addresses=sorted(set(re.findall(r"(\S+)\n\s+/32 host", _ask(server, "cat", "/proc/net/fib_trie")))),
        active=[f"{unit}.service" for unit in UNITS if server.services.is_active(unit)],
        enabled=server.systemctl.enabled(),
        masked=[f"{unit}.service" for unit in UNITS if (units / f"{unit}.service").is_symlink()],
        files={f"/etc/corosync/{name}": hashlib.sha256(content).hexdigest() for name, content in files.items()},
        has_drop_ins=(units / "corosync.service.d/corosync-ringbridge.conf").exists(),
        is_committed=completion.exists() and json.loads(completion.read_text())["phase"] == "committed",
        owner=json.loads(owner.read_text()) if owner.exists() else None,
    )


def _primary(witness: Server) -> str | None:
    status = ElementTree.fromstring(_ask(witness, "crm_mon", "--output-as=xml"))
    return next((node.attrib["name"] for node in status.iterfind("resources//resource[@role='Promoted']/node")), None)


def _location(constraint: ElementTree.Element) -> tuple[str, str]:
    """A ban that expires is a rule. Its end is left out, because the model has no clock."""
    rule = constraint.find("rule")
    terms = constraint if rule is None else rule
    node = constraint.get("node") or next(constraint.iterfind("rule/expression[@attribute='#uname']")).attrib["value"]
    return location_key(constraint.attrib["rsc"], node, terms.get("role")), terms.attrib["score"]


def _settings(cib: ElementTree.Element) -> dict[str, str]:
    settings = dict(map(_location, cib.iter("rsc_location")))
    for owner in cib.iter():
        for pairs in owner:
            for pair in pairs.iterfind("nvpair"):
                key = f"{pairs.tag} {owner.get('uname') or owner.get('id') or owner.tag} {pair.attrib['name']}"
                if pair.attrib["name"] not in (*PACEMAKERS_OWN, *AGENTS_OWN):
                    settings[key] = pair.attrib["value"]
    return settings
