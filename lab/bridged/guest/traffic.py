"""The numbered messages that every node broadcasts on one cman port, and the log of what its client sees.

TIME connected LIFE            LIFE names this connection, as NODE.MILLISECONDS
TIME sent NUMBER
TIME message NODE LIFE NUMBER  a delivery, and the sender that the cluster named
TIME damaged NODE
TIME joined NODE
TIME left NODE                 the node has left the cluster or the group, or has closed the port
"""

import time
import zlib

PORT = 42
"""Like rgmanager's and clvmd's, it is blocked in a transition and without quorum."""
PERIOD = 0.4
LOG = "/var/log/traffic.log"
LONGEST_PADDING = 200
"""`ringbridge node` prints the text of a message only up to 256 bytes."""


def payload(life: str, number: str) -> str:
    """A message, whose size and content follow from its sender and number."""
    checksum = zlib.crc32(f"{life}:{number}".encode())
    return f"{life}:{number}:" + f"{checksum:08x}" * (1 + checksum % LONGEST_PADDING // 8)


def log(*words: object) -> None:
    """Adds a line."""
    with open(LOG, "a") as file:
        print(f"{time.time():.3f}", *words, file=file)


def received(sender: int, text: str) -> None:
    """Logs a delivery."""
    fields = text.split(":")
    if len(fields) == 3 and text == payload(fields[0], fields[1]):
        log("message", sender, *fields[:2])
    else:
        log("damaged", sender)


class Sender:
    """The messages of one connection."""

    def __init__(self, node: int) -> None:
        self._life = f"{node}.{time.time() * 1000:.0f}"
        self._number = 0
        log("connected", self._life)

    @property
    def next(self) -> str:
        """The message to send."""
        return payload(self._life, str(self._number))

    def advance(self) -> None:
        """The cluster has accepted `next`."""
        log("sent", self._number)
        self._number += 1
