"""client.py SERVICE ADDRESS: sends numbered records, and prints "HOST SESSION SERVICE NUMBER" for each answer."""

import contextlib
import itertools
import socket
import sys
import time

PORT = 7000
PERIOD = 0.5
TIMEOUT = 3


def main(service: str, address: str) -> None:
    """Runs until it is killed."""
    numbers = itertools.count()
    while True:
        with contextlib.suppress(OSError), socket.create_connection((address, PORT), TIMEOUT) as connection:
            answers = connection.makefile()
            for number in numbers:
                connection.sendall(f"{service} {number}\n".encode())
                if not (answer := answers.readline()).endswith("\n"):
                    break
                print(answer.strip(), service, number, flush=True)
                time.sleep(PERIOD)
        time.sleep(PERIOD)


if __name__ == "__main__":
    main(*sys.argv[1:])
