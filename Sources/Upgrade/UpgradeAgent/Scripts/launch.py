"""The first stage of a test start: looks at the node, and enters new namespaces under limits."""

import os
import shutil
import socket
import sys

from . import network, runtime
from .system import PATH, Fields, Outcome, Verdict, next_stage, run, run_stage, status_fields

TASKS = 4096
CPU_WEIGHT = 50
FIRST_VICTIM = "1000"


def launch(request: Fields) -> None:
    os.chdir("/")
    os.environ["PATH"] = PATH
    for tool in ("timeout", "unshare", "setpriv", "pivot_root", "tar", "ip", "ss", "systemd-tmpfiles"):
        if not shutil.which(tool):
            raise Outcome(Verdict.UNKNOWN, f"{tool} is not installed")
    # The other half is for the services that the node already runs.
    request["memory"] = int(status_fields("/proc/meminfo")["MemAvailable"]) * 1024 // 2
    request["network"] = network.describe()
    request["runtime"] = runtime.describe()
    request["ownName"] = run("timeout", "2", "getent", "hosts", socket.gethostname(), may_fail=True)
    with open("/proc/self/oom_score_adj", "w") as file:
        file.write(FIRST_VICTIM)
    command = []
    if os.path.exists("/run/systemd/private"):
        limits = [f"MemoryMax={request['memory']}", "MemorySwapMax=0", f"TasksMax={TASKS}", f"CPUWeight={CPU_WEIGHT}"]
        command += ["systemd-run", "--scope", "--quiet", "--collect", "--description=Ringbridge's test start"]
        command += ["--property=" + limit for limit in limits]
    # Each process dies with its parent, and the last one takes the namespaces with it. util-linux 2.32 lacks that
    # option, so there a test start that has lost its agent runs to its end.
    bound = ["setpriv", "--pdeathsig=KILL"] if "--pdeathsig" in run("setpriv", "--help") else []
    command += bound + ["timeout", "--signal=KILL", str(request["timeLimit"])] + bound
    # As a slave, the new namespace does not keep a file system mounted that Pacemaker unmounts meanwhile.
    command += ["unshare", "--mount", "--propagation=slave", "--net", "--ipc", "--uts", "--pid", "--kill-child"]
    command += next_stage("sandbox", sys.argv[1], request)
    os.execvp(command[0], command)


if __name__ == "__main__":
    run_stage(launch)
