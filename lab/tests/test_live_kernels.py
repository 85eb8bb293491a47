"""The judge of the live kernels' cases passes a good run, and finds each wrong answer that is put into it."""

import unittest
from datetime import UTC, datetime

from lab.bridged.judge import Verdict, kernels
from lab.bridged.judge.evidence import Check, Evidence
from lab.bridged.kernels import votes
from lab.tests import test_bridged_judge as bridged

VOTES = {"members": {"1": 1, "2": 1, "3": 0}, "expected": 3, "quorum": 2}


class Run(bridged.Run):
    """node1 and node2 are guests, and node3 is upgraded."""

    def __init__(self):
        super().__init__()
        self.consoles = {}
        self.syslog = []
        self.record(6, "wanted", node=3, value=True)
        for node in (1, 2):
            self.record(0, "boot", node=node, upgraded=False)
            self.record(0, "guest", node=node, boot=1)
            self.record(1, "wanted", node=node, value=True)
            self.record(bridged.END, "mark", node=node, boot=1, text="checkpoint 1")
            self.record(bridged.END, "tally", node=node, seen=VOTES, right=VOTES)
            self.consoles[node] = [(0, "CMAN <CVS> (built Jan  4 2027) installed"), (bridged.END, "checkpoint 1")]

    def cut(self, began, ended):
        """Nothing crosses, and all clients are told."""
        self.record(ended, "outage", began=began, ring=[3], kernels=[1, 2], drops=True)
        self.consoles[1].append((began + 4, "CMAN: removing node node3 from the cluster : No response to messages"))
        for receiver, senders in ((1, [3]), (2, [3]), (3, [1, 2])):
            for sender in senders:
                lost = {f"message {sender} {sender}.100 {number}" for number in range(began, ended)}
                self.traffic[receiver] = [line for line in self.traffic[receiver] if line[1] not in lost]
                self.traffic[receiver].append((began + 4, f"left {sender}"))

    def hold_back(self, period, count=150):
        """node1 gets the first messages of node3 late, one in each `period`, and the following ones behind them."""
        self.record(bridged.END, "backlog", began=0, sender=3, reader=1, rate=10)
        self.traffic[1] = [
            (max(time, count + period * int(text.split()[-1])) if text.startswith("message 3") else time, text)
            for time, text in self.traffic[1]
        ]

    def files(self):
        yield from super().files()
        for node, lines in self.consoles.items():
            yield f"node{node}/var/log/console-1.log", [f"{time} {text}" for time, text in lines]
        stamped = [f"{datetime.fromtimestamp(time, UTC).isoformat()} node3 {text}" for time, text in self.syslog]
        yield "node3/var/log/syslog", stamped

    def figures(self) -> dict[str, float]:
        found: dict[str, float] = {}

        def judge(evidence: Evidence) -> Verdict:
            verdict = kernels.judge(evidence)
            found.update(kernels.figures(evidence, verdict.findings))
            return verdict

        self.checks(judge)
        return found


class JudgeTests(unittest.TestCase):
    def setUp(self):
        self.given = Run()

    def assert_finds(self, *checks):
        self.assertEqual(self.given.checks(kernels.judge), set(checks))

    def test_a_good_run_passes(self):
        self.assert_finds()
        self.given.cut(50, 60)
        self.assert_finds()

    def test_every_console_is_read(self):
        for node in (1, 2):
            for check, text in (
                (Check.KERNEL_CRASH, "Oops: 0002 [#1]"),
                (Check.KERNEL_CRASH, "kernel BUG at cluster/membership.c:3150!"),
                (Check.KERNEL_CRASH, "Kernel panic - not syncing: membership stopped responding"),
                (Check.KERNEL_CRASH, "SM:  Assertion failed on line 52 of file sm_misc.c"),
                (Check.SOCKET_OVERFLOW, "CMAN: Error queueing request to port 42: -12"),
                (Check.KERNEL_EXPELLED, "CMAN: we are leaving the cluster. Killed by another node"),
                (Check.KERNEL_EXPELLED, "CMAN: removing node node2 from the cluster : No response to messages"),
                (
                    Check.KERNEL_EXPELLED,
                    "CMAN: node node1 has been removed from the cluster : Missed too many heartbeats",
                ),
            ):
                with self.subTest(text, node=node):
                    self.given = Run()
                    self.given.consoles[node].append((50, text))
                    self.assert_finds(check)

    def test_a_console_must_be_complete(self):
        for spoil in (lambda consoles: consoles.pop(2), lambda consoles: consoles[2].pop(), lambda c: c[2].pop(0)):
            self.given = Run()
            spoil(self.given.consoles)
            self.assert_finds(Check.NO_CONSOLE)

    def test_each_boot_needs_a_console(self):
        self.given.record(50, "guest", node=1, boot=2)
        self.assert_finds(Check.NO_CONSOLE)

    def test_a_run_without_guests_fails(self):
        self.given.journal = [event for event in self.given.journal if event["event"] not in ("guest", "mark")]
        self.assert_finds(Check.NO_CONSOLE)

    def test_a_kernel_may_be_removed_only_until_it_is_started_again(self):
        self.given.record(40, "wanted", node=2, value=False)
        self.given.consoles[1].append((50, "CMAN: removing node node2 from the cluster : Shutdown"))
        self.assert_finds()
        self.given.record(45, "wanted", node=2, value=True)
        self.assert_finds(Check.KERNEL_EXPELLED)

    def test_a_failed_kernel_may_remove_the_others(self) -> None:
        self.given.record(40, "wanted", node=2, value=False)
        self.given.consoles[2].append((50, "CMAN: removing node node1 from the cluster : No response to messages"))
        self.assert_finds()
        self.given.consoles[1].append((51, "CMAN: we are leaving the cluster. Killed by another node"))
        self.assert_finds(Check.KERNEL_EXPELLED)

    def test_a_healthy_node_is_not_fenced(self):
        self.given.record(50, "fence", node=2, by=1)
        self.assert_finds(Check.HEALTHY_NODE_FENCED)

    def test_wrong_deliveries(self):
        for text, *checks in (
            ("message 3 3.100 50", Check.WRONG_DELIVERY),
            ("damaged 3", Check.WRONG_DELIVERY),
            ("left -2 port", Check.NEGATIVE_ID),
            ("message -1 3.100 51", Check.NEGATIVE_ID, Check.WRONG_DELIVERY),
        ):
            with self.subTest(text):
                self.given = Run()
                self.given.traffic[1].append((50.5, text))
                self.assert_finds(*checks)

    def test_messages_keep_their_order(self):
        self.given.traffic[1].remove((50.1, "message 3 3.100 50"))
        self.given.traffic[1].append((51.5, "message 3 3.100 50"))
        self.assert_finds(Check.WRONG_DELIVERY, Check.SILENT_LOSS)

    def test_a_closed_port_excuses_only_the_loss_that_follows_it(self):
        self.given.traffic[1].remove((50.1, "message 3 3.100 50"))
        self.given.traffic[1].append((48.5, "left 3 port"))
        self.assert_finds(Check.SILENT_LOSS)
        self.given.traffic[1].append((49.5, "left 3 port"))
        self.assert_finds()

    def test_a_stream_cannot_hide_a_loss_by_ending(self):
        self.given.traffic[1] = [line for line in self.given.traffic[1] if line[0] < 150]
        self.assert_finds(Check.NO_TRAFFIC)

    def test_each_node_has_the_right_votes(self):
        for wrong in (
            {"members": {"1": 1, "2": 1, "3": 1}},
            {"members": {"1": 1, "2": 1}},
            {"expected": 4},
            {"quorum": 3},
        ):
            self.given = Run()
            self.given.record(100, "tally", node=1, seen=VOTES | wrong, right=VOTES)
            self.assert_finds(Check.WRONG_VOTES)

    def test_an_outage_stops_the_messages(self):
        self.given.record(60, "outage", began=50, ring=[3], kernels=[1, 2], drops=False)
        self.assert_finds(Check.NO_EFFECT)

    def test_a_long_outage_drops_a_proxy(self):
        self.given.cut(50, 60)
        self.given.consoles[1].pop()
        self.assert_finds(Check.NO_EFFECT)

    def test_packets_are_lost_in_both_directions(self):
        self.given.record(50, "loss", dropped=[3, 4])
        self.assert_finds()
        self.given.record(60, "loss", dropped=[3, 0])
        self.assert_finds(Check.NO_EFFECT)

    def test_clients_send_at_their_rate(self):
        for rate, checks in ((1, []), (0, [Check.NO_EFFECT]), (33, [Check.NO_EFFECT])):
            self.given = Run()
            self.given.record(100.5, "sending", began=50.5, nodes=[3], rate=rate)
            self.assert_finds(*checks)

    def test_a_backlog_is_large_and_read_slowly(self):
        for period, count, checks in ((0.1, 150, []), (0.05, 150, [Check.NO_EFFECT]), (0.1, 20, [Check.NO_EFFECT])):
            self.given = Run()
            self.given.hold_back(period, count)
            self.assert_finds(*checks)

    def test_no_node_leaves_in_a_calm_time(self) -> None:
        self.given.traffic[1].append((40, "left 3"))
        self.given.record(60, "calm", began=50)
        self.assert_finds()
        self.given.traffic[1].append((70, "left 3"))
        self.assert_finds(Check.PROXY_EXPELLED)


class KillTests(unittest.TestCase):
    def setUp(self) -> None:
        self.given = Run()
        for time in (50, 100, 150):
            self.given.record(time, "kill")
        self.given.record(190, "kills", began=10, ring=[3])

    def assert_figures(self, **expected: float) -> None:
        figures = self.given.figures()
        self.assertEqual({name: figures[name] for name in expected}, expected)

    def test_kills_need_load(self) -> None:
        self.assertEqual(self.given.checks(kernels.judge), {Check.NO_EFFECT})
        self.assert_figures(kills=3, kills_with_loss=0, gaps=0, doubled=0, rate_to_ring=2, rate_from_ring=1)

    def test_losses_are_counted_for_each_kill_and_direction(self) -> None:
        self.given.cut(50, 55)
        self.given.cut(150, 158)
        self.assert_figures(kills_with_loss=2, gaps=8, silent_losses=0)
        self.assert_figures(lost_to_ring=26, most_lost_to_ring=16, lost_from_ring=13, most_lost_from_ring=8)

    def test_silent_losses_and_doubles_are_counted(self) -> None:
        self.given.lose(100, 102)
        self.given.traffic[1].append((150.5, "message 3 3.100 150"))
        self.assert_figures(kills_with_loss=1, lost_to_ring=2, lost_from_ring=0, silent_losses=1, doubled=1)


class DurationTests(unittest.TestCase):
    def setUp(self) -> None:
        self.given = Run()
        self.given.cut(50, 70)

    def measure(self, quantity: str, began: float = 50, node: int = 3) -> float:
        self.given.record(100, "span", began=began, quantity=quantity, figure=quantity, node=node)
        return self.given.figures()[quantity]

    def lose_quorum(self, time: float) -> None:
        self.given.syslog.append((time, "corosync[9]: [QUORUM] This node is within the non-primary component"))

    def test_two_sides_are_quorate_from_the_removal_to_the_loss_of_quorum(self) -> None:
        self.lose_quorum(20)
        self.lose_quorum(65)
        self.assertEqual(self.measure("two-quorate-sides"), 11)

    def test_a_side_that_loses_quorum_first_leaves_no_overlap(self) -> None:
        self.lose_quorum(52)
        self.assertEqual(self.measure("two-quorate-sides"), 0)

    def test_a_fence_ends_the_overlap(self) -> None:
        self.given.record(60, "fence", node=3, by=1)
        self.assertEqual(self.measure("two-quorate-sides"), 6)

    def test_the_ring_can_be_the_side_that_drops_a_node(self) -> None:
        self.given.syslog += [(51, "[QUORUM] Members[3]: 1 2 3"), (53, "[QUORUM] Members[2]: 2 3")]
        self.given.consoles[1].append((61, "CMAN: quorum lost, blocking activity"))
        self.assertEqual(self.measure("two-quorate-sides", node=1), 8)

    def test_an_overlap_without_an_end_fails(self) -> None:
        self.measure("two-quorate-sides")
        self.assertEqual(self.given.checks(kernels.judge), {Check.NO_EFFECT})

    def test_quorum_has_returned_when_the_last_node_has_it(self) -> None:
        self.given.consoles[1].append((72, "CMAN: quorum regained, resuming activity"))
        self.given.syslog.append((79, "corosync[9]: [QUORUM] This node is within the primary component"))
        self.assertEqual(self.measure("return-of-quorum", began=70), 9)

    def test_only_the_silence_of_survivors_counts(self) -> None:
        self.assertEqual(self.measure("silence"), 1)
        self.assertEqual(self.measure("silence", node=1), 20.1)

    def test_the_latest_message_gives_the_delay(self) -> None:
        self.given.traffic[2].remove((80.1, "message 3 3.100 80"))
        self.given.traffic[2].append((83, "message 3 3.100 80"))
        self.assertEqual(self.measure("delay"), 3)


class VotesTests(unittest.TestCase):
    def test_cman_tool_lists_dead_nodes_too(self):
        status = "Nodes: 2\nExpected_votes: 4\nTotal_votes: 2\nQuorum: 3  Activity blocked\n"
        nodes = "Node  Votes Exp Sts  Name\n   1    2    4   M   node1\n"
        nodes += "   2    1    4   X   node2\n   3    0    4   M   node3"
        self.assertEqual(votes.of_cman_tool(status, nodes), ({1: 2, 3: 0}, 4, 3))

    def test_quorumtool(self):
        status = (
            "Quorum provider:  corosync_votequorum\nExpected votes:   3\nHighest expected: 4\nQuorum:           2  \n"
            "    Nodeid      Votes Name\n         1          1 node1\n         3          0 node3 (local)\n"
        )
        self.assertEqual(votes.of_quorumtool(status), ({1: 1, 3: 0}, 3, 2))
