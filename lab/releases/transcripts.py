"""What a release did from a stored point on, against the model, and whether another build does the same.

Wording is not compared. A later build may add keys, steps, variables and calls of the hooks `healthy` and `serving`,
which change nothing, and answer as their release's manual asked.
"""

import json
import re
from collections.abc import Iterator
from dataclasses import asdict, dataclass, field
from enum import StrEnum
from pathlib import Path
from typing import Any

from lab.releases.points import Point, State, write_json
from lab.releases.workstation import HOOKS, UNKNOWN_HOOKS, Workstation, workstation

ENDS = ("finished", "rolled-back")
MOST_COMMANDS = 20
SHIFT = "all shift-votes"
"""This step may move, because 1.0.0 took it too early for safety."""
RESULT_KEYS = (
    "outcome",
    "reason",
    "node",
    "gate",
    "cluster",
    "method",
    "isRunning",
    "hasEnded",
    "order",
    "pointOfNoReturn",
)
PLANNING = (
    "plan --ssh root@node1 --output rolling --hooks hooks --release debian-13 --ssh-config ssh_config --json",
    "plan --ssh root@node1 --output reload --new-key --json",
    "plan --ssh root@node1 --output refused --method relay --json",
    "pause plan",
    "apply plan --node nobody --json",
    "apply rolling --settle 0 --json",
)
WITHOUT_NODES = (
    "status plan --json",
    "apply plan --dry-run --json",
    "apply plan --json --settle 0 --timeout 1 --past-point-of-no-return",
    "finish plan --json --settle 0 --timeout 1",
    "rollback plan --json --settle 0 --timeout 1",
)
FILE_UPDATES = (
    "update the files that prepare.sh has restored",
    "copy the local files that have changed",
    "cluster-preparation from each node, and remove it there",
)
VERDICT_KEY = re.compile(r"\.(outages|interruptions|serviceInterruptions|notes)\[\]")
"""What a result has only if a service was down."""
QUERIES = ("healthy ", "check ", "check_health ")
"""How the calls begin that only ask: of the stand-in, and of the examples."""


class Course(StrEnum):
    """What the administrator does from a point on."""

    RESUME = "resume"
    ROLLBACK = "rollback"
    """It ends where the rollback is refused."""
    FAILING_HOOKS = "failing-hooks"
    """Each hook fails once. The first node is upgraded and rolled back."""
    EXAMPLE_HOOKS = "example-hooks"
    """The first node is upgraded and rolled back."""
    PLAN = "plan"
    """The commands of `PLANNING`."""
    NO_NODES = "no-nodes"
    """The commands of `WITHOUT_NODES`, while no node answers."""


@dataclass
class Exchange:
    """One command, and what a script could see of it."""

    command: str
    failing_hook: str | None = None
    status: int = 0
    result: dict[str, Any] = field(default_factory=dict)
    steps: list[str] = field(default_factory=list)
    hooks: list[str] = field(default_factory=list)
    listed: list[str] = field(default_factory=list)
    """Without nodes: the steps that `status`, the dry run or the report lists."""


@dataclass
class Transcript:
    """One course."""

    exchanges: list[Exchange] = field(default_factory=list)
    keys: list[str] = field(default_factory=list)
    """The paths and types of all JSON that was printed."""
    end: list[str] = field(default_factory=list)
    """The state of the cluster afterwards."""


def facts(state: State) -> list[str]:
    """What does not differ between two runs."""
    lines = [f"{key}={value}" for key, value in state.settings.items()]
    lines += [f"primary={state.primary}"] if state.primary else []
    for name, node in state.nodes.items():
        values = asdict(node)
        del values["boot_id"], values["addresses"]
        values["is_locked"] = values.pop("owner") is not None
        lines += [
            f"{name} {key}={sorted(value) if isinstance(value, list) else value}"
            for key, value in values.items()
            if key != "files"
        ]
        lines += [f"{name} {path}={digest}" for path, digest in node.files.items()]
    return sorted(lines)


def _key_types(value: Any, path: str) -> Iterator[str]:
    if isinstance(value, dict):
        for key, child in value.items():
            yield from _key_types(child, f"{path}.{key}")
    elif isinstance(value, list):
        yield f"{path}: array"
        for child in value:
            yield from _key_types(child, f"{path}[]")
    elif value is not None:
        yield f"{path}: {'boolean' if isinstance(value, bool) else 'string' if isinstance(value, str) else 'number'}"


def _add_listing(station: Workstation, exchange: Exchange, last: dict[str, Any]) -> list[dict[str, Any]]:
    """Notes what the program has made of the plan's directory. Returns the report, if the command has written one."""
    # Which gate is the first to miss a node is not kept.
    for key in ("node", "gate", "seen"):
        exchange.result.pop(key, None)
    # `status` also lists the steps that the dry run does.
    steps = [step for step in last.get("steps", []) if step.get("state", "done") == "done"]
    reports = []
    if "services" in last:
        exchange.result["services"] = [f"{service['name']} {service['manager']}" for service in last["services"]]
    if last.get("event") == "dry-run":
        commands = [command for step in steps for command in step["commands"] if command["place"] == "workstation"]
        exchange.result["hooks"] = [command["command"].rpartition("/")[2] for command in commands]
    elif (path := station.plan / "report.json").exists():
        reports = [json.loads(path.read_text()) | {"event": "report"}]
        steps = reports[0]["timeline"]
        path.unlink()
    exchange.listed = [f"{step.get('node', 'all')} {step['step']}" for step in steps]
    return reports


def _run(
    station: Workstation, program: Path, transcript: Transcript, command: str, failing_hook: str | None
) -> Exchange:
    words = command.split()
    if "--system-done" in words:
        station.model.boot(transcript.exchanges[-1].result["node"], is_upgraded=words[0] == "apply")
    station.failing_hook = failing_hook
    status, objects, hooks = station.run(program, words)
    last = objects[-1] if objects else {}
    result = {key: last[key] for key in RESULT_KEYS if key in last}
    if states := [f"{node['name']} {node['state']}" for node in last.get("nodes", [])]:
        result["nodes"] = states
    if kinds := sorted({obstacle["kind"] for obstacle in last.get("seen", [])}):
        result["seen"] = kinds
    steps = [
        f"{o.get('node', 'all')} {o['step']}" for o in objects if o.get("event") == "step" and o["state"] == "done"
    ]
    if words[0] == "plan":
        # It asks about all nodes at once.
        hooks = sorted(hooks)
    # How often a gate asks depends on time.
    hooks = [
        call for index, call in enumerate(hooks) if not (call.startswith(QUERIES) and call in hooks[index - 1 : index])
    ]
    exchange = Exchange(command, failing_hook, status, result, steps, hooks)
    transcript.exchanges.append(exchange)
    if not station.model.nodes:
        objects += _add_listing(station, exchange, last)
    keys = {key for value in objects for key in _key_types(value, value.get("event", words[0]))}
    transcript.keys = sorted(keys.union(transcript.keys))
    transcript.end = facts(station.model.state) + station.model.harm
    return exchange


def courses(point: Point, is_pinned: bool) -> list[Course]:
    """The courses that are tried from `point`. Hooks are tried on one cluster, and with a transcript also planning."""
    if not point.has_cluster:
        return [Course.NO_NODES]
    tries_all = point == point.siblings[0] and point.case.name == "rolling"
    further = [Course.FAILING_HOOKS, Course.EXAMPLE_HOOKS] if tries_all else []
    return [Course.RESUME, Course.ROLLBACK, *further, *([Course.PLAN] if tries_all and is_pinned else [])]


def _follow(point: Point, course: Course, program: Path, stand_in: Path) -> Transcript:
    """Does what each result says, until the upgrade has ended."""
    transcript = Transcript()
    # The interrupted command is repeated.
    verb = "finish" if "finish-killed" in point.path.name else "apply"
    if course is Course.ROLLBACK:
        verb = "rollback"
    options: list[str] = []
    # Only `plan` calls `check`, `serving` comes after the first node, and `convert-data` is for moves from cman.
    spared = ("check", "serving", "convert-data", *UNKNOWN_HOOKS.get(point.release.name, ()))
    failing = [hook for hook in HOOKS if hook not in spared] if course is Course.FAILING_HOOKS else []
    with workstation(point, stand_in, course is Course.EXAMPLE_HOOKS) as station:
        if course in (Course.PLAN, Course.NO_NODES):
            for command in PLANNING if course is Course.PLAN else WITHOUT_NODES:
                _run(station, program, transcript, command, None)
            return transcript
        if course is Course.RESUME:
            _run(station, program, transcript, "status plan --json", None)
        for _ in range(MOST_COMMANDS):
            hook = failing.pop(0) if failing and (verb == "rollback") == (failing[0] == "restore-system") else None
            timeout = ["--timeout", "1" if hook == "healthy" else "30"]
            command = " ".join([verb, "plan", "--json", "--settle", "0", *timeout, *options])
            result = _run(station, program, transcript, command, hook).result
            outcome = result["outcome"]
            options = [option for option in options if option != "--system-done"]
            if outcome in ENDS or (verb == "rollback" and result.get("gate") == "point-of-no-return"):
                if station.model.harm:
                    raise RuntimeError(f"{point}, {course}: {station.model.harm}")
                return transcript
            if outcome == "waiting":
                options.append("--system-done")
            elif outcome == "upgraded":
                verb = "finish"
                options = []
            elif result.get("reason") == "point-of-no-return":
                options = ["--no-way-back"]
            elif outcome == "held" and course is not Course.RESUME:
                verb = "rollback"
            elif outcome == "unusable":
                # `apply` refuses a rollback that is under way.
                verb = "rollback"
    raise RuntimeError(f"{point}, {course}: the upgrade does not end: {transcript.exchanges[-3:]}")


def real_end(point: Point, course: Course) -> list[str] | None:
    """The state in which the real cluster ended, if it took `course` from `point`."""
    last = point.siblings[-1]
    taken = Course.RESUME if last.path.name.endswith("finished") else Course.ROLLBACK
    # A rollback keeps the node ids as they are, so it ends differently until all have changed.
    has_final_ids = all(point.state().nodes[name].id == node.id for name, node in last.state().nodes.items())
    return facts(last.state()) if course is taken and has_final_ids else None


def mistakes(point: Point, course: Course, program: Path, stand_in: Path) -> list[str]:
    """For a point without a transcript: `program` must do no harm, and end as the real cluster did."""
    try:
        end = _follow(point, course, program, stand_in).end
    except RuntimeError as error:
        return [str(error)]
    return _other_facts(end, real_end(point, course) or end)


def record(point: Point, release: Path, stand_in: Path) -> None:
    """Stores what the program `release` does on each course from `point`."""
    recorded = {course: asdict(_follow(point, course, release, stand_in)) for course in courses(point, True)}
    write_json(point.transcripts, recorded)


def stored(point: Point) -> dict[Course, Transcript]:
    """The inverse of `record`."""
    return {
        Course(course): Transcript([Exchange(**e) for e in fields["exchanges"]], fields["keys"], fields["end"])
        for course, fields in json.loads(point.transcripts.read_text()).items()
    }


def differences(point: Point, course: Course, released: Transcript, program: Path, stand_in: Path) -> list[str]:
    """Gives `program` the release's commands, and returns how it behaves differently."""
    now = Transcript()
    with workstation(point, stand_in, course is Course.EXAMPLE_HOOKS) as station:
        for number, old in enumerate(released.exchanges, 1):
            if found := list(compare(old, _run(station, program, now, old.command, old.failing_hook))):
                return [f"command {number}, `{old.command}`: {text}" for text in found]
    # On a busy machine, a gate with a timeout of one second can fail before it has said that it waits.
    has_waited = course is not Course.FAILING_HOOKS or any(key.startswith("waiting.") for key in now.keys)
    keys = [key for key in released.keys if has_waited or not key.startswith("waiting.")]
    # A hook that ends at once is never seen running.
    keys = [key for key in keys if not key.startswith("output.") or "output.event: string" in now.keys]
    if course is Course.NO_NODES:
        # Whether a service on silent nodes has an outage is a verdict, and any of these gates can fail so early.
        # A resumed handover passes one before its first step.
        optional = ("outage.", "waiting.", "step.")
        keys = [key for key in keys if not key.startswith(optional) and not VERDICT_KEY.search(key)]
    return [*(f"the JSON lacks {key}" for key in keys if key not in now.keys), *_other_facts(now.end, released.end)]


def _other_facts(end: list[str], expected: list[str]) -> list[str]:
    return [
        *(f"the cluster lacks {fact}" for fact in expected if fact not in end),
        *(f"the cluster has {fact}" for fact in end if fact not in expected),
    ]


def _without_updates(value: object) -> object:
    """A dry run lists the driver's own updates of files among the hooks, and a later release may make more of them."""
    return [each for each in value if each not in FILE_UPDATES] if isinstance(value, list) else value


def compare(old: Exchange, new: Exchange) -> Iterator[str]:
    """What a user of `old` would miss in `new`."""
    if new.status != old.status:
        yield f"exit status {new.status}, not {old.status}"
    if any(_without_updates(new.result.get(key)) != _without_updates(value) for key, value in old.result.items()):
        yield f"result {new.result}, not {old.result}"
    yield from (f"no step {step}" for step in old.steps if step not in new.steps)
    listed = iter(new.listed)
    if missing := next((step for step in old.listed if step not in (new.listed if step == SHIFT else listed)), None):
        yield f"{missing} is missing or out of order in {new.listed}"
    # Variables that the release did not set are left out.
    known = {name for call in old.hooks for name in re.findall(r" (RINGBRIDGE_\w+)=", call)}
    variable = re.compile(r" (RINGBRIDGE_\w+)=[^ ]*")
    calls = [variable.sub(lambda match: match[0] * (match[1] in known), call) for call in new.hooks]
    # The shipped hook `serving` calls `check_service`.
    harmless = (*QUERIES, "serving ", "check_service ")
    changes = [[call for call in hooks if not call.startswith(harmless)] for hooks in (old.hooks, calls)]
    rest = iter(calls)
    if changes[0] != changes[1] or not all(call in rest for call in old.hooks):
        yield f"hooks {calls}, not {old.hooks}"
