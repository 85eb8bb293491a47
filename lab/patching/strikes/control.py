"""The same fault on a cluster without Ringbridge, during or after a switchover by hand."""

import dataclasses
import fcntl
import json
import time
from pathlib import Path

from lab.cluster.database import TIMEOUT, require
from lab.cluster.installation import Installation
from lab.driver import switchover
from lab.driver.plan import Plan
from lab.driver.run import cluster
from lab.patching.strikes import faults, judge
from lab.patching.strikes.cases import Strike

VICTIM = 2
WATCH = 90
"""For how many seconds the clients go on after the fault."""
LIFETIME = 3 * 3600
"""For how many seconds a result stands for the machine."""


def measure(strike: Strike, load: faults.Load, installation: Installation, store: Path) -> judge.Cost:
    """Seeds that need the same control share one run, whose result is kept in `store`."""
    roles = ["primary" if load.has_primary else "replica", *["writer"] * load.has_writer]
    roles += [] if load.is_followed else ["early"]
    roles += [] if load.is_promoted else [f"{strike.delay:.1f}s", *["slow"] * strike.demotes_slowly]
    name = "-".join([str(strike.nodes), strike.fault, *roles])
    file = store / f"{name}.json"
    store.mkdir(exist_ok=True)
    with (store / f"{name}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not file.exists() or time.time() - file.stat().st_mtime > LIFETIME:
            file.write_text(json.dumps(dataclasses.asdict(_run(strike, load, installation, store / name))))
        return judge.Cost(**json.loads(file.read_text()))


def _run(strike: Strike, load: faults.Load, installation: Installation, directory: Path) -> judge.Cost:
    """The fence delay favours node1, which is the best that the cluster can do."""
    with cluster(Plan(strike.layout), installation, directory) as (site, _):
        host = site.servers[1].host
        faults.prepare(site, winner=1)
        target = VICTIM if load.has_writer else 1
        if faults.placement(site)[1] != target:
            for options in (("--move", "--node", f"node{target}"), ("--wait",), ("--clear",), ("--wait",)):
                require(host.run("crm_resource", "--resource", "writer", *options, timeout=TIMEOUT), "move the writer")
        if strike.demotes_slowly:
            faults.slow_demotion(site)
        if not load.is_promoted:
            switchover.begin(site)
            time.sleep(strike.delay)
        elif load.has_primary:
            switchover.by_hand(site, awaits_replicas=load.is_followed)
        start = time.time()
        faults.inflict(strike.fault, site, VICTIM)
        time.sleep(WATCH)
        end = time.time()
        site.record_rows()
    return faults.cost(directory, start, end)
