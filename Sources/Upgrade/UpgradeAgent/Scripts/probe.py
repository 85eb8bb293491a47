"""Probes TCP ports from a node. It runs on Python 2.3, which RHEL 4 has, and on every later version.

Arguments: SECONDS, then ADDRESS PORT KIND for each port. It probes for SECONDS, or with 0 until all ports have answered.
A port of the kind `http` is then also asked for its status. If the kind is a number, the port gets so many seconds for
a greeting. `PortRound` reads the output.
"""

import errno
import re
import select
import socket
import struct
import sys
import time

INTERVAL = 0.4
ATTEMPTS = 3
HTTP_TIMEOUT = 2
TCP_QUICKACK = 12
ICMP_PROTOCOLS = {socket.AF_INET: 1, socket.AF_INET6: 58}
# Where an error quotes the ports of the packet that caused it. IPv4 delivers two IP headers, and IPv6 one long one.
QUOTED_PORTS = slice(48, 52)
ICMP_LIMIT = 1000
# The replies 4xx and 5xx of SMTP, FTP and NNTP, and the first words with which other servers turn a client away.
REFUSAL = re.compile(r"(?i)[45]\d\d\b|\W*(err|error|bye|no|bad|fail\w*|fatal|oops|denied|traceback|\w+ denied)\b")
QUOTED_LENGTH = 160
# In a quotation, which is one word of the output.
BLANK = "~"


def create(address, kind):
    # type: (str, int) -> socket.socket
    if ":" in address:
        return socket.socket(socket.AF_INET6, kind)
    return socket.socket(socket.AF_INET, kind)


def is_local(address):
    # type: (str) -> bool
    """With ip_nonlocal_bind, any address can be bound, but only a local one has a route from it."""
    try:
        sock = create(address, socket.SOCK_DGRAM)
        sock.bind((address, 0))
        return sock.connect_ex((address, 1)) == 0
    except socket.error:
        return False


def result(error):
    # type: (int) -> str
    return {0: "open", errno.ECONNREFUSED: "refused"}.get(error, "silent")


def listen_for_icmp():
    # type: () -> list[socket.socket]
    listeners = []
    for family, protocol in ICMP_PROTOCOLS.items():
        try:
            listeners.append(socket.socket(family, socket.SOCK_RAW, protocol))
        except socket.error:
            continue
    return listeners


def rejections(listeners):
    # type: (list[socket.socket]) -> list[bytes]
    """The pairs of ports in ICMP's errors. A firewall's "port unreachable" gives the same errno as a reset."""
    pairs = []  # type: list[bytes]
    for listener in listeners:
        while len(pairs) < ICMP_LIMIT and select.select([listener], [], [], 0)[0]:
            try:
                pairs.append(listener.recv(1024, socket.MSG_DONTWAIT)[QUOTED_PORTS])
            except socket.error:
                break
        listener.close()
    return pairs


def probe(ports):
    # type: (list[tuple[str, int, str]]) -> list[str]
    """The kernel delays its ACK, and a reset goes out instead. So the server never has a connection to count or log."""
    deadline = time.time() + INTERVAL
    results = ["silent"] * len(ports)
    waiting = {}
    pairs = []
    listeners = listen_for_icmp()
    for index, (address, port, _) in enumerate(ports):
        sock = create(address, socket.SOCK_STREAM)
        sock.setblocking(False)
        sock.setsockopt(socket.IPPROTO_TCP, TCP_QUICKACK, 0)
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        error = sock.connect_ex((address, port))
        pairs.append(struct.pack("!HH", sock.getsockname()[1], port))
        if error == errno.EINPROGRESS:
            waiting[sock] = index
        else:
            results[index] = result(error)
            sock.close()
    while waiting:
        ready = select.select([], list(waiting), [], min(max(0, deadline - time.time()), INTERVAL))[1]
        for sock in ready:
            results[waiting.pop(sock)] = result(sock.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR))
            sock.close()
        if not ready:
            break
    for sock in waiting:
        sock.close()
    rejected = rejections(listeners)
    for index, pair in enumerate(pairs):
        if results[index] == "refused" and pair in rejected:
            results[index] = "silent"
    return results


def http_status(address, port):
    # type: (str, int) -> str
    try:
        sock = create(address, socket.SOCK_STREAM)
        sock.settimeout(HTTP_TIMEOUT)
        sock.connect((address, port))
        sock.sendall("HEAD / HTTP/1.0\r\nUser-Agent: ringbridge\r\n\r\n".encode("ascii"))
        words = sock.recv(1024).decode("latin-1").split()
    except socket.error:
        return "open"
    if len(words) > 1 and words[0].startswith("HTTP/") and len(words[1]) == 3 and words[1].strip("0123456789") == "":
        return str(words[1])
    return "open"


def greeting(address, port, seconds):
    # type: (str, int, float) -> str
    """Only text counts. MySQL, whose greeting is binary, blocks a host that hangs up on it too often."""
    text = ""
    try:
        sock = create(address, socket.SOCK_STREAM)
        sock.settimeout(seconds)
        sock.connect((address, port))
        # vsftpd sends its line in pieces.
        while "\n" not in text.lstrip() and len(text) < QUOTED_LENGTH:
            piece = sock.recv(QUOTED_LENGTH).decode("latin-1")
            if not piece:
                break
            text += piece
            sock.settimeout(INTERVAL)
    except socket.error:
        pass
    line = str(re.sub("[^ -~]", "\0", text.strip().split("\n")[0].strip()))
    if REFUSAL.match(line):
        return "error=" + re.sub("[ \0*]", BLANK, line[:QUOTED_LENGTH])
    return line and "\0" not in line[:4] and "greeting" or "open"


def main(arguments):
    # type: (list[str]) -> None
    seconds = int(arguments[0])
    ports = [(arguments[i], int(arguments[i + 1]), arguments[i + 2]) for i in range(1, len(arguments), 3)]
    start = time.time()
    for number in range(max(ATTEMPTS, int(seconds / INTERVAL))):
        if number > 0:
            time.sleep(min(max(0, start + number * INTERVAL - time.time()), INTERVAL))
        offset = time.time() - start
        results = probe(ports)
        is_complete = not seconds and results.count("open") == len(ports)
        for index, (address, port, kind) in enumerate(ports):
            if kind == "http" and results[index] == "open":
                results[index] = http_status(address, port)
            elif kind.isdigit() and results[index] == "open":
                results[index] = greeting(address, port, int(kind))
            if is_local(address):
                results[index] += "*"
        print("%.3f %s" % (offset, " ".join(results)))
        if is_complete:
            break
    print("%.3f" % (time.time() - start))


if __name__ == "__main__":
    main(sys.argv[1:])
