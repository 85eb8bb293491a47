"""A long cable between two interfaces, for kernels without netem: passes every frame to the other interface after a delay.

Usage: delay_line.py INTERFACE INTERFACE MILLISECONDS. The input lines `cut` and `heal` start and stop dropping all frames; the end of the
input ends the program.
"""

import collections
import os
import select
import socket
import sys
import time

ETH_P_ALL = 3
SOL_PACKET = 263
PACKET_VNET_HDR = 15
SO_RCVBUFFORCE = 33


def open_port(interface: str) -> socket.socket:
    port = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, 0)
    # Keeps checksum and segmentation offload intact, so that one frame carries up to 64 KiB.
    port.setsockopt(SOL_PACKET, PACKET_VNET_HDR, 1)
    port.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 32 << 20)
    port.bind((interface, ETH_P_ALL))
    return port


def main() -> None:
    one, other, delay = open_port(sys.argv[1]), open_port(sys.argv[2]), int(sys.argv[3]) / 1000
    opposite = {one.fileno(): (one, other), other.fileno(): (other, one)}
    frames: collections.deque[tuple[float, socket.socket, bytes]] = collections.deque()
    is_cut = False
    while True:
        timeout = max(0, frames[0][0] - time.monotonic()) if frames else None
        for descriptor in select.select([0, *opposite], [], [], timeout)[0]:
            if descriptor == 0:
                if not (commands := os.read(0, 4096).split()):
                    return
                is_cut = commands[-1] == b"cut"
                frames.clear()
                print(commands[-1].decode(), flush=True)
                continue
            source, target = opposite[descriptor]
            frame, address = source.recvfrom(1 << 17)
            if not is_cut and address[2] != socket.PACKET_OUTGOING:
                frames.append((time.monotonic() + delay, target, frame))
        while frames and frames[0][0] <= time.monotonic():
            _, target, frame = frames.popleft()
            target.send(frame)


if __name__ == "__main__":
    main()
