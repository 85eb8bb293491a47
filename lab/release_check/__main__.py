"""Runs all suites and laboratories in stages; repeat the command to resume. See docs/internals/testing.md."""

import argparse
import fcntl
import os
import signal
import subprocess
import sys
from fnmatch import fnmatch

from lab.harness import REPOSITORY
from lab.release_check.runner import Runner
from lab.release_check.stages import all_stages

RESULTS = REPOSITORY / ".build/release-check"


def _git(*words: str) -> str:
    return subprocess.check_output(["git", *words], cwd=REPOSITORY, text=True).strip()


def _commit() -> str:
    return _git("rev-parse", "--short=12", "HEAD")


def main() -> int:
    """Returns 0 if the chosen stages have passed, and 1 if one has failed or was not checked."""
    parser = argparse.ArgumentParser(prog="python3 -m lab.release_check", description=__doc__)
    parser.add_argument("patterns", nargs="*", default=["*"], metavar="STAGE", help="with wildcards (default: all)")
    parser.add_argument("--list", action="store_true", help="print each stage's state and command, and run nothing")
    options = parser.parse_args()
    stages = all_stages()
    for pattern in options.patterns:
        if not any(fnmatch(stage.name, pattern) for stage in stages):
            parser.error(f"no stage matches {pattern}; `make release-check OPTIONS=--list` names them")
    chosen = [stage for stage in stages if any(fnmatch(stage.name, pattern) for pattern in options.patterns)]
    commit = _commit()
    runner = Runner(RESULTS / commit, lambda: _commit() == commit and not _git("status", "--porcelain"))
    if options.list:
        signal.signal(signal.SIGPIPE, signal.SIG_DFL)
        for stage in chosen:
            print(f"{'passed' if runner.has_passed(stage) else 'open':6}  {stage.name}: {stage.command}")
        return 0
    if _git("status", "--porcelain"):
        parser.error("results count for a commit, but this checkout has changes: commit or stash them")
    if os.geteuid() != 0:
        parser.error("run it as root: otherwise missing tools are not installed, and their tests are skipped")
    RESULTS.mkdir(parents=True, exist_ok=True)
    with (RESULTS / "lock").open("w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            parser.error("another release check runs in this checkout: wait for it")
        has_passed = runner.run(chosen)
    print(f"release-check: {sum(map(runner.has_passed, stages))} of all {len(stages)} stages have passed on {commit}")
    return int(not has_passed)


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit("release-check: interrupted; repeat the command to resume")
    except (subprocess.CalledProcessError, OSError) as error:
        sys.exit(f"release-check: {error}")
