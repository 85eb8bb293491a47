"""The envelopes of Totem and knet (docs/protocol/totem-security.md). openssl(1) supplies AES and 3DES."""

import enum
import functools
import hashlib
import hmac
import subprocess
from typing import NamedTuple

from lab.vectors import sober128
from lab.vectors.reader import Flaw, Invalid

SALT = 16
CIPHERS = ["none", "aes256", "aes192", "aes128", "3des"]
HASHES = ["none", "md5", "sha1", "sha256", "sha384", "sha512"]
"""Both in the order of corosync 2.0's numbers."""


class Envelope(enum.StrEnum):
    OPENAIS = "openais"
    COROSYNC_1 = "corosync-1"
    COROSYNC_2_0 = "corosync-2.0"
    COROSYNC_2_2 = "corosync-2.2"
    COROSYNC_2_3 = "corosync-2.3"
    KNET = "knet"


def block_cipher(cipher: str, key: bytes, salt: bytes, data: bytes, direction: str) -> bytes:
    if cipher == "3des":
        name, key, salt = "des-ede3-cbc", key[:24], salt[:8]
    else:
        name, key = f"aes-{cipher[3:6]}-{cipher[7:] or 'cbc'}", key[: int(cipher[3:6]) // 8]
    command = ["openssl", "enc", direction, f"-{name}", "-K", key.hex(), "-iv", salt.hex()]
    return subprocess.run(command, input=data, capture_output=True, check=True).stdout


class Security(NamedTuple):
    """A cluster's settings for encryption."""

    envelope: Envelope
    cipher: str = "none"
    hash: str = "none"
    key: bytes = b""

    @property
    def header(self) -> bytes:
        if self.envelope == Envelope.COROSYNC_2_0:
            return bytes([CIPHERS.index(self.cipher), HASHES.index(self.hash), 0, 0])
        return {Envelope.COROSYNC_2_2: b"\xff\xff\0\0", Envelope.COROSYNC_2_3: b"\xfe\xfe\0\0"}.get(self.envelope, b"")

    @property
    def trailer(self) -> bytes:
        return bytes([self.cipher != "sober128"]) if self.envelope == Envelope.COROSYNC_1 else b""

    @property
    def has_leading_digest(self) -> bool:
        return self.envelope in (Envelope.OPENAIS, Envelope.COROSYNC_1, Envelope.COROSYNC_2_0)

    def digest(self, header: bytes, body: bytes) -> bytes:
        """`body` is the salt and the ciphertext."""
        if self.hash == "none":
            return b""
        if self.cipher == "sober128":
            key = sober128.stream(self.key, body[:SALT], 48)[32:]
        else:
            used = {Envelope.COROSYNC_1: 32, Envelope.COROSYNC_2_3: 128, Envelope.KNET: len(self.key)}
            key = self.key[: used.get(self.envelope, 0)]
        return hmac.digest(key, body if self.has_leading_digest else header + body, self.hash)

    def transform(self, salt: bytes, data: bytes, direction: str) -> bytes:
        if self.cipher != "sober128":
            return block_cipher(self.cipher, self.key, salt, data, direction)
        keys = sober128.stream(self.key, salt, 32)
        return bytes(a ^ b for a, b in zip(data, sober128.stream(keys[16:], keys[:16], len(data)), strict=True))

    def seal(self, plaintext: bytes, salt: bytes, header: bytes | None = None) -> bytes:
        header = self.header if header is None else header
        body = plaintext if self.cipher == "none" else salt + self.transform(salt, plaintext, "-e")
        digest = self.digest(header, body)
        return header + (digest + body if self.has_leading_digest else body + digest) + self.trailer


@functools.cache
def opened(security: Security, datagram: bytes) -> bytes:
    """The plaintext of a datagram."""
    size = 0 if security.hash == "none" else hashlib.new(security.hash).digest_size
    salt = 0 if security.cipher == "none" else SALT
    header, rest = datagram[: len(security.header)], datagram[len(security.header) :]
    rest = rest[: len(rest) - len(security.trailer)]
    if header != security.header or len(rest) < size + salt:
        raise Invalid(Flaw.ENVELOPE)
    end = len(rest) - size
    digest, body = (rest[:size], rest[size:]) if security.has_leading_digest else (rest[end:], rest[:end])
    if digest != security.digest(header, body):
        raise Invalid(Flaw.ENVELOPE)
    return security.transform(body[:salt], body[salt:], "-d") if salt else body
