"""Names the cached results of tracking keyframes, and keeps their total size within a limit."""

from __future__ import annotations

import contextlib
import hashlib
import json
import os
import shutil
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from itertools import chain
from pathlib import Path

from scenivid.engine.settings import StylizeSettings
from scenivid.keyframe_rendering.storage import FRAME_CACHE_SUFFIX
from scenivid.machine.compiled_cache import entry_name, model_cache
from scenivid.machine.paths import private_dir
from scenivid.video.digests import content_digest, identify_by_samples, stat_digest

_DIGEST_SALT = 7
"""Part of every digest. It must not change: a resumed run recognises its inputs across releases by them."""
_METHOD_VERSION = "v8"
"""Videos that were cached by another version of the tracking method are tracked again."""
_MAX_CACHE_BYTES = 2 * 10**9
"""Size to which the cache is trimmed before each run."""


@dataclass(frozen=True)
class IndexManifest:
    """The JSON file that marks a video's cached tracking results as complete. The fields are its keys."""

    notes: Sequence[str]
    """The messages about the keyframes, which are logged again when the index is reused."""
    stretches: Sequence[str]
    """Names of the files that belong to the index: intervals and face poses."""
    warnings: Sequence[str] = ()
    """Like `notes`, about images that were left out or fit poorly."""


def cache_path(source: Path, settings: StylizeSettings, key: Iterable[object]) -> Path:
    """Return the cache file for a video, the settings that affect its decoding, and the values in `key`."""
    decoding = (settings.start, settings.duration, settings.inference_size, settings.lut, settings.reading)
    digest = hashlib.sha256()
    video = (_DIGEST_SALT, str(source), stat_digest(source), repr(decoding))
    for part in chain(video, _distinguish(video, source, settings.lut), key):
        data = part if isinstance(part, bytes) else repr(part).encode()
        digest.update(f"{len(data)} ".encode() + data)
    return private_dir("painted") / f"{digest.hexdigest()[:24]}.{_METHOD_VERSION}.npz"


def load_manifest(index: Path) -> IndexManifest | None:
    """Read the list of a video's cached tracking files; None unless `index` and all of them exist."""
    with contextlib.suppress(OSError, ValueError, TypeError):
        manifest = IndexManifest(**json.loads(index.with_suffix(".json").read_text(encoding="utf-8")))
        if all(index.with_name(name).is_file() for name in (index.name, *manifest.stretches)):
            return manifest
    return None


def trim_cache(index: Path, manifest: IndexManifest) -> None:
    """Trim the cache to 2 GB, least recently used first, keeping `index` and the files in `manifest`."""
    intervals = [index.with_name(name) for name in manifest.stretches]
    with contextlib.suppress(OSError):  # another run may be trimming, too
        # Rendered frames are evicted first, and an index before the intervals that it refers to.
        for used in (*(file.with_suffix(FRAME_CACHE_SUFFIX) for file in intervals), index, *intervals):
            if used.exists():
                os.utime(used)
        size, entries = 0, [*index.parent.glob("*.npz"), *index.parent.glob(f"*{FRAME_CACHE_SUFFIX}")]
        for entry in sorted(entries, key=lambda path: -path.stat().st_mtime_ns):
            size += sum(file.stat().st_size for file in (entry.iterdir() if entry.is_dir() else [entry]))
            if size <= _MAX_CACHE_BYTES or entry in (index, *intervals):
                continue
            if entry.is_dir():
                shutil.rmtree(entry)
            else:
                entry.with_suffix(".json").unlink(missing_ok=True)
                entry.unlink()


def _distinguish(video: object, source: Path, lut: Path | None) -> list[bytes]:
    """The content of the files, if other content has had the same paths, size and mtime before.

    The first content adds nothing to the name, so that stopped runs of all releases find their index.
    """
    paths = [path for path in (source, lut) if path]
    content = " ".join(map(content_digest, paths)).encode()
    name = entry_name("first content", video)
    if (first := model_cache().read(name)) == content:
        return []
    if first is None or first == " ".join(map(identify_by_samples, paths)).encode():
        model_cache().write(name, content)
        return []
    return [content]
