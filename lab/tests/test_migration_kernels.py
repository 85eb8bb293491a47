"""The judge of a migration with live kernels counts and finds what it should."""

import json
import tempfile
import unittest
from collections.abc import Sequence
from pathlib import Path

from lab.migration.kernels import judge

SENT = 6
CHECKPOINT = 16


class KernelJudgeTests(unittest.TestCase):
    def verdict(self, received: Sequence[int | str], console: str = "CMAN <CVS> installed") -> judge.Verdict:
        """Each of two nodes sends a message a second. node1 reads them all, and node2 those in `received`."""
        directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        journal = [{"time": 0, "event": "guest", "node": node, "boot": 1} for node in (1, 2)]
        journal.append({"time": CHECKPOINT, "event": "checkpoint", "since": CHECKPOINT})
        (directory / "journal.ndjson").write_text("".join(f"{json.dumps(event)}\n" for event in journal))
        for node, peer, entries in ((1, 2, range(SENT)), (2, 1, received)):
            lines = [f"0 connected {node}.0", *(f"{10 + number} sent {number}" for number in range(SENT))]
            for time, entry in enumerate(entries, 10):
                lines.append(f"{time} {entry}" if isinstance(entry, str) else f"{time} message {peer} {peer}.0 {entry}")
            lines.append(f"{CHECKPOINT} message {node} {node}.0 0")
            logs = directory / f"node{node}/var/log"
            logs.mkdir(parents=True)
            (logs / "traffic.log").write_text("\n".join(lines))
            (logs / "console-1.log").write_text(f"0 {console}\n")
        return judge.judge(directory)

    def kinds(self, verdict: judge.Verdict) -> set[str]:
        return {finding.partition(":")[0] for finding in verdict.findings}

    def test_only_deliveries_between_nodes_count(self) -> None:
        verdict = self.verdict(range(SENT))
        self.assertEqual(verdict.findings, [])
        figures = {name: value for name, value in verdict.totals.items() if value}
        self.assertEqual(figures, {"deliveries": 2 * SENT, "longest_silence": 1})

    def test_a_silent_loss_fails(self) -> None:
        verdict = self.verdict([0, 1, 3, 4, 5])
        self.assertEqual((self.kinds(verdict), verdict.totals["missing"]), ({"silent-loss"}, 1))

    def test_an_announced_loss_is_counted(self) -> None:
        verdict = self.verdict([0, 1, "left 1 port", 4, 5])
        self.assertEqual((verdict.findings, verdict.totals["missing"]), ([], 2))

    def test_doubled_and_reordered_messages_fail(self) -> None:
        for figure, received in (("doubled", [0, 1, 1, 2, 3, 4]), ("reordered", [0, 2, 1, 3, 4, 5])):
            verdict = self.verdict(received)
            self.assertIn("wrong-delivery", self.kinds(verdict))
            self.assertEqual(verdict.totals[figure], 1)

    def test_a_stream_that_ends_fails(self) -> None:
        verdict = self.verdict([0, 1])
        self.assertEqual((self.kinds(verdict), verdict.totals["outside"]), ({"no-traffic"}, SENT - 2))

    def test_an_oops_fails(self) -> None:
        self.assertEqual(self.kinds(self.verdict(range(SENT), "Oops: 0000")), {"kernel-crash", "no-console"})
