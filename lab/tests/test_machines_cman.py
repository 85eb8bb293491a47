import json
import unittest
from dataclasses import replace

from lab.machines.cman import control, judge
from lab.machines.cman.features import FEATURES, GFS2_LAYOUTS, PLAIN_GFS2
from lab.machines.cman.storage_course import expectation
from lab.machines.evidence import CLUSTER, Event, Evidence, Kind, Line

ATTEMPT = 'gfs2: fsid=lab-pcmk:files: Trying to join cluster "lock_dlm", "lab-pcmk:files"'
MOUNT = "gfs2: fsid=lab:files: Joined cluster. Now mounting FS (format 1801)..."
NEW_MOUNT = MOUNT.replace("lab:", "lab-pcmk:")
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
                *(Line(30, "node2", text) for text in (SYNCHRONISED, NEW_MOUNT, PROMOTION)),
            ],
            acknowledgements=[Line(10, "node1", "a db 1"), Line(40, "node2", "b db 2")],
            stored=["db 1", "db 2"],
        )

    def kinds(self):
        return [finding.partition(":")[0] for finding in judge.findings(self.evidence, {"files", "drbd0"})]

    def test_a_sound_move_passes(self):
        self.assertEqual(self.kinds(), [])
        self.assertIn("db paused for 30 s to Pacemaker on node2", list(judge.figures(self.evidence)))

    def test_only_an_fsck_that_ran_can_show_damage(self):
        self.evidence.events[-1] = Event(70, CLUSTER, Kind.FSCK, "4")
        self.assertEqual(self.kinds(), ["fsck"])
        self.evidence.events.pop()
        self.assertEqual(self.kinds(), ["not-checked"])

    def test_only_the_emulations_own_panic_spoils_a_run_without_damage(self):
        self.evidence.log.append(Line(45, "node2", "RIP: 0033:gfs2_glock_nq+0x4b/0x87"))
        self.assertFalse(judge.is_spoiled(self.evidence, ["stuck: a"]))
        self.evidence.log.append(Line(45, "node2", "RIP: 0033:flush_tlb_mm+0x4b/0x87"))
        self.assertTrue(judge.is_spoiled(self.evidence, ["stuck: a", "not-checked: b"]))
        self.assertFalse(judge.is_spoiled(self.evidence, ["stuck: a", "both-sides: b"]))

    def test_storage_that_the_old_side_has_kept(self):
        self.evidence.log = [line for line in self.evidence.log if line.time != 20]
        self.assertEqual(self.kinds(), ["both-sides"] * 2)

    def test_a_mount_after_the_handover(self):
        self.evidence.log.append(Line(45, "node1", MOUNT))
        self.assertEqual(self.kinds(), ["both-sides"])

    def test_a_refused_mount_is_no_use(self):
        self.evidence.log.append(Line(45, "node1", ATTEMPT))
        self.evidence.events.append(Event(45, "node1", Kind.MOUNT, "end files refused no reason"))
        self.evidence.events.append(Event(46, "node2", Kind.MOUNT, "end files mounted"))
        self.assertEqual(self.kinds(), [])

    def test_a_mount_of_a_copy(self):
        def findings():
            return [each.partition(":")[0] for each in judge.copy_findings(self.evidence)]

        self.assertEqual(findings(), ["not-checked"] * 2)
        for node, time in (("node2", 5), ("node1", 41)):
            self.evidence.events.append(Event(time, node, Kind.COPY, "cold /dev/ubdf"))
            self.evidence.events.append(Event(time + 2, node, Kind.ORIGINAL))
        self.evidence.log.append(Line(45, "node1", MOUNT))
        self.evidence.log.append(Line(6, "node2", "EXT4-fs (ubda): mounted filesystem without journal"))
        self.assertEqual(findings(), [])
        for text in (NEW_MOUNT, "XFS (ubdg): Mounting V5 Filesystem", "EXT4-fs (dm-2): mounted filesystem"):
            self.evidence.log.append(Line(6, "node2", text))
        self.assertEqual(findings(), ["copy-mounted"] * 3)

    def test_both_sides_can_mount_in_turn(self):
        self.evidence.events += [Event(25, node, Kind.MOUNT, "end files mounted") for node in ("node1", "node2")]
        self.evidence.events.append(Event(26, "node2", Kind.MOUNT, "end files refused no reason"))
        self.assertEqual(self.kinds(), ["both-can-mount"])

    def test_a_lost_file(self):
        self.evidence.events.append(Event(5, "node1", Kind.SYNCED, "files start-node1 2"))
        self.evidence.stored = ["db 1", "db 2", "files start-node1-0", "home start-node1-1"]
        self.assertEqual(self.kinds(), ["lost-file"])
        self.evidence.stored.append("files start-node1-1")
        self.assertEqual(self.kinds(), [])

    def test_the_control_must_fail_for_its_double_mount(self):
        self.assertTrue(control.is_detected(["both-sides: a", "both-can-mount: b", "fsck: c"]))
        for findings in ([], ["stuck: a", "fsck: b"], ["both-sides: a"], ["both-can-mount: a"]):
            self.assertFalse(control.is_detected(findings))

    def test_the_promotion_of_a_stale_copy(self):
        self.evidence.log.remove(Line(30, "node2", SYNCHRONISED))
        self.assertEqual(self.kinds(), ["stale-primary"])

    def test_missing_evidence_is_no_pass(self):
        self.evidence.log = []
        self.evidence.stored = None
        del self.evidence.events[-2:]
        self.assertEqual(self.kinds(), ["not-checked"] * 4 + ["not-fenced"])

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


def kernel(node, moment, **state):
    return Event(
        1, node, Kind.KERNEL, json.dumps({"moment": moment, "gfs2": [], "visible": [], "writable": []} | state)
    )


class StorageCourseTests(unittest.TestCase):
    def setUp(self):
        self.events = {
            "old files": Event(1, "node1", Kind.SYNCED, "plain a 10"),
            "new files": Event(1, "node2", Kind.SYNCED, "plain b 10"),
            "reset": kernel("node1", "reset", writable=["san-files"]),
            "released": kernel("node1", "second-hold"),
            "status": Event(1, CLUSTER, Kind.HELD_ROLLBACK, "1"),
            "waiting": kernel("node1", "held"),
            "holding": kernel("node2", "held", gfs2=["lab-pcmk:plain"]),
        }
        owners = {"first-hold": "node1", "share-volumes": None, "second-hold": "node2", "end": "node1"}
        for moment, owner in owners.items():
            for node in ("node1", "node2"):
                result = "mounted" if node == owner else "refused"
                self.events[f"{moment} {node}"] = Event(1, node, Kind.MOUNT, f"{moment} plain {result}")

    def kinds(self, changes):
        boots = [Event(0, "node1", Kind.BOOT, "bookworm-stand-in-cman"), Event(0, "node2", Kind.BOOT, "trixie")]
        evidence = Evidence([*boots, *filter(None, (self.events | changes).values())])
        expected = judge.Expectation({"plain"}, {"share-volumes"}, activates_at_boot=True, holds_mount=True)
        return [finding.partition(":")[0] for finding in judge.storage_findings(evidence, expected)]

    def test_a_sound_course_passes(self):
        self.assertEqual(self.kinds({}), [])

    def test_every_piece_of_evidence_is_needed(self):
        for name in self.events:
            self.assertEqual(self.kinds({name: None}), ["not-checked"], name)

    def test_an_attempt_that_fails_for_the_owner_too(self):
        refusal = replace(self.events["end node1"], detail="end plain refused")
        self.assertEqual(self.kinds({"end node1": refusal}), ["locked-out"])

    def test_what_the_old_kernel_has_kept(self):
        for state in ({"writable": ["san-files"]}, {"gfs2": ["lab:plain"]}):
            self.assertEqual(self.kinds({"released": kernel("node1", "second-hold", **state)}), ["not-released"])

    def test_a_reset_that_activated_nothing(self):
        self.assertEqual(self.kinds({"reset": kernel("node1", "reset")}), ["not-checked"])

    def test_a_rollback_that_ignores_the_holder(self):
        self.assertEqual(self.kinds({"status": replace(self.events["status"], detail="3")}), ["holder-ignored"])
        self.assertEqual(self.kinds({"waiting": kernel("node1", "held", gfs2=["lab:plain"])}), ["holder-ignored"])

    def test_a_rollback_that_failed_for_another_reason(self):
        for state in ({}, {"gfs2": ["lab-pcmk:plain"], "visible": ["/srv/plain"]}):
            self.assertEqual(self.kinds({"holding": kernel("node2", "held", **state)}), ["not-checked"])

    def test_the_layouts_decide_what_is_expected(self):
        everything = expectation([FEATURES[name] for name in GFS2_LAYOUTS])
        self.assertEqual(everything.file_systems, {"plain", "files", "home", "pair"})
        self.assertEqual(
            everything.steps - expectation([PLAIN_GFS2]).steps,
            {"promote-replicas", "share-volumes", "clear-volumes", "unshare-volumes", "demote-replicas"},
        )
