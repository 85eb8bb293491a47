"""The administrator, who types only `ringbridge upgrade`, does what it says, and repairs a fault once it has stopped the driver."""

import itertools
import json
import re
import shlex
import threading
import time
from pathlib import Path

from lab.campaign.procedure import STOP_RELAYS
from lab.cluster.waiting import wait_until
from lab.driver import installation
from lab.driver.applications.asynchronous import Asynchronous
from lab.driver.command import WORKING_DIRECTORY, Command, Line
from lab.driver.cuts import Cuts
from lab.driver.faults import LASTING, Faults
from lab.driver.hooks import Hooks
from lab.driver.plan import Ending, Fault, Mishap
from lab.driver.server import Server
from lab.driver.site import Site

DIRECTORY = f"{WORKING_DIRECTORY}/upgrade"
NODE_LOG = "/var/log/ringbridge-upgrade.log"
PATIENT, IMPATIENT = 180, 40
"""--timeout: the short one is for a gate that a fault will keep closed."""
HOOK_TIMEOUT = 5
DURING = 0.15
"""How many seconds after its start a step is hit."""
MOST_COMMANDS = 300
ROLLBACKS = {"first-node": Ending.FIRST_NODE, "point-of-no-return": Ending.LAST_OLD_NODE}


class Administrator:
    """Takes a site through its plan."""

    def __init__(self, site: Site, directory: Path) -> None:
        self.faults = Faults(site)
        self.hooks = Hooks(site, self.faults, self._kill)
        self.lines: list[Line] = []
        """All that the driver has printed."""
        self._site = site
        self._plan = site.plan
        self._directory = directory
        self._numbers = itertools.count(1)
        self._driver: Command | None = None
        self._moments: set[tuple[object, ...]] = set()
        self._visits = 0
        self._manual_steps = 0
        self._dry_run: Line | None = None
        self._timers: list[threading.Timer] = []
        self._cuts: Cuts | None = None
        if site.plan.cut_everywhere and isinstance(site.application, Asynchronous):
            self._cuts = Cuts(site, self.faults, site.application)

    def plan_arguments(self) -> list[str]:
        """The arguments of `ringbridge upgrade` that make the plan."""
        plan, site = self._plan, self._site
        words = [
            "plan",
            "--ssh",
            f"{installation.USER if plan.layout.sudo else 'root'}@node1",
            "--output",
            DIRECTORY,
            "--seeds",
            "1",
        ]
        words += [] if plan.no_hooks else ["--hooks", installation.HOOKS]
        release, pacemaker = (
            ("debian-12", "2") if plan.layout.pacemaker1 and plan.ending is not Ending.TWO_HOPS else ("debian-13", "3")
        )
        words += (
            ["--release", release, *["--pacemaker", pacemaker] * plan.layout.pacemaker] if plan.changes_system else []
        )
        words += ["--program", str(installation.program(site.installation))] if plan.layout.bare else []
        words += ["--keep-system"] * plan.keep_system + ["--encrypt"] * plan.encrypt + ["--new-key"] * plan.new_key
        words += ["--method", "relay"] if plan.layout.corosync2 and not plan.changes_system else []
        words += ["--order", ",".join(f"node{number}" for number in plan.order)] if plan.order else []
        words += ["--failback"] * plan.failback
        words += ["--accept", "follow"] * plan.layout.promotable
        words += ["--without-data", "stateful"] * (plan.layout.promotable and plan.no_hooks)
        for number in site.nodes if plan.new_addresses else ():
            words += ["--address", f"node{number}={plan.layout.address(number, plan.networks - 1)}"]
        return words

    def make_plan(self) -> bool:
        """Whether `plan` has succeeded. The dry run and `status` follow it, because they must change nothing either."""
        plan = self._plan
        if plan.before_online:
            hook = self._site.workstation.path(f"{installation.HOOKS}/before-online")
            hook.write_text(installation.hook_script("before-online"))
            hook.chmod(0o755)
        self.hooks.is_planning = True
        code = self._call(*self.plan_arguments())[0]
        self.hooks.is_planning = False
        if code != 0:
            return False
        if plan.ending is Ending.FINISH and not (plan.faults or plan.kill_everywhere or self._cuts or plan.restart):
            line = f"ringbridge upgrade apply {DIRECTORY} --dry-run --json"
            command = Command(self._site.workstation, line, self._directory / "dry-run")
            self._dry_run = command.lines[-1] if command.follow() == 0 else {"steps": []}
            self._call("status", DIRECTORY)
        return True

    def _record_logs(self, dry_run: Line) -> None:
        def read(path: Path) -> list[Line]:
            return [json.loads(line) for line in path.read_text().splitlines()] if path.exists() else []

        site = self._site
        site.journal.record(
            "command-logs",
            steps=dry_run["steps"],
            plan=read(site.workstation.path(f"{DIRECTORY}/commands.ndjson")),
            nodes={node.host.name: read(node.host.path(NODE_LOG)) for node in site.servers.values()},
        )

    def upgrade(self) -> str:
        """Returns the last outcome."""
        ending, verb, outcome, failures = self._plan.ending, "apply", "", 0
        extra: list[str] = []
        consent: list[str] = []
        for _ in range(MOST_COMMANDS):
            options = (
                {"apply": consent, "finish": ["--restart"] * self._plan.restart}.get(verb, [])
                + self._timeouts(verb)
                + extra
            )
            result = self._call(verb, DIRECTORY, *options, is_driver=True)[1]
            outcome, extra = result.get("outcome", ""), []
            if self._driver and self._driver.was_killed:
                continue
            if outcome == "held" and result.get("reason") == "application":
                if not self._run_commands(result.get("commands", [])):
                    break
            elif outcome == "held":
                consent = ["--no-way-back"] if result.get("reason") == "point-of-no-return" else consent
                verb = "rollback" if ROLLBACKS.get(result.get("reason", "")) is ending else verb
            elif outcome == "waiting":
                self._change_system(result["node"], verb)
                extra = ["--system-done"]
            elif outcome == "upgraded":
                verb = "rollback" if ending is Ending.UPGRADED else "finish"
                if verb == "rollback":
                    self._await_bypass()
            elif outcome == "failed" and verb == "rollback" and result.get("gate") == "point-of-no-return":
                verb, ending, consent = "apply", Ending.FINISH, ["--no-way-back"]
                self.faults.repair()
            elif (
                outcome == "failed"
                and (failures := failures + 1)
                <= 2 * (len(self._plan.faults) - len(self.faults.pending) + bool(self._cuts)) + self._is_hasty()
            ):
                self._repair(waits_for_hook=failures == 1)
                if self._cuts:
                    self._cuts.repair()
                if "it needs you before it starts" in result.get("remedy", ""):
                    self._release_former_primary(self._site.named(result["node"]))
                verb = "rollback" if ending is Ending.FAILURE and verb == "apply" else verb
                # The laboratory knows that its own fault has cost the node, and not the update.
                fenced = [node.host.name for node in self._site.servers.values() if node.times_fenced]
                extra = [f"--accept=lost-node:{name}" for name in fenced]
            else:
                break
        self.faults.pending = []
        self._repair(waits_for_hook=False)
        self._call("status", DIRECTORY)
        if self._dry_run and outcome == "finished":
            self._record_logs(self._dry_run)
        return outcome

    def _run_commands(self, commands: list[Line]) -> bool:
        """Runs what the driver asks for. False if it asks for nothing, or again and again."""
        for command in commands:
            self.hooks.prepare_former_primary(self._site.named(command["node"]), command["command"])
        self._manual_steps += 1
        return bool(commands) and self._manual_steps <= 2 * len(self._site.nodes)

    def _release_former_primary(self, node: Server) -> None:
        """After an abandoned visit, its start may have failed already."""
        site = self._site
        node.host.run("crm_resource", "--wait", timeout=PATIENT)
        if not site.application or node.host.name in site.working_copies():
            return
        if command := site.application.manual_command(node):
            self.hooks.prepare_former_primary(node, command)
            site.application.clean_up(node)

    def _bans(self) -> list[str]:
        """The ids of the driver's constraints in the CIB."""
        managers = [node for node in self._site.healthy if node.runs("pacemaker")]
        text = managers[0].host.run("cibadmin", "--query", "--scope", "constraints").text if managers else ""
        return re.findall(r'<rsc_location [^>]*\bid="(ringbridge-[^"]*)"', text)

    def _is_hasty(self) -> bool:
        """Whether hooks get so little time that any of them may exceed it."""
        return bool(self.hooks.hanging) or any(fault.mishap is Mishap.HOOK_HANGS for fault in self.faults.pending)

    def _timeouts(self, verb: str) -> list[str]:
        is_doomed = any(fault.mishap in LASTING for fault in self.faults.pending) or bool(self.faults.repairs)
        is_doomed = is_doomed or any(node.excuse for node in self._site.servers.values())
        words = ["--settle", "1", "--timeout", str(IMPATIENT if is_doomed else PATIENT)]
        if any(fault.mishap is Mishap.STALE_REPLICA for fault in self._plan.faults):
            # A broken replica may claim to be catching up, and the default limit of an hour would outlast the run.
            words += ["--sync-timeout", str(PATIENT)]
        return words + (["--hook-timeout", str(HOOK_TIMEOUT)] if self._is_hasty() and verb != "finish" else [])

    def _repair(self, waits_for_hook: bool) -> None:
        """A driver that resumes while a hook still hangs must not start it again."""
        while self.hooks.hanging and not waits_for_hook:
            self.hooks.hanging.pop().set()
        self.faults.repair()

    def _change_system(self, name: str, verb: str) -> None:
        node = self._site.named(name)
        if verb == "rollback":
            self.hooks.restore(node)
        elif not node.upgraded:
            node.take_snapshot()
            self.hooks.upgrade(node)

    def _await_bypass(self) -> None:
        program = str(installation.program(self._site.installation))
        host = self._site.servers[1].host
        is_bypassed = wait_until(
            lambda: STOP_RELAYS in host.run(program, "status", "--json", timeout=60).text, 60, period=2
        )
        self._site.journal.record("bypass", value=is_bypassed)

    def _call(self, *arguments: str, is_driver: bool = False, is_second: bool = False) -> tuple[int, Line]:
        site, number, started = self._site, next(self._numbers), time.time()
        words = [*arguments, *["--json"] * (arguments[0] != "pause")]
        command = Command(
            site.workstation, f"ringbridge upgrade {shlex.join(words)}", self._directory / f"{number:03}-{arguments[0]}"
        )
        if is_driver:
            self._driver = command
        has_faults = self._plan.kill_everywhere or any(fault.when != "in" for fault in self.faults.pending)
        code = command.follow(self._react if is_driver and (has_faults or self._cuts) else None)
        while is_driver and self._timers:
            self._timers.pop().join()
        self.lines += command.lines
        result = command.lines[-1] if command.lines else {}
        site.journal.record(
            "command",
            number=number,
            words=words,
            started=started,
            code=code,
            killed=command.was_killed,
            second=is_second,
            result=result,
            steps=[[line["time"], line["step"], line.get("node")] for line in command.lines if "step" in line],
            bans=self._bans() if is_driver and not command.was_killed else [],
        )
        return code, result

    def _kill(self) -> None:
        if self._driver:
            self._driver.kill()

    def _react(self, line: Line) -> None:
        if self._cuts:
            self._cuts.react(line)
        if line.get("event") != "step" or line.get("state") not in ("started", "done"):
            return
        step, state = line["step"], line["state"]
        self._visits += step in ("begin", "verify") and state == "done"
        if (
            self._plan.kill_everywhere
            and (moment := (self._visits, line.get("node"), step, state)) not in self._moments
        ):
            self._moments.add(moment)
            self._strike(Fault(Mishap.KILL, state, step), line)
        for fault in self.faults.due(step, *(("before", "during") if state == "started" else ("after",))):
            if fault.when == "during":
                self._timers.append(threading.Timer(DURING, self._strike, [fault, line]))
                self._timers[-1].start()
            else:
                self._strike(fault, line)

    def _strike(self, fault: Fault, line: Line) -> None:
        site, mishap = self._site, fault.mishap
        node = site.named(line["node"]) if line.get("node") else None
        choice = fault.occurrence + len(fault.step)
        if mishap in (Mishap.CUT_SSH, Mishap.BLOCK_SSH):
            with site.power:
                self.faults.cut_ssh(node or site.servers[1 + choice % len(site.servers)], mishap)
            return
        if mishap in (Mishap.CRASH, Mishap.BOUNCE):
            self.faults.crash(node, mishap, choice)
            return
        self.faults.record(mishap, node)
        if mishap is Mishap.KILL:
            self._kill()
        elif mishap is Mishap.PAUSE:
            self._call("pause", DIRECTORY)
        else:
            self._call("apply", DIRECTORY, is_second=True)
            # A copy of the directory has a lock file of its own, as on another workstation.
            site.workstation.run("cp", "-a", DIRECTORY, "/tmp/copy")
            self._call("apply", "/tmp/copy", is_second=True)
