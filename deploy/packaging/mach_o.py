"""Checks what macOS checks before it starts a program: the processor, the libraries, and the code signature.

Usage: mach_o.py BINARY PROCESSOR
"""

import hashlib
import struct
import sys
from collections.abc import Iterator
from pathlib import Path

MAGIC = b"\xcf\xfa\xed\xfe"
HEADER_BYTES = 32
PROCESSORS = {0x0100_0007: "x86_64", 0x0100_000C: "aarch64"}

# Load commands.
LOAD_DYLIB = 0x0C
CODE_SIGNATURE = 0x1D
VERSION_MIN = 0x24
BUILD_VERSION = 0x32

CODE_DIRECTORY = 0xFADE_0C02
SHA_256 = 2


def main() -> None:
    path, processor = sys.argv[1:]
    binary = Path(path).read_bytes() if Path(path).is_file() else b""
    if not binary.startswith(MAGIC) or PROCESSORS.get(struct.unpack_from("<I", binary, 4)[0]) != processor:
        raise SystemExit(f"error: {path} is not a program for macOS on {processor}")

    is_signed = False
    for kind, command in load_commands(binary):
        if kind == LOAD_DYLIB:
            (name_at,) = struct.unpack_from("<I", command, 8)
            library = command[name_at:].split(b"\0")[0].decode()
            if not library.startswith(("/usr/lib/", "/System/")):
                raise SystemExit(f"error: {path} needs {library}, which is no part of macOS")
        elif kind == CODE_SIGNATURE:
            start, length = struct.unpack_from("<II", command, 8)
            is_signed = signature_holds(binary, binary[start : start + length])
            if not is_signed:
                raise SystemExit(f"error: {path} was changed after it had been signed")
        elif kind in (VERSION_MIN, BUILD_VERSION):
            (oldest,) = struct.unpack_from("<I", command, 8 if kind == VERSION_MIN else 12)
            print(f"the binary needs macOS {oldest >> 16}.{oldest >> 8 & 0xFF} or later")
    if processor == "aarch64" and not is_signed:
        raise SystemExit(f"error: {path} has no signature, without which Apple silicon starts no program")


def load_commands(binary: bytes) -> Iterator[tuple[int, bytes]]:
    (count,) = struct.unpack_from("<I", binary, 16)
    at = HEADER_BYTES
    for _ in range(count):
        kind, length = struct.unpack_from("<II", binary, at)
        yield kind, binary[at : at + length]
        at += length


def signature_holds(binary: bytes, signature: bytes) -> bool:
    """Whether the signature's first part is a code directory with the SHA-256 of each page of the binary."""
    (directory_at,) = struct.unpack_from(">I", signature, 16)
    directory = signature[directory_at:]
    (magic,) = struct.unpack_from(">I", directory)
    hashes_at, _, _, _, code_bytes, _, hash_kind, _, page_bits = struct.unpack_from(">5I4B", directory, 16)
    if magic != CODE_DIRECTORY or hash_kind != SHA_256:
        return False
    code = binary[:code_bytes]
    page = 1 << page_bits
    hashes = b"".join(hashlib.sha256(code[at : at + page]).digest() for at in range(0, code_bytes, page))
    return directory[hashes_at:].startswith(hashes)


if __name__ == "__main__":
    main()
