"""What the parts of a test start share. They run on Python 3.6 and later; see docs/internals/test-start.md."""

import enum
import json
import os
import subprocess
import sys
import traceback
from typing import Any, Callable, Dict, List, Sequence

Fields = Dict[str, Any]
# Inside the sandbox, this has the request, these scripts and the agents' output.
HOME = "/run/ringbridge-test"
# What the sandbox has written to each file system of the node.
CHANGES = HOME + "/changes"
PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
MARKER = "ringbridge-test-start "


class Verdict(enum.Enum):
    """The same as `TestStart.Verdict`."""

    PASSED = "passed"
    FAILED = "failed"
    HINDERED = "hindered"
    UNKNOWN = "unknown"
    UNSUITED = "unsuited"


class Outcome(Exception):
    """Ends the test start."""

    def __init__(self, verdict: Verdict, summary: str, details: Sequence[str] = ()) -> None:
        super().__init__(summary)
        self.verdict = verdict
        self.summary = summary
        self.details = list(details)

    def report(self) -> None:
        texts = [text.encode(errors="replace").decode() for text in [self.summary] + self.details]
        fields = {"verdict": self.verdict.value, "summary": texts[0], "details": texts[1:]}
        print("\n" + MARKER + json.dumps(fields), flush=True)
        # The end of process 1 kills all other processes of the sandbox.
        os._exit(0)


def run_stage(stage: Callable[[Fields], None]) -> None:
    """The only argument of each stage is the directory with the request."""
    try:
        stage(json.loads(text_of(sys.argv[1] + "/request.json")))
    except Outcome as outcome:
        outcome.report()
    except OSError as error:
        Outcome(Verdict.UNKNOWN, explain(error)).report()


def explain(error: OSError) -> str:
    """Many system calls name no file, so this adds the statement that has made the call."""
    if error.filename:
        return str(error)
    return f"`{traceback.extract_tb(error.__traceback__)[-1].line}` fails: {error.strerror or error}"


def next_stage(name: str, directory: str, request: Fields) -> List[str]:
    """Stores the request, and returns the command that goes on with it."""
    with open(directory + "/request.json", "w") as file:
        json.dump(request, file)
    variables = ["env", "-i", "PATH=" + PATH, "LC_ALL=C.UTF-8", "PYTHONPATH=" + directory]
    return variables + [sys.executable, "-B", "-S", "-m", f"{__package__}.{name}", directory]


def run(*command: str, data: bytes = b"", may_fail: bool = False) -> str:
    """Returns the output of a tool of the system."""
    try:
        result = subprocess.run(command, input=data, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    except FileNotFoundError:
        raise Outcome(Verdict.UNKNOWN, f"{command[0]} is not installed") from None
    if result.returncode != 0 and not may_fail:
        errors = os.fsdecode(result.stderr).splitlines()[:2]
        raise Outcome(Verdict.UNKNOWN, f"`{' '.join(command)}` exits with {result.returncode}", errors)
    return os.fsdecode(result.stdout)


def text_of(path: str) -> str:
    """Empty if the file cannot be read."""
    try:
        with open(path, encoding="utf-8", errors="surrogateescape") as file:
            return file.read()
    except OSError:
        return ""


def is_below(path: str, directories: Sequence[str]) -> bool:
    return any((path + "/").startswith(directory.rstrip("/") + "/") for directory in directories)


def status_fields(path: str) -> Dict[str, str]:
    """The first word of each value in a file such as /proc/meminfo."""
    rows = [line.split() for line in text_of(path).splitlines()]
    return {row[0].rstrip(":"): row[1] for row in rows if len(row) > 1}


def processes() -> Dict[int, Dict[str, str]]:
    """The status of each living process but the first."""
    found = {int(pid): status_fields(f"/proc/{pid}/status") for pid in os.listdir("/proc") if pid.isdigit()}
    return {
        pid: status
        for pid, status in found.items()
        if pid != 1 and status and (status["State"] not in "ZX" or int(status["Threads"]) > 1)
    }


def ownership(path: str) -> List[int]:
    status = os.stat(path)
    return [status.st_uid, status.st_gid, status.st_mode]


def make_directory(path: str, owner: Sequence[int]) -> None:
    """`owner` is a result of `ownership`."""
    os.makedirs(path, exist_ok=True)
    os.chown(path, owner[0], owner[1])
    os.chmod(path, owner[2])
