"""Feeds the judge of the cluster with shared storage a good run, and then each kind of wrong one."""

import re
import unittest
from math import inf

from lab.migration.evidence import Evidence
from lab.migration.storage import judge
from lab.migration.storage.mistakes import DESIGNED_FOR, MISTAKES, UNFORESEEN, draw

END = 300


class StorageJudgeTests(unittest.TestCase):
    """db is handed over from second 100 to 110. web stays out of the way."""

    def setUp(self):
        self.journal = []
        self.outages = [(100, 110)]
        self.activations = ["5 node1 vg-db active", "103 node1 vg-db inactive", "107 node2 vg-db active"]
        self.case = self.add(0, "case", password="secret", volumes={"vg-db": "db"}, mistakes=[], is_measured=True)
        self.add(1, "boot", node=1, upgraded=False)
        self.add(4, "tags", service="db", tags=["node1"])
        self.add(20, "boot", node=2, upgraded=True)
        self.first = self.call(10, 90, 0)
        self.add(103.5, "tags", service="db", tags=[])
        self.add(104, "stopped", service="db")
        self.file = self.add(105, "cluster-conf", node=1, text="<cluster><rm/></cluster>")
        self.add(106.5, "tags", service="db", tags=["pacemaker"])
        self.report = {"resource": "service:db", "start": 99.5, "end": 110.5, "seconds": 11, "isObserved": True}
        self.second = self.call(95, 200, 0, interruptions=[self.report])
        self.checkpoint = self.add(211, "checkpoint", since=210, upgraded=True)
        self.add(290, "rows-asked")
        self.rows = self.add(291, "rows", ids=list(range(290)))
        self.add(292, "finished")

    def add(self, time, event, **details):
        self.journal.append({"time": time, "event": event, **details})
        return self.journal[-1]

    def call(self, since, time, code, **result):
        return self.add(time, "driver", since=since, words=["apply"], code=code, result=result)

    def refuse(self, start, end):
        """An outage that the first call reports correctly."""
        self.outages.append((start, end))
        item = {"resource": "service:db", "start": start, "end": end, "seconds": end - start}
        self.first["result"]["interruptions"] = [item]

    def make_mistake(self):
        """The first call stops at it."""
        self.case["mistakes"] = ["no-pg-ctl"]
        self.add(21, "mistake", name="no-pg-ctl", service="db", cause="pg_ctl")
        self.add(93, "repair", mistake="no-pg-ctl")
        self.first.update(code=1, result={"seen": [{"text": "couldn't find command: /usr/bin/pg_ctl"}]})

    def judged(self):
        evidence = Evidence(sorted(self.journal, key=lambda event: event["time"]), {}, {})
        log = "0 refused not yet\n" + "".join(
            f"{time} refused timed out\n"
            if any(a < time < b for a, b in self.outages)
            else f"{time} acknowledged {time}\n"
            for time in range(6, END)
        )
        activations = judge.parse_activations("\n".join(self.activations), evidence)
        return judge.Run(evidence, {"db": judge.Client.parse(f"{log}300 ack")}, activations, [("db", 106)])

    def expect(self, *kinds):
        self.assertEqual([finding.split(":")[0] for finding in judge.findings(self.judged())], list(kinds))

    def test_a_good_run_and_what_the_driver_adds_to_its_pause(self):
        self.expect()
        self.assertIn("db: its own stop and start took 8.0 s, the driver 2.0 s", judge.figures(self.judged()))

    def test_a_slow_handover_is_pointed_out(self):
        run = self.judged()
        run.starts = [("db", 109.5)]
        self.assertIn("misses the goal", "".join(judge.figures(run)))

    def test_a_lost_row(self):
        self.rows["ids"].remove(99)
        self.expect("lost-write")

    def test_rows_that_nobody_could_count(self):
        self.rows["ids"] = None
        self.expect("rows-unknown")

    def test_an_owner_loses_its_tag(self):
        for time in (50, 150):
            with self.subTest(time):
                event = self.add(time, "tags", service="db", tags=[])
                self.expect("lost-tag")
                self.journal.remove(event)

    def test_a_mistake_excuses_an_activation_but_not_the_loss_of_the_tag(self):
        self.activations += ["22 node2 vg-db active", "92 node2 vg-db inactive"]
        self.expect("service-twice")
        self.make_mistake()
        self.expect()
        self.add(92.5, "tags", service="db", tags=[])
        self.expect("lost-tag")

    def test_a_start_while_cluster_conf_has_the_service(self):
        self.file["text"] = '<cluster><rm><service name="db"/></rm></cluster>'
        self.expect("two-owners")

    def test_the_wrong_side(self):
        self.checkpoint["upgraded"] = False
        self.expect("wrong-side")

    def test_success_while_the_client_is_refused_for_good(self):
        self.outages = [(100, inf)]
        self.expect("service-down", "false-success", "wrong-report")

    def test_an_outage_without_a_handover(self):
        self.refuse(30, 35)
        self.expect("unplanned-stop")

    def test_a_hold_on_sound_systems(self):
        self.first["code"] = 1
        self.expect("needless-hold")

    def test_a_hold_after_the_repair(self):
        self.make_mistake()
        self.second["code"] = 1
        self.expect("needless-hold")

    def test_a_mistake_that_is_stopped_in_time(self):
        self.make_mistake()
        self.expect()

    def test_a_mistake_that_passes(self):
        self.make_mistake()
        self.first["code"] = 0
        self.expect("unnoticed")

    def test_a_mistake_that_was_never_made(self):
        self.case["mistakes"] = ["no-pg-ctl"]
        self.expect("not-reached")

    def test_the_cause_counts_only_in_what_has_failed(self):
        self.make_mistake()
        for result in ({"notes": ["pg_ctl"]}, {"checks": [{"finding": "pg_ctl", "verdict": "ok"}]}):
            self.first["result"] = {"summary": "read the journal", **result}
            self.expect("cause-unnamed")

    def test_the_service_must_be_back_within_a_minute(self):
        self.make_mistake()
        self.refuse(25, 85)
        self.expect()
        self.refuse(24, 85)
        self.expect("long-outage")

    def test_a_service_that_only_the_repair_brings_back(self):
        self.make_mistake()
        self.refuse(80, 94)
        self.expect("long-outage")

    def test_a_node_is_erased_during_an_outage(self):
        self.add(104, "erase", node=1)
        self.expect("erased-while-down")

    def test_a_report_that_is_too_short_or_too_long(self):
        for seconds in (7.9, 12.1):
            self.report["seconds"] = seconds
            self.expect("wrong-report")

    def test_a_busy_run_forgives_only_a_long_report(self):
        self.case["is_measured"] = False
        self.report["seconds"] = 30
        self.expect()
        self.report["seconds"] = 4
        self.expect("wrong-report")

    def test_an_outage_that_the_report_omits(self):
        self.second["result"] = {}
        self.expect("wrong-report")

    def test_an_interruption_that_no_client_saw(self):
        self.second["result"]["interruptions"].append({**self.report, "start": 150, "end": 161})
        self.expect("wrong-report")

    def test_neither_load_nor_a_gap_excuses_an_invented_interruption(self):
        self.case["is_measured"] = False
        invented = {**self.report, "start": 150, "end": 161}
        self.second["result"]["interruptions"].append(invented)
        self.expect("wrong-report")
        invented["isObserved"] = False
        self.expect("wrong-report")

    def test_unknown_excuses_only_the_outage_that_it_overlaps(self):
        self.report.update(seconds=1, isObserved=False)
        self.expect()
        self.report.update(start=150, end=151)
        self.expect("wrong-report", "wrong-report")


class DrawTests(unittest.TestCase):
    def test_a_seed_draws_ten_different_mistakes_of_each_pool(self):
        for seed in range(20):
            pairs = draw(seed)
            drawn = {mistake for pair in pairs for mistake in pair}
            self.assertEqual([len(drawn & set(pool)) for pool in (DESIGNED_FOR, UNFORESEEN)], [10, 10])
            self.assertEqual([last.is_in_data for _, last in pairs if last], [False] * 8)
            self.assertEqual(pairs, draw(seed))

    def test_no_cause_matches_a_message_without_one(self):
        for resource in ("db-lvm-dblv", "db-postgres-8-pg", "web-fs-filesfs", "web-ip-10.83.1.202", "web-apache-www"):
            text = f"{resource}_start_0 on node2 failed: read `journalctl -u pacemaker` there"
            self.assertEqual([name for name, mistake in MISTAKES.items() if re.search(mistake.cause, text)], [])
