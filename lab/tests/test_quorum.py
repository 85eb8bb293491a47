"""How the quorum table's configurations are drawn and written, and how the daemons' answers are read."""

import json
import unittest
from collections import Counter
from dataclasses import replace
from random import Random

from lab.harness import REPOSITORY
from lab.quorum.answers import Answer, History, parse_answer, parse_history
from lab.quorum.configuration import corosync_conf
from lab.quorum.draw import COROSYNC2, COROSYNC3, draw

EXPERIMENTS = [draw(seed) for seed in range(1, 1001)]
TABLE = REPOSITORY / "Tests/Core/UpgradeModelTests/Recorded/quorum.jsonl"

# As corosync 2.4.6 prints it, apart from spaces at the ends of lines.
VOTING = """\
Quorum information
------------------
Date:             Sat Dec 26 10:50:23 2026
Quorum provider:  corosync_votequorum
Nodes:            2
Node ID:          1
Ring ID:          1/9
Quorate:          Yes

Votequorum information
----------------------
Expected votes:   3
Highest expected: 3
Total votes:      3
Quorum:           2
Flags:            Quorate Qdevice

Membership information
----------------------
    Nodeid      Votes    Qdevice Name
         1          1    A,V,NMW 10.83.0.1 (local)
         2          1    A,V,NMW 10.83.0.2
         0          1            Qdevice
"""

LOG = """\
notice  [TOTEM ] A new membership (1.5) was formed. Members joined: 1
notice  [QUORUM] Members[1]: 1
notice  [MAIN  ] Completed service synchronization, ready to provide service.
notice  [TOTEM ] A new membership (1.9) was formed. Members joined: 2 3
notice  [QUORUM] Members[3]: 1 2 3
notice  [MAIN  ] Completed service synchronization, ready to provide service.
notice  [QUORUM] Sync members[2]: 1 3
notice  [QUORUM] Sync left[1]: 2
notice  [TOTEM ] A new membership (1.d) was formed. Members left: 2
notice  [QUORUM] Members[2]: 1 3
notice  [MAIN  ] Completed service synchronization, ready to provide service.
"""


def keys_of(text):
    path, found = [], []
    for line in map(str.strip, text.splitlines()):
        if line.endswith("{"):
            path.append(line[:-2])
        elif line == "}":
            path.pop()
        else:
            key, value = line.split(": ")
            found.append((".".join([*path, key]), value))
    return found


class DrawTests(unittest.TestCase):
    def test_a_seed_fixes_the_experiment(self):
        self.assertEqual(EXPERIMENTS, [draw(seed) for seed in range(1, 1001)])

    def test_steps_leave_a_node_and_parts_divide_the_cluster(self):
        for experiment in EXPERIMENTS:
            ids = set(experiment.votes)
            self.assertNotEqual(bool(experiment.stops), bool(experiment.parts))
            if experiment.parts:
                self.assertTrue(all(experiment.parts))
                self.assertCountEqual([node for part in experiment.parts for node in part], ids)
            else:
                self.assertLess(set(experiment.stops), ids)
                self.assertEqual(len(set(experiment.stops)), min(2, len(ids) - 1))

    def test_the_mix(self):
        self.assertEqual({len(experiment.votes) for experiment in EXPERIMENTS}, {2, 3, 4, 5, 6})
        self.assertAlmostEqual(sum(experiment.daemon == COROSYNC2 for experiment in EXPERIMENTS), 250, delta=50)
        self.assertAlmostEqual(sum(bool(experiment.parts) for experiment in EXPERIMENTS), 200, delta=50)
        self.assertLessEqual(
            {None, 0, 1, 2, 3}, {votes for experiment in EXPERIMENTS for votes in experiment.votes.values()}
        )
        seen = Counter(option for experiment in EXPERIMENTS for option in experiment.options.items())
        wanted = [
            (key, "1")
            for key in ("two_node", "wait_for_all", "auto_tie_breaker", "last_man_standing", "allow_downscale")
        ]
        wanted += [
            (key, end) for key in ("auto_tie_breaker_node", "device.net.tie_breaker") for end in ("lowest", "highest")
        ]
        for option in [*wanted, ("device.net.algorithm", "ffsplit"), ("device.net.algorithm", "lms")]:
            self.assertGreater(seen[option], 25, option)

    def test_the_file_has_exactly_what_the_table_records(self):
        for experiment in EXPERIMENTS:
            keys = keys_of(corosync_conf(experiment))
            quorum = [(key.removeprefix("quorum."), value) for key, value in keys if key.startswith("quorum.")]
            self.assertCountEqual(quorum, [("provider", "corosync_votequorum"), *experiment.options.items()])
            numbers = [
                int(value) for key, value in keys if key in ("nodelist.node.nodeid", "nodelist.node.quorum_votes")
            ]
            self.assertEqual(
                numbers, [number for node in experiment.votes.items() for number in node if number is not None]
            )
            self.assertEqual(("system.sched_rr", "no") in keys, experiment.daemon == COROSYNC3)

    def test_the_table_is_what_the_seeds_draw(self):
        lines = [json.loads(line) for line in TABLE.read_text().splitlines()]
        self.assertGreaterEqual(sum(line["starts"] for line in lines), 500)
        for line in lines:
            experiment = draw(line["seed"])
            self.assertEqual((line["daemon"], line["quorum"]), (experiment.daemon, experiment.options))
            self.assertEqual(
                [(node["id"], node.get("votes")) for node in line["nodes"]], list(experiment.votes.items())
            )
            ids, stops = set(experiment.votes), experiment.stops
            planned = [ids, *experiment.parts, *(ids - set(stops[: index + 1]) for index in range(len(stops)))]
            self.assertEqual([set(step["present"]) for step in line["steps"]], planned if line["starts"] else [])


class AnswerTests(unittest.TestCase):
    def test_a_voting_device(self):
        answer = parse_answer(VOTING)
        self.assertEqual(answer, Answer("1/9", {1: "A,V,NMW", 2: "A,V,NMW"}, 3, 3, 2, True, 1))
        self.assertTrue(answer.has_device_decided)
        self.assertEqual(
            answer.step("start"),
            {
                "after": "start",
                "present": [1, 2],
                "expected": 3,
                "total": 3,
                "needed": 2,
                "quorate": True,
                "deviceVotes": 1,
            },
        )

    def test_a_device_that_withholds_its_vote_has_decided(self):
        text = VOTING.replace(" A,V,", "A,NV,").replace("1            Qdevice", "0            Qdevice (votes 1)")
        answer = parse_answer(text.replace("Total votes:      3", "Total votes:      2"))
        self.assertEqual((answer.device_votes, answer.total, answer.has_device_decided), (0, 2, True))

    def test_a_device_that_has_not_decided(self):
        for flags in (("A,V,NMW", "NR"), ("A,V,NMW", "A,NV,NMW"), ("NA,NV,NMW", "NA,NV,NMW"), ("", "")):
            self.assertFalse(replace(parse_answer(VOTING), members=dict(enumerate(flags, 1))).has_device_decided, flags)

    def test_an_answer_that_is_cut_short_or_contradicts_itself_is_none(self):
        for length in range(len(VOTING)):
            self.assertIsNone(parse_answer(VOTING[:length]), length)
        for old, new in (
            ("Yes", "No"),
            ("Nodes:            2", "Nodes:            3"),
            ("Total votes:      3", "Total votes:      4"),
        ):
            self.assertIsNone(parse_answer(VOTING.replace(old, new)), new)

    def test_any_ids_and_votes_are_read(self):
        for seed in range(200):
            random = Random(seed)
            votes = {
                random.randrange(1, 2 ** random.randint(1, 32)): random.randint(0, 300)
                for _ in range(random.randint(1, 6))
            }
            total, expected, needed = sum(votes.values()), random.randint(1, 2000), random.randint(1, 1000)
            text = (
                f"Nodes: {len(votes)}\nRing ID: 1.a\nQuorate: {'Yes' if total >= needed else 'No'}\nExpected votes: 1\n"
            )
            text += f"Highest expected: {expected}\nTotal votes: {total}\nQuorum: {needed} {'Activity blocked' * (total < needed)}\n"
            text += "".join(f"{node:10} {count:10} 10.83.0.1\n" for node, count in votes.items())
            self.assertEqual(
                parse_answer(text), Answer("1.a", dict.fromkeys(votes, ""), expected, total, needed, total >= needed, 0)
            )


class HistoryTests(unittest.TestCase):
    def test_rings_and_losses_are_counted(self):
        self.assertEqual(parse_history(LOG), History(3, 1, 2, False))
        self.assertEqual(parse_history(""), History(0, 0, 0, False))

    def test_a_ring_has_no_members_until_it_has_synchronized(self):
        for length in range(LOG.rindex("(1.d)"), LOG.rindex("Completed")):
            self.assertEqual(parse_history(LOG[:length]).size, 0, length)

    def test_a_list_of_members_may_be_truncated_and_continued(self):
        wrapped = "Members[6]: 601242267 676066869 1144099810 1222144161 1408130306 146513460\\\nnotice  [QUORUM] Members[6]: 1465134601"
        self.assertEqual(parse_history(LOG.replace("Members[2]: 1 3", wrapped)).size, 6)

    def test_a_lost_device_is_noticed(self):
        self.assertTrue(
            parse_history(LOG + "info    [VOTEQ ] lost contact with quorum device Qdevice\n").has_lost_device
        )
