"""The stream cipher SOBER-128 (docs/protocol/totem-security.md#the-cipher)."""

import struct
from pathlib import Path

MASK = 0xFFFFFFFF
SBOX = [int(word, 16) for word in Path(__file__).with_name("sober128-sbox.txt").read_text().partition("\n")[2].split()]


def product(left: int, right: int) -> int:
    """In GF(2^8), modulo the cipher's polynomial."""
    result = 0
    for bit in range(8):
        result ^= left if right >> bit & 1 else 0
        left = left << 1 ^ (0x14D if left & 0x80 else 0)
    return result


MULTAB = [int.from_bytes(bytes(product(byte, factor) for factor in b"\xd0\x2b\x43\x67")) for byte in range(256)]


def stream(key: bytes, nonce: bytes, size: int) -> bytes:
    """The start of the key stream, after the cipher was keyed with `key` and then with `nonce`."""
    registers = [1, 1]
    while len(registers) < 17:
        registers.append(registers[-1] + registers[-2])
    constant = 0x6996C53A

    def step() -> int:
        r = registers
        r.append(r[15] ^ r[4] ^ (r[0] << 8 & MASK) ^ MULTAB[r[0] >> 24])
        del r[0]
        t = r[0] + r[16] & MASK
        t ^= SBOX[t >> 24]
        t = (t >> 8 | t << 24) & MASK
        t = ((t + r[1] & MASK) ^ constant) + r[6] & MASK
        return (t ^ SBOX[t >> 24]) + r[13] & MASK

    def load(material: bytes) -> None:
        for word in [*struct.unpack(f"<{len(material) // 4}I", material), len(material), *[0] * 16]:
            registers[15] = registers[15] + word & MASK
            tap = step()
            registers[4] ^= tap

    load(key)
    while not (candidate := step()) >> 24:
        pass
    constant = candidate
    load(nonce)
    return b"".join(step().to_bytes(4, "little") for _ in range(0, size, 4))[:size]
