"""Records what corosync-quorumtool says about quorum configurations that are drawn from seeds. See docs/internals/laboratory.md."""

import argparse
import json
import os
import sys
import tempfile
import threading
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from lab.campaign import command
from lab.harness import LaboratoryError
from lab.quorum.bench import Bench, system
from lab.quorum.draw import Experiment, draw
from lab.quorum.run import Run, UnsettledError

ATTEMPTS = 3


class Recorder:
    """Gives each run a bench of its own, and keeps those that are fit for another run."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory
        self._idle: dict[str, list[Bench]] = defaultdict(list)
        self._lock = threading.Lock()

    def record(self, experiment: Experiment) -> dict[str, object] | None:
        """The line of the table, or None if no attempt settled."""
        for attempt in range(1, ATTEMPTS + 1):
            with self._lock:
                idle = self._idle[experiment.daemon]
                bench = idle.pop() if idle else Bench(Path(tempfile.mkdtemp(dir=self._directory)), experiment.daemon)
            try:
                line = Run(experiment, bench).record()
            except UnsettledError as error:
                bench.close()
                print(f"seed {experiment.seed}, attempt {attempt} of {ATTEMPTS}: {error}", file=sys.stderr)
            except BaseException:
                bench.close()
                raise
            else:
                idle.append(bench)
                return line
        return None

    def close(self) -> None:
        """Ends all hosts."""
        for benches in self._idle.values():
            for bench in benches:
                bench.close()


def _options() -> argparse.Namespace:
    parser = command.Parser("quorum", __doc__)
    parser.add_argument("--seeds", type=command.seeds, required=True, metavar="A..B", help="the seeds to run")
    parser.add_argument(
        "--output", type=Path, required=True, metavar="FILE", help="the table to write, with one JSON object a line"
    )
    parser.add_lanes(6, per_core=True)
    return parser.parse_and_check_lanes()


def _write_table(experiments: list[Experiment], output: Path, lanes: int) -> list[int]:
    """Returns the seeds that did not settle."""
    if os.geteuid():
        raise LaboratoryError("recording creates namespaces: run it as root")
    for daemon in {experiment.daemon for experiment in experiments}:
        system(daemon)  # A missing daemon must not cost the earlier table.
    unsettled = []
    with (
        output.open("w", buffering=1) as table,
        tempfile.TemporaryDirectory(prefix="ringbridge-quorum-", dir="/var/tmp") as scratch,
    ):
        recorder, pool = Recorder(Path(scratch)), ThreadPoolExecutor(lanes)
        try:
            for experiment, line in zip(experiments, pool.map(recorder.record, experiments), strict=True):
                if line:
                    print(json.dumps(line, separators=(",", ":")), file=table)
                else:
                    unsettled.append(experiment.seed)
        finally:
            pool.shutdown(cancel_futures=True)
            recorder.close()
    return unsettled


def main() -> int:
    """Returns 0 if every seed is in the table, 1 if one did not settle, and 2 if the laboratory failed."""
    options = _options()
    with command.running("quorum", if_interrupted=f"{options.output} is incomplete"):
        unsettled = _write_table([draw(seed) for seed in options.seeds], options.output, options.lanes)
    print(f"recorded {len(options.seeds) - len(unsettled)} of {len(options.seeds)} seeds in {options.output}")
    if unsettled:
        print(f"quorum: these seeds did not settle and are left out: {', '.join(map(str, unsettled))}", file=sys.stderr)
    return 1 if unsettled else 0


if __name__ == "__main__":
    sys.exit(main())
