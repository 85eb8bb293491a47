"""How the probe of the ports reads what a server says first, and what rpcbind answers."""

import contextlib
import random
import socket
import struct
import threading
import time

from lab.harness import REPOSITORY
from lab.old_python import WithPython2, WithPython3

PROBE = REPOSITORY / "Sources/Upgrade/UpgradeAgent/Scripts/probe.py"
GREETINGS = (
    b"220 (vsFTPd 3.0.5)",
    b"220-mail ESMTP 4.52\r\n220",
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


def answer_to(test: WithPython3, first: bytes, later: bytes = b"", delay: float = 0) -> str:
    with socket.create_server(("127.0.0.1", 0)) as server:

        def greet() -> None:
            with server.accept()[0] as client:
                client.sendall(first[:2])
                client.sendall(first[2:])
                time.sleep(delay)
                with contextlib.suppress(OSError):
                    client.sendall(later)

        thread = threading.Thread(target=greet, daemon=True)
        thread.start()
        answer = test.evaluate(PROBE, f"greeting(*{(*server.getsockname(), 60)})")
        thread.join()
        return str(answer)


def programs_behind(test: WithPython3, ports: dict[int, int], status: int = 0) -> str:
    """The answer for an rpcbind that knows these ports by their program, and replies in two pieces."""
    programs = test.evaluate(PROBE, "NFS_PROGRAMS")
    with socket.create_server(("127.0.0.1", 0)) as server:

        def serve() -> None:
            for _ in programs:
                with server.accept()[0] as client:
                    call = struct.unpack("!15I", client.recv(60, socket.MSG_WAITALL))
                    reply = struct.pack("!8I", 1 << 31 | 28, call[1], 1, 0, 0, 0, status, ports.get(call[11], 0))
                    client.sendall(reply[:5])
                    client.sendall(reply[5:])

        thread = threading.Thread(target=serve, daemon=True)
        thread.start()
        answer = test.evaluate(PROBE, f"reachable_programs{server.getsockname()}")
        thread.join()
        return str(answer)


class ProgramTests(WithPython3):
    def test_a_program_counts_only_if_its_port_is_open(self) -> None:
        with socket.create_server(("127.0.0.1", 0)) as mountd, socket.socket() as lockd:
            lockd.bind(("127.0.0.1", 0))
            ports = {100005: mountd.getsockname()[1], 100021: lockd.getsockname()[1]}
            self.assertEqual(programs_behind(self, ports), "programs=mountd")
            self.assertEqual(programs_behind(self, ports, status=1), "programs=")


class GreetingTests(WithPython3):
    def test_the_first_word_decides_whatever_follows(self):
        for seed in range(64):
            chance = random.Random(seed)
            line = chance.choice(GREETINGS + REFUSALS)
            answer = answer_to(self, line + b" " + chance.randbytes(chance.randrange(300)) + b"\r\n")
            self.assertRegex(answer, r"\Agreeting\Z" if line in GREETINGS else r"\Aerror=[!-)+-~]+\Z", seed)

    def test_the_final_line_decides(self) -> None:
        for first, later, answer in (
            (b"220-Welcome\r\n", b"421 busy\r\n", "error=421~busy"),
            (b"220-Welcome\r\nNo guests\r\n", b"220 ready\r\n", "greeting"),
            (b"220-Welcome\r\n", b"", "open"),
            (b"* OK Waiting for a helper..\r\n", b"* BYE broken\r\n", "error=~~BYE~broken"),
            (b"* OK Waiting for a helper..\r\n", b"* OK ready\r\n", "greeting"),
            (b"* OK Waiting for a helper..\r\n", b"", "open"),
            (b"+OK ready\r\n-ERR broken\r\n", b"", "error=-ERR~broken"),
        ):
            with self.subTest(first=first, later=later):
                self.assertEqual(answer_to(self, first, later, delay=0.6 if later else 0), answer)

    def test_neither_silence_nor_the_handshake_of_mysql_is_a_greeting(self):
        for first in (b"", b"\r\n", b"J\0\0\0\n5.1.73\0"):
            self.assertEqual(answer_to(self, first), "open")


class OldProgramTests(WithPython2, ProgramTests):
    pass


class OldGreetingTests(WithPython2, GreetingTests):
    pass
