"""The laboratory's own record of a run, which the judge reads. docs/internals/laboratory.md lists the events."""

import json
import threading
import time
from pathlib import Path
from typing import Self


class Journal:
    """Appends events to journal.ndjson. While it is open it also records when the machine was too busy to run the laboratory on time."""

    PERIOD = 0.05
    LATE = 0.1

    def __init__(self, directory: Path) -> None:
        self._file = (directory / "journal.ndjson").open("w", buffering=1)
        self._lock = threading.Lock()
        self._is_closed = threading.Event()
        threading.Thread(target=self._watch_load, daemon=True).start()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        with self._lock:
            self._is_closed.set()
            self._file.close()

    def record(self, event: str, **details: object) -> None:
        """Adds an event that happens now."""
        with self._lock:
            if not self._is_closed.is_set():
                print(json.dumps({"time": round(time.time(), 3), "event": event, **details}), file=self._file)

    def _watch_load(self) -> None:
        while True:
            due = time.monotonic() + self.PERIOD
            if self._is_closed.wait(self.PERIOD):
                return
            if (delay := time.monotonic() - due) > self.LATE:
                self.record("late", seconds=round(delay, 3))
