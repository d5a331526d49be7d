"""Installs models in the models folder, by downloading published weights or importing the user's files.

The official Scenimefy generator is under the S-Lab Licence 1.0, for non-commercial use only. Its file is a
pickled state dict; it is read with `weights_only=True`, checked key by key, and saved as safetensors.
"""

from __future__ import annotations

import logging
import re
import tempfile
from dataclasses import replace
from importlib.util import find_spec
from pathlib import Path

from safetensors.numpy import save

from scenivid.errors import CheckpointError
from scenivid.machine.atomic import write_file
from scenivid.styles.card import ModelCard, card_metadata, has_card, is_pickle, read_card
from scenivid.styles.names import PUBLISHED_STYLES, check_name, download_path, is_downloaded
from scenivid.styles.openvino_stylizer import load_without_torch, read_arrays
from scenivid.styles.paths import installed_file, models_dir
from scenivid.video.headers.animation import read_header
from scenivid.weights.connection import download_error, failure_reason
from scenivid.weights.download import download_lock, fetch_published, retrieve
from scenivid.weights.entry import PublishedWeights

_MAX_BYTES = 200_000_000
"""A download is aborted beyond this size, since it can't be the generator."""
_log = logging.getLogger(__name__)


def import_checkpoint(path: Path, as_name: str | None = None, dest_dir: Path | None = None) -> ModelCard:
    """Copy a weights file into the models folder, so that `--style` finds it by name.

    Accepts our own safetensors, and the official generator (or any with its keys) as .pth or .safetensors.

    Raises:
        CheckpointError: The file isn't one of these; the message says what differs.
        ConfigError: The name isn't letters, digits, - and _.
    """
    name = check_name(as_name if as_name is not None else _name_from(path))
    target = (dest_dir or models_dir()) / f"{name}.safetensors"
    pickled = is_pickle(read_header(path, 16))
    card = None if pickled or not has_card(path) else read_card(path)
    if card is not None and find_spec("torch") is None and load_without_torch(path, "fp32", 1.0) is not None:
        card = replace(card, name=name)
        write_file(target, save(read_arrays(path), card_metadata(card)))
    else:
        from scenivid.styles.checkpoint import load_checkpoint, save_checkpoint
        from scenivid.styles.conversion import convert_checkpoint

        network, card = load_checkpoint(path) if card else convert_checkpoint(path, name, pickled)
        card = replace(card, name=name)
        save_checkpoint(target, network, card)
    _log.info("%s kept as %s (%s)", path, target, card.licence)
    return card


def fetch(entry: PublishedWeights, force: bool = False) -> Path:
    """Return the safetensors file of a published model, downloading and converting it the first time.

    If the published file is already in the models folder, it is converted without a download.

    Args:
        force: Replace the existing file, because it is damaged.

    Raises:
        CheckpointError: The download fails or isn't the expected file; the message says how to do it by hand.
    """
    target = installed_file(f"{entry.name}.safetensors")
    with download_lock(target):
        if not force and _is_valid(target):
            return target
        local = download_path(entry)
        with tempfile.TemporaryDirectory(prefix="scenivid-") as scratch:
            source = local if local.is_file() else _download(entry, Path(scratch) / entry.file)
            import_checkpoint(source, entry.name, target.parent)
    return target


def _is_valid(target: Path) -> bool:
    if not target.is_file():
        return False
    try:
        read_card(target)
    except CheckpointError as exc:
        _log.warning("%s; downloading it again", exc)
        return False
    return True


def _download(entry: PublishedWeights, path: Path) -> Path:
    _log.warning("downloading %s (%s)", entry.url, entry.licence)
    try:
        retrieve(entry.url, path, max_bytes=_MAX_BYTES)
    except (OSError, ValueError) as exc:
        reason = failure_reason(exc)
        raise download_error(
            f"can't download {entry.url} ({reason}); download {entry.file} manually and put it "
            f"at {download_path(entry)}",
            reason,
        ) from exc
    return path


def obtain(entry: PublishedWeights) -> Path:
    """Download a file that `scenivid weights list` shows, unless it is present, and return its path.

    Without torch, a style isn't converted until it is first used.

    Raises:
        CheckpointError: The download fails; the message says how to do it by hand.
    """
    if entry not in PUBLISHED_STYLES:
        return fetch_published(entry)
    if find_spec("torch") is not None or installed_file(f"{entry.name}.safetensors").is_file():
        return fetch(entry)
    return download_path(entry) if is_downloaded(entry) else _download(entry, download_path(entry))


def _name_from(path: Path) -> str:
    known = {entry.file: entry.name for entry in PUBLISHED_STYLES}
    return known.get(path.name, re.sub(r"[^A-Za-z0-9_-]+", "-", path.stem).strip("-").lower())
