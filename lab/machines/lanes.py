"""Runs and judges a list of plans, several at a time."""

import shutil
import tempfile
import time
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

from lab.figures import report_figures
from lab.machines import images, report
from lab.machines.judge import Result, judge
from lab.machines.plan import Plan
from lab.machines.report import Trial
from lab.machines.run import Systems, run

# Seconds between the starts of two lanes. A cluster needs most CPU time while it starts.
_STAGGER = 20


def run_all(plans: list[tuple[str, Plan]], systems: Systems, lanes: int, keep: bool) -> list[Trial]:
    if lanes == 1:
        return [_try(name, plan, systems, keep, is_quiet=False) for name, plan in plans]
    # Each run has a process, so that no run delays the timestamps of another.
    pool = ProcessPoolExecutor(lanes)
    try:
        futures = []
        for index, (name, plan) in enumerate(plans):
            if 0 < index < lanes:
                time.sleep(_STAGGER)
            futures.append(pool.submit(_try, name, plan, systems, keep, is_quiet=True))
        return [future.result() for future in futures]
    finally:
        pool.shutdown(cancel_futures=True)


def _try(name: str, plan: Plan, systems: Systems, keep: bool, is_quiet: bool) -> Trial:
    runs = images.CACHE / "runs"
    runs.mkdir(exist_ok=True)
    directory = Path(tempfile.mkdtemp(prefix=f"{name}-", dir=runs))
    print(f"{name}: logs in {directory}", flush=True)
    evidence = run(plan, systems, directory, is_quiet)
    verdict = judge(evidence)
    report_figures(damage=verdict.damage, writes=len(evidence.acknowledgements))
    if verdict.result is Result.PASS and not keep:
        shutil.rmtree(directory)
    kept = f"; the logs are kept in {directory}" if directory.exists() else ""
    print(f"{report.details(evidence, verdict)}\n{name}: {verdict.result}{kept}", flush=True)
    return Trial(name, plan, evidence, verdict)
