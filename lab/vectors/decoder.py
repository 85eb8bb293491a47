"""Compares the vectors with what `ringbridge decode` makes of them."""

import json
import re
import struct
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from lab.conversion.files import program
from lab.vectors import cman, totem
from lab.vectors.document import Vector

LINKTYPE_RAW = 101
NOT_IN_VECTORS = re.compile(
    r"^(security|clvmd|pacemaker|dlm_controld|groupd1|rgmanager)\.|pad\d*$|unused$|trailing$|\.zero$|\.filler$"
    r"|^cmap\.reserved|^cman\.joining$|^knet\.data$|^totempg\.data$"
)
"""Padding, the envelope, and the payloads of applications."""
UNSET = {("cman.startack", "cman.reason"), ("cman.joinconf", "cman.param")}
"""The decoder names these bytes, but no sender sets them."""
GROUP_HEADER = re.compile(r"totempg\.(group_|names)")
"""The decoder shows a known group only as the name of the message."""


def pcap(dialect: str, vectors: list[Vector]) -> bytes:
    """Each envelope has a sender of its own, because a node does not change its key from one packet to the next."""
    port = 6809 if dialect in cman.DIALECTS else 5405
    # Nothing else tells openais from corosync 1 (docs/protocol/totem.md#source-ports).
    source_port = {totem.OPENAIS: 5149, totem.CS1: 5404}.get(dialect, port)
    senders: dict[str, int] = {}
    records = [struct.pack("<IHHiIII", 0xA1B2C3D4, 2, 4, 0, 0, 0x40000, LINKTYPE_RAW)]
    for number, vector in enumerate(vectors):
        sender = senders.setdefault(str(vector.get("security")), len(senders) + 1)
        datagram = bytes.fromhex(vector["datagram"])
        size = 28 + len(datagram)
        records.append(struct.pack("<4I", number, 0, size, size))
        records.append(struct.pack("!BxHHxxBBxx4B4B", 0x45, size, number, 64, 17, 192, 0, 2, sender, 239, 192, 0, 1))
        records.append(struct.pack("!3Hxx", source_port, port, size - 20) + datagram)
    return b"".join(records)


def decoded(dialect: str, vectors: list[Vector]) -> Iterator[tuple[Vector, dict[str, Any]]]:
    """The decoder tells dialects apart by earlier packets, so it first gets a few that leave no doubt."""
    opening = [vector for vector in vectors if vector["id"] in ("joinreq", "joinconf", "ack", "startack", "token")]
    with tempfile.TemporaryDirectory() as folder:
        keys = {vector["security"]["key"] for vector in vectors if "security" in vector} - {""}
        options = []
        for number, key in enumerate(sorted(keys)):
            options += ["--key", f"{folder}/{number}"]
            Path(options[-1]).write_bytes(bytes.fromhex(key))
        command = [program(), "decode", "-T", "ndjson", *options, "-"]
        done = subprocess.run(command, input=pcap(dialect, opening + vectors), capture_output=True, check=True)
    return zip(vectors, map(json.loads, done.stdout.splitlines()[len(opening) :]), strict=True)


def flattened(fields: dict[str, Any], prefix: str = "") -> dict[str, Any]:
    flat = {}
    for name, value in fields.items():
        if name == "totempg.names":
            flat[f"{name}[0]"] = value
        elif isinstance(value, list) and not any(isinstance(entry, int) for entry in value):
            flat |= flattened({f"{name}[{index}]": entry for index, entry in enumerate(value)}, prefix)
        elif isinstance(value, dict):
            flat |= flattened(value, f"{prefix}{name}.")
        else:
            flat[prefix + name] = value
    return flat


def differences(expected: Vector, shown: dict[str, Any]) -> Iterator[str]:
    if expected["message"] != shown["message"] and expected["message"].partition(".")[2] != shown["message"]:
        yield f"{expected['message']} is shown as {shown['message']}"
        return
    fields = flattened(shown["fields"])
    for name, value in expected["fields"].items():
        if GROUP_HEADER.match(name) and name not in fields:
            continue
        found = fields.pop(name, [] if isinstance(value, list) else None)
        if isinstance(value, list):
            # The decoder also shows the unused slots.
            found = found[: len(value)]
        if str(found) != str(value):
            yield f"{name} is {value}, but is shown as {found}"
    for name, value in fields.items():
        if value == "" or (expected["message"], name) in UNSET:
            continue
        slot = name.rpartition("]")[0]
        is_unused_slot = bool(slot) and not any(known.startswith(slot) for known in expected["fields"])
        if not NOT_IN_VECTORS.search(name) and not is_unused_slot:
            yield f"{name} is shown, but the vector lacks it"


def disagreements(dialect: str, vectors: list[Vector]) -> Iterator[str]:
    for vector, packet in decoded(dialect, vectors):
        is_rejected = bool(packet["problems"]) or packet["message"] in ("unknown", "encrypted")
        if is_rejected == vector["valid"]:
            verdict = "rejected" if is_rejected else "accepted"
            yield f"{vector['id']}: it is {verdict} as {packet['message']} {packet['problems']} {packet['notes']}"
        elif vector["valid"]:
            if len(vector["carries"]) != len(packet["carries"]):
                yield f"{vector['id']}: it carries {len(packet['carries'])} messages {packet['notes']}"
            for expected, shown in zip([vector, *vector["carries"]], [packet, *packet["carries"]], strict=False):
                yield from (f"{vector['id']}: {difference}" for difference in differences(expected, shown))
