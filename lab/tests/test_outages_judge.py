"""How the reports of `analyze` are compared with the truth of a recording. Most tests feed the judge wrong answers."""

import dataclasses
import json
import re
import struct
import unittest
from datetime import UTC, datetime
from ipaddress import ip_address
from random import Random

from lab.harness import REPOSITORY
from lab.outages import plan as planning
from lab.outages.draw import draw
from lab.outages.judge import truth as truths
from lab.outages.judge.answers import AnalysisError, Finding, parse
from lab.outages.judge.captures import datagrams
from lab.outages.judge.facts import false_facts
from lab.outages.judge.figures import EVERYTHING, ONE_CAPTURE, Figures
from lab.outages.judge.verdict import NAMES, Grade, judge

FAULT = 1_800_000_000.0
PRIMARY = "[QUORUM] This node is within the primary component and will provide service."
NOT_PRIMARY = "[QUORUM] This node is within the non-primary component and will NOT provide any services."


def truth(cause, log=(), fenced=(), service=((1, -50, 60),), events=(), absent=(), sent=None, **changes):
    """Three nodes over knet, of which node 3 is hit. All times are relative to that. It needs 6.6 s to drop a node."""
    style = {"form": "syslog", "zone": "UTC", "offset": 0}
    plan = dataclasses.asdict(draw(1)) | {"cause": cause, "nodes": 3, "victims": [3], "variant": 3, "second": None}
    plan |= {"transport": "knet", "links": 1, "token": 3000, "coefficient": 0, "pacemaker": True, "logs": [style] * 5}
    events = [(-100, "start", node) for node in (1, 2, 3, 4)] + list(events)
    events += [(20, "second-fault", changes["second"]["victim"])] if "second" in changes else []
    log = [(-90, node, "[QUORUM] Members[3]: 1 2 3") for node in (1, 2, 3)] + [(1, *line)[-3:] for line in log]
    document = {
        "plan": plan | changes,
        "hosts": {
            str(host): {"name": f"n{host}", "addresses": [f"10.0.0.{host}"], "role": "node"} for host in (1, 2, 3, 4)
        },
        "absent": absent,
        "fault": FAULT,
        "end": FAULT + 60,
        "load": 1,
        "captures": {},
        "service": [{"node": node, "first": FAULT + first, "last": FAULT + last} for node, first, last in service],
        "fences": [{"time": FAULT + 10, "node": node, "by": 2 if node == 1 else 1} for node in fenced],
        "events": [{"time": FAULT + time, "action": action, "hosts": [host]} for time, action, host in events],
        "log": [{"time": FAULT + time, "host": host, "text": text} for time, host, text in log],
    }
    return truths.Truth(document, sent or {})


def finding(causes, nodes=(3,), severity="critical", summary="", **sets):
    sets = {key: frozenset(value) for key, value in sets.items()}
    words = causes.split()
    return Finding(severity, frozenset(words), frozenset(nodes), summary=summary, is_decided=len(words) == 1, **sets)


def grade(case, *findings):
    return judge(findings, case).grade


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


class Findings(unittest.TestCase):
    def test_no_lazy_answer_is_right_and_a_bystander_is_wrong(self):
        for name, causes in NAMES.items():
            for cause in causes.split():
                self.assertIs(grade(truth(cause)), Grade.UNDECIDED, cause)
                self.assertIsNot(grade(truth(cause), finding(" ".join(NAMES))), Grade.RIGHT, cause)
                # No node is at fault for the quorum device, and the ids of another cluster may be any.
                if cause not in ("qdevice", "second-cluster"):
                    self.assertIs(grade(truth(cause), finding(name, [2])), Grade.WRONG, cause)

    def test_cause_and_node_must_be_right(self):
        for answer, expected in [
            (finding("daemon-died"), Grade.RIGHT),
            (finding("daemon-died", (), addresses=["10.0.0.3"]), Grade.RIGHT),
            (finding("daemon-died", (), names=["n3"]), Grade.RIGHT),
            (finding("daemon-died", ()), Grade.UNDECIDED),
            (finding("daemon-died host-down"), Grade.UNDECIDED),
            (finding("daemon-died", (2, 3)), Grade.WRONG),
            (finding("daemon-died host-down", [2]), Grade.WRONG),
            (finding("host-down", severity="warning"), Grade.WRONG),
            (finding("pair-blocked packet-loss", ()), Grade.WRONG),
        ]:
            self.assertIs(grade(truth("crash"), answer), expected, answer)

    def test_two_faults_need_two_findings(self):
        case = truth("crash", second={"cause": "deaf", "victim": 2})
        crash, deaf = finding("daemon-died"), finding("one-way", [2])
        self.assertIs(grade(case, deaf, crash), Grade.RIGHT)
        self.assertIs(grade(case, crash), Grade.UNDECIDED)
        for wrong in (finding("one-way", [1]), finding("daemon-died", [2]), finding("daemon-died one-way", [2, 3])):
            self.assertEqual(judge([crash, deaf, wrong], case).false_findings, (wrong,))

    def test_a_fence_is_not_the_cause(self):
        case = truth("isolation", fenced=[3])
        self.assertIs(grade(case, finding("host-down")), Grade.WRONG)
        self.assertIs(grade(case, finding("host-down", summary="not ruled out: a fence")), Grade.UNDECIDED)
        self.assertIs(grade(case, finding("host-down", [2], summary="not ruled out: a fence")), Grade.WRONG)

    def test_a_starved_daemon_has_really_paused(self):
        answer = [finding("node-isolated"), finding("node-paused", [2])]
        self.assertIs(grade(truth("isolation", log=[(2, "was not scheduled")]), *answer), Grade.RIGHT)
        self.assertIs(grade(truth("isolation"), *answer), Grade.WRONG)

    def test_of_two_nodes_either_may_be_blamed_only_for_a_mutual_fault(self):
        self.assertIs(grade(truth("deaf", nodes=2, victims=[2]), finding("one-way", [1])), Grade.RIGHT)
        self.assertIs(grade(truth("pause", nodes=2, victims=[2]), finding("node-paused", [1])), Grade.WRONG)

    def test_either_side_names_a_partition_and_the_link_must_be_right(self):
        case = truth("partition", nodes=4, victims=[3, 4])
        grades = [grade(case, finding("partition", nodes)) for nodes in ((1, 2), (3, 4), (3,))]
        self.assertEqual(grades, [Grade.RIGHT, Grade.RIGHT, Grade.WRONG])
        grades = [grade(truth("dead-link"), finding("link-down", links=[link])) for link in (1, 0)]
        self.assertEqual(grades, [Grade.RIGHT, Grade.WRONG])

    def test_a_healthy_recording_may_have_notices_only(self):
        case = truth("planned-restart", events=[(0, "stop", 3)])
        self.assertIs(grade(case, finding("planned-leave", severity="notice")), Grade.RIGHT)
        for cause in ("planned-leave", "recording"):
            self.assertIs(grade(case, finding(cause, severity="warning")), Grade.WRONG)

    def test_consequences_must_have_happened(self):
        split = [(1, PRIMARY), (3, PRIMARY), (1, "[QUORUM] Members[1]: 1"), (3, "[QUORUM] Members[1]: 3")]
        for log, false in ((split, "quorum-lost"), ([*split[:3], (3, NOT_PRIMARY), split[3]], "split-brain")):
            for kind in ("quorum-lost", "split-brain"):
                answer = finding("host-down", consequences=[kind])
                self.assertEqual(grade(truth("power-loss", log=log), answer) is Grade.WRONG, kind == false)
        claim = finding("host-down", consequences=["node-fenced"], fenced=[3])
        grades = [grade(truth("power-loss", fenced=fenced), claim) for fenced in ([3], [], [2])]
        self.assertEqual(grades, [Grade.RIGHT, Grade.WRONG, Grade.WRONG])

    def test_a_failed_stop_needs_its_chain(self):
        case = truth("stop-fails", fenced=[3], service=((3, -50, 1), (2, 20, 60)))
        right = finding("stop-failed", consequences=["node-fenced"], restarts=[2])
        self.assertIs(grade(case, right), Grade.RIGHT)
        self.assertIs(grade(case, dataclasses.replace(right, consequences=frozenset())), Grade.UNDECIDED)
        self.assertIs(grade(case, dataclasses.replace(right, restarts=frozenset({1}))), Grade.WRONG)
        self.assertIs(grade(case, dataclasses.replace(right, is_service_down=True)), Grade.WRONG)

    def test_a_good_verdict_is_wrong_if_something_stays_down(self):
        self.assertIs(judge([], truth("old-schema", absent=[3]), is_called_good=True).grade, Grade.WRONG)


class Facts(unittest.TestCase):
    def false(self, case, ahead=0, **parts):
        start = datetime.fromtimestamp(FAULT + ahead, UTC).strftime("%Y-%m-%dT%H:%M:%S.000000000Z")
        report = {"start": start, "duration": 60, "files": ["a"], "logs": [], "members": [], "findings": []}
        return false_facts(report | {"end": {"nodes": []}} | parts, case)

    def test_contacts(self):
        deaf = truth("deaf", events=[(30, "heal", 0)])
        for source, target, state, begin, end, is_true in [
            (1, 3, "worked", -50, 0, True),
            (1, 3, "worked", -50, 10, False),
            (3, 1, "worked", 10, 20, False),
            (3, 1, "arrived", 10, 20, True),
            (1, 3, "arrived", 10, 20, False),
            (1, 3, "lost", 1, 30, True),
            (1, 3, "failed", 1, 33, True),
            (1, 3, "failed", 1, 60, False),
            (1, 3, "failed", -20, 20, False),
            (1, 2, "failed", 1, 20, False),
        ]:
            contact = {"from": {"node": source}, "to": {"node": target}, "state": state, "at": begin, "until": end}
            self.assertEqual(not self.false(deaf, contacts=[contact]), is_true, contact)

    def test_events(self):
        case = truth("crash", events=[(0, "kill", 3), (10, "off", 3), (15, "boot", 3)], fenced=[3])
        for node, kind, time, is_true in [
            (3, "crashed", 0, True),
            (2, "crashed", 0, False),
            (3, "fenced", 10, True),
            (3, "fenced", 30, False),
            (3, "paused", 0, False),
            (3, "booted", 15, True),
            (3, "started", 20, False),
        ]:
            event = {"host": {"node": node}, "kind": kind, "at": time}
            self.assertEqual(not self.false(case, events=[event]), is_true, event)

    def test_only_a_report_without_a_capture_may_be_on_the_clock_of_a_log(self):
        case = truth("crash", events=[(0, "kill", 3)], logs=[{"zone": "Asia/Kolkata", "offset": 9}] * 3)
        events = [{"host": {"name": "n3"}, "kind": "crashed", "at": 0}]
        self.assertFalse(self.false(case, 19_809, files=[], events=events))
        self.assertTrue(self.false(case, 19_809, events=events))
        self.assertTrue(self.false(case, 100, files=[], events=events))

    def test_a_ring_must_have_been_logged(self):
        case = truth("isolation", log=[(7, 1, "[QUORUM] Members[2]: 1 2")])
        for members, is_true in (([1, 2], True), ([2, 3], False)):
            ring = {"ring": "?", "at": 7, "members": members, "joined": [], "left": [9]}
            self.assertEqual(not self.false(case, members=[ring]), is_true)

    def test_end_states(self):
        case = truth("power-loss", events=[(0, "off", 3)])
        for node, state, is_true in [
            (3, "down", True),
            (3, "unknown", True),
            (3, "running", False),
            (3, "stopped", False),
            (2, "down", False),
        ]:
            end = {"nodes": [{"name": f"node {node}", "node": node, "state": state}]}
            self.assertEqual(not self.false(case, end=end), is_true, end)

    def test_sentences(self):
        sent = {2: [FAULT + second for second in range(60)], 3: [FAULT]}
        case = truth("power-loss", events=[(0, "off", 3)], sent=sent)
        for text, is_true in [
            ("node 3 (n3) sent nothing for 58 s", True),
            ("node 2, where this was recorded, sent nothing for 23 s", False),
            ("so other nodes still hear node 3", False),
        ]:
            self.assertEqual(not self.false(case, findings=[{"at": 0, "details": [text]}]), is_true, text)


class Sums(unittest.TestCase):
    def figures(self, right=8, wrong=1, has_false_fact=False, is_healthy=False):
        figures = Figures()
        for index in range(10):
            figures.add(EVERYTHING, Grade.RIGHT if index < right else Grade.UNDECIDED, has_false_fact, False)
        for index in range(90):
            figures.add(ONE_CAPTURE, Grade.WRONG if index < wrong else Grade.UNDECIDED, False, is_healthy)
        return figures

    def test_each_target(self):
        self.assertTrue(self.figures().meets_targets)
        self.assertIn("all the evidence: 8 right, 2 undecided, 0 wrong of 10", str(self.figures()))
        for worse in ({"right": 7}, {"wrong": 2}, {"has_false_fact": True}, {"is_healthy": True}):
            self.assertFalse(self.figures(**worse).meets_targets)


class Reading(unittest.TestCase):
    def causes(self, **fields):
        _, (found,) = parse(json.dumps({"findings": [{"severity": "critical", "summary": "node 3"} | fields]}))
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
                size, protocol = random.choice((4, 16)), random.choice((17, 6))
                source = random.randbytes(size)
                head = b"\x45" + bytes(8) + bytes([protocol, 0, 0]) if size == 4 else bytes(6) + bytes([protocol, 0])
                ip = head + source + random.randbytes(size) + bytes(8)
                frame = bytes(before) + (b"\x08\x00" if size == 4 else b"\x86\xdd") + bytes(after) + ip
                capture += struct.pack("<IIII", second, 500000, len(frame), len(frame)) + frame
                expected += [(second + 0.5, str(ip_address(source)))] * (protocol == 17)
            self.assertEqual(list(datagrams(capture)), expected)
            for _ in range(50):
                found = list(datagrams(capture[: random.randrange(24, len(capture))]))
                self.assertEqual(found, expected[: len(found)])
        self.assertRaises(ValueError, list, datagrams(b"not a capture"))
