"""Moves guests with GFS2, DRBD or a quorum disk from cman to Pacemaker. See docs/internals/machines.md."""

import argparse
import asyncio
import os
import shutil
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

from lab.figures import report_figures
from lab.harness import BUILD, Laboratory, LaboratoryError
from lab.machines import images
from lab.machines.cman import control, judge, mounts, refusals
from lab.machines.cman.copies import CopyCourse
from lab.machines.cman.course import Choices, Course
from lab.machines.cman.deaths import Death, DeathCourse
from lab.machines.cman.features import FEATURES, GFS2_LAYOUTS, NODES
from lab.machines.cman.site import Site
from lab.machines.cman.storage_course import StorageCourse, expectation
from lab.machines.errors import SetupError, StepError
from lab.machines.evidence import CLUSTER, Kind, Recorder
from lab.machines.program import Program, provide


def _options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python3 -m lab machines.cman", description=__doc__)
    parser.add_argument("features", nargs="+", choices=FEATURES, help="what the cluster has")
    parser.add_argument("--daemons", type=Path, metavar="DIR", help="RHEL 6's etc and usr (default: stand-ins)")
    course = parser.add_mutually_exclusive_group()
    course.add_argument("--mounts", action="store_true", help="try to mount after each storage step; only roll back")
    course.add_argument("--refusals", action="store_true", help="try hazards to data at both holds; only roll back")
    course.add_argument("--copies", action="store_true", help="give each receiver copies of the disks; only roll back")
    course.add_argument("--control", action="store_true", help="mount on both sides; succeed if the judge fails that")
    course.add_argument("--kill", type=int, metavar="SEED", help="kill the driver in each step, and only roll back")
    course.add_argument("--death", type=Death, choices=list(Death), help="lose an old node, and follow the advice")
    parser.add_argument("--reset", action="store_true", help="reset the old node before the rollback")
    parser.add_argument("--no-ports", action="store_true", help="spare the guests the driver's probes of the ports")
    parser.add_argument("--pause", action="store_true", help="after a failed command, wait and then repeat it")
    options = parser.parse_args()
    if not any(FEATURES[name].services for name in options.features):
        parser.error("add a feature that has a service")
    if sum("drbd0" in FEATURES[name].exclusive for name in set(options.features)) > 1:
        parser.error("choose only one feature with DRBD")
    if options.control and options.features != ["plain-gfs2"]:
        parser.error("--control takes only plain-gfs2")
    if options.death and options.features != ["own-agent"]:
        parser.error("--death takes only own-agent")
    if options.mounts and not set(options.features) <= set(GFS2_LAYOUTS):
        parser.error(f"--mounts takes only {', '.join(GFS2_LAYOUTS)}")
    if options.refusals and options.features != refusals.FEATURES:
        parser.error(f"--refusals takes {' '.join(refusals.FEATURES)}")
    if options.copies and not all(FEATURES[name].disks for name in options.features):
        parser.error(f"--copies takes only {', '.join(name for name, feature in FEATURES.items() if feature.disks)}")
    if not (options.daemons or options.mounts or options.refusals or options.copies or options.control):
        parser.error("the stand-ins serve only --mounts, --refusals, --copies and --control; add one, or --daemons")
    return options


async def _play(site: Site, program: Callable[[], Program], options: argparse.Namespace) -> None:
    choices = Choices(options.kill, options.reset, not options.no_ports, options.pause)
    kind = StorageCourse if options.mounts else DeathCourse if options.death else Course
    if options.refusals:
        kind = refusals.RefusalCourse
    if options.copies:
        kind = CopyCourse
    course = None if options.control else kind(site, program, choices)
    tasks = []
    try:
        await site.start()
        clients = [asyncio.create_task(site.run_client(each.name, each.address)) for each in site.services]
        tasks = [asyncio.create_task(site.watch_outlets()), *clients]
        survivor = site.nodes[0]
        await site.owners([service.name for service in site.services])
        await mounts.try_on(site, survivor, judge.Moment.START)
        if isinstance(course, DeathCourse):
            survivor = await course.lose_old_node(options.death)
        else:
            await (course.roll_back() if course else control.mount_twice(site))
        if course and options.kill is None and kind is Course:
            await course.upgrade()
            survivor = await course.fail_over()
        for client in clients:
            client.cancel()
        await site.inspect_from(survivor)
    except StepError as error:
        site.recorder.event(CLUSTER, Kind.STEP_FAILED, str(error))
    finally:
        for task in tasks:
            task.cancel()
        await site.power_off()


def _run(options: argparse.Namespace) -> int:
    features = [feature for name, feature in FEATURES.items() if name in options.features]
    images.prepare_host()
    systems = (images.cman_image((options.daemons or images.CMAN_STAND_INS).resolve()), images.image(images.NEW_SUITE))
    (images.CACHE / "runs").mkdir(exist_ok=True)
    directory = Path(tempfile.mkdtemp(prefix="cman-", dir=images.CACHE / "runs"))
    print(f"logs in {directory}", flush=True)
    recorder = Recorder(directory, is_quiet=False)

    def program() -> Program:
        shutil.rmtree(directory / "share/program", ignore_errors=True)
        return provide(Path(os.environ.get("RINGBRIDGE") or BUILD / "ringbridge"), directory / "share", systems[1:])

    try:
        with Laboratory(directory / "switch") as laboratory:
            size = options.death.nodes if options.death else len(NODES)
            site = Site(features, systems, directory, recorder, laboratory.switch, size)
            asyncio.run(_play(site, program, options))
    finally:
        shutil.rmtree(directory / "share/program", ignore_errors=True)
        for disk in directory.glob("*.root"):
            disk.unlink()
    storage = {name for feature in features for name in feature.exclusive}
    findings = list(judge.findings(recorder.evidence, storage, any(feature.storage_services for feature in features)))
    if options.mounts:
        findings += judge.storage_findings(recorder.evidence, expectation(features))
    if options.copies:
        findings += judge.copy_findings(recorder.evidence)
    is_spoiled = judge.is_spoiled(recorder.evidence, findings)
    verdict = "SPOILED: user-mode Linux has crashed" if is_spoiled else "FAIL" if findings else "PASS"
    print(*findings, *judge.figures(recorder.evidence), verdict, sep="\n")
    attempts = [event.detail.split()[2] for event in recorder.evidence.events if event.kind is Kind.MOUNT]
    report_figures(damage=judge.damage(findings), mounts=len(attempts), refused=attempts.count("refused"))
    if is_spoiled:
        return 2
    if options.control:
        is_detected = control.is_detected(findings)
        print(f"control: the judge has {'found' if is_detected else 'MISSED'} the double mount")
        return 0 if is_detected else 1
    return 1 if findings else 0


def main() -> int:
    """Returns 0 if the run passed, 1 if it failed, and 2 if the laboratory could not tell."""
    try:
        return _run(_options())
    except (SetupError, LaboratoryError) as error:
        print(f"machines: {error}", file=sys.stderr)
        return 2
    except KeyboardInterrupt:
        return 130


if __name__ == "__main__":
    sys.exit(main())
