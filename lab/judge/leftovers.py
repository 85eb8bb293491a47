"""Compares the nodes and the CIB after `ringbridge upgrade` with how they were before."""

from collections.abc import Iterator
from xml.etree import ElementTree

from lab.judge.evidence import Event, Evidence, Finding, Kind

CONFIGURATION, KEY = "etc/corosync/corosync.conf", "etc/corosync/authkey"
PACEMAKERS_OWN = ("dc-version", "cluster-infrastructure", "cluster-name", "have-watchdog", "last-lrm-refresh")
AGENTS_OWN = ("master-pgsqld", "pgsql-data-status", "cache_REPL_INFO", "mysql_REPL_INFO", "mariadb_REPL_INFO")
"""The databases' agents keep these as permanent node attributes, or as cluster properties."""
DATABASE_SOCKET = "tmp/.s.PGSQL."
"""The socket and its lock file come and go with PostgreSQL."""
SETS = ("instance_attributes", "meta_attributes", "cluster_property_set")


def check(evidence: Evidence) -> Iterator[Finding]:
    """All violations. An upgrade that is held may have anything in place."""
    inventories = {event["moment"]: event for event in evidence.events("inventory")}
    outcome = (
        [""]
        + [
            command["result"].get("outcome")
            for command in evidence.events("command")
            if command["words"][0] != "status"
        ]
    )[-1]
    if planned := inventories.get("planned"):
        for text in _differences(inventories["before"], planned, ()):
            yield evidence.finding("plan-changed-something", Kind.HARM, planned["time"], text)
    if (after := inventories.get("after")) and outcome in ("finished", "rolled-back"):
        wishes, before, is_finished = evidence.events("begin")[0], inventories["before"], outcome == "finished"
        rewritten = (CONFIGURATION, KEY) if is_finished and wishes["method"] != "rolling" else ()
        # A rollback does not take new node ids back.
        for text in _differences(before, after, rewritten or (CONFIGURATION,) * ("anonymous" in wishes["shape"])):
            yield evidence.finding("not-restored", Kind.HARM, after["time"], text)
        for text in _shortfalls(wishes, before, after, is_finished):
            yield evidence.finding("false-outcome", Kind.CLAIM, after["time"], f"{outcome}, but {text}")


def _differences(before: Event, after: Event, rewritten: tuple[str, ...]) -> Iterator[str]:
    for number, now in after["nodes"].items():
        then = before["nodes"][number]
        paths = {path for path, _ in _files(then).items() ^ _files(now).items()} - set(rewritten)
        if paths:
            yield f"node{number} differs in /{', /'.join(sorted(paths))}"
        for aspect in ("active", "processes", "rules"):
            if then[aspect] != now[aspect]:
                yield f"node{number} has the {aspect} {now[aspect]!r}, not {then[aspect]!r}"
    old, new = facts(before["cib"]), facts(after["cib"])
    yield from (f"the CIB has lost {fact}" for fact in sorted(old - new))
    yield from (f"the CIB has gained {fact}" for fact in sorted(new - old))


def _files(node: Event) -> dict[str, str]:
    """Of the directories, only Ringbridge's own count: the two systems do not have the same."""
    return {
        path: entry
        for path, entry in node["files"].items()
        if (entry[0] != "d" or "ringbridge" in path) and not path.startswith(DATABASE_SOCKET)
    }


def facts(cib: str) -> set[str]:
    """What a CIB's configuration says, without the ids of nodes and of name-value pairs, and without what Pacemaker adds by itself."""

    def walk(element: ElementTree.Element, path: str) -> Iterator[str]:
        values = element.attrib
        if element.tag == "nvpair":
            if values["name"] not in (*PACEMAKERS_OWN, *AGENTS_OWN):
                yield f"{path} {values['name']}={values.get('value')}"
            return
        if element.tag == "node":
            path = f"{path} {values['uname']}"
            # Pacemaker keeps the entry that a remote node got for its first attribute.
            if values.get("type") != "remote":
                yield f"{path}, {names.count(values['uname'])} times"
        elif element.tag not in SETS and values:
            path = f"{path} {values.get('id', element.tag)}"
            yield f"{path} {sorted(values.items())}"
        for child in element:
            yield from walk(child, path)

    root = ElementTree.fromstring(cib or "<configuration/>")
    names = [node.get("uname") for node in root.iter("node")]
    return {fact.strip() for fact in walk(root, "")}


def _shortfalls(wishes: Event, before: Event, after: Event, is_finished: bool) -> Iterator[str]:
    members = {number: node for number, node in after["nodes"].items() if "corosync" in node["active"]}
    for path in (CONFIGURATION, KEY):
        if len({node["files"].get(path) for node in members.values()}) > 1:
            yield f"the nodes differ in /{path}"
    for number, node in after["nodes"].items():
        if node["upgraded"] != (is_finished and wishes["changes_system"]):
            yield f"node{number} has the {'new' if node['upgraded'] else 'old'} system"
    for number, node in members.items():
        then = before["nodes"][number]
        wanted = "knet" if is_finished else then["totem"].get("transport")
        if node["totem"].get("transport", "knet") != wanted:
            yield f"node{number} runs {node['totem'].get('transport')}, not {wanted}"
        if is_finished and wishes["new_key"] and node["files"].get(KEY) == then["files"].get(KEY):
            yield f"node{number} has no new key"
