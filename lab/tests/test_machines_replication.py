"""The judge of NFS on DRBD, on a synthetic upgrade, and on wrong answers."""

import json
import unittest
from dataclasses import replace

from lab.machines import replication
from lab.machines.evidence import CLUSTER, Event, Evidence, Kind, Line
from lab.machines.findings import Check
from lab.machines.judge import Result, judge
from lab.tests.test_machines_judge import NOT_SCHEDULED, write

ATTACHED = "block drbd0: disk( Attaching -> UpToDate )"
CONNECTED = "block drbd0: peer( Unknown -> Secondary ) conn( WFReportParams -> Connected ) pdsk( DUnknown -> UpToDate )"
LEAVING = "drbd r0: peer( Primary -> Unknown ) conn( Connected -> Disconnecting ) pdsk( UpToDate -> DUnknown )"
LEFT = "drbd r0: peer( Secondary -> Unknown ) conn( Connected -> TearDown ) pdsk( UpToDate -> DUnknown )"
DETACHED = "block drbd0: disk( UpToDate -> Failed )"
PROMOTED = "block drbd0: role( Secondary -> Primary )"
DEMOTED = "block drbd0: role( Primary -> Secondary )"
RESYNCING = "drbd r0/0 drbd0: conn( WFSyncUUID -> SyncTarget ) disk( Outdated -> Inconsistent )"
RESYNCED = "drbd r0/0 drbd0: conn( SyncTarget -> Connected ) disk( Inconsistent -> UpToDate )"
SENT = "block drbd0: conn( SyncSource -> Connected ) pdsk( Inconsistent -> UpToDate )"
NOTE = "These are Pacemaker's times. Clients need their own time to reconnect, and NFS clients also wait for the server's grace period."
SWITCHOVER = {"resource": "drbd", "kind": "switchover", "from": "node2", "to": "node1"}
MOVE = {"resource": "address", "kind": "move", "from": "node2", "to": "node1"}


def operation(time, node, task, resource):
    return Line(
        time, node, f"pacemaker-controld[845]:  notice: Result of {task} operation for {resource} on {node}: ok"
    )


def visit(evidence, node, peer, start):
    """The node's copy stops 30 s after the start, and resynchronises from second 80 to second 120."""
    evidence.events += [
        Event(start, node, Kind.VISIT),
        Event(start + 40, node, Kind.SHUTDOWN),
        Event(start + 41, node, Kind.DOWN),
        Event(start + 42, node, Kind.BOOT),
        Event(start + 90, node, Kind.WAITING, f"drbd on {node} is catching up (8000 KiB left to resynchronise)"),
        Event(start + 110, node, Kind.WAITING, f"drbd on {node} is catching up (3000 KiB left to resynchronise)"),
    ]
    evidence.log += [
        Line(start + 30, node, LEAVING),
        Line(start + 30, peer, LEFT),
        Line(start + 31, node, DETACHED),
        operation(start + 32, node, "stop", "drbd"),
        Line(start + 78, node, ATTACHED),
        operation(start + 79, node, "start", "drbd"),
        Line(start + 80, node, RESYNCING),
        Line(start + 120, node, RESYNCED),
        Line(start + 120, peer, SENT),
    ]


def upgrade(moves=(SWITCHOVER, MOVE), visited="node2", phase="departure", seconds=11, notes=(NOTE,), resumes=230):
    """The address is away from second 202 to second 212, and the client writes nothing from second 202 until it resumes."""
    interruptions = [
        {"resource": "address", "start": 1e9, "seconds": seconds},
        {"resource": "drbd", "start": 1e9 + 2, "seconds": 3},
    ]
    events = [
        Event(0, CLUSTER, Kind.STALL_LIMIT, "180"),
        Event(0, CLUSTER, Kind.FENCING_LIMIT, "90"),
        Event(0, CLUSTER, Kind.RECOVERY_LIMIT, "60"),
        *(Event(0, node, Kind.BOOT) for node in ("node1", "node2", "client")),
        Event(10, "client", Kind.WRITING),
        Event(15, CLUSTER, Kind.FORECAST, json.dumps([{"node": visited, "phase": phase, "moves": moves}])),
        Event(350, CLUSTER, Kind.REPORT, json.dumps({"interruptions": interruptions, "notes": notes})),
        Event(400, "client", Kind.RELEASED),
        Event(420, CLUSTER, Kind.FSCK, "0"),
    ]
    evidence = Evidence(events, stored=[])
    evidence.log += [Line(2, node, text) for node in ("node1", "node2") for text in (ATTACHED, CONNECTED)]
    evidence.log += [Line(3, "node2", PROMOTED), operation(8, "node2", "start", "address")]
    visit(evidence, "node1", "node2", 20)
    visit(evidence, "node2", "node1", 200)
    evidence.log += [
        operation(202, "node2", "stop", "address"),
        Line(205, "node2", DEMOTED),
        operation(205, "node2", "demote", "drbd"),
        operation(206, "node2", "stop", "fence"),
        Line(207, "node1", PROMOTED),
        operation(207, "node1", "promote", "drbd"),
        operation(212, "node1", "start", "address"),
    ]
    write(evidence, "client", [*range(10, 202), *range(resumes, 400)])
    return evidence


def retreat():
    """The primary goes to node1 and back. node1 is in standby from second 300, and has caught up at second 380."""
    evidence = upgrade()
    evidence.events = [event for event in evidence.events if event.node != "node2" or event.time == 0]
    evidence.events.append(Event(60, "node1", Kind.HARMFUL_UPDATE))
    evidence.log = [line for line in evidence.log if line.time < 230]
    evidence.log += [
        Line(209, "node1", DEMOTED),
        Line(210, "node2", PROMOTED),
        Line(300, "node1", LEAVING),
        Line(300, "node2", LEFT),
        Line(301, "node1", DETACHED),
        Line(370, "node1", ATTACHED),
        Line(371, "node1", RESYNCING),
        Line(380, "node1", RESYNCED),
        Line(380, "node2", SENT),
    ]
    return evidence


def without(evidence, node, *texts):
    evidence.log = [line for line in evidence.log if line.node != node or line.text not in texts]
    return evidence


class ReplicationTests(unittest.TestCase):
    def verdict(self, evidence):
        evidence.log.sort(key=lambda line: line.time)
        evidence.events.sort(key=lambda event: event.time)
        return judge(evidence)

    def assertFails(self, evidence, check, words):
        verdict = self.verdict(evidence)
        self.assertIs(verdict.result, Result.FAIL, verdict)
        self.assertRegex("\n".join(finding.text for finding in verdict.findings if finding.check is check), words)

    def test_retreat_must_end_with_two_copies_and_the_former_primary(self):
        self.assertEqual(self.verdict(retreat()).result, Result.PASS, self.verdict(retreat()))
        for moment, check, words in ((380, Check.REDUNDANCY, "not caught up"), (210, Check.SWITCHOVERS, "and back")):
            evidence = retreat()
            evidence.log = [line for line in evidence.log if line.time != moment]
            self.assertFails(evidence, check, words)

    def test_sound_upgrade_passes_and_is_measured(self):
        evidence = upgrade()
        self.assertEqual(self.verdict(evidence).result, Result.PASS, self.verdict(evidence))
        self.assertEqual(replication.outage(evidence), replication.Outage(client=29, address=10, reported=11))
        self.assertEqual(replication.resyncs(evidence), [(100, 140), (280, 320)])
        self.assertEqual(replication.primaries(evidence.log), ["node2", "node1"])

    def test_lost_write(self):
        evidence = upgrade()
        evidence.stored.remove("client own 5e55 201")
        self.assertFails(evidence, Check.LOST_RECORD, "1 of")

    def test_primary_is_stopped_during_the_resynchronisation(self):
        evidence = without(upgrade(), "node1", RESYNCED)
        self.assertFails(evidence, Check.LAST_COPY, "node2 gave up the primary role at 205.0 s")

    def test_stale_disk_that_calls_itself_up_to_date_is_no_copy(self):
        evidence = without(upgrade(), "node1", RESYNCING, RESYNCED)
        self.assertFails(evidence, Check.LAST_COPY, "node1 was promoted at 207.0 s, although it had missed writes")

    def test_replica_that_loses_its_connection_or_disk_is_no_copy(self):
        for text in (LEAVING, DETACHED):
            evidence = upgrade()
            evidence.log.append(Line(190, "node1", text))
            self.assertFails(evidence, Check.LAST_COPY, "node2 gave up")

    def test_only_copy_goes_down_and_a_slow_host_is_no_excuse(self):
        evidence = upgrade()
        evidence.events += [Event(70, "node2", Kind.SHUTDOWN), Event(71, "node2", Kind.DOWN)]
        evidence.log.append(Line(60, "node1", NOT_SCHEDULED))
        self.assertFails(evidence, Check.LAST_COPY, "the last complete copy, on node2, stopped at 71.0 s")

    def test_success_before_the_last_replica_is_in_sync(self):
        evidence = upgrade()
        evidence.events = [replace(e, time=319) if e.kind is Kind.REPORT else e for e in evidence.events]
        self.assertFails(evidence, Check.REDUNDANCY, "at 319.0 s")

    def test_second_switchover(self):
        evidence = upgrade()
        evidence.log += [Line(330, "node1", DEMOTED), Line(332, "node2", PROMOTED)]
        self.assertFails(evidence, Check.SWITCHOVERS, "2 times")

    def test_progress_is_missing_or_stands_still(self):
        for text in ("waiting until the replicas are in sync", "8000 KiB left", "9000 KiB left"):
            evidence = upgrade()
            evidence.events = [replace(e, detail=text) if e.time == 310 else e for e in evidence.events]
            self.assertFails(evidence, Check.PROGRESS, "from 280.0 to 320.0 s")

    def test_wrong_forecasts(self):
        for evidence, words in (
            (upgrade(moves=[SWITCHOVER]), "did not list the move of address"),
            (upgrade(moves=[SWITCHOVER, MOVE, MOVE]), "listed a move of address"),
            (upgrade(moves=[SWITCHOVER, MOVE | {"to": "node2"}]), "listed a move of address from node2 to node2"),
            (upgrade(moves=[SWITCHOVER | {"kind": "move"}, MOVE]), "did not list the switchover"),
            (upgrade(visited="node1"), "listed a switchover .* departure of node1"),
            (upgrade(phase="return"), "listed a switchover .* return of node2"),
        ):
            self.assertFails(evidence, Check.FORECAST, words)

    def test_restart_on_another_node_must_be_forecast(self):
        for resource in ("address", "drbd"):
            evidence = upgrade()
            evidence.log += [operation(100, "node2", "stop", resource), operation(100.5, "node2", "start", resource)]
            self.assertFails(evidence, Check.FORECAST, f"did not list the restart of {resource} .* return of node1")

    def test_empty_forecast_does_not_match_an_unreadable_log(self):
        evidence = upgrade(moves=[])
        evidence.log = [line for line in evidence.log if "Result of" not in line.text]
        self.assertFails(evidence, Check.FORECAST, "no move")

    def test_interruption_may_be_one_second_short(self):
        self.assertIs(self.verdict(upgrade(seconds=9)).result, Result.PASS)
        self.assertFails(upgrade(seconds=8.9), Check.INTERRUPTION, "away for 10.0 s, but the report says 8.9 s")

    def test_longer_pause_needs_the_note_and_has_a_limit(self):
        self.assertIs(self.verdict(upgrade(notes=[], resumes=213)).result, Result.PASS)
        self.assertFails(upgrade(notes=["Clients need time."], resumes=214), Check.INTERRUPTION, "without a note")
        self.assertFails(upgrade(resumes=274), Check.INTERRUPTION, "does not explain")

    def test_run_without_readable_states_or_a_slow_resynchronisation_is_no_pass(self):
        unreadable = upgrade()
        unreadable.log = [line for line in unreadable.log if line.time > 2 or line.text != CONNECTED]
        self.assertNotEqual(self.verdict(unreadable).result, Result.PASS)
        quick = without(without(upgrade(), "node1", RESYNCING), "node2", RESYNCING)
        self.assertIs(self.verdict(quick).result, Result.SPOILED)
