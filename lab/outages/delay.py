"""Passes frames between two interfaces after a delay, for kernels without netem. Usage: delay.py INTERFACE INTERFACE

Each line on standard input sets the delay in seconds. The program ends with its input.
"""

import contextlib
import os
import select
import socket
import sys
import time
from collections import deque

SOL_PACKET, PACKET_VNET_HDR, PACKET_IGNORE_OUTGOING, ETH_P_ALL = 263, 15, 23, 3


def _open(interface: str) -> socket.socket:
    side = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
    # veth leaves checksums unfinished, and only this header passes that on.
    side.setsockopt(SOL_PACKET, PACKET_VNET_HDR, 1)
    side.setsockopt(SOL_PACKET, PACKET_IGNORE_OUTGOING, 1)
    side.bind((interface, ETH_P_ALL))
    return side


def main() -> None:
    """Prints a line once it is ready."""
    left, right = map(_open, sys.argv[1:])
    print("ready", flush=True)
    inputs: list[int | socket.socket] = [0, left, right]
    delay = 0.0
    queue: deque[tuple[float, socket.socket, bytes]] = deque()
    while True:
        ready = select.select(inputs, [], [], max(0, queue[0][0] - time.monotonic()) if queue else None)[0]
        if 0 in ready:
            if not (words := os.read(0, 4096).split()):
                return
            delay = float(words[-1])
        # A host without power has no port, and its frames are lost.
        with contextlib.suppress(OSError):
            for source, target in ((left, right), (right, left)):
                if source in ready:
                    queue.append((time.monotonic() + delay, target, source.recv(70000)))
            while queue and queue[0][0] <= time.monotonic():
                _, target, frame = queue.popleft()
                target.send(frame)


if __name__ == "__main__":
    main()
