"""The current program completes the upgrades that releases began, and calls their hooks as they did."""

import importlib
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from itertools import groupby
from pathlib import Path
from unittest import mock

from lab.harness import BUILD, REPOSITORY
from lab.releases import transcripts
from lab.releases.agent import Agent
from lab.releases.points import Point, all_points, unpacked
from lab.releases.transcripts import Course
from lab.releases.workstation import build_stand_in, workstation

PROGRAM = Path(os.environ.get("RINGBRIDGE") or BUILD / "ringbridge")
SCRIPTS = REPOSITORY / "Sources/Upgrade/UpgradeWorkstation/Systems/Scripts"
LANES = 32
"""A driver mostly sleeps, for half a second at each gate."""
SAMPLE_PARTS = 11
"""As in Tests/Core/TestSupport/TestSample.swift."""


def sampled(cases):
    sample = os.environ.get("RINGBRIDGE_SAMPLE") or "all"
    return cases if sample == "all" else cases[int(sample) % min(SAMPLE_PARTS, len(cases)) :: SAMPLE_PARTS]


def point(name):
    """The first point of that name with a transcript."""
    return next(point for point in all_points() if str(point).endswith(f"/{name}") and point.transcripts.exists())


class PreparedSystems(unittest.TestCase):
    def test_restored_files_do_not_count_as_edited(self) -> None:
        with mock.patch.multiple(sys, path=[*sys.path, str(SCRIPTS)], dont_write_bytecode=True):
            new_files = importlib.import_module("new_files")
        roots = list(unpacked().glob("*/prepared"))
        self.assertTrue(roots)
        for root in roots:
            with mock.patch.object(new_files, "LEDGER", f"{root}{new_files.LEDGER}"):
                ledger = new_files.Ledger()
            restored = {
                f"/{path.relative_to(root)}": new_files.fingerprint(str(path)) for path in root.glob("opt/**/*")
            }
            self.assertEqual(ledger.files, restored)
            self.assertEqual(ledger.trees, {"/opt/orders": True})


class ReleasedUpgrades(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.scratch = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.stand_in = build_stand_in(cls.scratch)

    def differences(self, point, course):
        if not point.transcripts.exists():
            return transcripts.mistakes(point, course, PROGRAM, self.stand_in)
        return transcripts.differences(point, course, transcripts.stored(point)[course], PROGRAM, self.stand_in)

    def test_every_point_is_resumed_and_rolled_back(self):
        jobs = []
        for _, points in groupby(all_points(), key=lambda point: point.release):
            courses = {point: transcripts.courses(point, point.transcripts.exists()) for point in points}
            jobs += sampled([(point, course) for point in courses for course in courses[point]])
        self.assertEqual({point.release for point, _ in jobs}, {point.release for point in all_points()})
        with ThreadPoolExecutor(LANES) as pool:
            results = [pool.submit(self.differences, *job) for job in jobs]
        for (point, course), result in zip(jobs, results, strict=True):
            with self.subTest(point=str(point), course=str(course)):
                self.assertEqual(result.result(), [])

    def test_both_methods_for_cman_are_stored(self):
        methods = {json.loads(point.plan_files()["plan.json"])["method"] for point in all_points("ccf11bb")}
        self.assertLessEqual({"bridge", "cutover"}, methods)

    def test_the_model_ends_as_the_real_cluster_did(self):
        compared = 0
        for point in (point for point in all_points() if point.has_cluster and point.transcripts.exists()):
            for course, transcript in transcripts.stored(point).items():
                if end := transcripts.real_end(point, course):
                    with self.subTest(point=str(point)):
                        self.assertEqual(transcript.end, end)
                        compared += 1
        self.assertTrue(compared)

    def copy(self, name, release=None):
        original = Point(unpacked() / release / "upgrades" / name) if release else point(name)
        case = Path(tempfile.mkdtemp(dir=self.scratch)) / original.release.name / "upgrades" / original.case.name
        shutil.copytree(original.case, case)
        return Point(case / original.path.name)

    def test_a_renamed_key_is_noticed(self):
        for name, file, key, course in (
            ("relay/03-held-first-node", "journal.ndjson", "step", Course.RESUME),
            ("relay-rollback/02-held-first-node", "journal.ndjson", "original", Course.ROLLBACK),
            ("rolling/02-apply-killed-after-stop", "plan.json", "hooks", Course.RESUME),
            ("bridge/01-planned", "plan.json", "handovers", Course.NO_NODES),
            ("bridge/03-apply-killed-after-remove-service", "journal.ndjson", "stage", Course.NO_NODES),
            ("cutover/04-held-point-of-no-return", "plan-report.json", "checks", Course.NO_NODES),
        ):
            # A build that has renamed the key finds as little in the original as this build does in the copy.
            damaged = self.copy(name)
            for path in damaged.case.glob(f"*/plan/{file}"):
                path.write_text(path.read_text().replace(f'"{key}"', '"renamed"'))
            with self.subTest(key=key):
                self.assertTrue(self.differences(damaged, course))

    def test_a_wrong_end_is_noticed_without_a_transcript(self):
        damaged = self.copy("relay-rollback/02-held-first-node", "159edb5")
        for path in damaged.case.glob("*/plan/journal.ndjson"):
            path.write_text(path.read_text().replace('"original"', '"renamed"'))
        self.assertTrue(self.differences(damaged, Course.ROLLBACK))

    def test_another_contract_of_the_hooks_is_noticed(self):
        # With this key, the plan passes for one of c602605.
        damaged = self.copy("rolling/04-held-point-of-no-return", "159edb5")
        path = damaged.siblings[0].path / "plan/plan.json"
        path.write_text(json.dumps(json.loads(path.read_text()) | {"hookNames": []}))
        with workstation(damaged, self.stand_in) as station:
            words = ["apply", "plan", "--json", "--no-way-back", "--settle", "0", "--timeout", "3"]
            result = station.run(PROGRAM, words)[1][-1]
        self.assertEqual([obstacle["check"] for obstacle in result["seen"]], ["healthy-in-standby"])
        self.assertIn("the script prepare was run as a hook", station.model.harm)

    def test_a_hook_that_runs_again_is_noticed(self):
        damaged = self.copy("relay/04-apply-killed-in-upgrade-system")
        for path in damaged.path.glob("plan/hooks/2-upgrade-system-*"):
            path.unlink()
        self.assertIn("hooks [", " ".join(self.differences(damaged, Course.RESUME)))

    def test_another_call_of_a_hook_is_noticed(self):
        exchanges = transcripts.stored(point("rolling/01-planned"))[Course.RESUME].exchanges
        old = next(exchange for exchange in exchanges if exchange.hooks)
        text = json.dumps(old.hooks)
        more = [old.hooks[0], *(f"{call} RINGBRIDGE_NEW=1" for call in old.hooks)]
        self.assertEqual(list(transcripts.compare(old, replace(old, hooks=more))), [])
        for hooks in (
            json.loads(text.replace("RINGBRIDGE_SSH=", "RINGBRIDGE_DESTINATION=")),
            json.loads(text.replace("snapshot ", "snapshot --node ")),
            old.hooks[1:],
            old.hooks[::-1],
            old.hooks * 2,
        ):
            with self.subTest(hooks=hooks):
                self.assertTrue(list(transcripts.compare(old, replace(old, hooks=hooks))))


class Interruptions(unittest.TestCase):
    """The driver gets a signal while it waits for the reply to a change of a PostgreSQL cluster."""

    def interrupt(self, request, react):
        """Returns the exit status, the model's bans, and the steps that are done."""
        stand_in = build_stand_in(Path(self.enterContext(tempfile.TemporaryDirectory())))
        answer = Agent.answer
        reactions = [react]

        def answer_and_react(agent, line):
            reply = answer(agent, line)
            if request in json.dumps(json.loads(line)["request"].get("change")) and reactions:
                reactions.pop()(driver)
            return reply

        def restore_signals():
            for number in (signal.SIGINT, signal.SIGHUP):
                signal.signal(number, signal.SIG_DFL)

        with (
            workstation(point("patch-postgresql/01-planned"), stand_in) as station,
            mock.patch.object(Agent, "answer", answer_and_react),
            subprocess.Popen(
                [PROGRAM, "upgrade", "apply", "plan", "--settle", "0", "--no-way-back"],
                cwd=station.plan.parent,
                env=station.environment,
                stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                stderr=subprocess.PIPE,
                preexec_fn=restore_signals,
            ) as driver,
        ):
            status = driver.wait()
            self.assertEqual((reactions, station.model.harm), ([], []))
            entries = map(json.loads, (station.plan / "journal.ndjson").read_text().splitlines())
            bans = [key for key, value in station.model.state.settings.items() if "location" in key and value]
            return status, bans, [entry["step"] for entry in entries if entry["state"] == "done"]

    @staticmethod
    def send(driver, number):
        """Returns once the driver has taken note."""
        driver.send_signal(number)
        driver.stderr.readline()
        driver.stderr.readline()

    def test_a_first_signal_waits_for_the_end_of_the_ban(self):
        for number, ban, switchovers in ((signal.SIGINT, '"location"', 1), (signal.SIGTERM, '"staleCopy"', 0)):
            status, bans, steps = self.interrupt(ban, lambda driver, number=number: self.send(driver, number))
            self.assertEqual((status, bans), (-number, []))
            self.assertEqual((steps.count("switchover"), steps.count("stop")), (switchovers, 1))

    def test_a_second_signal_ends_the_driver_at_once(self):
        def press_twice(driver):
            self.send(driver, signal.SIGINT)
            driver.send_signal(signal.SIGINT)
            driver.wait(timeout=120)

        status, bans, steps = self.interrupt('"location"', press_twice)
        self.assertEqual((status, len(bans), steps.count("switchover")), (-signal.SIGINT, 1, 0))

    def test_without_a_ban_a_first_signal_ends_it_at_once(self):
        def press(driver):
            driver.send_signal(signal.SIGINT)
            # The node's answer would race with the signal.
            driver.wait(timeout=120)

        status, _, steps = self.interrupt('"standby"', press)
        self.assertEqual((status, steps.count("standby")), (-signal.SIGINT, 0))

    def test_after_the_loss_of_the_terminal_the_node_returns_and_no_other_leaves(self):
        def hang_up(driver):
            driver.stdout.close()
            driver.stderr.close()
            for _ in range(2):
                driver.send_signal(signal.SIGHUP)

        status, bans, steps = self.interrupt('"standby"', hang_up)
        self.assertEqual((status, bans, steps.count("begin"), steps.count("end")), (0, [], 1, 1))
