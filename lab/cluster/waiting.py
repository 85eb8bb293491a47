"""Waits for a condition by polling."""

import time
from collections.abc import Callable


def wait_until(condition: Callable[[], object], seconds: float, period: float = 0.1) -> bool:
    """Whether `condition` came true in time."""
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(period)
    return True
