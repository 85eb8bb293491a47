"""The last stage of a test start, as process 1 of the sandbox: starts, probes and stops the service."""

import contextlib
import os
import resource
import shutil
import signal
import subprocess
import threading
import time
from typing import Callable, Dict, List, Optional, Sequence

from . import causes, data, network, probe, runtime
from .system import HOME, PATH, Fields, Outcome, Verdict, is_below, processes, run_stage, status_fields

# The bits of CAP_SYS_MODULE, CAP_SYS_RAWIO, CAP_SYS_ADMIN, CAP_SYS_BOOT, CAP_SYS_TIME and CAP_MKNOD.
FORBIDDEN_CAPABILITIES = sum(1 << bit for bit in (16, 17, 21, 22, 25, 27))
POLL_SECONDS = 0.05
MEMORY_POLL_SECONDS = 0.5
# A daemon may fail just after its script has returned, and may need a moment to exit.
SETTLE_SECONDS = 2
EXIT_SECONDS = 10
TRACE_SECONDS = 10
# A server may first look the client's name up, which only times out here.
GREETING_SECONDS = 40
# So many good greetings in a row are needed. A slow server that has sent no error gets only so many seconds for them.
GREETINGS = 5
REPETITION_SECONDS = 5
REFUSALS = 25
SILENCE = "does not answer"
DETAILS = 8
AGENT_LOGS = ("/var/log/rgmanager-wrapper", "/var/log/cluster")


def wait_until(condition: Callable[[], bool], seconds: float, interval: float = POLL_SECONDS) -> bool:
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(interval)
    return True


class Trial:
    """The processes and ports that exist at its creation belong to the services that this one depends on."""

    def __init__(self, request: Fields, service: Fields) -> None:
        data.install(service, request)
        self._request = request
        self._service = service
        self._others = set(processes())
        self._listeners = set(network.listeners())
        self._logs = causes.Logs(request)
        self._output = f"{HOME}/{service['id']}.output"

    def start(self) -> None:
        for member in self._service["members"]:
            self._require(member, "start")
            if not self._passes_early(member):
                self._require(member, "monitor")

    def _passes_early(self, member: Fields) -> bool:
        """Pacemaker lets this delay pass before the first monitor. `judge` repeats one that has passed sooner."""
        delay = member["monitorDelay"]
        return delay > 0 and wait_until(lambda: self._call(member, "monitor", member["otherLimit"]) == 0, delay, 0.2)

    def judge(self) -> Outcome:
        members = self._service["members"]
        started = time.monotonic()
        for port in self._request["ports"]:
            self._await_port(port, started)
        time.sleep(max(0, started + SETTLE_SECONDS - time.monotonic()))
        for member in members:
            self._require(member, "monitor")
        for number in network.taken_ports(set(network.listeners()) - self._listeners, self._request["network"]):
            raise Outcome(Verdict.FAILED, f"TCP port {number} is already in use on the node, as `ss -ltnp` shows")
        self._require_use_of_storage()
        for member in reversed(members):
            self._require(member, "stop")
        if not self._request["allowsLeftovers"] and not wait_until(lambda: not self._processes(), EXIT_SECONDS):
            names = ", ".join(sorted(set(self._processes().values())))
            raise self._failure(f"processes outlive its stop: {names}")
        return Outcome(Verdict.PASSED, "")

    def _call(self, member: Fields, action: str, seconds: float, tracer: Sequence[str] = ()) -> Optional[int]:
        """Runs the agent as pacemaker-execd would. Returns None if it has not ended in time."""
        variables = {"PATH": PATH, "LC_ALL": "C", "HA_LOGFACILITY": "none", "HA_cluster_type": "corosync"}
        if member["isScript"]:
            action = "status" if action == "monitor" else action
        else:
            parameters = dict(member["parameters"])
            parameters["CRM_meta_on_node"] = self._request["node"]
            parameters["CRM_meta_timeout"] = str(int(seconds * 1000))
            # Without an interval, a monitor would be a probe.
            parameters["CRM_meta_interval"] = "10000" if action == "monitor" else "0"
            variables.update({"OCF_RESKEY_" + name: value for name, value in parameters.items()})
            variables.update(OCF_ROOT="/usr/lib/ocf", OCF_RA_VERSION_MAJOR="1", OCF_RA_VERSION_MINOR="1")
            variables.update(OCF_RESOURCE_INSTANCE=member["id"], OCF_RESOURCE_TYPE=member["type"])
        # A file, because a daemon would keep a pipe open.
        with open(self._output, "ab") as output:
            command = [*tracer, "env", member["program"], action]
            child = subprocess.Popen(command, env=variables, stdout=output, stderr=output, start_new_session=True)
        wait_until(lambda: child.poll() is not None, seconds)
        return child.returncode

    def _require(self, member: Fields, action: str) -> None:
        seconds = member["startLimit"] if action == "start" else member["otherLimit"]
        offset = os.path.getsize(self._output) if os.path.exists(self._output) else 0
        status = self._call(member, action, seconds)
        if status == 0 and causes.upsets_pacemaker(self._output, offset):
            remedy = "Pacemaker would lose the result, and wait for its timeout: let the script print plain text"
            summary = f"the {action} of {member['id']} prints control characters, such as colours"
            raise Outcome(Verdict.FAILED, summary, [remedy])
        if status != 0:
            fault = f"has not ended within {seconds:.0f} s" if status is None else f"exits with {status}"
            raise self._failure(f"the {action} of {member['id']} {fault}", None if action == "stop" else member)

    def _await_port(self, port: Fields, started: float) -> None:
        def is_settled() -> bool:
            refusals = sum(bool(each and each.details) for each in faults)
            faults.append(self._port_fault(port, refusals > 0))
            # A server that is still starting may refuse its first clients, but does not need minutes for that.
            return not faults[-1] or not self._processes() or refusals >= REFUSALS

        faults: List[Optional[Outcome]] = []
        wait_until(is_settled, started + port["delay"] - time.monotonic(), probe.INTERVAL)
        fault = faults[-1]
        if fault:
            heard = sorted(f"{address}:{number}" for address, number in set(network.listeners()) - self._listeners)
            summary = f"{port['address']}:{port['number']} {fault.summary}"
            if heard and fault.summary == SILENCE:
                summary += f", and the service listens on {', '.join(heard[:DETAILS])}"
            raise self._failure(summary, None if heard else self._service["members"][-1], fault.details)

    def _port_fault(self, port: Fields, has_refused: bool) -> Optional[Outcome]:
        """Its details are what the server has said."""
        if probe.probe([(port["address"], port["number"], "tcp")]) != ["open"]:
            return Outcome(Verdict.FAILED, SILENCE)
        if port.get("greets"):
            return self._greeting_fault(port["address"], port["number"], has_refused)
        answer = probe.http_status(port["address"], port["number"]) if port.get("statuses") else "open"
        is_served = answer == "open" or int(answer) in port["statuses"]
        return None if is_served else Outcome(Verdict.FAILED, f"answers with HTTP {answer}")

    def _greeting_fault(self, address: str, number: int, has_refused: bool) -> Optional[Outcome]:
        """An error after a good greeting ends the test, because waiting would only hide it."""
        deadline = time.monotonic() + REPETITION_SECONDS
        for count in range(GREETINGS):
            answer, _, text = probe.greeting(address, number, GREETING_SECONDS).partition("=")
            if answer == "open":
                return Outcome(Verdict.FAILED, "is open, but sends no complete greeting")
            if answer == "error":
                said = [text.replace(probe.BLANK, " ")]
                if count > 0:
                    raise self._failure(f"{address}:{number} greets with an error after a good greeting", None, said)
                return Outcome(Verdict.FAILED, "greets with an error", said)
            if time.monotonic() > deadline and not has_refused:
                break
        return None

    def _require_use_of_storage(self) -> None:
        """With its package's configuration, a server would start well on an empty local directory."""
        paths = []
        for pid in self._processes():
            with contextlib.suppress(OSError):
                for name in ["cwd"] + ["fd/" + number for number in os.listdir(f"/proc/{pid}/fd")]:
                    paths.append(os.readlink(f"/proc/{pid}/{name}"))
        mounts = [os.path.realpath(path) for path in self._service["mounts"]]
        if self._request["ports"] and data.noted("used") and not any(is_below(path, mounts) for path in paths):
            summary = f"the running server works in {data.noted('used')[0]}, but this one does not use the storage"
            raise Outcome(Verdict.FAILED, summary)

    def _processes(self) -> Dict[int, str]:
        table = processes()
        del table[os.getpid()]

        def is_own(pid: int) -> bool:
            while pid in table and pid not in self._others:
                pid = int(table[pid]["PPid"])
            return pid in (1, os.getpid())

        return {pid: status.get("Name", "?") for pid, status in table.items() if is_own(pid)}

    def _end_processes(self) -> bool:
        """After SIGKILL, a server's next start would complain of damaged data."""
        for pid in self._processes():
            with contextlib.suppress(OSError):
                os.kill(pid, signal.SIGTERM)
        return wait_until(lambda: not self._processes(), EXIT_SECONDS)

    def _failure(self, summary: str, suspect: Optional[Fields] = None, said: Sequence[str] = ()) -> Outcome:
        """`suspect` starts again under strace, because a daemon that cannot open its log leaves no message."""
        output = causes.tail(self._output)
        logged = self._logs.complaints()
        printed = causes.complaints(output) if said else causes.in_output(output)
        details = printed + logged + causes.complaints(causes.tail(causes.SYSLOG))
        has_own_log = any(not line.startswith(AGENT_LOGS) for line in logged)
        needs = [line for line in output + details if causes.NEEDS_NODE.search(line) and not causes.NOISE.search(line)]
        traced = []
        is_subject = self._service is self._request["services"][-1]
        if suspect and is_subject and not has_own_log and shutil.which("strace") and self._end_processes():
            self._call(suspect, "start", TRACE_SECONDS, causes.TRACER)
            traced = causes.in_trace()
        details = causes.cause_first(causes.distinct(details))[: max(3, DETAILS - len(traced))]
        details = list(said) + causes.cause_first(causes.distinct(details + traced))
        text = "\n".join([summary] + details)
        faults = causes.faults_of_node(self._request, text)
        limits = ["it calls systemd or Pacemaker"] if needs else causes.limits_of_test(self._request, text)
        if needs or (limits and not faults):
            return Outcome(Verdict.HINDERED, f"{limits[0]}, and {summary}", details + limits[1:])
        return Outcome(Verdict.FAILED, summary, faults + details)


def examine(request: Fields) -> None:
    causes.collect_syslog()
    runtime.imitate(request["runtime"])
    absent: List[str] = []
    for service in request["services"][:-1]:
        try:
            Trial(request, service).start()
        except Outcome:
            absent.append(f"{service['id']}, on which it depends, did not start in this test")
    try:
        trial = Trial(request, request["services"][-1])
        trial.start()
        outcome = trial.judge()
    except Outcome as failure:
        outcome = failure
        outcome.details += absent
    raise outcome


def watch_memory(limit: int) -> None:
    """systemd ignores MemoryMax without a memory controller."""
    while True:
        time.sleep(MEMORY_POLL_SECONDS)
        used = sum(int(status_fields(f"/proc/{pid}/smaps_rollup").get("Pss", 0)) for pid in processes())
        if used << 10 > limit:
            Outcome(Verdict.HINDERED, f"it needs more than the {limit >> 20} MiB that the node can spare").report()


def supervise(request: Fields) -> None:
    """Process 1 only reaps orphans, because an agent takes a zombie for a server that has not stopped."""
    own = status_fields("/proc/self/status")
    if (int(own["CapBnd"], 16) | int(own["CapPrm"], 16)) & FORBIDDEN_CAPABILITIES:
        raise Outcome(Verdict.UNKNOWN, "setpriv has not dropped the capabilities")
    # With this limit, the kernel does not even pass a core dump to the node's handler.
    with contextlib.suppress(ValueError):
        resource.setrlimit(resource.RLIMIT_CORE, (1, 1))
    worker = os.fork()
    if worker == 0:
        examine(request)
    threading.Thread(target=watch_memory, args=(request["memory"],), daemon=True).start()
    while os.wait()[0] != worker:
        continue


if __name__ == "__main__":
    run_stage(supervise)
