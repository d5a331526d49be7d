"""Encrypts what a run saves beside its output, with a key that is read from the source.

The states of the stages hold averages of many filmed frames, and face embeddings. Decoding one frame again
can't restore those, and decoding their whole shot would take as long as rendering it. The key is stored
nowhere, so only somebody who has the source can read them, however widely the output's folder is shared.
"""

from __future__ import annotations

import hashlib
import secrets
from pathlib import Path

import numpy as np

from scenivid.errors import InputError
from scenivid.video.digests import input_files

_BLOCKS = 64
_BLOCK_BYTES = 2**14
"""The key digests evenly spread blocks, so that black frames or a known intro don't reveal it."""
_NONCE_BYTES = 16


def read_key(source: Path) -> bytes:
    """The key of a file or an image sequence. A pipe can't be read again, so it gets a random one.

    Raises:
        InputError: the source can't be read.
    """
    digest = hashlib.sha256(b"the key of a run's states")
    try:
        if not (files := input_files(source)):
            return secrets.token_bytes(digest.digest_size)
        for block in range(_BLOCKS):
            index, share = divmod(block * len(files), _BLOCKS)
            with files[index].open("rb") as file:
                file.seek(files[index].stat().st_size * (2 * share + 1) // (2 * _BLOCKS))
                digest.update(file.read(_BLOCK_BYTES))
    except OSError as exc:
        raise InputError(f"{source} can't be read: {exc.strerror}") from exc
    return digest.digest()


def encrypt(content: bytes, key: bytes) -> bytes:
    """Return a random nonce, followed by the encrypted content."""
    nonce = secrets.token_bytes(_NONCE_BYTES)
    return nonce + _apply_keystream(content, key + nonce)


def decrypt(encrypted: bytes, key: bytes) -> bytes:
    """The inverse of `encrypt`. Another key gives random bytes."""
    return _apply_keystream(encrypted[_NONCE_BYTES:], key + encrypted[:_NONCE_BYTES])


def _apply_keystream(content: bytes, seed: bytes) -> bytes:
    """SHAKE128 (FIPS 202) as a stream cipher, since the standard library has no AES."""
    keystream = hashlib.shake_128(seed).digest(len(content))
    return (np.frombuffer(content, np.uint8) ^ np.frombuffer(keystream, np.uint8)).tobytes()
