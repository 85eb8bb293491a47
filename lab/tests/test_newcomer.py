"""The draw of mistakes, the rule by which a finding counts, and the judge of the short cases."""

import contextlib
import hashlib
import io
import random
import tarfile
import tempfile
import time
import unittest
from pathlib import Path

from lab.conversion.simulation import Fault
from lab.newcomer import changes, judge, services, trial
from lab.newcomer.examiner import Examiner
from lab.newcomer.till_site import UNRELATED_FILE

CONTENT = random.Random(1).randbytes(100_000)
DIGEST = hashlib.sha256(CONTENT).hexdigest()


def write_archive(file, name, content, mode="w:gz"):
    file.parent.mkdir(parents=True, exist_ok=True)
    member = tarfile.TarInfo(name)
    member.size = len(content)
    with tarfile.open(file, mode) as archive:
        archive.addfile(member, io.BytesIO(content))


class Node:
    name = "ash"

    def __init__(self):
        self.host = self

    def power_off(self):
        pass


class SoundSite:
    """What a cluster shows after a move without a fault. Each test spoils one answer."""

    def __init__(self, directory):
        self.shared = directory
        self.services = [services.TILL]
        self.unrelated_digest = DIGEST
        self.log = {number: time.time() - 1 + number / 10 for number in range(10)}
        self.ledgers = {"till": set(range(11)), "local": set(range(11))}
        self.silent, self.wrongly_fenced = [], []
        self.snapshot = directory / "snapshot"
        write_archive(directory / "move/systems/ash/all.tar.gz", UNRELATED_FILE[1:], CONTENT)

    def acknowledged(self, _name):
        return self.log

    def stored(self, service):
        return self.ledgers[service.name]

    def unserved(self, seconds):
        return self.silent

    def owner(self):
        return None

    def map_snapshot(self, _node):
        self.snapshot.write_bytes(CONTENT)
        return self.snapshot

    def map_original(self, _node):
        pass


class NewcomerTests(unittest.TestCase):
    def test_the_draws_of_a_seed_partition_the_pool(self):
        drawn = [change for number in (1, 2, 3) for change in changes.draw(7, number)]
        self.assertCountEqual(drawn, changes.pool("mistakes"))

    def test_mistakes_that_harm_one_service_are_in_different_batches(self):
        pool = {change.name: change for change in changes.pool("mistakes")}
        db, orders, carts = (pool[name] for name in ("db-no-config", "orders-no-functions", "carts-no-config"))
        self.assertEqual(changes.batches([orders, db, carts]), [[orders], [db, carts]])

    def test_only_mistakes_name_a_service(self):
        names = {service.name for service in services.ALL}
        self.assertEqual({change.service for change in changes.pool("mistakes")}, names)
        self.assertEqual({change.service for change in changes.pool("sound")}, {""})

    def test_a_finding_counts_only_for_the_service_that_it_names(self):
        for finding, expected in {
            "service:db has failed its test start": ["db"],
            "files-samba-scans is not valid": ["files"],
            "/var/lib/pgsql/data needs a locale": ["stock"],
            "10.77.0.105:80 is closed": ["web"],
            "service:db2 lacks some files of shopdb": [],
        }.items():
            about = [service.name for service in services.ALL if trial.is_about(service, finding)]
            self.assertEqual(about, expected, finding)


class JudgeTests(unittest.TestCase):
    def setUp(self):
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def test_exactly_the_acknowledged_writes_that_a_ledger_lacks_are_lost(self):
        for seed in range(100):
            chance = random.Random(seed)
            acknowledged = {number: float(number) for number in chance.sample(range(100), 60)}
            removed = chance.sample(sorted(acknowledged), seed % 5)
            self.assertEqual(judge.lost_writes(acknowledged, set(range(100)) - set(removed)), sorted(removed))

    def test_pauses_include_those_at_both_ends_of_the_period(self):
        self.assertEqual(judge.pauses([0, 5, 11, 11.5, 12, 15, 15.5, 30], 10, 20), [6, 3, 4.5])
        self.assertEqual(judge.pauses([], 10, 20), [10])
        self.assertEqual(judge.pauses([number / 2 for number in range(60)], 10, 20), [])

    def test_an_archive_counts_with_any_compression_and_prefix(self):
        for mode in ("w", "w:gz", "w:bz2", "w:xz"):
            for name in ("srv/dump", "./srv/dump", "/srv/dump"):
                write_archive(file := self.directory / "a/b", name, CONTENT, mode)
                self.assertEqual(judge.archive_with(self.directory, "/srv/dump", DIGEST), file)

    def test_an_archive_does_not_count_with_another_path_or_content(self):
        (self.directory / "left-out.txt").write_text(f"/srv/dump {DIGEST}")
        for name, content in (("srv/dump", CONTENT[:-1]), ("srv/dump", bytes(len(CONTENT))), ("dump", CONTENT)):
            write_archive(self.directory / "a", name, content)
            self.assertIsNone(judge.archive_with(self.directory, "/srv/dump", DIGEST))

    def test_a_truncated_archive_does_not_count(self):
        for mode in ("w", "w:gz", "w:bz2", "w:xz"):
            write_archive(file := self.directory / "a", "srv/dump", CONTENT, mode)
            file.write_bytes(file.read_bytes()[:50_000])
            self.assertIsNone(judge.archive_with(self.directory, "/srv/dump", DIGEST))


class ExaminerTests(unittest.TestCase):
    def setUp(self):
        self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        self.site = SoundSite(Path(self.enterContext(tempfile.TemporaryDirectory())))
        self.examiner = Examiner(self.site)
        self.node = Node()

    def test_a_sound_move_has_no_finding(self):
        self.examiner.give_snapshot(self.node)
        self.examiner.check("the move")
        self.examiner.give_original(self.node)
        self.examiner.check_archive()
        self.assertEqual(self.examiner.findings, [])

    def test_a_write_that_either_ledger_lacks_is_found_once(self):
        self.site.ledgers["till"].remove(9)
        self.site.ledgers["local"] -= {0, 4}
        self.examiner.check("the move")
        self.examiner.check("the next move")
        expected = [
            "after the move, the shared ledger of till lacks 1 acknowledged writes, from 9 to 9",
            "after the move, the local ledger of till lacks 2 acknowledged writes, from 0 to 4",
        ]
        self.assertEqual(self.examiner.findings, expected)

    def test_a_power_cut_excuses_only_earlier_local_writes(self):
        self.examiner.cut_power(self.node)
        self.site.log[20] = time.time() + 5
        self.site.ledgers = {"till": {*range(1, 10), 20}, "local": set()}
        self.examiner.check("the cut")
        self.assertEqual([text.split(", ")[-1] for text in self.examiner.findings], ["from 0 to 0", "from 20 to 20"])

    def test_one_changed_byte_of_a_snapshot_ends_the_run(self):
        self.examiner.give_snapshot(self.node)
        self.site.snapshot.write_bytes(CONTENT[:1024] + bytes([CONTENT[1024] ^ 1]) + CONTENT[1025:])
        self.assertRaisesRegex(Fault, "ash has mounted its snapshot", self.examiner.check, "the move")
        self.assertRaisesRegex(Fault, "ash has mounted its snapshot", self.examiner.give_original, self.node)

    def test_a_client_without_service_ends_the_run(self):
        self.site.silent = ["till"]
        self.assertRaisesRegex(Fault, "not served", self.examiner.check, "the move")

    def test_a_fenced_healthy_node_ends_the_run(self):
        self.site.wrongly_fenced = ["elm"]
        self.assertRaisesRegex(Fault, "running nodes were fenced", self.examiner.check, "the move")

    def test_an_erased_file_without_an_archive_is_found(self):
        (self.site.shared / "move/systems/ash/all.tar.gz").unlink()
        self.examiner.check_archive()
        self.assertEqual(self.examiner.findings, [f"{UNRELATED_FILE} was erased, and is in no archive of the plan"])
