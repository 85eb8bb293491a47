"""How the probe of the ports reads what a server says first."""

import random
import runpy
import socket
import threading
import unittest

from lab.harness import REPOSITORY

PROBE = runpy.run_path(str(REPOSITORY / "Sources/Upgrade/UpgradeAgent/Scripts/probe.py"))
GREETINGS = (
    b"220 (vsFTPd 3.0.5)",
    b"220-mail ESMTP 4.52",
    b"+OK no errors",
    b"* OK [CAPABILITY IMAP4rev1] ready",
    b"SSH-2.0-OpenSSH_5.3",
    b"@RSYNCD: 31.0",
    b"( success ( 2 2 ) )",
    b"node1 ledger 500.1",
    b"4000 ready",
)
REFUSALS = (
    b"500 OOPS: no such directory",
    b"421-busy",
    b"-ERR closed",
    b"* BYE closed",
    b"@ERROR: max connections",
    b"( failure ( ) )",
    b"Traceback (most recent call last):",
)


def answer_to(first: bytes) -> str:
    with socket.create_server(("127.0.0.1", 0)) as server:

        def greet() -> None:
            with server.accept()[0] as client:
                client.sendall(first[:2])
                client.sendall(first[2:])

        thread = threading.Thread(target=greet)
        thread.start()
        answer = PROBE["greeting"](*server.getsockname(), 60)
        thread.join()
        return str(answer)


class GreetingTests(unittest.TestCase):
    def test_the_first_word_decides_whatever_follows(self):
        for seed in range(200):
            chance = random.Random(seed)
            line = chance.choice(GREETINGS + REFUSALS)
            answer = answer_to(line + b" " + chance.randbytes(chance.randrange(300)) + b"\r\n")
            self.assertRegex(answer, r"\Agreeting\Z" if line in GREETINGS else r"\Aerror=[!-)+-~]+\Z", seed)

    def test_neither_silence_nor_the_handshake_of_mysql_is_a_greeting(self):
        for first in (b"", b"\r\n", b"J\0\0\0\n5.1.73\0"):
            self.assertEqual(answer_to(first), "open")
