import unittest

from lab.machines.cman import judge
from lab.machines.evidence import CLUSTER, Event, Evidence, Kind, Line

MOUNT = 'gfs2: fsid=lab:files: Trying to join cluster "lock_dlm", "lab:files"'
UNMOUNT = "dlm: files: leaving the lockspace group..."
PROMOTION = "block drbd0: role( Secondary -> Primary )"
DEMOTION = "block drbd0: role( Primary -> Secondary )"
SYNCHRONISED = "block drbd0: disk( Inconsistent -> UpToDate ) pdsk( Inconsistent -> UpToDate )"


class JudgeTests(unittest.TestCase):
    def setUp(self):
        self.evidence = Evidence(
            events=[
                Event(0, "node1", Kind.BOOT, "bookworm-cman"),
                Event(0, "node2", Kind.BOOT, "trixie"),
                Event(50, "node2", Kind.FAULT, "power cut"),
                Event(50, "node2", Kind.DOWN),
                Event(60, "node2", Kind.FENCED),
                Event(70, CLUSTER, Kind.FSCK, "0"),
            ],
            log=[
                *(Line(1, "node1", text) for text in (SYNCHRONISED, MOUNT, PROMOTION)),
                *(Line(20, "node1", text) for text in (UNMOUNT, DEMOTION)),
                *(Line(30, "node2", text) for text in (SYNCHRONISED, MOUNT, PROMOTION)),
            ],
            acknowledgements=[Line(10, "node1", "a db 1"), Line(40, "node2", "b db 2")],
            stored=["db 1", "db 2"],
        )

    def kinds(self):
        return [finding.partition(":")[0] for finding in judge.findings(self.evidence, {"files", "drbd0"})]

    def test_a_sound_move_passes(self):
        self.assertEqual(self.kinds(), [])
        self.assertIn("db paused for 30 s to Pacemaker on node2", list(judge.figures(self.evidence)))

    def test_storage_that_the_old_side_has_kept(self):
        self.evidence.log = [line for line in self.evidence.log if line.time != 20]
        self.assertEqual(self.kinds(), ["both-sides"] * 2)

    def test_a_mount_after_the_handover(self):
        self.evidence.log.append(Line(45, "node1", MOUNT))
        self.assertEqual(self.kinds(), ["both-sides"])

    def test_the_promotion_of_a_stale_copy(self):
        self.evidence.log.remove(Line(30, "node2", SYNCHRONISED))
        self.assertEqual(self.kinds(), ["stale-primary"])

    def test_missing_evidence_is_no_pass(self):
        self.evidence.log = []
        self.evidence.stored = None
        del self.evidence.events[-2:]
        self.assertEqual(self.kinds(), ["not-checked", "fsck", "not-checked", "not-checked", "not-fenced"])

    def test_a_lost_write(self):
        self.evidence.stored = ["db 2"]
        self.assertEqual(self.kinds(), ["lost-write"])

    def test_two_instances(self):
        self.evidence.acknowledgements.append(Line(41, "node1", "a db 1"))
        self.assertEqual(self.kinds(), ["service-twice"])

    def test_a_restart(self):
        self.evidence.acknowledgements.insert(1, Line(15, "node1", "c db 1"))
        self.assertEqual(self.kinds(), ["unplanned-stop"])

    def test_a_needless_fence(self):
        self.evidence.events.append(Event(55, "node1", Kind.FENCED))
        self.assertEqual(self.kinds(), ["healthy-node-fenced"])
