"""Tells the local `fenced` that a node is off, and exits with 0 once it is seen to know. It runs on Python 2.3.

    openais ID          RHEL 5, whose fenced asks cman before each attempt (fence/fenced/recover.c:381@cluster2)
    corosync ID NAME    RHEL 6, whose fenced spares a node that `fence_node` has reported (fence/fenced/cpg.c:567@rhel6)

No stock tool will do: `fence_node` runs the agent first, and `fence_ack_manual` works only after an attempt has failed.
Both daemons forget the report when the node rejoins.
"""

import errno
import os
import re
import signal
import socket
import struct
import sys
import time

# An attempt that is under way has to fail first.
TIMEOUT = 90
PERIOD = 0.5

# cman/daemon/cnxman-socket.h@cluster2
CMAN_SOCKET = "/var/run/cman_admin"
CMAN_HEADER = "=5I"
CMAN_MAGIC = 0x434D414E
CMAN_VERSION = 0x10000003
CMAN_REPLY = 0x40000000
UPDATE_FENCE_INFO = 2**31 + 0xBD
GET_FENCE_INFO = 0xBE
FLAG_FENCED = 2

# fence/fenced/fenced.h and config.h@rhel6
FENCED_SOCKET = "\0fenced_sock"
FENCED_MESSAGE = "=5I12x256s"
FENCED_MAGIC = 0x0FE11CED
FENCED_VERSION = 0x00010001
FENCED_EXTERNAL = 4
OVERRIDE_PATH = "/var/run/cluster/fenced_override"


def call_cman(command, body):
    # type: (int, bytes) -> bytes
    size = struct.calcsize(CMAN_HEADER)
    sock = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
    sock.connect(CMAN_SOCKET)
    sock.sendall(struct.pack(CMAN_HEADER, CMAN_MAGIC, CMAN_VERSION, size + len(body), command, 0) + body)
    stream = sock.makefile("rb")
    kind = None
    # Events may come first.
    while kind != command | CMAN_REPLY:
        length, kind = struct.unpack(CMAN_HEADER, stream.read(size))[2:4]
        reply = stream.read(length - size)
    status = struct.unpack("=i", reply[:4])[0]
    if status < 0:
        sys.exit("cman refuses: " + os.strerror(-status))
    return reply[4:]


def tell_cman(node):
    # type: (int) -> None
    call_cman(UPDATE_FENCE_INFO, struct.pack("=iiQ256s", node, 0, int(time.time()), "ringbridge".encode("ascii")))
    flags = struct.unpack("=i", call_cman(GET_FENCE_INFO, struct.pack("=i", node))[4:8])[0]
    if not flags & FLAG_FENCED:
        sys.exit("cman has not marked the node as fenced")


def receipts(node):
    # type: (int) -> list[str]
    """The lines of fenced's log about such reports. Each has its time."""
    pipe = os.popen("fence_tool dump")
    log = pipe.read()
    if pipe.close() or not log:
        sys.exit("`fence_tool dump` has failed")
    return re.findall(r"(?m)^\d+ receive_external .* victim nodeid %d$" % node, log)


def override(name):
    # type: (str) -> None
    """While its attempts fail, fenced reads only this pipe, between two of them (fence/fenced/recover.c:459@rhel6)."""
    paths = re.findall(r"""override_path\s*=\s*["']([^"']+)""", open("/etc/cluster/cluster.conf").read())
    try:
        pipe = os.open(paths and paths[0] or OVERRIDE_PATH, os.O_WRONLY | os.O_NONBLOCK)
        os.write(pipe, (name + "\n").encode("ascii"))
        os.close(pipe)
    except OSError:
        pass


def tell_fenced(node, name):
    # type: (int, str) -> None
    sock = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
    if sock.connect_ex(FENCED_SOCKET) == errno.ECONNREFUSED:
        print("fenced does not run")
        return
    before = receipts(node)
    size = struct.calcsize(FENCED_MESSAGE)
    message = struct.pack(FENCED_MESSAGE, FENCED_MAGIC, FENCED_VERSION, FENCED_EXTERNAL, 0, size, name.encode("ascii"))
    sock.sendall(message)
    sock.close()
    while True:
        lines = receipts(node)
        if lines and lines.count(lines[-1]) > before.count(lines[-1]):
            return
        override(name)
        time.sleep(PERIOD)


def main(arguments):
    # type: (list[str]) -> None
    signal.signal(signal.SIGALRM, lambda *_: sys.exit("no confirmation within %d s" % TIMEOUT))
    signal.alarm(TIMEOUT)
    if arguments[0] == "openais":
        tell_cman(int(arguments[1]))
    else:
        tell_fenced(int(arguments[1]), arguments[2])


main(sys.argv[1:])
