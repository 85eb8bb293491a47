"""Judges `decode -z crossing` and `analyze` on imperfect captures. See docs/internals/bridged-cluster.md."""

import json
import os
import sys
import tempfile
from collections import Counter
from collections.abc import Sequence
from pathlib import Path
from random import Random

from lab.campaign import command
from lab.degraded import frames, judge, recorders
from lab.figures import report_figures
from lab.harness import BUILD, LaboratoryError, run

ROOT = Path(__file__).resolve().parents[2]
HEALTHY = (
    "captures/bridge/changes-sides.pcap.gz",
    "captures/bridge/first-node.pcap.gz",
    "captures/bridge/kernel-changes-sides.pcap.gz",
    "Tests/Captures/bridge/clock-node3.pcap.gz",
    "Tests/Captures/bridge/knet-handover.pcap.gz",
    "Tests/Captures/bridge/no-endtrans.pcap.gz",
    "Tests/Captures/bridge/own-first.pcapng.gz",
    "Tests/Captures/bridge/own-second.pcapng.gz",
    "Tests/Captures/bridge/refused.pcap.gz",
    "Tests/Captures/bridge/rollback.pcap.gz",
    "Tests/Captures/bridge/slow-rollback.pcap.gz",
    "Tests/Captures/bridge/standby-cold-start.pcap.gz",
    "Tests/Captures/bridge/upgrade.pcap.gz",
)


class Capture:
    """A healthy capture, whose key is NAME.key beside it."""

    def __init__(self, path: Path, output: Path) -> None:
        self.name = path.name.split(".")[0]
        self._output = output
        self._key = path.with_name(f"{self.name}.key")
        self._frames = frames.read(path)
        self._messages = list(judge.messages(self._crossing([str(path)])))

    def _ask(self, *arguments: str) -> str:
        program = os.environ.get("RINGBRIDGE") or str(BUILD / "ringbridge")
        answer = run([program, *arguments, *(["--key", str(self._key)] if self._key.exists() else [])])
        if answer.code < 0 or not answer.text:
            raise LaboratoryError(f"ringbridge {' '.join(arguments)} ended with {answer.code}: {answer.errors}")
        return answer.text

    def _crossing(self, files: Sequence[str]) -> list[judge.Record]:
        return [json.loads(line) for line in self._ask("decode", "-z", "crossing,json", *files).splitlines()]

    def _write(self, seed: int, drawn: Sequence[recorders.Recorder], altered: judge.Message | None) -> list[str]:
        source = self._frames
        if altered:
            payload = source[altered.legacy_frame - 1].payload
            source = [frame.altered() if frame.payload == payload else frame for frame in source]
        files = []
        for index, recorder in enumerate(drawn):
            path = self._output / f"{self.name}-{seed}{'-altered' if altered else ''}.{index}.pcap"
            recorded = recorder.record(source, altered.surroundings if altered else range(0))
            frames.write(path, recorded, recorder.offset, recorder.drift)
            files.append(str(path))
        return files

    def trial(self, seed: int, counts: Counter[str]) -> str | None:
        """Degrades it as it is, and with one altered message. Returns what was answered wrongly."""
        random = Random(f"{self.name} {seed}")
        drawn = recorders.draw(random, self._frames)
        files = self._write(seed, drawn, None)
        passages = self._crossing(files)
        report = json.loads(self._ask("analyze", "--json", *files))
        wrong = judge.accusations(passages, report)
        counts["degraded captures"] += 1
        counts["with a failure or a critical finding"] += bool(wrong)
        counts["with a warning"] += any(finding["severity"] == "warning" for finding in report["findings"])
        counts["with a good verdict"] += passages[-1]["verdict"] == "good"
        shuffled = random.sample(self._messages, len(self._messages))
        visible = (each for each in shuffled if any(judge.is_in_sight(each, self._frames, one) for one in drawn))
        if message := next(visible, None):
            is_found = judge.is_found(message, self._crossing(self._write(seed, drawn, message)))
            counts["altered messages in sight"] += 1
            counts["found"] += is_found
            if not is_found:
                wrong.append(f"missed the altered frame {message.legacy_frame}")
        return f"{self.name}-{seed} ({'; '.join(map(str, drawn))}): {'; '.join(wrong)}" if wrong else None


def main() -> int:
    """Returns 1 if any answer is wrong."""
    parser = command.Parser("degraded", __doc__)
    parser.add_argument("captures", type=Path, nargs="*", metavar="FILE", help="default: the project's healthy ones")
    parser.add_argument("--seeds", type=command.seeds, required=True, metavar="A..B", help="for each capture")
    parser.add_argument("--keep", type=Path, metavar="DIRECTORY", help="keep the degraded files there")
    options = parser.parse_args()
    counts: Counter[str] = Counter()
    status = 0
    with command.running("degraded"):
        if options.keep:
            options.keep.mkdir(parents=True, exist_ok=True)
        for path in options.captures or [ROOT / name for name in HEALTHY]:
            with tempfile.TemporaryDirectory(prefix="ringbridge-degraded-") as scratch:
                capture = Capture(path, options.keep or Path(scratch))
                for seed in options.seeds:
                    if wrong := capture.trial(seed, counts):
                        print(wrong)
                        status = 1
    print(", ".join(f"{count} {what}" for what, count in counts.items()))
    report_figures(
        captures=counts["degraded captures"],
        alarms=counts["with a failure or a critical finding"],
        altered=counts["altered messages in sight"],
        found=counts["found"],
    )
    return status


if __name__ == "__main__":
    sys.exit(main())
