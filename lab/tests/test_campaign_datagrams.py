"""Reading datagrams from a capture."""

import ipaddress
import struct
import unittest

from lab.campaign.datagrams import Datagram, captured

UDP = struct.pack("!HHHH", 40_000, 5405, 11, 0) + b"abc"


def record(kind, packet):
    frame = bytes(12) + kind + packet
    return struct.pack("=IIII", 0, 0, len(frame), len(frame)) + frame


def ipv4(protocol=17, fragment=0):
    return record(
        b"\x08\x00", struct.pack("!B5xHxB2x4s4x", 0x45, fragment, protocol, bytes([10, 83, 0, 1])) + UDP + b"padding"
    )


class CaptureTests(unittest.TestCase):
    def test_only_whole_datagrams_are_read(self):
        ipv6 = record(b"\x86\xdd", struct.pack("!6xBx16s16x", 17, ipaddress.ip_address("fd83:1::2").packed) + UDP)
        others = record(b"\x08\x06", bytes(28)) + ipv4(protocol=6) + ipv4(fragment=0x2000) + ipv4(fragment=185)
        pcap = bytes(24) + ipv4(fragment=0x4000) + others + ipv6 + ipv4()[:-9]
        self.assertEqual(
            list(captured(pcap)), [Datagram("10.83.0.1", 5405, b"abc"), Datagram("fd83:1::2", 5405, b"abc")]
        )
