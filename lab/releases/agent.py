"""Answers for a model's node as `ringbridge upgrade step` would.

That protocol is not stable, and only this file knows it: change it together with the driver's requests and replies.
"""

import json
import re
import time
from collections.abc import Iterable, Iterator
from typing import Any

from lab.cluster.postgresql import ADDRESS
from lab.releases.model import CLONE, COROSYNC, DATABASE, PACEMAKER, RELAY, SERVICE, Model, preference_key
from lab.releases.points import location_key

Fields = dict[str, Any]
MARKER = "ringbridge-reply "
ABSENT = {"state": "absent"}
CHECKS = ("pacemaker-version", "schema", "agents", "resources", "scheduler")
KNET_LINKS = range(8)
PROBE_INTERVAL = 0.4


def shell_replies(lines: Iterable[bytes]) -> Iterator[str]:
    """Answers for a node's `sh`, to which the driver sends the probe of the ports. Every port is open."""
    script = ""
    for line in lines:
        script += line.decode()
        if "\nrun_commands " not in script or not line.endswith(b'"; }\n'):
            continue
        if not (probe := re.search(r" (\d+)((?: [\d.]+ \d+ tcp)+)'; echo\n{ eval ", script)):
            raise NotImplementedError(f"{__name__} does not know the script {script!r}")
        script = ""
        # The driver repeats a probe that watches as soon as it has ended.
        if int(probe[1]):
            time.sleep(PROBE_INTERVAL)
        status_and_output = f"0:0.000{' open' * probe[2].count('tcp')}\n0.000"
        reply = {"text": {"_0": f"ok,{status_and_output.encode().hex()}"}}
        yield f"{MARKER}{json.dumps({'reply': reply})}\n"


class Agent:
    """`driver` is how the plan's driver must call itself to get the nodes' locks."""

    def __init__(self, model: Model, name: str, driver: str, cib: str) -> None:
        self._model = model
        self._name = name
        self._node = model.nodes[name]
        self._driver = driver
        self._cib = cib

    def answer(self, line: str) -> str:
        """The reply to one request."""
        envelope = json.loads(line)
        ((kind, wrapped),) = envelope["request"].items()
        ((request, fields),) = wrapped["_0"].items()
        if kind == "query":
            reply = self._read(request, fields)
        elif refusal := self._lock(envelope["owner"], takes_over=fields.get("takesOver", False)):
            reply = refusal
        else:
            self._change(request, fields)
            self._model.settle()
            reply = {"done": None}
        # Swift encodes the payload of an enum's case under this key.
        cases = {case: {} if value is None else {"_0": value} for case, value in reply.items()}
        return f"{MARKER}{json.dumps({'reply': cases, 'log': []})}\n"

    def _lock(self, owner: dict[str, str], takes_over: bool) -> Fields | None:
        holder = self._node.owner
        if holder and owner not in (holder, holder | {"driver": self._driver}) and not takes_over:
            return {"failure": {"kind": "locked", "text": f"{holder} is not {owner}"}}
        self._node.owner = owner
        return None

    def _read(self, request: str, fields: Fields) -> Fields:
        model = self._model
        match request:
            case "observe":
                return {"report": self._report()}
            case "readFile":
                content = model.content(self._name, fields["path"])
                return {"noSuchFile": None} if content is None else {"file": list(content)}
            case "readCIB":
                return {"text": self._cib}
            case "readSetting":
                return {"setting": {"setting": fields["_0"], "value": model.state.settings.get(_key(fields["_0"]))}}
            case "readCatalog":
                return {"catalog": {"primitives": {SERVICE: {"timeout": 20}}, "members": {}}}
            case "readStorage":
                return {"storage": {"freeMiB": {"/": 1024}, "hasCurrentCIB": True}}
            case "readDefinition":
                return {"text": f'<node id="{model.nodes[fields["node"]].id}" uname="{fields["node"]}"/>'}
            case "examine":
                return {"verdicts": {check: {"passed": {}} for check in CHECKS}}
            case "simulate":
                return {"simulation": [[self._transition(changes)] for changes in fields["_0"]]}
            case "simulateStart":
                names = (SERVICE, DATABASE) if model.state.primary else (SERVICE,)
                starts = [{"task": "start", "resource": name, "node": fields["node"], "seconds": 0} for name in names]
                return {"simulation": [[starts]]}
            case "awaitIdle":
                return {"flag": True}
            case "readUnits":
                return {"units": []}
            case "probeResources":
                return {"probes": {SERVICE: {"monitor": 7, "validation": 0, "isInstalled": True}}}
            case "probeFencing":
                return {"probes": {"power": {"monitor": 0, "isInstalled": True, "mismatches": []}}}
            case "readServices":
                return {"services": [self._database()] if model.state.primary else []}
            case "askApplication":
                return {"answer": {"states": {name: {"inSync": {}} for name in model.copies()}}}
            case "readMembers":
                return {"text": f"runtime.members.{self._node.id}.ip (str) = r(0) ip({self._node.addresses[0]})"}
            case "readDRBD":
                return {"drbd": {}}
            case "readPackages":
                return {"packages": {"versions": {"base": model.system(self._name).release}, "sources": ""}}
            case "readNeededPackages" | "readStaleDatabases":
                return {"lists": {}}
            case "readFilesSetAside":
                return {"paths": []}
            case "readHostSetup":
                return {"hostSetup": {"unsaved": []}}
            case "listen":
                sources = fields["addresses"] or [name for name in model.nodes if name != self._name]
                return {"heard": dict.fromkeys(sources, "current-key" if model.is_encrypted(self._name) else "plain")}
        raise NotImplementedError(f"{__name__} does not know the query `{request}`")

    def _transition(self, changes: list[Fields]) -> list[Fields]:
        """What the scheduler would do after the changes, which are then undone."""
        model = self._model
        settings = dict(model.state.settings)
        host = model.placement()
        primary = model.promotion()
        for planned in changes:
            self._change("set", {"_0": planned["change"]})
        tasks: list[tuple[str, str, str | None]] = []
        if model.placement() != host:
            tasks += [("stop", SERVICE, host), ("start", SERVICE, model.placement())]
        if (successor := model.promotion()) != primary:
            tasks += [("demote" if primary in model.copies() else "stop", DATABASE, primary)]
            tasks += [("promote", DATABASE, successor), ("stop", ADDRESS, primary), ("start", ADDRESS, successor)]
        model.state.settings.clear()
        model.state.settings.update(settings)
        return [{"task": task, "resource": name, "node": node, "seconds": 0} for task, name, node in tasks if node]

    def _database(self) -> Fields:
        model = self._model
        return {
            "kind": "pgsqlms",
            "resource": DATABASE,
            "topLevel": CLONE,
            "isInBundle": False,
            "copies": [{"node": name, "isPrimary": name == model.promotion()} for name in model.copies()],
            "clients": 0,
            "scores": dict.fromkeys(model.copies(), 1000),
            **{key: [] for key in ("vacantNodes", "ruleAttributes", "constraints")},
            **{key: {} for key in ("parameters", "attributes", "properties")},
        }

    def _instances(self) -> list[Fields]:
        model = self._model
        places = [(SERVICE, model.placement()), (ADDRESS, model.promotion())]
        places += [(DATABASE, name) for name in model.copies()]
        return [
            {
                "resource": resource,
                "node": node,
                "isRunning": True,
                "isClone": resource == DATABASE,
                "isPromoted": (resource, node) == (DATABASE, model.promotion()),
                "isFenceDevice": False,
            }
            for resource, node in places
            if node
        ]

    def _change(self, request: str, fields: Fields) -> None:
        model = self._model
        node = self._node
        match request:
            case "set" if fields["_0"].get("value") is None:
                model.state.settings.pop(_key(fields["_0"]["setting"]), None)
            case "set":
                model.state.settings[_key(fields["_0"]["setting"])] = fields["_0"]["value"]
            case "stop":
                model.stop(self._name)
            case "write" | "install":
                node.files |= {file["path"]: file["digest"] for file in fields["_0"]}
                if request == "install":
                    node.masked = []
                    node.has_drop_ins |= "relayPorts" in fields
            case "delete":
                node.files = {path: digest for path, digest in node.files.items() if path not in fields["paths"]}
            case "start":
                for unit in fields["_0"]:
                    model.start(self._name, unit)
            case "enable":
                node.enabled = sorted({*node.enabled, *fields["_0"]})
            case "renumber":
                model.nodes[fields["node"]].id = fields["id"]
            case "reopen":
                node.is_committed = False
            case "removeDropIns":
                node.has_drop_ins = False
            case "removeRelay":
                model.remove_relay(self._name)
            case "release":
                node.owner = None
            case "claim" | "reload" | "setCIBAside" | "suspendCopying" | "deleteRecordings" | "markStale":
                pass
            case _:
                raise NotImplementedError(f"{__name__} does not know the request `{request}`")

    def _report(self) -> Fields:
        model = self._model
        node = self._node
        system = model.system(self._name)
        is_managed = PACEMAKER in node.active
        peers = [model.nodes[name].id for name in model.running(COROSYNC) if name != self._name]
        return {
            "system": {
                "host": self._name,
                "bootID": node.boot_id,
                "release": system.release,
                "corosync": system.corosync,
                "corosyncFeatures": system.corosync_features,
                "pacemaker": system.pacemaker,
                "featureSet": system.feature_set,
            },
            "addresses": node.addresses,
            "digests": node.files,
            "units": {unit: self._unit(unit) for unit in (COROSYNC, PACEMAKER, *RELAY)},
            "observed": {
                "corosync": {"state": "running", "value": self._corosync()} if COROSYNC in node.active else ABSENT,
                "pacemaker": {"state": "running", "value": self._pacemaker()} if is_managed else ABSENT,
                "sbd": ABSENT,
                "dlm": ABSENT,
            },
            "instances": self._instances() if is_managed else [],
            "pendingActions": [],
            "operations": [],
            "links": dict.fromkeys(KNET_LINKS, peers),
            "relay": dict.fromkeys(("isBypassed", "isCommitted"), node.is_committed)
            if RELAY[0] in node.active
            else None,
            "relayProblems": [],
            "isBusy": False,
        }

    def _unit(self, unit: str) -> Fields:
        return {
            "isInstalled": True,
            "isActive": unit in self._node.active,
            "isEnabled": unit in self._node.enabled,
            "isMasked": unit in self._node.masked,
        }

    def _corosync(self) -> Fields:
        nodes = self._model.nodes
        ring = self._model.running(COROSYNC)
        is_two_node = len(nodes) == 2
        needed = 1 if is_two_node else len(nodes) // 2 + 1
        return {
            "node": self._node.id,
            "nodes": [{"id": node.id, "name": name, "address": "", "votes": 1} for name, node in nodes.items()],
            "hasNodelist": True,
            "unidentified": [],
            "members": [{"id": nodes[name].id, "votes": 1} for name in ring],
            "quorum": {"total": len(ring), "expected": len(nodes), "needed": needed, "isQuorate": len(ring) >= needed},
            "quorumOptions": {"two_node": "1"} if is_two_node else {},
            "isGathering": False,
            "isRetransmitting": False,
            "pacemakerNodes": [nodes[name].id for name in self._model.running(PACEMAKER)],
        }

    def _pacemaker(self) -> Fields:
        model = self._model

        def state(name: str) -> str:
            if name not in model.running(PACEMAKER):
                return "offline"
            return "standby" if model.is_in_standby(name) else "online"

        return {
            "dc": model.dc,
            "isIdle": True,
            "nodes": [{"id": node.id, "name": name, "state": state(name)} for name, node in model.nodes.items()],
            **{key: [] for key in ("pending", "failures", "failedFencing", "pins")},
            "isInMaintenance": model.state.settings.get(_key({"property": {"name": "maintenance-mode"}})) == "true",
            "ignoresQuorum": False,
        }


def _key(setting: Fields) -> str:
    ((kind, fields),) = setting.items()
    if kind == "standby":
        return f"instance_attributes {fields['node']} standby"
    if kind == "location":
        return location_key(fields["resource"], fields["node"], fields.get("role"))
    if kind == "staleCopy":
        return location_key(fields["resource"], fields["node"], "stale")
    if kind == "preference":
        return preference_key(fields["node"])
    if kind == "property":
        return f"cluster_property_set crm_config {fields['name']}"
    return f"{'meta' if kind == 'meta' else 'instance'}_attributes {fields['resource']} {fields['name']}"
