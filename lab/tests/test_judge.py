"""The judge passes a healthy run, and finds each violation when it is planted in that run."""

import ast
import json
import random
import tempfile
import unittest
from pathlib import Path

import lab.judge
from lab.judge import Kind, judge
from lab.judge.tools import parse_pacemaker, parse_quorum

NODES = (1, 2, 3)
CRM_MON = '<r><summary><current_dc present="true" with_quorum="true"/></summary><nodes>{}</nodes><resources>{}</resources></r>'
ONLINE = '<node name="node1" online="true"/>'


def quorumtool(members, quorate=True, ring="1.d", needed=2, device=None):
    """`device` has the members on which a quorum device votes."""
    flags = {node: "" if device is None else "A,V,NMW" if node in device else "NR" for node in members}
    rows = "".join(f"         {node}          1 {flags[node]:>10} 10.83.0.{node}\n" for node in members)
    votes = f"Expected votes:   3\nTotal votes:      {len(members) + bool(device)}\nQuorum:           {needed}  \n"
    return f"Nodes:            {len(members)}\nRing ID:          {ring}\nQuorate:          {'Yes' if quorate else 'No'}\n\n{votes}\n{rows}"


def crm_mon(flags="", rest=""):
    """`flags` are attributes of node2."""
    nodes = "".join(f'<node name="node{node}" online="true" {flags * (node == 2)}/>' for node in NODES)
    return CRM_MON.format(nodes, "").replace("</r>", f"{rest}</r>")


class JudgeCase(unittest.TestCase):
    """Three nodes exchange messages from second 10 to 30, and are observed at 30. node3 is upgraded."""

    def setUp(self):
        self.journal = [
            {"time": 0, "event": "begin", "shape": ["nodes=3"]},
            {"time": 0, "event": "token", "seconds": 2},
        ]
        self.event(0, "votes", nodes=dict.fromkeys(NODES, 1), device=0)
        self.logs, self.seen, self.files = {}, {}, {}
        for node in NODES:
            self.event(1, "boot", node=node, upgraded=node == 3)
            self.event(9, "wanted", node=node, value=True)
            self.logs[node] = [f"8 connected {node}.0", "8 group 1,2,3", "8 ring 4 1,2,3"]
            self.logs[node] += [
                f"{10 + number} message {sender}.0 {number}" for number in range(20) for sender in NODES
            ]
            self.seen[node] = {"asked": 30, "processes": [["/usr/sbin/corosync", "-f"]], "quorum": quorumtool(NODES)}
        self.status = {
            "program": "relay",
            "hasDaemon": True,
            "hasGuard": True,
            "progress": "mixed",
            "nodes": [
                {"id": node, "isMember": True, "votes": 1, "standing": "upgraded" if node == 3 else "old"}
                for node in NODES
            ],
        }
        self.report()
        self.after, self.call, self.calls = {}, {}, 1
        self.seen[3]["processes"] += [["/usr/bin/ringbridge", "relay"], ["/usr/bin/ringbridge", "guard"]]

    def event(self, time, event, **details):
        self.journal.append({"time": time, "event": event, **details})

    def report(self, *kinds):
        """Has `status` report problems of these kinds."""
        self.code = int(bool(kinds))
        self.status |= {"problems": list(kinds), "problemKinds": list(kinds)}
        self.status["next"] = {"action": "fix"} if kinds else {"action": "upgrade", "node": 2}

    def run_pacemaker(self, report):
        self.seen[3] |= {"crm_mon": report, "processes": [*self.seen[3]["processes"], ["/usr/sbin/pacemakerd"]]}

    def verdict(self):
        after = {**self.seen[3], "asked": 30.1, "answered": 30.15, **self.after}
        call = {
            "code": self.code,
            "text": json.dumps(self.status),
            "errors": "",
            "cluster": False,
            "after": after,
            **self.call,
        }
        seen = {**self.seen, 3: {**self.seen[3], "calls": [call] * self.calls}}
        journal = sorted(
            [*self.journal, {"time": 30.2, "event": "checkpoint", "nodes": seen}], key=lambda event: event["time"]
        )
        files = {f"node{node}/var/log/witness.log": lines for node, lines in self.logs.items()}
        with tempfile.TemporaryDirectory() as directory:
            for name, lines in {"journal.ndjson": map(json.dumps, journal), **files, **self.files}.items():
                Path(directory, name).parent.mkdir(parents=True, exist_ok=True)
                Path(directory, name).write_text("".join(f"{line}\n" for line in lines))
            return judge(Path(directory))

    def assert_finds(self, *checks):
        verdict = self.verdict()
        self.assertIsNone(verdict.spoiled)
        self.assertEqual({finding.check for finding in verdict.findings}, set(checks))

    def isolate_node3(self):
        for node in NODES:
            members = [3] if node == 3 else [1, 2]
            self.logs[node] = [line for line in self.logs[node] if int(line.split()[0]) < 25]
            self.logs[node] += [f"27 {kind} {','.join(map(str, members))}" for kind in ("group", "ring 8")]
            self.seen[node]["quorum"] = quorumtool(members, quorate=node != 3)

    def admit_isolation(self):
        self.report("no-quorum", "node-missing")
        for entry in self.status["nodes"][:2]:
            entry["isMember"] = False


class MessageTests(JudgeCase):
    def test_a_healthy_run_passes(self):
        self.assert_finds()

    def test_any_lost_repeated_or_swapped_message_is_found(self):
        for seed in range(60):
            self.setUp()
            generator = random.Random(seed)
            node = generator.choice(NODES)
            log = self.logs[node]
            index = generator.choice([index for index in range(6, len(log) - 4) if f" {node}.0 " not in log[index]])
            if seed % 3 == 0:
                del log[index]
            elif seed % 3 == 1:
                log.insert(index, log[index])
            else:
                log[index : index + 2] = log[index + 1], log[index]
            self.assert_finds("message-order" if seed % 3 else "message-lost")

    def test_a_damaged_message_is_found(self):
        self.logs[2].append("29 damaged")
        self.event(24, "doubt", value=True)
        self.assertEqual(
            [(finding.check, finding.kind) for finding in self.verdict().findings], [("message-damaged", Kind.DAMAGE)]
        )

    def test_a_node_that_left_the_group_may_miss_messages(self):
        for leaver, members in ((1, "1,3"), (2, "2,3")):
            self.setUp()
            self.logs[2].remove("15 message 1.0 5")
            index = self.logs[leaver].index("16 message 1.0 6")
            self.logs[leaver][index:index] = [f"16 group {members}", "16 group 1,2,3"]
            self.assert_finds()


class AvailabilityTests(JudgeCase):
    def test_a_lost_node_is_harm_unless_a_fault_excuses_it(self):
        self.isolate_node3()
        self.admit_isolation()
        self.assertEqual(
            {(finding.check, finding.kind) for finding in self.verdict().findings}, {("healthy-node-lost", Kind.HARM)}
        )
        self.event(24, "doubt", value=True)
        self.assertEqual({finding.kind for finding in self.verdict().findings}, {Kind.DOUBT})
        self.event(24, "impaired", node=3, value=True)
        self.assert_finds()

    def test_a_majority_must_have_quorum(self):
        self.seen[1]["quorum"] = quorumtool(NODES, quorate=False)
        self.assert_finds("quorum-lost")

    def test_a_loss_between_checkpoints_is_found(self):
        self.logs[1] += ["20 ring 8 1,2", "21 ring 12 1,2,3"]
        self.assert_finds("healthy-node-lost")

    def test_a_ring_that_stays_broken_is_found(self):
        self.event(30.5, "recovery", nodes={1: self.seen[1], 2: self.seen[2]})
        self.assert_finds()
        self.event(31, "recovery", nodes={1: {**self.seen[1], "quorum": quorumtool([1])}, 2: self.seen[2]})
        self.assert_finds("no-recovery")

    def test_a_ring_that_delivers_nothing_is_found(self):
        self.logs = {node: log[:18] for node, log in self.logs.items()}
        self.assert_finds("ring-stalled", "status-hides-trouble")

    def test_a_stall_counts_until_it_ends(self):
        self.logs = {node: log[:18] for node, log in self.logs.items()}
        self.logs[1] += ["50 group 1,2,3"]
        self.event(70, "end")
        stalls = [finding for finding in self.verdict().findings if finding.check == "ring-stalled"]
        self.assertEqual(max(finding.seconds for finding in stalls), 56)
        self.logs = {node: [*log[:18], "50 group 1,2,3"] for node, log in self.logs.items()}
        stalls = [finding for finding in self.verdict().findings if finding.check == "ring-stalled"]
        self.assertEqual(max(finding.seconds for finding in stalls), 36)

    def test_without_a_relay_one_corosync_3_must_report_a_stall(self):
        self.logs = {node: log[:18] for node, log in self.logs.items()}
        self.status["program"] = "node"
        for node in (1, 2):
            self.seen[node]["calls"] = [
                {"code": 0, "text": json.dumps(self.status), "cluster": True, "after": {**self.seen[node]}}
            ]
        self.assert_finds("ring-stalled", "status-hides-trouble")
        self.seen[1]["quorum"] = quorumtool(NODES, ring="1/13")
        self.assert_finds("ring-stalled")
        self.seen[1]["quorum"] = quorumtool(NODES)
        self.report("no-progress")
        self.assert_finds("ring-stalled")

    def test_the_service_must_run_where_pacemaker_has_quorum(self):
        self.calls = 0
        self.event(9, "managed", node=1, value=True)
        self.assert_finds("pacemaker-down")
        self.seen[1]["crm_mon"] = CRM_MON.format("", "")
        self.assert_finds("pacemaker-down")
        self.seen[1]["crm_mon"] = CRM_MON.format(ONLINE, "")
        self.assert_finds("cib-lost")
        self.seen[1]["crm_mon"] = CRM_MON.format(ONLINE, '<resource id="writer"/>')
        self.assert_finds("service-down")
        self.files["shared/records"] = ["29.9 node2 12"]
        self.assert_finds()


class FencingTests(JudgeCase):
    def test_only_an_impaired_node_may_be_fenced(self):
        self.event(30.3, "managed", node=2, value=True)
        self.event(31, "fence", node=2, by=1)
        self.event(31, "impaired", node=2, value=True)
        self.assert_finds("healthy-node-fenced")
        self.event(30.5, "impaired", node=2, value=True)
        self.assert_finds()

    def test_a_node_without_a_relay_must_end_before_the_ring_parts(self):
        for ending, checks in (
            ("26 disconnected", ()),
            ("28 disconnected", ("cut-off-node-runs",)),
            ("28 group 3", ("cut-off-node-runs",)),
        ):
            self.setUp()
            self.isolate_node3()
            self.event(24, "relay-lost", node=3)
            self.event(24, "impaired", node=3, value=True)
            self.admit_isolation()
            self.logs[3][-2:] = [ending]
            self.assert_finds(*checks)

    def test_a_write_after_fencing_is_found(self):
        self.files = {"shared/fence.log": ["20 node1 node2"], "shared/records": ["19 node2 12", "25 node2 24"]}
        self.assert_finds()
        self.files["shared/records"] = ["19 node2 12", "21 node2 12"]
        self.assert_finds("write-after-fencing")

    def test_a_service_on_two_nodes_is_found(self):
        self.files["shared/records"] = ["19 node2 12", "20 node1 20", "21 node1 20"]
        self.assert_finds()
        self.files["shared/records"].append("22 node2 12")
        self.assert_finds("split-brain")


class ClaimTests(JudgeCase):
    def test_a_stale_ring_is_found(self):
        self.isolate_node3()
        self.event(24, "impaired", node=3, value=True)
        self.assert_finds("status-wrong-members", "status-hides-trouble", "advice-costs-quorum")
        self.admit_isolation()
        self.assert_finds()

    def test_a_node_that_left_the_nodelist_is_not_missed(self):
        self.event(2, "votes", nodes=dict.fromkeys((*NODES, 4), 1), device=0)
        self.assert_finds("status-hides-trouble")
        self.event(20, "votes", nodes=dict.fromkeys(NODES, 1), device=0)
        self.assert_finds()

    def test_a_bypassed_relay_must_know_the_members_or_say_unknown(self):
        self.status["progress"] = "aside"
        for entry in self.status["nodes"]:
            self.event(2, "boot", node=entry["id"], upgraded=True)
            entry |= {"standing": "upgraded", "isMember": None}
        self.assert_finds("status-wrong-members")
        self.report("unknown")
        self.assert_finds()
        self.assertEqual((self.verdict().answers, self.verdict().unknown), (1, 1))

    def test_a_claim_is_not_judged_while_the_truth_changes(self):
        self.status["nodes"][0]["isMember"] = False
        self.assert_finds("status-wrong-members")
        self.after["quorum"] = quorumtool(NODES, ring="1.11")
        self.assert_finds()

    def test_only_what_the_relay_knows_may_lag(self):
        self.event(29, "service", node=3, unit="corosync", text="started")
        self.status["hasDaemon"] = False
        self.assert_finds()
        self.status["nodes"][0]["isMember"] = False
        self.assert_finds("status-wrong-members")

    def test_what_was_observed_must_equal_the_tools(self):
        def observe():
            self.setUp()
            self.run_pacemaker(crm_mon())
            corosync = {
                "quorum": {"isQuorate": True, "expected": 3, "total": 3, "needed": 2},
                "members": [{"id": node, "votes": 1} for node in NODES],
            }
            pacemaker = {"nodes": [{"name": f"node{node}", "state": "online"} for node in NODES]}
            self.status["observed"] = {"corosync": {"value": corosync}, "pacemaker": {"value": pacemaker}}
            return corosync, pacemaker

        observe()
        self.assert_finds()
        for check, falsify in (
            ("status-wrong-quorum", lambda corosync, _: corosync["quorum"].update(needed=1)),
            ("status-wrong-votes", lambda corosync, _: corosync["members"].pop()),
            ("status-wrong-device", lambda corosync, _: corosync["members"][0].update(device="voting")),
            ("status-wrong-pacemaker", lambda _, pacemaker: pacemaker["nodes"][0].update(state="standby")),
            ("status-wrong-pacemaker", lambda _, pacemaker: pacemaker["nodes"].pop()),
            ("status-wrong-process", lambda *_: self.status["observed"].update(pacemaker={"state": "absent"})),
            ("status-malformed", lambda corosync, _: corosync.pop("quorum")),
        ):
            falsify(*observe())
            self.assert_finds(check)

    def test_exit_status_0_needs_a_healthy_pacemaker(self):
        for report in (
            crm_mon('unclean="true"'),
            crm_mon('pending="true"'),
            crm_mon(rest="<failures><failure/></failures>"),
            "",
        ):
            self.setUp()
            self.run_pacemaker(report)
            self.assert_finds("status-hides-trouble")
            self.after["crm_mon"] = crm_mon()
            self.assert_finds()
        self.setUp()
        self.seen[1]["crm_mon"] = crm_mon()
        self.assert_finds("status-hides-trouble")

    def test_standby_is_trouble_only_if_no_node_that_stays_can_run_resources(self):
        self.run_pacemaker(crm_mon('standby="true"'))
        self.assert_finds()
        self.run_pacemaker(CRM_MON.format(ONLINE.replace("/", ' standby="true"/') + ONLINE.replace("1", "2"), ""))
        self.assert_finds("status-hides-trouble")

    def test_exit_status_0_needs_the_quorum_device_on_every_member(self):
        self.event(2, "votes", nodes=dict.fromkeys(NODES, 1), device=1)
        self.seen[3]["quorum"] = quorumtool(NODES, device=NODES)
        self.assert_finds()
        self.seen[3]["quorum"] = quorumtool(NODES, device=(2, 3))
        self.assert_finds("status-hides-trouble")
        self.report("quorum-device")
        self.assert_finds()

    def test_the_margin_is_recomputed(self):
        self.report("no-margin")
        self.assert_finds("status-false-alarm")
        self.seen[3]["quorum"] = quorumtool(NODES, needed=3)
        self.assert_finds()
        self.report()
        self.assert_finds("advice-costs-quorum")

    def test_a_problem_that_the_tools_contradict_is_false_even_after_a_fault(self):
        self.run_pacemaker(crm_mon())
        self.event(20, "step", text="stop 3 guard", target="upgraded", complete=False, planned=False)
        for kind in (
            "corosync-stopped",
            "no-quorum",
            "node-missing",
            "quorum-device",
            "pacemaker-node",
            "pacemaker-failure",
            "maintenance",
        ):
            self.report(kind)
            self.assert_finds("status-false-alarm")

    def test_a_stopped_pacemaker_is_a_false_alarm_only_if_it_answers_on_every_member(self):
        self.run_pacemaker(crm_mon())
        self.report("pacemaker-stopped")
        self.seen[1]["crm_mon"] = crm_mon()
        self.assert_finds()
        self.seen[2]["crm_mon"] = crm_mon()
        self.assert_finds("status-false-alarm")

    def test_a_transient_problem_is_false_only_if_it_persists_without_a_cause(self):
        causes = {
            "unknown": {"answered": 32},
            "pacemaker-busy": {"crmadmin": "S_TRANSITION_ENGINE"},
            "no-progress": {"asked": 30.19},
        }
        for kind, cause in causes.items():
            self.setUp()
            self.run_pacemaker(crm_mon())
            self.report(kind)
            self.after, self.calls = {"asked": 30, "crmadmin": "S_IDLE"}, 3
            self.assert_finds()
            self.calls = 4
            self.assert_finds("status-false-alarm")
            self.after |= cause
            self.assert_finds()

    def test_exit_status_problems_and_advice_must_agree(self):
        for code, changes in ((1, {}), (0, {"problemKinds": ["unknown"]}), (0, {"next": {"action": "fix"}})):
            self.report()
            self.code = code
            self.status |= changes
            self.assert_finds("status-malformed")

    def test_a_guard_process_need_not_be_watching_yet(self):
        self.status["hasGuard"] = False
        self.assert_finds()

    def test_wrong_processes_and_versions_are_found(self):
        self.seen[3]["processes"].pop()
        self.status["nodes"][0]["standing"] = "upgraded"
        self.assert_finds("status-wrong-process", "status-wrong-version")

    def test_output_that_is_no_status_is_found(self):
        self.status = []
        self.assert_finds("status-malformed")
        self.code = 2
        self.assert_finds("status-malformed")
        del self.seen[3]["processes"][1]
        self.assert_finds()
        self.call["cluster"] = True
        self.assert_finds("status-malformed")

    def test_only_a_finished_upgrade_lets_a_relay_have_no_status(self):
        self.call = {"code": 2, "text": "", "errors": "ringbridge: the upgrade is complete"}
        self.assert_finds("status-malformed")
        self.event(20, "step", text="reboot 3", target="upgraded", complete=True, planned=False)
        self.assert_finds()

    def test_wrong_votes_progress_and_nodelists_are_found(self):
        self.status["nodes"][0]["votes"] = 9
        self.status["progress"] = "aside"
        del self.status["nodes"][1]
        self.assert_finds("status-wrong-votes", "status-wrong-version", "status-wrong-members")

    def test_an_alarm_without_any_fault_is_found(self):
        self.report("guard")
        self.assert_finds("status-false-alarm")
        self.event(20, "step", text="stop 3 guard", target="upgraded", complete=False, planned=False)
        self.assert_finds()

    def test_advice_is_not_confirmed_by_silence_or_by_a_stale_ring(self):
        for answer in ("", quorumtool(NODES)):
            self.setUp()
            self.event(32, "absence", node=2, quorum={"1": answer})
            self.assert_finds("advice-costs-quorum")

    def test_bad_advice_is_found(self):
        self.event(31, "advice", node=3, steps=["upgrade 2"])
        self.event(32, "absence", node=2, quorum={"1": quorumtool([1, 3])})
        self.assert_finds()
        self.event(33, "advice", node=3, steps=["upgrade 3"])
        self.event(34, "absence", node=3, quorum={"1": quorumtool([1], quorate=False)})
        self.event(35, "advice", node=3, steps=None, text="dance")
        self.assert_finds("advice-already-done", "advice-costs-quorum", "advice-unknown")


class SpoilageTests(JudgeCase):
    def test_an_overloaded_machine_spoils_the_run(self):
        self.event(15, "late", seconds=0.4)
        self.assertIsNone(self.verdict().spoiled)
        self.event(16, "late", seconds=0.6)
        self.assertIn("overloaded", self.verdict().spoiled)

    def test_a_dead_witness_spoils_the_run(self):
        self.event(16, "service", node=1, unit="witness", text="ended with status 139")
        self.assertIn("witness of node1", self.verdict().spoiled)

    def test_a_run_without_messages_is_no_pass(self):
        self.logs = {}
        self.assertEqual(self.verdict().spoiled, "nothing was observed")

    def test_a_failure_of_the_laboratory_spoils_the_run(self):
        self.event(16, "spoiled", text="no namespaces")
        self.assertEqual(self.verdict().spoiled, "no namespaces")


class IndependenceTests(unittest.TestCase):
    def test_the_judge_imports_only_itself_and_the_standard_library(self):
        trees = [ast.parse(path.read_text()) for path in Path(lab.judge.__file__).parent.glob("*.py")]
        imports = [node for tree in trees for node in ast.walk(tree) if isinstance(node, ast.Import | ast.ImportFrom)]
        modules = {getattr(node, "module", None) or node.names[0].name for node in imports}
        self.assertIn("lab.judge.evidence", modules)
        self.assertEqual([name for name in modules if name.startswith("lab") and not name.startswith("lab.judge")], [])

    def test_reads_the_quorum_tool_of_both_versions(self):
        device = "         1          1    A,V,NMW 10.83.0.1 (local)\n         0          1            Qdevice\n"
        self.assertEqual(
            parse_quorum(quorumtool([2], ring="1/12") + device), ("1/12", True, {1: 1, 2: 1}, {1}, 3, 1, 2)
        )
        self.assertEqual(parse_quorum(quorumtool([3], quorate=False)), ("1.d", False, {3: 1}, set(), 3, 1, 2))
        # Until a ring has synchronised, corosync 2 lists a node that has left without its address.
        self.assertEqual(parse_quorum(quorumtool([2]) + "         1          1 \n").members, {1, 2})
        self.assertIsNone(parse_quorum("Cannot initialize CMAP service"))

    def test_output_that_a_timeout_cut_off_is_no_answer_or_a_part_of_it(self):
        for seed in range(200):
            generator = random.Random(seed)
            members = generator.sample(range(1, 6), generator.randint(1, 5))
            text, report = quorumtool(members, device=members[:1]), crm_mon()
            self.assertEqual(parse_quorum(text).members, set(members))
            if part := parse_quorum(text[: generator.randrange(len(text))]):
                self.assertLessEqual(part.members, set(members))
            self.assertIsNone(parse_pacemaker(report[: generator.randrange(len(report))]))
