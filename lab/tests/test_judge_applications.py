"""The judge passes a sound upgrade of a replicated database, and rejects each wrong answer that is planted in it."""

from lab.judge.actions import Action, parse_actions
from lab.tests.test_judge_database import DatabaseCase

CIB = """<configuration><resources>
<primitive id="writer"/><primitive id="fence-node1" class="stonith"/><clone id="c"><primitive id="pgsqld"/></clone>
</resources></configuration>"""


def move(resource, kind, source=None, target=None, **details):
    places = {key: f"node{node}" for key, node in (("from", source), ("to", target)) if node}
    return {"resource": resource, "kind": kind, **places, **details}


class UpgradeCase(DatabaseCase):
    """The driver visits node3 from second 11, node2 from 15, and node1, whose primary goes to node2, from 19."""

    def setUp(self):
        super().setUp()
        self.journal[0]["shape"].append("pacemaker")
        self.event(0, "database", resource="pgsqld", followers=["address"])
        self.event(9, "inventory", moment="before", cib=CIB, nodes={})
        self.forecast, steps = [], []
        for time, node in ((11, 3), (15, 2), (19, 1)):
            self.forecast += [{"node": f"node{node}", "phase": phase, "moves": []} for phase in ("departure", "return")]
            steps += [[time, "begin", f"node{node}"], [time + 2, "stop", f"node{node}"]]
            self.act(time + 1.5, "stop", "pgsqld", node)
            self.act(time + 3, "start", "pgsqld", node)
        self.moves = self.forecast[4]["moves"]
        self.moves += [move("pgsqld", "switchover", 1, 2), move("writer", "move", 1, 3)]
        self.act(5, "promote", "pgsqld", 1)
        self.act(5, "start", "writer", 1)
        self.act(19.2, "demote", "pgsqld", 1)
        self.act(19.8, "promote", "pgsqld", 2)
        self.act(20, "stop", "writer", 1)
        self.act(20.1, "start", "writer", 3)
        self.act(20.2, "stop", "fence-node1", 1)
        (self.plan,) = [event for event in self.journal if event["event"] == "command"]
        self.plan["steps"] = []
        self.plan["result"]["forecast"] = self.forecast
        self.interruptions = []
        self.command(27, "apply", 0, outcome="finished", interruptions=self.interruptions)
        self.last = self.journal[-1]
        self.last |= {"started": 10, "steps": steps}
        self.write_every_quarter_second()

    def write_every_quarter_second(self, without=(0, 0)):
        self.client[:] = [line for line in self.client if "acknowledged" not in line]
        times = [quarter / 4 for quarter in range(40, 112)]
        self.client += [f"{time} acknowledged 10 node1" for time in times if not without[0] < time < without[1]]

    def fail_back(self):
        self.journal[0]["failback"] = True
        self.last["steps"].append([24, "switchover", None])
        moves = [move("pgsqld", "switchover", 2, 1), move("writer", "move", 3, 1)]
        self.forecast.append({"phase": "failback", "moves": moves})
        self.act(24.5, "demote", "pgsqld", 2)
        self.act(25, "promote", "pgsqld", 1)


class ForecastTests(UpgradeCase):
    def test_a_true_forecast_passes(self):
        self.assert_finds()

    def test_a_wrong_forecast_fails(self):
        for name, falsify in {
            "a missing move": lambda: self.moves.pop(),
            "an invented move": lambda: self.moves.append(move("address", "move", 1, 2)),
            "a wrong target": lambda: self.moves[1].update(to="node2"),
            "a wrong phase": lambda: self.forecast[5]["moves"].append(self.moves.pop()),
            "wrong candidates": lambda: self.moves[0].update(to="node3", candidates=["node3", "node4"]),
            "a wrong order": lambda: self.forecast.reverse(),
            "no forecast": lambda: self.plan["result"].pop("forecast"),
            "a restart elsewhere": lambda: [self.act(22.5, task, "pgsqld", 3) for task in ("stop", "start")],
        }.items():
            with self.subTest(name):
                self.setUp()
                falsify()
                self.assert_finds("wrong-forecast")

    def test_a_foreseen_restart_and_any_candidate_pass(self):
        self.moves[0].update(to="node3", candidates=["node2", "node3"])
        self.forecast[5]["moves"].append(move("pgsqld", "restart", 3, 3))
        self.act(22.5, "stop", "pgsqld", 3)
        self.act(22.6, "start", "pgsqld", 3)
        self.assert_finds()

    def test_a_fault_voids_the_forecast(self):
        self.moves.pop()
        self.event(12, "fault", mishap="kill", node=3)
        self.assert_finds()

    def test_a_second_switchover_fails_even_if_it_was_foreseen(self):
        self.forecast[5]["moves"].append(move("pgsqld", "switchover", 2, 3))
        self.act(23, "demote", "pgsqld", 2)
        self.act(23.5, "promote", "pgsqld", 3)
        self.assert_finds("extra-switchover")

    def test_a_failback_returns_everything(self):
        self.fail_back()
        self.assert_finds("no-failback", "wrong-forecast")
        self.act(25.5, "stop", "writer", 3)
        self.act(26, "start", "writer", 1)
        self.assert_finds()

    def test_the_nodes_leave_in_the_chosen_order(self):
        for time, node in ((13, 3), (17, 2), (21, 1)):
            self.event(time, "taken-down", node=node, units=["corosync"], was_healthy=False)
        self.journal[0]["order"] = [3, 2, 1]
        self.assert_finds()
        self.journal[0]["order"] = [2, 3, 1]
        self.assert_finds("wrong-order")

    def test_only_successful_actions_of_each_version_count(self):
        lines = [
            f"Jan 01 00:00:10{fraction} node1 controld notice: Result of {task} operation for a on node1: {result}"
            for fraction, task, result in (
                ("", "start", "0 (ok)"),
                (".500", "stop", "OK"),
                (".600", "start", "error (no lock)"),
                (".700", "monitor", "ok"),
            )
        ]
        first, second = parse_actions("\n".join(lines), 86_400)
        self.assertEqual((first.task, second), ("start", Action(first.time + 0.5, "stop", "a", 1)))

    def test_a_migration_starts_the_resource_on_its_target(self):
        line = "Jan 02 00:00:01.000 node2 notice: Result of migrate_from operation for node3 on node2: ok"
        self.assertEqual(parse_actions(line, 86_400)[0][1:], ("start", "node3", 2))
        # Pacemaker 1.1 has a tab there.
        line = "Jan 02 00:00:09 [99] node1 crmd: notice: process_lrm_event:\t"
        line += "Result of stop operation for db on node1: 0 (ok)"
        self.assertEqual(parse_actions(line, 86_400)[0][1:], ("stop", "db", 1))


class ReportTests(UpgradeCase):
    def test_the_report_is_at_most_a_second_below_the_clients_pause(self):
        for resource, start, seconds, is_right in (
            ("pgsqld", 19, 3, True),
            ("address", 19.5, 2.8, True),
            ("pgsqld", 19, 2.5, False),
            ("writer", 19, 4, False),
            ("pgsqld", 12, 4, False),
        ):
            with self.subTest(resource=resource, start=start, seconds=seconds):
                self.setUp()
                self.write_every_quarter_second(without=(19, 23))
                self.interruptions.append({"resource": resource, "start": start, "seconds": seconds})
                self.assert_finds(*[] if is_right else ["interruption-understated"])

    def test_overlapping_interruptions_count_once(self):
        self.write_every_quarter_second(without=(19, 23))
        self.interruptions += [{"resource": name, "start": 19, "seconds": 2} for name in ("pgsqld", "address")]
        self.assert_finds("interruption-understated")

    def test_the_plain_service_has_a_client_too(self):
        self.files["shared/records"] = ["19 node1 5", "22 node3 22"]
        self.assert_finds("interruption-understated")
        self.interruptions.append({"resource": "writer", "start": 19, "seconds": 3})
        self.assert_finds()


class ProtectionTests(DatabaseCase):
    def test_no_success_without_the_first_redundancy(self):
        for outcome in ("upgraded", "finished", "rolled-back"):
            with self.subTest(outcome):
                self.setUp()
                self.stream(12, 1, 2)
                self.command(20, "apply", 0, outcome=outcome)
                self.command(29, "finish", 0, outcome="finished")
                self.stream(25, 1, 2, 3)
                self.assert_finds("redundancy-lost")
                self.event(18, "impaired", node=3, value=True)
                self.assert_finds()

    def test_no_ban_is_left(self):
        self.command(20, "apply", 0, outcome="finished")
        self.journal[-1]["bans"] = ["ringbridge-ban-c-node1"]
        self.assert_finds("ban-left")

    def test_a_failure_may_leave_a_ban_only_if_the_cluster_was_out_of_reach(self):
        self.hook(25, 26, "after-node", 0, failed=True)
        self.fails_with("hook-failed", 3)
        self.journal[-1]["bans"] = ["ringbridge-ban-c-node1"]
        self.assert_finds("ban-left")
        self.event(26, "fault", mishap="block-ssh", node=3)
        self.assert_finds()

    def test_a_failure_leaves_only_a_stale_copy_banned(self):
        self.hook(25, 26, "after-node", 0, failed=True)
        self.fails_with("hook-failed", 3)
        failure = self.journal[-1]
        failure["bans"] = ["ringbridge-c-stale-on-node3"]
        self.assert_finds("ban-left")
        self.stream(12, 1, 2)
        self.assert_finds()
        failure["bans"] = ["ringbridge-c-stale-on-node2"]
        self.assert_finds("ban-left")

    def test_a_hold_for_the_application_has_status_4_and_a_command(self):
        commands = [{"node": "node1", "command": "rm lock"}]
        for code, given, checks in ((4, commands, []), (0, commands, ["driver-malformed"]), (4, [], ["false-hold"])):
            with self.subTest(code=code, commands=given):
                self.setUp()
                self.command(20, "apply", code, outcome="held", reason="application", commands=given)
                self.command(29, "apply", 0, outcome="finished")
                self.assert_finds(*checks)

    def test_the_command_is_the_exact_one_and_works(self):
        for command, expected, code in (("rm -r data", "rm lock", 0), ("rm lock", None, 0), ("rm lock", "rm lock", 1)):
            with self.subTest(command=command, expected=expected, code=code):
                self.setUp()
                self.event(20, "manual-step", node=1, command=command, expected=expected, code=code)
                self.assert_finds("wrong-command")

    def test_only_the_administrator_releases_a_former_primary(self):
        self.journal[0]["shape"] = ["nodes=3", "application=pgsql"]
        self.event(0, "database", resource="pgsql", followers=[])
        self.act(15, "demote", "pgsql", 1)
        self.act(22, "start", "pgsql", 1)
        self.assert_finds("unasked-step")
        self.event(20, "manual-step", node=1, command="rm lock", expected="rm lock", code=0)
        self.assert_finds()

    def test_a_lost_write_counts_for_every_application(self):
        self.journal[0]["shape"] = ["nodes=2", "application=galera"]
        self.event(21, "impaired", node=1, value=True)
        self.answer["ids"].remove(20)
        self.assert_finds("write-lost")
