"""The script that tells fenced of a node that is off succeeds only once the daemon shows that it knows."""

import os
import select
import socket
import struct
import subprocess
import tempfile
from pathlib import Path

from lab.harness import REPOSITORY
from lab.old_python import WithPython2, WithPython3

SCRIPT = REPOSITORY / "Sources/Upgrade/CmanTools/acknowledge_fencing.py"
RECEIPT = "1700000000 receive_external from 1 len 40 victim nodeid 3\n"
PATIENCE = 60


class AcknowledgementTests(WithPython3):
    def setUp(self) -> None:
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.listener = self.enterContext(socket.socket(socket.AF_UNIX))
        self.listener.bind(str(self.directory / "socket"))
        self.listener.listen()
        self.listener.settimeout(PATIENCE)
        (self.directory / "conf").write_text('<fence_daemon override_path="override"/>')
        (self.directory / "log").write_text(RECEIPT)
        (self.directory / "fence_tool").write_text("#!/bin/sh\ncat log\n")
        (self.directory / "fence_tool").chmod(0o755)

    def start(self, generation: str) -> subprocess.Popen[bytes]:
        source = SCRIPT.read_text().replace("/etc/cluster/cluster.conf", "conf")
        for path in ("/var/run/cman_admin", r"\0fenced_sock"):
            self.assertIn(path, source)
            source = source.replace(path, "socket")
        environment = {"PATH": f"{self.directory}:{os.defpath}"}
        command = [self.python, "-c", source, generation, "3", "node3"]
        return self.enterContext(
            subprocess.Popen(command, cwd=self.directory, env=environment, stderr=subprocess.DEVNULL)
        )

    def test_an_old_receipt_does_not_count_while_fenced_retries(self) -> None:
        os.mkfifo(self.directory / "override")
        pipe = os.open(self.directory / "override", os.O_RDWR | os.O_NONBLOCK)
        self.addCleanup(os.close, pipe)
        script = self.start("corosync")
        select.select([pipe], [], [], PATIENCE)
        self.assertEqual(os.read(pipe, 6), b"node3\n")
        with self.listener.accept()[0] as connection:
            self.assertEqual(connection.recv(512)[32:], b"node3".ljust(256, b"\0"))
        with (self.directory / "log").open("a") as log:
            log.write(RECEIPT)
        self.assertEqual(script.wait(), 0)

    def test_an_empty_log_is_no_confirmation(self) -> None:
        (self.directory / "log").write_text("")
        self.assertEqual(self.start("corosync").wait(), 1)

    def test_cman_must_show_the_flag(self) -> None:
        for flags, status in ((2, 0), (0, 1)):
            script = self.start("openais")
            for body in (b"", struct.pack("=ii264x", 3, flags)):
                with self.listener.accept()[0] as connection:
                    magic, version, _, command, _, node = struct.unpack_from("=6I", connection.recv(512))
                    self.assertEqual(node, 3)
                    connection.sendall(struct.pack("=4I8x", magic, version, 24 + len(body), command | 1 << 30) + body)
            self.assertEqual(script.wait(), status)


class OldAcknowledgementTests(WithPython2, AcknowledgementTests):
    pass
