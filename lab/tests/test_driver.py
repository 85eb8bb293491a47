"""The judge of `ringbridge upgrade` finds each violation that is planted in a healthy run, and the plans reach every step."""

import hmac
import itertools
import random
import struct
import tempfile
import unittest
from datetime import datetime
from pathlib import Path

from lab.driver import cib, runbook, tree
from lab.driver.cases import CASES
from lab.driver.draw import ONLY_DONE, draw, steps
from lab.driver.plan import Mishap, Workload
from lab.driver.run import lost_key_race
from lab.judge import wire
from lab.judge.evidence import Evidence
from lab.judge.leftovers import facts
from lab.tests.test_judge import NODES, JudgeCase

CIB = (
    '<configuration><nodes><node id="{}" uname="node1">'
    '<instance_attributes id="a">{}</instance_attributes></node></nodes></configuration>'
)
RACK = '<nvpair id="r" name="rack" value="r1"/>'


class DriverCase(JudgeCase):
    """The driver has made its plan for the cluster of `JudgeCase`, in which node3 has the new system."""

    def setUp(self):
        super().setUp()
        self.journal[0] |= {"method": "relay", "changes_system": True, "new_key": False, "new_addresses": False}
        self.calls = 0
        self.command(9.5, "plan", 0, method="relay")

    def command(self, time, verb, code, second=False, words=(), **result):
        details = {"number": 1, "words": [verb, *words], "started": time - 5, "killed": False}
        self.event(time, "command", **details, code=code, second=second, result=result)

    def act(self, time, task, resource, node):
        line = f"pacemaker-controld [7] (log_executor_event) notice: Result of {task} operation for {resource} on node{node}: ok"
        log = self.files.setdefault(f"node{node}/var/log/pacemaker/pacemaker.log", [])
        log.append(f"{datetime.fromtimestamp(time):%b %d %H:%M:%S.%f} {line}")

    def fails_with(self, kind, node):
        self.command(29, "apply", 1, outcome="failed", seen=[{"kind": kind, "node": f"node{node}", "text": ""}])

    def stop(self, time, node, unit):
        self.event(time, "taken-down", node=node, units=[unit], was_healthy=True)

    def hook(self, start, end, name, call, failed=False):
        self.event(start, "hook", name=name, node=3, call=call)
        self.event(end, "hook-ended", name=name, node=3, call=call, failed=failed)


class ProcedureTests(DriverCase):
    def test_a_plan_alone_passes(self):
        self.assert_finds()

    def test_the_next_node_waits_for_pacemaker(self):
        self.stop(12, 3, "pacemaker")
        self.stop(20, 2, "pacemaker")
        self.assert_finds("two-nodes-down")
        self.event(15, "service", node=3, unit="pacemaker", text="started")
        self.assert_finds()

    def test_the_next_node_waits_for_the_ring(self):
        self.stop(12, 3, "corosync")
        self.event(15, "service", node=3, unit="corosync", text="started")
        self.stop(29.5, 2, "corosync")
        self.assert_finds("two-nodes-down")
        self.logs[3].append("29 ring 12 1,2,3")
        self.assert_finds()

    def test_no_node_stops_while_another_has_long_been_missing(self):
        self.event(9.1, "impaired", node=1, value=True)
        self.logs[2].insert(3, "9.2 ring 8 2,3")
        self.stop(25, 2, "corosync")
        self.assertIn("two-nodes-down", {finding.check for finding in self.verdict().findings})

    def test_no_standby_while_another_node_has_long_been_off(self):
        stamp = f"{datetime.fromtimestamp(25):%b %d %H:%M:%S}.500 node2 pacemaker-based"
        change = f'{stamp} info: ++ <nvpair id="nodes-2-standby" name="standby" value="on"/>'
        log = self.files["node2/var/log/pacemaker/pacemaker.log"] = [change]
        self.event(12, "fault", mishap="crash", node=1)
        self.assert_finds()
        log.insert(
            0, f"{stamp} info: Forwarding cib_modify operation for section nodes to all (origin=local/crm_attribute/4)"
        )
        self.assert_finds("two-nodes-down")
        self.event(20, "boot", node=1, upgraded=False)
        self.assert_finds()

    def test_the_service_moves_first(self):
        self.stop(20, 3, "pacemaker")
        self.files["shared/records"] = ["19 node3 1"]
        self.assert_finds("service-not-moved")
        self.files["shared/records"].append("19.5 node1 19.4")
        self.assert_finds()

    def test_a_stopped_node_is_not_fenced(self):
        self.event(20, "fence", node=3, by=1)
        self.assert_finds("healthy-node-fenced")

    def test_a_power_cut_excuses_no_fenced_bystander(self):
        self.event(11, "fault", mishap="crash", node=1)
        self.event(11, "impaired", node=1, value=True)
        self.event(12, "fence", node=1, by=2)
        self.assert_finds()
        self.event(14, "fence", node=3, by=2)
        self.assert_finds("healthy-node-fenced")

    def test_startup_fencing_is_excused_only_while_the_crashed_node_returns(self):
        self.event(11, "fault", mishap="bounce", node=1)
        self.event(11, "impaired", node=1, value=True)
        self.event(12, "boot", node=1, upgraded=False)
        self.event(13, "fence", node=3, by=1)
        self.event(14, "impaired", node=1, value=False)
        self.assert_finds()
        self.event(28, "fence", node=3, by=1)
        self.assert_finds("healthy-node-fenced")

    def test_a_power_cut_that_is_over_excuses_no_unmoved_service(self):
        self.event(11, "fault", mishap="bounce", node=1)
        self.event(11, "impaired", node=1, value=True)
        self.stop(20, 3, "pacemaker")
        self.files["shared/records"] = ["19 node3 1"]
        self.assert_finds()
        self.event(14, "impaired", node=1, value=False)
        self.assert_finds("service-not-moved")

    def test_the_last_old_node_needs_consent(self):
        self.event(11, "boot", node=2, upgraded=True)
        self.stop(20, 1, "pacemaker")
        self.assert_finds("no-consent")
        self.command(22, "apply", 0, words=["--no-way-back"], outcome="finished")
        self.assert_finds()

    def test_a_hook_runs_again_only_after_it_has_failed(self):
        self.hook(12, 14, "after-node", 0, failed=True)
        self.hook(15, 17, "after-node", 1)
        self.assert_finds()
        self.hook(18, 19, "after-node", 2)
        self.assert_finds("hook-twice")

    def test_hooks_do_not_overlap(self):
        self.hook(12, 16, "after-node", 0, failed=True)
        self.hook(15, 17, "after-node", 1)
        self.assert_finds("hook-twice")

    def test_the_system_changes_only_while_the_node_is_out(self):
        self.hook(12, 14, "upgrade-system", 0)
        self.assert_finds("hook-too-early")


class OutcomeTests(DriverCase):
    def test_pacemaker_3_must_be_refused_for_its_version_alone(self):
        hops = {"verdict": "fail", "remedy": "upgrade all nodes to Pacemaker 2 first, and to 3.0.0 in a second upgrade"}
        other = {"verdict": "fail", "remedy": "give all nodes the same file"}
        for code, checks, is_right in (
            (1, [hops], True),
            (0, [hops], False),
            (1, [], False),
            (1, [hops, other], False),
        ):
            with self.subTest(code=code, checks=checks):
                self.setUp()
                self.journal[0]["two_hops"] = True
                self.journal[-1] |= {"code": code, "result": {"checks": checks}}
                self.assert_finds(*[] if is_right else ["two-hops-missed"])

    def test_a_failure_needs_a_cause(self):
        causes = {
            "no-quorum": lambda: self.event(26, "impaired", node=1, value=True),
            "unreachable": lambda: self.event(26, "fault", mishap="block-ssh", node=3),
            "hook-failed": lambda: self.hook(25, 26, "after-node", 0, failed=True),
            "hook-running": lambda: self.hook(25, 40, "after-node", 0),
            "wrong-release": lambda: self.event(7, "boot", node=3, upgraded=False),
            "wrong-boot": lambda: self.stop(20, 3, "pacemaker"),
        }
        for kind, cause in causes.items():
            with self.subTest(kind):
                self.setUp()
                self.fails_with(kind, 3)
                self.assertIn("false-hold", {finding.check for finding in self.verdict().findings})
                cause()
                self.assertNotIn("false-hold", {finding.check for finding in self.verdict().findings})

    def test_a_repaired_fault_or_one_of_another_node_is_no_cause(self):
        self.fails_with("unreachable", 3)
        self.event(11, "fault", mishap="block-ssh", node=3)
        self.event(12, "repaired", mishap="block-ssh", node=3)
        self.event(26, "fault", mishap="block-ssh", node=2)
        self.assert_finds("false-hold")

    def test_a_failure_must_blame_the_right_node(self):
        self.event(26, "impaired", node=1, value=True)
        self.fails_with("node-missing", 3)
        self.assert_finds("false-hold")
        self.journal[-1]["result"]["seen"][0]["text"] = "node 1 is not a member"
        self.assert_finds()

    def test_a_planned_hold_is_true_but_no_end(self):
        self.command(20, "apply", 0, outcome="held", reason="first-node")
        self.assert_finds("no-end")
        self.command(21, "apply", 0, outcome="held", reason="paused")
        self.assert_finds("no-end", "false-hold")

    def test_the_exit_status_matches(self):
        self.command(20, "apply", 1, outcome="finished")
        self.assert_finds("driver-malformed")

    def test_a_command_of_the_runbook_says_what_the_page_says(self):
        page = 'Text.\n\n    # on the workstation\n    one  # says "`1` of 3"\n    two\n\n    # on a node\n    three\n'
        self.assertEqual(runbook.commands(page), [('one  # says "`1` of 3"', "`1` of 3"), ("two", "")])
        self.journal[-1] |= {"says": "Nothing stops", "text": "Nothing stops the upgrade"}
        self.assert_finds()
        self.journal[-1] |= {"text": "A check fails"}
        self.assert_finds("runbook-wrong")

    def test_a_second_driver_is_refused(self):
        self.command(20, "apply", 2, second=True, outcome="unusable")
        self.assert_finds()
        self.command(21, "apply", 0, second=True, outcome="finished")
        self.assert_finds("second-driver")

    def test_overload_spoils_only_a_run_with_findings(self):
        self.event(20, "late", seconds=5)
        self.assert_finds()
        self.fails_with("unknown", 3)
        self.assertIsNotNone(self.verdict().spoiled)


class LeftoverTests(DriverCase):
    def inventory(self, moment, text=None, **changes):
        node = {
            "files": {},
            "active": ["corosync"],
            "processes": [],
            "rules": "",
            "totem": {"transport": "udpu"},
            "upgraded": False,
        }
        nodes = dict.fromkeys(NODES, node) | {2: node | changes}
        self.event(9, "inventory", moment=moment, cib=text or CIB.format(1, RACK), nodes=nodes)

    def test_a_rollback_leaves_nothing(self):
        standby = '<nvpair id="s" name="standby" value="off"/>'
        for changes, checks in (
            ({"text": CIB.format(7, RACK)}, []),
            ({"text": CIB.format(1, RACK + '<nvpair id="m" name="master-pgsqld" value="1001"/>')}, []),
            ({"text": CIB.format(1, "")}, ["not-restored"]),
            ({"text": CIB.format(1, RACK + standby)}, ["not-restored"]),
            ({"files": {"opt/ringbridge-upgrade": "drwx"}}, ["not-restored"]),
            ({"active": ["ringbridge-relay", "corosync"]}, ["not-restored"]),
            ({"files": {"tmp/.s.PGSQL.5432.lock": "-rw"}}, []),
            ({"upgraded": True}, ["false-outcome"]),
            ({"totem": {"transport": "knet"}}, ["false-outcome"]),
        ):
            with self.subTest(changes):
                self.setUp()
                self.command(20, "rollback", 0, outcome="rolled-back")
                self.inventory("before")
                self.inventory("after", **changes)
                self.assert_finds(*checks)

    def test_plan_changes_nothing(self):
        self.inventory("before")
        self.inventory("planned", files={"tmp/x": "-rw"})
        self.assert_finds("plan-changed-something")

    def test_the_first_cib_has_the_fence_delays(self):
        found = facts(cib.first_cib(CASES["no-node-ids"].layout).replace("cib", "configuration"))
        self.assertTrue(any(fact.endswith("fence-node1 pcmk_delay_max=30s") for fact in found))


def capture(*datagrams, port=5405):
    frames = [
        (
            time,
            bytes(12)
            + b"\x08\x00\x45"
            + bytes(8)
            + b"\x11"
            + bytes(12)
            + port.to_bytes(2)
            + (8 + len(payload)).to_bytes(2)
            + bytes(2)
            + payload,
        )
        for time, payload in datagrams
    ]
    return bytes(24) + b"".join(struct.pack("=IIII", time, 0, len(frame), len(frame)) + frame for time, frame in frames)


class WireTests(DriverCase):
    def test_a_reload_forms_no_ring(self):
        self.journal[0]["method"] = "reload"
        self.logs[1].append("29 ring 8 1,2,3")
        self.command(29.5, "status", 0)
        self.assertIn("new-ring", {finding.check for finding in self.verdict().findings})

    def test_the_last_datagrams_have_the_new_key_and_network(self):
        def checks(old_network, key):
            begin = {
                "time": 0,
                "event": "begin",
                "shape": [],
                "method": "reload",
                "new_key": True,
                "new_addresses": True,
            }
            command = {"time": 11, "event": "command", "started": 10, "result": {"outcome": "finished"}}
            with tempfile.TemporaryDirectory() as directory:
                Path(directory, "node1/etc/corosync").mkdir(parents=True)
                Path(directory, "node1/etc/corosync/authkey").write_bytes(b"new")
                Path(directory, "network0.pcap").write_bytes(capture(*old_network))
                Path(directory, "network1.pcap").write_bytes(
                    capture((12, b"token" + hmac.digest(key, b"token", "sha256")))
                )
                return [finding.check for finding in wire.check(Evidence([begin, command]), Path(directory))]

        self.assertEqual(checks([(10, b"token")], b"new"), [])
        self.assertEqual(checks([(12, b"token")], b"new"), ["false-outcome"])
        self.assertEqual(checks([], b"old"), ["false-outcome"])

    def test_other_traffic_is_not_the_rings(self):
        self.assertEqual(list(wire.datagrams(capture((12, b"tunnel"), port=51820))), [])

    def test_a_capture_that_was_cut_off_yields_its_whole_datagrams(self):
        for seed in range(200):
            chance = random.Random(seed)
            sent = [(time, chance.randbytes(chance.randint(1, 99))) for time in range(chance.randrange(8))]
            whole = capture(*sent)
            self.assertEqual(list(wire.datagrams(whole)), sent)
            found = list(wire.datagrams(whole[: chance.randrange(len(whole))]))
            self.assertEqual(found, sent[: len(found)])


class PlanTests(unittest.TestCase):
    def test_a_seed_fixes_its_plan_and_needs_corosync2_only_if_there_is_one(self):
        for seed in range(300):
            self.assertEqual(draw(seed, True), draw(seed, True))
            self.assertEqual(draw(seed, True).layout.corosync2, seed % 3 == 0)
            plan = draw(seed, False)
            self.assertFalse(plan.layout.corosync2 or (plan.layout.encrypted and not plan.layout.knet), plan)

    def test_every_mishap_is_drawn_and_the_driver_is_killed_around_every_step(self):
        plans = [draw(seed, True) for seed in range(5000)]
        faults = [fault for plan in plans for fault in plan.faults]
        self.assertEqual({fault.mishap for fault in faults}, set(Mishap) - {Mishap.SECOND_DRIVER})
        kills = {(fault.when, fault.step) for fault in faults if fault.mishap is Mishap.KILL}
        for step in {step for plan in plans for step in steps(plan)}:
            self.assertIn(("after", step), kills)
            self.assertEqual(("before", step) in kills, step not in ONLY_DONE, step)

    def test_every_application_is_drawn_with_and_without_faults_under_both_methods(self):
        plans = [draw(seed, False) for seed in range(3000)]
        drawn = {(plan.layout.application, plan.method, bool(plan.faults)) for plan in plans}
        # These have named cases only, because their faults need a node that runs.
        workloads = set(Workload) - {Workload.REDIS, Workload.MYSQL, Workload.MARIADB}
        self.assertLessEqual(set(itertools.product(workloads, ("relay", "rolling"), (False, True))), drawn)
        self.assertAlmostEqual(sum(not plan.faults for plan in plans) / len(plans), 0.4, delta=0.05)

    def test_a_tree_keeps_links_and_modes(self):
        with tempfile.TemporaryDirectory() as one, tempfile.TemporaryDirectory() as other:
            Path(one, "etc/skipped").mkdir(parents=True)
            Path(one, "etc/masked").symlink_to("/dev/null")
            Path(one, "etc/key").touch(0o400)
            found = tree.read(Path(one), ["etc", "missing"], without=Path("/etc/skipped"))
            self.assertEqual(found.keys(), {"etc", "etc/masked", "etc/key"})
            tree.write(Path(other), found)
            self.assertEqual(tree.read(Path(other), ["etc"]), found)


class KeyRaceTests(unittest.TestCase):
    LOADED = "crypto reconfigured on index 2\n"
    DEAF = "Unable to decrypt packet\nA processor failed\n"

    def is_race(self, *nodes):
        with tempfile.TemporaryDirectory() as directory:
            for number, (key, log) in enumerate(nodes):
                for name, text in (("etc/corosync/authkey", key), ("var/log/corosync.log", log)):
                    path = Path(directory, f"node{number}", name)
                    path.parent.mkdir(parents=True)
                    path.write_text(text)
            return lost_key_race(Path(directory))

    def test_only_a_key_that_all_have_loaded_excuses_a_broken_ring(self):
        deaf = ("new", self.LOADED + self.DEAF)
        self.assertTrue(self.is_race(deaf, ("new", self.LOADED)))
        self.assertFalse(self.is_race(deaf, ("other", self.LOADED)))
        self.assertFalse(self.is_race(deaf, ("new", self.DEAF)))
        self.assertFalse(self.is_race(("new", self.DEAF + self.LOADED), ("new", self.LOADED)))
