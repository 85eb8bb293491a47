"""Feeds the judge of lab/migration a good run, and then each kind of wrong one."""

import unittest

from lab.migration import judge
from lab.migration.evidence import Evidence, Ledger

WITH = '<cluster config_version="1"><cman two_node="1"/><rm><service name="db"/></rm></cluster>'
WITHOUT = '<cluster config_version="2"><cman/><rm/></cluster>'
CIB = '<cib><configuration/><status><node_state join="member"/></status></cib>'
LOG = [
    "10 open node1 5 0 0",
    "11 write node1 5 0 1",
    "11.5 acknowledged 1",
    "14 open node2 5 0 0",
    "15 write node2 5 1 9",
    "15.5 acknowledged 9",
]


class JudgeTests(unittest.TestCase):
    def setUp(self):
        self.log = list(LOG)
        self.printed = {"01-plan.out": "{}"}
        self.journal = []
        self.case = self.add(0, "case", services=["db"], password="secret")
        self.add(1, "boot", node=1, upgraded=False)
        self.add(1, "cluster-conf", node=1, text=WITH)
        self.add(1, "cluster-conf", node=2, text=WITH)
        self.add(2, "boot", node=2, upgraded=True)
        self.removal = self.add(13, "cluster-conf", node=1, text=WITHOUT)
        self.checkpoint = self.add(16, "checkpoint", since=15, upgraded=True, crossings=1)
        self.versions = self.add(16, "versions", nodes={"1": {"disk": "2", "ccsd": "2", "cman": "2"}})
        self.inventory = self.add(20, "inventory", node=2, files=[], disabled=[], units=[], cib=CIB)
        self.inventory.update(address="10.0.0.2", interface="inet 10.0.0.2/24", corosync_conf="totem {\n}\n")
        self.finish = self.add(20, "finished")

    def add(self, time, event, **details):
        self.journal.append({"time": time, "event": event, **details})
        return self.journal[-1]

    def evidence(self):
        lines = sorted(self.log, key=lambda line: float(line.split()[0]))
        journal = sorted(self.journal, key=lambda event: event["time"])
        return Evidence(journal, {"db": Ledger.parse("\n".join(lines) + "\n99 wri")}, self.printed)

    def expect(self, *kinds):
        self.assertEqual([finding.split(":")[0] for finding in judge.findings(self.evidence())], list(kinds))

    def test_a_good_run_and_its_pause(self):
        self.expect()
        self.assertIn("db to node2 4.0 s", judge.figures(self.evidence()))

    def test_a_failover_test_must_visit_return_and_clean_up(self):
        self.add(16, "boot", node=1, upgraded=True)
        self.add(16.5, "tour")
        returned = self.add(19, "returned", constraints="<constraints/>")
        self.add(19, "toured", nodes=[1, 2])
        self.expect("not-toured")
        self.log.append("17 open node1 6 0 0")
        self.expect("not-toured", "not-returned")
        self.log.append("18 open node2 7 0 0")
        self.expect()
        returned["constraints"] = '<constraints><rsc_location id="ringbridge-db-on-node2"/></constraints>'
        self.expect("leftover")

    def test_only_the_side_of_the_services_may_have_its_own_quorum(self):
        self.journal.remove(self.inventory)
        old, new = ({"needed": 2, "votes": {"1": 2, "2": 1}} for _ in range(2))
        self.add(10.5, "votes", nodes={"1": old, "2": new})
        self.add(11, "bridge-fault", node=2, phase="validate")
        self.expect()
        new["votes"]["2"] = 2
        self.expect("two-quorums")
        old["votes"]["1"] = 1
        self.expect("needs-bridge")

    def test_shifted_votes_must_not_remain(self):
        self.journal[2]["text"] = WITH.replace("<rm>", '<clusternode nodeid="2"/><rm>')
        count = {"needed": 1, "votes": {"2": 1}}
        self.add(19, "votes", nodes={"2": count})
        self.expect()
        count["votes"]["2"] = 2
        self.expect("leftover")

    def test_an_incomplete_run(self):
        self.journal.remove(self.finish)
        self.expect("stuck")

    def test_a_service_without_a_log(self):
        self.case["services"].append("web")
        self.expect("service-down")

    def test_an_old_instance_that_no_client_reaches(self):
        self.log.append("14.1 idle node1 5 0 0")
        self.expect("service-twice")

    def test_a_restart_with_the_same_pid_after_a_reboot(self):
        self.log += ["17 open node1 5 0 0", "18 idle node2 5 0 0"]
        self.expect("service-twice")

    def test_an_overwritten_block(self):
        self.log.append("17 write node2 5 0 10")
        self.expect("lost-write")

    def test_a_start_before_the_removal(self):
        self.removal["time"] = 14.5
        self.expect("two-owners")

    def test_a_dead_node_keeps_its_services_until_it_is_confirmed(self):
        self.journal.remove(self.removal)
        self.add(12, "crash", node=1)
        self.expect("two-owners")
        self.add(13, "confirmed", node=1)
        self.expect()

    def test_a_service_that_runs_but_does_not_answer(self):
        self.log.pop()
        self.expect("service-down")

    def test_the_wrong_side(self):
        self.checkpoint["upgraded"] = False
        self.expect("wrong-side")

    def test_a_second_handover(self):
        self.log += ["13.2 open node2 3 0 0", "13.4 open node1 6 0 0"]
        self.expect("moved-again")

    def test_only_its_own_crash_excuses_the_fencing_of_a_node(self):
        self.add(17, "crash", node=1)
        self.add(18, "fence", node=1, by=2)
        self.expect()
        self.add(18, "fence", node=2, by=1)
        self.expect("healthy-node-fenced")

    def test_versions_that_differ(self):
        good = self.versions["nodes"]["1"]
        for holder in good:
            for version in ("1", ""):
                with self.subTest(holder=holder, version=version):
                    self.versions["nodes"]["3"] = good | {holder: version}
                    self.expect("versions-differ")
        self.versions["nodes"] = {"1": {"disk": "", "ccsd": ""}}
        self.expect("versions-differ")

    def test_a_restart_on_the_same_node(self):
        self.log += ["3 open node1 4 0 0", "4 idle node1 4 0 0"]
        self.expect("unplanned-stop")

    def test_a_service_that_ends_after_the_last_checkpoint(self):
        self.finish["time"] = 30
        self.expect("unplanned-stop")

    def test_only_the_end_of_its_own_node_explains_a_stop(self):
        self.log += ["3 open node1 4 0 0", "4 idle node1 4 0 0"]
        for kind, node, time, findings in (
            ("crash", 1, 4.1, []),
            ("reboot", 1, 3.5, []),
            ("crash", 3, 4.1, ["unplanned-stop"]),
            ("crash", 1, 9.5, ["unplanned-stop"]),
            ("reboot", 1, 2, ["unplanned-stop"]),
        ):
            with self.subTest(kind=kind, node=node, time=time):
                event = self.add(time, kind, node=node)
                self.expect(*findings)
                self.journal.remove(event)

    def test_a_move_is_planned_only_from_the_node_that_is_erased_next(self):
        self.add(1, "boot", node=3, upgraded=False)
        self.log += ["3 open node3 4 0 0", "4 idle node3 4 0 0"]
        self.expect("unplanned-stop")
        self.add(10.8, "erase", node=3)
        self.expect()
        self.add(10.5, "erase", node=4)
        self.expect("unplanned-stop")

    def test_a_fault_excuses_stops_until_its_repair_and_they_are_counted(self):
        self.log += ["3 open node1 4 0 0", "4 idle node1 4 0 0"]
        self.add(3, "fault")
        repair = self.add(5, "repaired")
        self.expect()
        self.assertIn("1 stops excused", judge.figures(self.evidence()))
        repair["time"] = 3.5
        self.expect("unplanned-stop")

    def test_no_fault_excuses_an_erasure_while_a_service_is_down(self):
        self.add(11, "fault")
        self.add(12, "erase", node=3)
        self.expect("erased-while-down")

    def test_a_printed_password(self):
        self.printed["commands.ndjson"] = "passwd=secret"
        self.expect("password-shown")

    def test_leftovers(self):
        remote = '<configuration><nodes><node type="remote"/></nodes></configuration>'
        good = dict(self.inventory)
        for key, value in (
            ("files", ["/etc/ringbridge/upgrade.yaml"]),
            ("disabled", ["corosync.service"]),
            ("interface", "inet 10.0.0.2/24\ninet 10.0.0.71/24"),
            ("corosync_conf", "totem {\n    knet_mtu: 1280\n}\n"),
            ("units", ["ringbridge-bridge@upgrade.service"]),
            ("cib", ""),
            ("cib", CIB.replace("<configuration/>", remote)),
        ):
            with self.subTest(value):
                self.inventory.update(good | {key: value})
                self.expect("leftover")

    def test_a_rollback_restores_all_but_the_version(self):
        self.inventory["node"] = 1
        file = self.add(19, "cluster-conf", node=1, text=WITH.replace('version="1"', 'version="3"'))
        self.expect()
        file["text"] = WITH.replace(' two_node="1"', "")
        self.expect("leftover")
