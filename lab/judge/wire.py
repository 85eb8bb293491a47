"""Checks a reload: no new ring in the witnesses' logs, and in the captures no gap, the new key and the new network."""

import hmac
import itertools
import struct
from collections.abc import Iterator
from pathlib import Path

from lab.judge.evidence import Evidence, Finding, Kind

Datagram = tuple[float, bytes]

KNET_PORTS = range(5405, 5413)
"""One for each of knet's eight links. The hosts send other datagrams too."""


def check(evidence: Evidence, directory: Path) -> Iterator[Finding]:
    """All violations."""
    wishes, commands = evidence.events("begin")[0], evidence.events("command")
    if wishes["method"] != "reload":
        return
    start, end = commands[0]["started"], commands[-1]["time"]
    networks = [list(datagrams(path.read_bytes())) for path in sorted(directory.glob("network*.pcap"))]
    if not evidence.events("impaired"):
        for life in evidence.lives:
            for ring in life.rings:
                if start < ring.time < end:
                    yield evidence.finding(
                        "new-ring", Kind.HARM, ring.time, f"node{life.node} saw a new ring during the reload"
                    )
        times = sorted([start, end, *(time for network in networks for time, _ in network if start < time < end)])
        for one, next_one in itertools.pairwise(times):
            if next_one - one > evidence.token(one):
                yield evidence.finding(
                    "ring-stalled", Kind.HARM, one, f"no node sent anything for {next_one - one:.0f} s"
                )
    if not any(command["result"].get("outcome") == "finished" for command in commands):
        return
    late = [[payload for time, payload in network if time > end] for network in networks]
    if not late[-1] or (wishes["new_addresses"] and late[0]):
        counts = " and ".join(str(len(network)) for network in late)
        yield evidence.finding(
            "false-outcome", Kind.CLAIM, end, f"finished, but the networks then carried {counts} datagrams"
        )
    if wishes["new_key"]:
        path = directory / "node1/etc/corosync/authkey"
        key = path.read_bytes() if path.exists() else b""
        if wrong := sum(not _is_signed(payload, key) for payload in late[-1]):
            yield evidence.finding(
                "false-outcome", Kind.CLAIM, end, f"finished, but {wrong} later datagrams lack the new key's HMAC"
            )


def _is_signed(payload: bytes, key: bytes) -> bool:
    """knet appends the HMAC of all that precedes it."""
    return any(
        payload.endswith(hmac.digest(key, payload[:-size], name)) for name, size in (("sha256", 32), ("sha512", 64))
    )


def datagrams(capture: bytes) -> Iterator[Datagram]:
    """knet's whole datagrams over IPv4 in a pcap file of this machine: Ethernet frames, times in microseconds."""
    offset = 24
    while offset + 16 <= len(capture):
        seconds, microseconds, size, _ = struct.unpack_from("=IIII", capture, offset)
        frame = capture[offset + 16 : offset + 16 + size]
        offset += 16 + size
        is_udp = len(frame) == size > 42 and frame[12:15] == b"\x08\x00\x45" and frame[23] == 17
        is_fragment = int.from_bytes(frame[20:22]) & 0x3FFF
        if is_udp and not is_fragment and int.from_bytes(frame[36:38]) in KNET_PORTS:
            yield seconds + microseconds / 1e6, frame[42 : 34 + int.from_bytes(frame[38:40])]
