"""The power switch that guest/fence_lab talks to."""

import threading
from collections.abc import Callable
from pathlib import Path

POLLING_PERIOD = 0.2


class PowerSwitch:
    """Like a real one, it carries out a request even if the sender has lost power since."""

    def __init__(self, shared: Path, fence: Callable[[str, str, bool], None]) -> None:
        """`fence` gets the names of the sender and the target, and whether the power is to return."""
        self._requests = shared / "power"
        self._requests.mkdir(parents=True, exist_ok=True)
        self._fence = fence
        self._is_closed = threading.Event()
        self._thread = threading.Thread(target=self._serve, daemon=True)
        self._thread.start()

    def close(self) -> None:
        """Stops serving requests."""
        self._is_closed.set()
        self._thread.join()

    def _serve(self) -> None:
        while not self._is_closed.wait(POLLING_PERIOD):
            for request in sorted(self._requests.iterdir()):
                sender, target, action, _ = request.name.split(",")
                self._fence(sender, target, action == "reboot")
                request.unlink()
