"""Datagrams of real daemons, from the fixture library."""

import gzip
import re
from collections.abc import Iterator

from lab.campaign.datagrams import numbered
from lab.harness import REPOSITORY
from lab.vectors import totem
from lab.vectors.case import Case
from lab.vectors.constructed_totem import WITHOUT_KEY
from lab.vectors.parser import parse
from lab.vectors.reader import Invalid
from lab.vectors.security import Envelope, Security

FIXTURES = {
    "cman-5": "cman-kernel/0[1-6]-* cman-5/0[1-8]*-k cman-5/1[12]*-k",
    "totem-2005": "totem-2005/*",
    "openais-0.80": "openais-0.80/wt-*[!l] openais-0.80/wt-*-small openais-0.80/cman2-*",
    "corosync-1": "corosync-1/*",
    "corosync-2": "corosync-2/*",
    "corosync-3": "corosync-3/*",
}
CIPHERS = {
    "secauth": {"openais-0.80": "openais sober128 sha1", "corosync-2": "corosync-2.3 aes256 sha1"},
    "sober": {"corosync-1": "corosync-1 sober128 sha1"},
    "nss": {"corosync-1": "corosync-1 aes256 sha1"},
    "cman3": {"corosync-1": "corosync-1 sober128 sha1"},
    "aes256-sha1": {"corosync-2": "corosync-2.3 aes256 sha1"},
    "none-sha256": {"corosync-2": "corosync-2.3 none sha256"},
    "aes256-sha256": {"corosync-3": "knet aes256 sha256"},
}
"""A fixture's envelope, by a part of its name and its dialect."""
FRAMES = 1500
"""Later frames of a capture repeat its messages."""


def listed(settings: str, key: str) -> list[str]:
    found = re.search(rf"^{key}:\s*\[(.*?)\]", settings, re.MULTILINE | re.DOTALL)
    return re.findall(r'[^\s,"]+', found[1]) if found else []


def security_of(dialect: str, name: str, settings: str) -> Security | None:
    keys = [(REPOSITORY / "captures" / key).read_bytes() for key in listed(settings, "keys")]
    keys += [cluster.encode().ljust(len(cluster) + 4 & 0xFC, b"\0") for cluster in listed(settings, "clusters")]
    for part, schemes in CIPHERS.items():
        if keys and part in name and dialect in schemes:
            envelope, cipher, digest = schemes[dialect].split()
            return Security(Envelope(envelope), cipher, digest, keys[0])
    return WITHOUT_KEY.get(dialect)


def fixtures(dialect: str) -> list[str]:
    library = REPOSITORY / "fixtures"
    paths = (path for pattern in FIXTURES.get(dialect, "").split() for path in sorted(library.glob(pattern)))
    return [str(path.relative_to(library)) for path in paths if "foreign" not in path.name]


def datagrams(fixture: str) -> dict[int, bytes]:
    """By the numbers of their frames."""
    settings = (REPOSITORY / "fixtures" / fixture / "fixture.yaml").read_text()
    capture = gzip.decompress((REPOSITORY / "captures" / listed(settings, "captures")[0]).read_bytes())
    return {frame: datagram.payload for frame, datagram in numbered(capture)}


def cases(dialect: str) -> Iterator[Case]:
    """The first datagram with each message, and the first in each envelope."""
    seen: set[str] = set()
    for fixture in fixtures(dialect):
        settings = (REPOSITORY / "fixtures" / fixture / "fixture.yaml").read_text()
        security = security_of(dialect, fixture, settings)
        is_encrypted = security is not None and security != WITHOUT_KEY.get(dialect)
        for frame, datagram in datagrams(fixture).items():
            if frame > FRAMES:
                break
            try:
                own, *carried = parse(dialect, datagram, security)
            except Invalid:
                # Other traffic of the hosts.
                continue
            if own.fields.get("totempg.continuation") or own.fields.get("cman.target_port") == 11:
                continue
            names = [own.name, *(message.name for message in carried)]
            if "totem.recovered.type" in own.fields:
                names.append("recovery")
            if dialect == totem.CS3 and "knet.type" in own.fields and own.name.startswith("totem"):
                names.append(f"knet-{own.name}")
            if security and is_encrypted:
                names.append(f"{security.envelope}-{security.cipher}-{security.hash}-{len(security.key)}")
            if new := [name for name in names if name not in seen]:
                seen.update(new)
                comment = "As a real daemon sent it."
                yield Case(f"recorded-{new[-1]}", comment, datagram, security=security, frame=(fixture, frame))
            if security and is_encrypted and security.cipher != "sober128":
                # Each of these packets costs a process, and the plain fixtures have the same messages.
                break
