"""Runs one plan from the first boot to the inspection of the file system."""

import asyncio
import shutil
from dataclasses import dataclass, replace
from pathlib import Path

from lab.harness import Laboratory, LaboratoryError
from lab.machines import faults, procedure, program
from lab.machines.driver import Driver
from lab.machines.errors import StepError
from lab.machines.evidence import CLUSTER, Evidence, Kind, Recorder
from lab.machines.guests import Guests
from lab.machines.images import Image
from lab.machines.nfs import NfsGuests
from lab.machines.plan import TOKEN, Method, Plan
from lab.machines.retreat import retreat
from lab.machines.workstation import Workstation


@dataclass(frozen=True)
class Systems:
    old: Image
    is_corosync2: bool
    new: Image
    # corosync 3 with the old nodes' Pacemaker, which lets an old node return after the last one has left.
    new_with_old_pacemaker: Image
    # None if no scenario follows the manual procedure.
    package: Path | None
    # The executable that drives; None if no scenario uses the driver.
    program: Path | None


def run(plan: Plan, systems: Systems, directory: Path, is_quiet: bool) -> Evidence:
    recorder = Recorder(directory, is_quiet)
    recorder.event(CLUSTER, Kind.NOTE, str(plan))
    recorder.event(CLUSTER, Kind.STALL_LIMIT, str(plan.stall_limit))
    recorder.event(CLUSTER, Kind.FENCING_LIMIT, str(plan.fencing_limit))
    if plan.replica:
        recorder.event(CLUSTER, Kind.RECOVERY_LIMIT, str(plan.recovery_limit))
    guests = NfsGuests if plan.replica else Guests
    try:
        with Laboratory(directory / "switch", networks=plan.rings) as laboratory:
            asyncio.run(_run(guests(plan, directory, recorder, laboratory.switch), systems))
    except LaboratoryError as error:
        recorder.event(CLUSTER, Kind.SPOILED, str(error))
    finally:
        for path in (
            *directory.glob("*.root"),
            *directory.glob("share/*.tar"),
            directory / "inspected.disk",
            directory / "share/ringbridge.deb",
        ):
            path.unlink(missing_ok=True)
        for name in ("uml", "share/program"):
            shutil.rmtree(directory / name, ignore_errors=True)
    return recorder.evidence


async def _run(cluster: Guests, systems: Systems) -> None:
    watcher = asyncio.create_task(_watch_host(cluster.recorder))
    try:
        try:
            await _play(cluster, systems)
        except StepError as error:
            cluster.recorder.event(CLUSTER, Kind.STEP_FAILED, str(error))
        watcher.cancel()
        await cluster.power_off()
        if not cluster.recorder.evidence.acknowledgements:
            raise LaboratoryError("the cluster did not start")
        await cluster.inspect(systems.new)
    finally:
        await cluster.power_off()


async def _play(cluster: Guests, systems: Systems) -> None:
    plan = cluster.plan
    if plan.retreats and systems.program:
        driving = await asyncio.to_thread(program.provide, systems.program, cluster.share, (systems.new,))
        await _start_old(cluster, replace(systems, old=systems.new, is_corosync2=False))
        await retreat(cluster, Workstation(cluster), driving)
    elif plan.method and systems.program:
        is_relay = plan.method is Method.RELAY
        driving = await asyncio.to_thread(program.provide, systems.program, cluster.share, (systems.old, systems.new))
        await _start_old(
            cluster, systems if is_relay else replace(systems, old=systems.new_with_old_pacemaker, is_corosync2=False)
        )
        await Driver(cluster, Workstation(cluster), driving, systems.new).upgrade()
    elif not systems.package or plan.upgrade == "none":
        await _start_old(cluster, systems)
    elif plan.fault and plan.upgrade == "one" and not plan.rollback:
        await _start_mixed(cluster, systems, systems.package)
    else:
        await _start_old(cluster, systems)
        await procedure.prepare(cluster, cluster.nodes[0], systems.package)
        await _upgrade(cluster, systems)
    if plan.fault:
        await faults.inject(cluster, cluster.nodes[-1])
    await cluster.unmount()


async def _start_old(cluster: Guests, systems: Systems) -> None:
    await cluster.create(cluster.nodes, systems.old, systems.is_corosync2)
    await cluster.start_corosync()
    await cluster.start_pacemaker()


async def _start_mixed(cluster: Guests, systems: Systems, package: Path) -> None:
    """Starts a cluster whose last node is already upgraded, which takes much less CPU time than to upgrade that node."""
    *old, upgraded = cluster.nodes
    await cluster.create(old, systems.old, systems.is_corosync2)
    await cluster.install_system(upgraded, systems.new)
    await procedure.prepare(cluster, upgraded, package)
    await procedure.configure(cluster, upgraded)
    await cluster.start_corosync()
    await cluster.start_pacemaker(late=upgraded)


async def _upgrade(cluster: Guests, systems: Systems) -> None:
    plan = cluster.plan
    if plan.upgrade == "one":
        await procedure.upgrade(cluster, cluster.nodes[-1], systems.new)
    else:
        if not plan.rollback:
            await procedure.preflight(cluster)
        for node in reversed(cluster.nodes):
            await procedure.upgrade(cluster, node, systems.new_with_old_pacemaker if plan.rollback else systems.new)
        await procedure.confirm_bypass(cluster)
        await (procedure.reopen(cluster) if plan.rollback else procedure.finish(cluster))
    if plan.rollback:
        await procedure.roll_back(cluster, cluster.nodes[-1], systems.old)


async def _watch_host(recorder: Recorder) -> None:
    """Records when the host does not run this process, and so probably not the guests, for long enough to matter to corosync."""
    while True:
        before = recorder.now()
        await asyncio.sleep(0.5)
        if (elapsed := recorder.now() - before) > TOKEN / 4:
            recorder.event(CLUSTER, Kind.STARVED, f"the laboratory was not scheduled for {elapsed:.1f} s")
