"""How outages are drawn and configured, and how their logs and captures are written."""

import json
import re
import struct
import tarfile
import tempfile
import unittest
from dataclasses import replace
from datetime import UTC, datetime
from ipaddress import ip_address, ip_network
from pathlib import Path
from random import Random

from lab.cluster import syslog
from lab.cluster.shape import CLIENT, QUORUM_SERVER, SERVICE, TOKENS
from lab.cluster.syslog import Entry
from lab.outages import configuration, logs
from lab.outages.draw import FORMS, LARGE, NEEDS, draw
from lab.outages.faults import Fault
from lab.outages.plan import CMAN, COROSYNC2, HEALTHY, MISMATCHES, Cause, LogStyle
from lab.outages.record import trim, unplanned

PLANS = [draw(seed) for seed in range(1, 6001)]
NOON = datetime(2026, 7, 5, 12, tzinfo=UTC).timestamp()


def plans(cause):
    return [plan for plan in PLANS if plan.cause is cause]


def entry(text, moment=NOON, host=1, boot=1):
    return Entry(moment, host, boot, 29, "corosync", 32, text)


class Drawing(unittest.TestCase):
    def test_a_seed_gives_one_plan(self):
        self.assertEqual(PLANS[:20], [draw(seed) for seed in range(1, 21)])

    def test_every_cause_size_and_form_is_drawn(self):
        self.assertEqual({plan.cause for plan in PLANS}, set(Cause))
        self.assertEqual({plan.nodes for plan in PLANS}, {2, 3, 4, 5, LARGE})
        self.assertEqual({style.form for plan in PLANS for style in plan.logs}, set(FORMS))
        self.assertEqual(len({(plan.start, plan.has_key, plan.has_config) for plan in PLANS}), 12)

    def test_clusters_are_reference_clusters(self):
        self.assertGreater(sum(plan.shape.pacemaker for plan in PLANS) / len(PLANS), 0.55)
        self.assertEqual({plan.token for plan in PLANS}, set(TOKENS))
        self.assertEqual({plan.starts_at_boot for plan in PLANS}, {False, True})
        self.assertEqual({style.is_rotated for plan in PLANS for style in plan.logs}, {False, True})
        self.assertAlmostEqual(sum(plan.shape.postgresql for plan in PLANS) / len(PLANS), 0.06, delta=0.02)
        self.assertAlmostEqual(sum(plan.shape.noise for plan in PLANS) / len(PLANS), 0.5, delta=0.05)

    def test_every_host_has_its_own_address_in_the_subnet(self):
        for plan in PLANS:
            hosts = [*plan.members, *configuration.STRANGERS, QUORUM_SERVER, CLIENT, SERVICE]
            addresses = {ip_address(plan.address(host)) for host in hosts}
            self.assertEqual(len(addresses), len(hosts))
            self.assertTrue(all(address in ip_network(plan.shape.subnet(0)) for address in addresses))

    def test_a_second_fault_hits_a_bystander_of_an_outage(self):
        for plan in (plan for plan in PLANS if plan.second):
            self.assertNotIn(plan.cause, HEALTHY)
            self.assertIn(plan.second.victim, set(plan.members) - {plan.survivor, *plan.victims})

    def test_any_sixty_seeds_have_the_same_mix(self):
        for first in (0, 7, 1234):
            sample = PLANS[first : first + 60]
            faulty = [plan.transport for plan in sample if plan.cause not in HEALTHY]
            self.assertEqual((len(faulty), faulty.count("udpu"), faulty.count(CMAN)), (54, 10, 10))
            self.assertEqual(sum(plan.second is not None for plan in sample), 30)
            self.assertEqual(sum(plan.nodes == LARGE for plan in sample), 2)

    def test_corosync_2_is_drawn_only_if_it_is_installed(self):
        drawn = [draw(seed, has_corosync2=False) for seed in range(600)]
        self.assertNotIn(COROSYNC2, {configuration.mistaken(plan).plan.daemon for plan in drawn})

    def test_every_cause_has_a_course(self):
        for cause in set(Cause) - MISMATCHES:
            self.assertTrue(callable(getattr(Fault, f"_{cause.name.lower()}")))

    def test_clusters_are_ones_that_corosync_accepts_and_the_cause_needs(self):
        for plan in PLANS:
            needs = NEEDS[plan.cause]
            self.assertIn(plan.nodes, [*needs.nodes, LARGE])
            self.assertIn(plan.transport, [*needs.transports, CMAN])
            self.assertLessEqual({*plan.victims, *plan.senders, plan.survivor}, set(plan.members))
            self.assertFalse(plan.daemon == COROSYNC2 and plan.transport == "knet")
            if plan.daemon != COROSYNC2 and plan.transport != "knet":
                self.assertEqual((plan.cipher, plan.links), ("none", 1))
            self.assertFalse(plan.distance and plan.links == 2)
            self.assertEqual(plan.logs[plan.survivor - 1].offset, 0)

    def test_stopping_too_many_leaves_no_majority(self):
        for plan in plans(Cause.TOO_MANY_STOPPED):
            self.assertLessEqual(2 * (plan.nodes - len(plan.victims)), plan.nodes)


class Configurations(unittest.TestCase):
    def test_a_mismatch_changes_its_own_setting(self):
        keys = {
            Cause.CIPHER: "crypto_cipher",
            Cause.HASH: "crypto_hash",
            Cause.TRANSPORT: "transport",
            Cause.PORT: "mcastport",
            Cause.CONFIG_VERSION: "config_version",
            Cause.UNLISTED_NODE: "nodeid",
            Cause.SHORT_NODELIST: "nodeid",
            Cause.TIMEOUTS: "token",
        }
        for cause, key in keys.items():
            for plan in plans(cause):
                right, wrong = (
                    re.findall(rf"\t{key}: .*", of(plan).text())
                    for of in (configuration.common, configuration.mistaken)
                )
                self.assertNotEqual(right, wrong, plan)

    def test_a_wrong_key_leaves_the_file_alone(self):
        for plan in plans(Cause.KEY):
            self.assertEqual(configuration.common(plan), configuration.mistaken(plan))


class Receiving(unittest.TestCase):
    def test_a_datagram_of_libc(self):
        self.assertEqual(
            syslog.parse(b"<29>Jul  5 12:00:00 corosync[32]:   [MAIN  ] a: b\n", NOON, 1, 1), entry("  [MAIN  ] a: b")
        )

    def test_any_datagram_is_kept(self):
        random = Random(1)
        for _ in range(500):
            datagram = bytearray(b"<29>Jul  5 12:00:00 corosync[32]: text")
            datagram[random.randrange(len(datagram) - 4)] = random.randrange(256)
            self.assertTrue(syslog.parse(bytes(datagram), NOON, 1, 1).text.endswith("text"))


class Logs(unittest.TestCase):
    def node(self, form):
        entries = [entry("  [MAIN  ] one", NOON + 0.25), entry("  [MAIN  ] two", NOON + 9, boot=2)]
        files = {"corosync.log": "Jul 05 12:00:00.250 [32] db1 corosync notice  [MAIN  ] one\n"}
        return logs.NodeLogs("db1", LogStyle(form, "Asia/Kolkata", -1.5), entries, files, "totem {\n}\n")

    def lines(self, form):
        (text,) = logs.render(self.node(form), NOON + 10).values()
        return text.splitlines()

    def test_each_form_has_the_zone_and_the_offset(self):
        stamps = {
            "syslog": "Jul  5 17:29:58",
            "syslog-iso": "2026-07-05T17:29:58.750000+05:30",
            "journal": "Jul 05 17:29:58",
            "journal-iso": "2026-07-05T17:29:58+0530",
            "journal-precise": "Jul 05 17:29:58.750000",
        }
        for form, stamp in stamps.items():
            self.assertEqual(self.lines(form)[0], f"{stamp} db1 corosync[32]:   [MAIN  ] one")
        self.assertEqual(self.lines("file"), ["Jul 05 17:29:58.750 [32] db1 corosync notice  [MAIN  ] one"])

    def test_the_journal_marks_a_boot(self):
        first, second = map(json.loads, self.lines("journal-json"))
        self.assertEqual((int(first["__REALTIME_TIMESTAMP"]), first["MESSAGE"]), ((NOON - 1.25) * 1e6, "[MAIN  ] one"))
        self.assertNotEqual(first["_BOOT_ID"], second["_BOOT_ID"])
        self.assertEqual(self.lines("journal")[1], f"-- Boot {second['_BOOT_ID']} --")
        self.assertEqual(len(self.lines("syslog")), 2)

    def test_a_file_across_new_year(self):
        end = datetime(2027, 1, 1, 0, 0, 5, tzinfo=UTC).timestamp()
        moved = logs.shift("Dec 31 23:59:59 a\nJan 01 00:00:01 b\n", LogStyle("file", "UTC", 2), end)
        self.assertEqual(moved, "Jan 01 00:00:01 a\nJan 01 00:00:03 b\n")

    def test_archives_hold_log_and_configuration(self):
        for archive, log in (
            ("sosreport", "sos_commands/logs/journalctl_--no-pager"),
            ("crm_report", "db1/journal.log"),
        ):
            with tempfile.TemporaryDirectory() as scratch:
                logs.write(Path(scratch, "logs"), [self.node("journal-json")], archive, NOON + 10)
                (path,) = Path(scratch, "logs").iterdir()
                with tarfile.open(path) as tar:
                    files = {member.name.partition("/")[2]: tar.extractfile(member).read().decode() for member in tar}
            self.assertEqual(files[log].splitlines(), self.lines("journal"))
            self.assertIn("totem {\n}\n", files.values())


class Recording(unittest.TestCase):
    def test_a_late_capture_lacks_the_earlier_packets(self):
        header, packets = (
            bytes(24),
            [struct.pack("=IIII", second, 500000, second, second) + bytes(second) for second in (1, 2, 3)],
        )
        for start, kept in ((0, packets), (2.5, packets[1:]), (2.6, packets[2:]), (9, [])):
            self.assertEqual(trim(header + b"".join(packets), start), header + b"".join(kept))

    def test_what_follows_fencing_spoils_nothing(self):
        plan = replace(PLANS[0], cause=Cause.ISOLATION, nodes=3, victims=(3,))
        lost = entry("Failed to receive the leave message. failed: 2", NOON + 9)
        self.assertIsNone(unplanned(plan, [lost], NOON, fenced=NOON + 8))
        self.assertEqual(unplanned(plan, [lost], NOON, fenced=NOON + 10), lost)

    def test_what_spoils_a_recording(self):
        def is_spoiled(cause, text, host, moment=NOON + 1):
            return (
                unplanned(replace(PLANS[0], cause=cause, nodes=3, victims=(3,)), [entry(text, moment, host)], NOON)
                is not None
            )

        lockout = "Local feature set (3.16.1) is incompatible with DC's (3.20.0)"
        self.assertTrue(is_spoiled(Cause.MISSING_AGENT, lockout, 1))
        self.assertFalse(is_spoiled(Cause.OLD_FEATURE_SET, lockout, 3))
        lost, starved = (
            "Failed to receive the leave message. failed: ",
            "Corosync main process was not scheduled (@1) for 2500 ms",
        )
        self.assertFalse(is_spoiled(Cause.CRASH, lost + "3", 1))
        self.assertTrue(is_spoiled(Cause.CRASH, lost + "3", 1, NOON - 1))
        self.assertTrue(is_spoiled(Cause.CRASH, lost + "2 3", 1))
        self.assertFalse(is_spoiled(Cause.ISOLATION, lost + "1 2", 3))
        self.assertTrue(is_spoiled(Cause.PLANNED_RESTART, "A processor failed, forming new configuration", 1))
        self.assertFalse(is_spoiled(Cause.PAUSE, starved, 3))
        self.assertTrue(is_spoiled(Cause.PAUSE, starved, 2))
        self.assertTrue(is_spoiled(Cause.ISOLATION, starved, 3))
