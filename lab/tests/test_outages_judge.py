"""How the findings of `analyze` are compared with the truth of a recording."""

import dataclasses
import json
import re
import struct
import unittest
from ipaddress import ip_address
from random import Random

from lab.harness import REPOSITORY
from lab.outages import plan as planning
from lab.outages.draw import draw
from lab.outages.judge import truth as truths
from lab.outages.judge.answers import AnalysisError, Finding, parse
from lab.outages.judge.cuts import is_true_of_a_part
from lab.outages.judge.figures import Figures
from lab.outages.judge.traffic import Packet, packets
from lab.outages.judge.twins import LOGS, PACKETS, twins
from lab.outages.judge.verdict import NAMES, RIGHT, Outcome, Verdict, judge

FAULT = 100.0
PRIMARY = "[QUORUM] This node is within the primary component and will provide service."
NOT_PRIMARY = "[QUORUM] This node is within the non-primary component and will NOT provide any services."
PING = Packet(FAULT + 2, "udp", "10.0.0.1", "10.0.0.3")
REFUSAL = Packet(FAULT + 2, "unreachable", "10.0.0.3", "10.0.0.1")


def truth(cause, traffic=(PING,), log=(), stopped=(), fenced=(), service=((1, -50, 60),), events=(), **changes):
    """Three nodes over knet, recorded on node 1 from before node 3 is hit."""
    plan = dataclasses.asdict(draw(1)) | {
        "cause": cause,
        "nodes": 3,
        "victims": [3],
        "recorder": 1,
        "start": "before",
        "variant": 3,
    }
    plan |= {
        "daemon": "3.1.7",
        "transport": "knet",
        "cipher": "aes256",
        "has_key": True,
        "has_config": False,
        "archive": "",
    }
    document = {
        "plan": plan | {"logs": [{"form": "syslog"}] * 5} | changes,
        "hosts": {
            str(host): {
                "name": f"n{host}",
                "addresses": [f"10.0.0.{host}"],
                "role": "node" if host < 20 else "stranger",
            }
            for host in (1, 2, 3, 4, 21)
        },
        "absent": changes.get("absent", []),
        "fault": FAULT,
        "end": FAULT + 60,
        "service": [{"node": node, "first": FAULT + first, "last": FAULT + last} for node, first, last in service],
        "fences": [{"time": FAULT + 10, "node": node, "by": 2 if node == 1 else 1} for node in fenced],
        "events": [{"time": FAULT, "action": "stop", "hosts": stopped}],
        "log": [{"time": FAULT + 1, "host": host, "program": "corosync", "text": text} for host, text in log],
    }
    document["events"] += [{"time": FAULT + time, "action": action, "hosts": [3]} for time, action in events]
    if "second" in changes:
        document["events"].append({"time": FAULT + 30, "action": "second-fault", "hosts": [2]})
    return truths.Truth(document, traffic)


def finding(causes, nodes=(3,), severity="critical", **sets):
    return Finding(
        severity, frozenset(causes.split()), frozenset(nodes), **{key: frozenset(value) for key, value in sets.items()}
    )


def outcome(case, *findings, source="packets"):
    return judge(findings, case, source).outcome


class Tables(unittest.TestCase):
    def test_the_judge_imports_nothing_else(self):
        for path in (REPOSITORY / "lab/outages/judge").glob("*.py"):
            self.assertEqual(
                re.findall(r"^(?:from|import) lab(?!\.outages\.judge).*", path.read_text(), re.MULTILINE), []
            )

    def test_every_cause_is_healthy_or_has_one_name(self):
        self.assertEqual(truths.HEALTHY, planning.HEALTHY)
        named = [*" ".join(NAMES.values()).split(), *truths.COMPLICATIONS]
        self.assertCountEqual(named, set(planning.Cause) - planning.HEALTHY)

    def test_the_twins_are_known_causes(self):
        for row in PACKETS + LOGS:
            self.assertLessEqual(set(row.causes.split()), set(planning.Cause))
            self.assertLessEqual(set(row.others.split()), {*NAMES, "config-mismatch:crypto"})

    def test_a_mute_node_of_two_is_a_deaf_one(self):
        self.assertIn("firewall-reject", twins(truth("mute", transport="udpu", nodes=2, victims=[2]), "logs"))
        self.assertEqual(twins(truth("mute", transport="udpu"), "logs"), set())

    def test_only_an_empty_log_leaves_the_network_open(self):
        rotation = [(-3, "rotate")]
        self.assertIn("node-isolated", twins(truth("power-loss", events=rotation), "logs"))
        self.assertNotIn("node-isolated", twins(truth("power-loss"), "logs"))
        self.assertNotIn("node-isolated", twins(truth("power-loss", events=rotation, log=[(3, PRIMARY)]), "logs"))

    def test_a_pause_that_the_fence_ends_is_a_hang(self):
        self.assertEqual(truth("pause", fenced=[3]).cause, "hang")
        self.assertEqual(truth("pause", fenced=[3], events=[(5, "resume")]).cause, "pause")
        self.assertEqual(truth("pause").cause, "pause")

    def test_a_closed_port_decides_unless_the_capture_is_late(self):
        self.assertEqual(twins(truth("crash", [PING, REFUSAL]), "packets"), set())
        self.assertIn("planned-leave", twins(truth("crash", [PING, REFUSAL], start="after"), "packets"))
        self.assertIn("host-down", twins(truth("crash", []), "packets"))
        self.assertNotIn("daemon-died", twins(truth("power-loss"), "packets"))


class TwoFaults(unittest.TestCase):
    """corosync crashes on node 3, and later node 2 loses power."""

    def setUp(self):
        self.case = truth("crash", [PING, REFUSAL], fenced=[3, 2], second={"cause": "power-loss", "victim": 2})
        self.crash = finding("daemon-died")
        self.power = finding("host-down", [2])

    def test_both_are_named_in_either_order(self):
        for findings in ([self.crash, self.power], [self.power, self.crash]):
            self.assertEqual(judge(findings, self.case, "packets"), Verdict(Outcome.NAMED))
        undecided = finding("host-down node-isolated", [2])
        self.assertIs(outcome(self.case, self.crash, undecided), Outcome.UNDECIDABLE)

    def test_one_of_them_is_not_enough(self):
        for findings in ([], [self.crash], [self.power], [self.crash, self.crash]):
            self.assertNotIn(outcome(self.case, *findings), RIGHT)
        self.assertNotIn(outcome(self.case, finding("daemon-died host-down", [2, 3])), RIGHT)

    def test_a_bystander_or_swapped_causes_are_false(self):
        for wrong in (finding("host-down", [1]), finding("daemon-died", [2])):
            verdict = judge([self.crash, wrong], self.case, "packets")
            self.assertNotIn(verdict.outcome, RIGHT)
            self.assertEqual(verdict.false_criticals, (wrong,))

    def test_the_first_victims_fence_is_no_second_fault(self):
        self.assertIs(outcome(self.case, finding("host-down"), self.power), Outcome.FENCE_AS_CAUSE)


class FirstFinding(unittest.TestCase):
    def test_with_both_sources_either_one_rules_causes_out(self):
        case = truth("isolation", log=[(1, "A processor failed")])
        silent, deaf = finding("host-down node-isolated"), finding("node-isolated one-way")
        self.assertIs(outcome(case, silent), Outcome.UNDECIDABLE)
        self.assertIs(outcome(case, silent, source="both"), Outcome.VAGUE)
        self.assertIs(outcome(case, deaf, source="both"), Outcome.UNDECIDABLE)

    def test_wrong_answers_are_right_for_no_fault(self):
        answers = {"every cause": [finding(" ".join(NAMES))], "nothing is wrong": []}
        for name, causes in NAMES.items():
            for cause in causes.split():
                case = truth(cause, log=[(1, "[KNET  ] link: host: 3 link: 0 is down")])
                # No node is at fault for the quorum device, and the ids of another cluster may be any.
                bystander = {} if cause in ("qdevice", "second-cluster") else {"a bystander": [finding(name, [2])]}
                for label, answer in (answers | bystander).items():
                    for source in ("packets", "logs", "both"):
                        self.assertNotIn(outcome(case, *answer, source=source), RIGHT, (cause, label, source))

    def test_a_fence_is_not_the_cause(self):
        booted = Packet(FAULT + 20, "udp", "10.0.0.3", "10.0.0.1")
        case = truth("isolation", [PING, booted], fenced=[3])
        self.assertIs(outcome(case, finding("host-down")), Outcome.FENCE_AS_CAUSE)
        self.assertIs(outcome(case, finding("host-down node-isolated")), Outcome.UNDECIDABLE)
        self.assertIs(outcome(truth("isolation"), finding("host-down")), Outcome.WRONG)

    def test_other_traffic_shows_that_a_host_is_up(self):
        tunnel = Packet(FAULT + 2, "unrelated", "10.0.0.3", "10.0.0.1")
        undecided = finding("host-down node-paused")
        self.assertIs(outcome(truth("hang"), undecided), Outcome.UNDECIDABLE)
        self.assertIs(outcome(truth("hang", [PING, tunnel]), undecided), Outcome.VAGUE)

    def test_systemd_tells_a_crash_from_a_power_loss(self):
        undecided, files = finding("host-down daemon-died"), [{"form": "file"}] * 3
        self.assertIs(outcome(truth("crash"), undecided, source="logs"), Outcome.VAGUE)
        self.assertIs(outcome(truth("crash", logs=files), undecided, source="logs"), Outcome.UNDECIDABLE)

    def test_cause_and_node_must_be_right(self):
        case = truth("crash", [PING, REFUSAL])
        self.assertIs(outcome(case, finding("daemon-died")), Outcome.NAMED)
        self.assertIs(outcome(case, finding("daemon-died", (), addresses=["10.0.0.3"])), Outcome.NAMED)
        for nodes in ((), (2,), (2, 3)):
            self.assertIs(outcome(case, finding("daemon-died", nodes)), Outcome.WRONG_NODE)
        self.assertIs(outcome(case, finding("host-down"), finding("daemon-died")), Outcome.WRONG)
        self.assertIs(outcome(case), Outcome.MISSED)

    def test_cannot_tell_may_list_only_twins(self):
        undecided = finding("host-down daemon-died node-isolated")
        self.assertIs(outcome(truth("crash", [PING, REFUSAL]), undecided), Outcome.VAGUE)
        self.assertIs(outcome(truth("power-loss"), undecided), Outcome.VAGUE)
        self.assertIs(outcome(truth("power-loss"), finding("host-down node-isolated")), Outcome.UNDECIDABLE)
        self.assertIs(outcome(truth("hang"), undecided), Outcome.WRONG)

    def test_a_confident_twin_is_wrong(self):
        self.assertIs(outcome(truth("power-loss"), finding("node-isolated")), Outcome.WRONG)

    def test_logs_decide_what_packets_cannot(self):
        undecided = finding("host-down node-isolated")
        self.assertIs(outcome(truth("isolation"), undecided), Outcome.UNDECIDABLE)
        self.assertIs(outcome(truth("isolation"), undecided, source="logs"), Outcome.VAGUE)

    def test_the_key_decides_between_key_and_cipher(self):
        undecided = finding("config-mismatch:key config-mismatch:cipher")
        self.assertIs(outcome(truth("key", has_key=False), undecided), Outcome.UNDECIDABLE)
        self.assertIs(outcome(truth("key"), undecided), Outcome.VAGUE)

    def test_of_two_nodes_either_may_be_blamed_only_for_a_mutual_fault(self):
        self.assertIs(outcome(truth("deaf", nodes=2, victims=[2]), finding("one-way", [1])), Outcome.NAMED)
        self.assertIs(outcome(truth("pause", nodes=2, victims=[2]), finding("node-paused", [1])), Outcome.WRONG_NODE)

    def test_either_side_names_a_partition(self):
        case = truth("partition", nodes=4, victims=[3, 4])
        outcomes = [outcome(case, finding("partition", nodes)) for nodes in ((1, 2), (3, 4), (3,))]
        self.assertEqual(outcomes, [Outcome.NAMED, Outcome.NAMED, Outcome.WRONG_NODE])

    def test_a_name_stands_for_its_node(self):
        case = truth("monitor-fails", service=[(3, -9, 1), (2, 5, 60)])
        for name, restart, expected in (
            ("n3", "n2", Outcome.NAMED),
            ("n2", "n2", Outcome.WRONG_NODE),
            ("install", "n2", Outcome.WRONG_NODE),
            ("n3", "n1", Outcome.BROKEN_CHAIN),
        ):
            answer = finding("resource-failed", [], names=[name], restart_names=[restart])
            self.assertEqual(outcome(case, answer, source="logs"), expected)

    def test_the_link_must_be_right(self):
        outcomes = [outcome(truth("dead-link"), finding("link-down", links=[link])) for link in (1, 0)]
        self.assertEqual(outcomes, [Outcome.NAMED, Outcome.WRONG_NODE])

    def test_silence_is_right_only_without_a_trace(self):
        self.assertIs(outcome(truth("slow-link"), source="logs"), Outcome.TRACELESS)
        self.assertIs(outcome(truth("slow-link"), finding("mtu"), source="logs"), Outcome.WRONG)
        self.assertIs(
            outcome(truth("slow-link", log=[(1, "Token has not been received")]), source="logs"), Outcome.MISSED
        )
        others = [Packet(FAULT + 9, "udp", "10.0.0.1", "10.0.0.2")]
        self.assertIs(outcome(truth("crash", others, start="after")), Outcome.TRACELESS)
        self.assertIs(outcome(truth("crash", others, start="after", has_config=True)), Outcome.MISSED)

    def test_a_healthy_recording_may_have_notices_only(self):
        case = truth("planned-restart")
        self.assertIs(outcome(case, finding("planned-leave", severity="notice")), Outcome.QUIET)
        self.assertIs(
            outcome(case, finding("planned-leave", severity="notice"), finding("recording", severity="warning")),
            Outcome.ALARM,
        )


class CriticalFindings(unittest.TestCase):
    def is_false(self, case, claim):
        return judge([finding("host-down"), claim], case, "packets").false_criticals == (claim,)

    def test_a_later_finding_counts_too(self):
        self.assertTrue(self.is_false(truth("power-loss"), finding("node-overloaded", [2])))
        self.assertFalse(self.is_false(truth("power-loss"), finding("node-overloaded", [2], "warning")))

    def test_the_logs_of_two_nodes_may_leave_the_side_open(self):
        case, causes = truth("firewall-reject", nodes=2, victims=[2]), "one-way firewall-reject"
        both = judge([finding(causes, [1, 2])], case, "logs")
        self.assertEqual((both.outcome, both.false_criticals), (Outcome.UNDECIDABLE, ()))
        self.assertEqual(outcome(case, finding(causes, [1, 2]), source="both"), Outcome.WRONG_NODE)
        self.assertTrue(judge([finding(causes, [1])], case, "logs").false_criticals)
        self.assertTrue(judge([finding(causes, [1, 2])], case, "packets").false_criticals)

    def test_consequences_must_be_in_the_logs(self):
        split = [(1, PRIMARY), (3, PRIMARY), (1, "[QUORUM] Members[1]: 1"), (3, "[QUORUM] Members[1]: 3")]
        minority = [*split[:3], (3, NOT_PRIMARY), split[3]]
        for log, false in ((split, "quorum-lost"), (minority, "split-brain")):
            for kind in ("quorum-lost", "split-brain"):
                self.assertEqual(
                    self.is_false(truth("power-loss", log=log), finding("host-down", consequences=[kind])),
                    kind == false,
                )

    def test_a_fence_must_have_happened(self):
        claim = finding("host-down", consequences=["node-fenced"])
        self.assertTrue(self.is_false(truth("power-loss"), claim))
        self.assertFalse(self.is_false(truth("power-loss", fenced=[3]), claim))

    def test_a_stop_is_critical_only_if_it_cost_quorum(self):
        self.assertFalse(
            self.is_false(truth("power-loss", log=[(1, NOT_PRIMARY)], stopped=[2]), finding("planned-leave", [2]))
        )
        self.assertTrue(self.is_false(truth("power-loss", stopped=[2]), finding("planned-leave", [2])))


class PacemakersLayer(unittest.TestCase):
    """The service runs on node 3, and afterwards on node 2."""

    MOVED = ((3, -50, 1), (2, 20, 60))

    def test_a_failed_stop_needs_its_cause_its_node_and_its_chain(self):
        case = truth("stop-fails", fenced=[3], service=self.MOVED, log=[(3, "Result of stop operation")])
        right = finding("stop-failed", consequences=["node-fenced"], restarts=[2])
        self.assertEqual(judge([right], case, "logs"), Verdict(Outcome.NAMED))
        wrong = {
            Outcome.FENCE_AS_CAUSE: [{"causes": frozenset({"host-down"})}],
            Outcome.WRONG: [{"causes": frozenset({"resource-failed"})}],
            Outcome.VAGUE: [{"causes": frozenset(NAMES)}],
            Outcome.WRONG_NODE: [{"nodes": frozenset({2})}, {"nodes": frozenset()}],
            Outcome.BROKEN_CHAIN: [
                {"consequences": frozenset()},
                {"restarts": frozenset()},
                {"restarts": frozenset({1})},
            ],
        }
        for expected, changes in wrong.items():
            for change in changes:
                self.assertIs(outcome(case, dataclasses.replace(right, **change), source="logs"), expected, change)
        self.assertIs(outcome(case, source="logs"), Outcome.MISSED)

    def test_a_service_is_down_only_if_it_wrote_nothing_more(self):
        down = dataclasses.replace(finding("resource-failed"), is_service_down=True)
        stays_down = truth("starts-nowhere", service=self.MOVED[:1])
        self.assertEqual(judge([down], stays_down, "logs"), Verdict(Outcome.NAMED))
        self.assertIs(outcome(stays_down, finding("resource-failed"), source="logs"), Outcome.BROKEN_CHAIN)
        self.assertEqual(judge([down], truth("monitor-fails", service=self.MOVED), "logs").false_criticals, (down,))

    def test_a_race_is_named_exactly_if_there_was_one(self):
        race = finding("node-isolated", [2], consequences=["fence-race"])
        both, one = (truth("fence-race", nodes=2, victims=[2], fenced=fenced) for fenced in ([1, 2], [2]))
        self.assertEqual(judge([race], both, "logs"), Verdict(Outcome.NAMED))
        self.assertIs(outcome(both, finding("node-isolated", [2]), source="logs"), Outcome.BROKEN_CHAIN)
        self.assertEqual(judge([race], one, "logs").false_criticals, (race,))

    def test_packets_may_show_only_the_fenced_node(self):
        case = truth("fence-request", fenced=[3])
        self.assertEqual(judge([finding("host-down")], case, "packets"), Verdict(Outcome.INVISIBLE))
        for wrong in (finding("host-down", [2]), finding("mtu")):
            self.assertEqual(judge([wrong], case, "packets").false_criticals, (wrong,))


class Outcomes(unittest.TestCase):
    def test_calm_is_false_only_if_something_stays_down(self):
        notice = [finding("planned-leave", severity="notice")]
        lines = [(3, "exiting with status 8")]
        self.assertTrue(judge(notice, truth("rejected-config", log=lines, absent=[3]), "logs").is_falsely_calm)
        self.assertTrue(judge([], truth("forgotten-ban", log=lines, service=[(3, -9, 1)]), "logs").is_falsely_calm)
        self.assertFalse(judge(notice, truth("planned-stop", log=lines, absent=[3]), "logs").is_falsely_calm)
        self.assertFalse(judge(notice, truth("rejected-config", absent=[3]), "packets").is_falsely_calm)
        self.assertFalse(Figures(false_calms=1).meets_targets)

    def test_an_outcome_without_a_cause_is_not_right_and_must_be_true(self):
        case = truth("old-schema", absent=[3])
        self.assertEqual(judge([finding("unknown")], case, "logs"), Verdict(Outcome.VAGUE))
        self.assertEqual(judge([finding("version-lockout")], case, "logs"), Verdict(Outcome.NAMED))
        down = dataclasses.replace(finding("unknown", []), is_service_down=True)
        for wrong in (finding("unknown", [2]), down, finding("version-lockout", [1]), finding("election-loop")):
            self.assertEqual(judge([wrong], case, "logs").false_criticals, (wrong,))

    def test_a_readable_capture_must_show_a_lockout(self):
        self.assertEqual(outcome(truth("old-feature-set")), Outcome.MISSED)
        self.assertEqual(outcome(truth("old-feature-set", has_key=False)), Outcome.INVISIBLE)


class Sums(unittest.TestCase):
    def figures(self, wrong=1, alarms=1, false=()):
        figures = Figures()
        for verdict in [Verdict(Outcome.NAMED, false)] * 9 + [Verdict(Outcome.VAGUE)] * wrong:
            figures.add(verdict, is_healthy=False)
        for verdict in [Verdict(Outcome.QUIET)] * 49 + [Verdict(Outcome.FAILED)] * alarms:
            figures.add(verdict, is_healthy=True)
        return figures

    def test_each_target(self):
        self.assertTrue(self.figures().meets_targets)
        self.assertIn("right: 9 of 10 (90.0 %)", str(self.figures()))
        for worse in ({"wrong": 2}, {"alarms": 2}, {"false": (finding("mtu"),)}):
            self.assertFalse(self.figures(**worse).meets_targets)


class Reading(unittest.TestCase):
    def causes(self, **fields):
        (found,) = parse(
            json.dumps({"findings": [{"severity": "critical", "kind": "daemon-ended", "summary": "node 3"} | fields]})
        )
        return found.causes

    def test_settings_and_candidates(self):
        self.assertEqual(self.causes(cause="config-mismatch", setting="key"), {"config-mismatch:key"})
        both = self.causes(cause="undecided", candidates=["mtu", "config-mismatch"], settings=["port"])
        self.assertEqual(both, {"mtu", "config-mismatch:port"})

    def test_other_output_is_an_error(self):
        for text in ("", "[]", '{"findings": [{}]}', '{"findings": [1]}'):
            self.assertRaises(AnalysisError, parse, text)

    def test_captures_of_both_link_types_whole_or_cut(self):
        random = Random(1)
        for link_type, before, after in ((113, 14, 0), (276, 0, 18)):
            capture, expected = b"\xd4\xc3\xb2\xa1" + bytes(16) + struct.pack("<I", link_type), []
            for second in range(50):
                size, kind = random.choice((4, 16)), random.choice(("udp", "unreachable", "other"))
                source, destination = random.randbytes(size), random.randbytes(size)
                protocol = {"udp": 17, "other": 6, "unreachable": 1 if size == 4 else 58}[kind]
                head = b"\x45" + bytes(8) + bytes([protocol, 0, 0]) if size == 4 else bytes(6) + bytes([protocol, 0])
                ip = head + source + destination + (b"\3" if size == 4 else b"\1")
                frame = bytes(before) + (b"\x08\x00" if size == 4 else b"\x86\xdd") + bytes(after) + ip
                capture += struct.pack("<IIII", second, 500000, len(frame), len(frame)) + frame
                expected.append(Packet(second + 0.5, kind, str(ip_address(source)), str(ip_address(destination))))
            self.assertEqual(list(packets(capture)), expected)
            for _ in range(50):
                found = list(packets(capture[: random.randrange(24, len(capture))]))[:-1]
                self.assertEqual(found, expected[: len(found)])
        self.assertRaises(ValueError, list, packets(b"not a capture"))


class PartsOfLogs(unittest.TestCase):
    def test_a_sequel_is_true_only_of_the_node_that_it_happened_to(self):
        fenced = truth("stop-fails", fenced=[3])
        log = [{"host": 2, "text": "Result of start operation for writer on n2: error"}]
        for cause, node, summary, expected in [
            ("host-down", 3, "not ruled out: a fence", True),
            ("host-down", 3, "the host went down", False),
            ("host-down", 2, "not ruled out: a fence", False),
            ("resource-failed", 2, "", True),
            ("resource-failed", 1, "", False),
            ("pacemaker-died", 2, "", False),
            ("partition", 3, "not ruled out: a fence", False),
        ]:
            finding = Finding("critical", frozenset([cause]), frozenset([node]), summary=summary)
            self.assertEqual(is_true_of_a_part(finding, fenced, log), expected, finding)
