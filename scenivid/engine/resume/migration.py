"""Migrates what earlier releases stored for a run or a batch: journals, fingerprints and stages' states.

A stopped run continues with the look in which it began. Old drawing code isn't kept, so if a feature of that
run is drawn differently now, `find_outdated_feature` names it, and the run begins again.

What a release never measured can't be converted, so it is optional in the current format: the black bars and
the transitions of `ShotTracker`, the previous source frame of textures and of interpolation, and
`Boundary.outcomes`.
"""

from __future__ import annotations

import logging
import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import fields, replace
from functools import cache, partial
from pathlib import Path
from typing import Any

import numpy as np

from scenivid.engine.default_style import resolve_default, with_default
from scenivid.engine.resume.fingerprint import DRAWING_VERSION, Fingerprint, is_foreign_model, weights_digest
from scenivid.engine.settings import StylizeSettings, with_keyframes
from scenivid.engine.style_source import KeyframeSource, find_style_source
from scenivid.errors import ScenividError
from scenivid.options import OPTIONS, PLAIN_STYLE, SCENE_STYLE
from scenivid.renamed import rename_keys
from scenivid.stages.shots import TRACKER_NAME, States
from scenivid.stages.stylize.palette_transfer import PaletteState, ToneMap
from scenivid.styles.interface import Stylizer
from scenivid.styles.paths import earlier_versions, find_local, unshadow_preset
from scenivid.video.digests import file_digest
from scenivid.video.image_order import DEFAULT_READING, UNSIGNED
from scenivid.video.open import probe

_UNSTATED_DRAWING = 4
"""The last `DRAWING_VERSION` that the records of batches didn't state."""
_UNCHANGED_SINCE = {
    "flats": 15,
    "faces": 16,
    "only": 7,
    "onnx": 6,
    "sky": 15,
    "textures": 3,
    "carried": 15,
    "object": 16,
}
"""The `DRAWING_VERSION` since which each feature has been drawn, and its state stored, as it is now."""
_TWO_RANGES_SINCE = 5
"""The `DRAWING_VERSION` since which an ONNX model's output has a range of its own, and keeps its border."""
_MODELS_RECORDED_SINCE = 5
"""The `DRAWING_VERSION` since which journals identify all models."""
_DEFAULTS_FILTERED_SINCE = 7
"""The `DRAWING_VERSION` since which configured defaults that don't apply to a run aren't recorded."""
_DEFAULT_DRIFT_SINCE = 12
"""The `DRAWING_VERSION` since which the default of `--sky-drift` is recorded as None, rather than as 1."""
_FORMER_ORDERS = {"as in 1.7": "name", "as in 1.8": "time or name", "as in 1.9": DEFAULT_READING}
"""How the releases without `--order` read the names of an image sequence, as in `known_orders`."""
_DATES_READ_SINCE = 11
"""The `DRAWING_VERSION` of release 1.8, which ordered images by the times in their names."""
_SIGNS_READ_SINCE = 14
"""The `DRAWING_VERSION` since which the numbers in the names of images can have signs and fractions."""
_CORRECTED_DIGESTS = {
    "458c63e11390a00f566a": "ceb99d7e915959272198",  # cel
    "649fc079befbddb09233": "5ec60abc73bf80f5f785",  # cel-5
    "7051f25271cfade073d3": "d077db27ece66a7403c2",  # aozora
    "a5b97b92555991d8ad38": "5d2e7dae0a51069d8852",  # aozora-5
    "c73328a6d1fa20e23ab7": "82a2e1f36a80f95c2e41",  # gouache
    "348e8605bbca4e17d3f7": "5401c0673d52ad955989",  # gouache-5
    "61dda942a4cc403d0f79": "e3bdb75617cec827c663",  # overlay-matte, before it had an output for print
}
"""The digests that were recorded for built-in models before changes that keep their results, and today's."""
_LEARNED_KEYFRAMES = re.compile(r"[0-9a-f]{16,}\.safetensors")
"""The style of a `--painted` run in the releases that trained a network on the keyframes."""
_STAGE_NAMES = {"flow": "analyse", "translate": "stylize", "steady": "deflicker", "between": "interpolate"}
"""The names under which earlier releases stored the states of stages, and today's."""
_log = logging.getLogger(__name__)


def migrate_journal(values: Mapping[str, Any]) -> dict[str, Any]:
    """Convert the contents of a journal.json. Its key "made" becomes a `Fingerprint`."""
    fingerprint = migrate_fingerprint({"drawing": values.get("drawing", 1), **values["made"]})
    resolved = rename_keys(values["settled"])
    if values["settled"].get("engine") == "onnx":  # lite models ran on this engine
        resolved["engine"] = "openvino"
    if resolved and fingerprint.drawing < _MODELS_RECORDED_SINCE:
        resolved["models"] = None
    if models := resolved.get("models"):
        resolved["models"] = {name: _CORRECTED_DIGESTS.get(one, one) for name, one in models.items()}
    if resolved and "order" not in values["made"]["settings"]:
        resolved["order"] = fingerprint.settings["order"]
    if resolved and fingerprint.drawing < _SIGNS_READ_SINCE:
        resolved.setdefault("order", UNSIGNED)
    if resolved.get("order") in _FORMER_ORDERS:  # release 1.10 has continued such a run
        resolved["order"] = _FORMER_ORDERS[resolved["order"]]
    unrecorded = {"resume": True, "overwrite": False, "seconds": 0}  # only `--resume` continued such a run
    return {**unrecorded, **values, "made": fingerprint, "settled": resolved}


def migrate_fingerprint(values: Mapping[str, Any]) -> Fingerprint:
    """Convert the stored fields of a fingerprint, so that only what changes the result is a difference."""
    stored = Fingerprint(**{"drawing": _UNSTATED_DRAWING, **values})
    settings = rename_keys(stored.settings)
    equivalents = dict(stored.equivalents)
    if settings.get("network") in _CORRECTED_DIGESTS:
        settings["network"] = _CORRECTED_DIGESTS[settings["network"]]
    settings.setdefault("strip_location", False)
    if "quality" not in settings:
        settings["quality"] = "best"
        equivalents["quality"] = ["standard"]
    if "order" not in settings:
        settings["order"] = _former_order(stored.drawing)
        equivalents["order"] = ["auto"]
    for name in "audio", "face_recognition":  # no value of these is a reason to render an old output again
        if name not in settings:
            equivalents[name] = list(OPTIONS[name].choices)
    if stored.drawing < _DEFAULT_DRIFT_SINCE and settings.get("sky_drift", 1) == 1:
        equivalents["sky_drift"] = [1, None]
    if stored.drawing < _DEFAULTS_FILTERED_SINCE and settings.get("start") == "0":
        equivalents["start"] = [None]
    if stored.drawing < _DEFAULTS_FILTERED_SINCE and not str(settings.get("flow")).startswith("raft"):
        equivalents["flow_weights"] = [None]
    foreign = stored.has_foreign_code or is_foreign_model(settings.get("network"))
    return replace(stored, settings=settings, equivalents=equivalents, has_foreign_code=foreign)


def migrate_states(states: States) -> States:
    """Convert the saved state of the stages."""
    renamed = {_STAGE_NAMES.get(name, name): state for name, state in states}
    migrated = {name: _migrate_stage(name, state) for name, state in renamed.items()}
    if "count" in (tracker := migrated.get(TRACKER_NAME, {})):  # it searched for cuts itself
        kept = {name: tracker[name] for name in ("bars", "transitions") if name in tracker}
        migrated[TRACKER_NAME] = kept | {"continues": len(migrated) > 1}  # at a cut, no stage has a state
    if (selector := migrated.pop("select", None)) is not None:
        # A run that reused tiles kept the deflickering's weights in their selector.
        stored = migrated["deflicker"]
        history = stored if isinstance(stored, Mapping) else stored[1]
        migrated["deflicker"] = not history, {**selector, **history} if history else {}
    return tuple(migrated.items())


def adopt_settings(previous: Fingerprint, settings: StylizeSettings) -> StylizeSettings:
    """Adopt the default style, model version, quality and keyframe cache with which a stopped run began."""
    if former := former_default(previous):
        settings = with_default(settings, former)
    if settings.quality == "standard" and previous.settings.get("quality") == "best":
        settings = replace(settings, quality="best")
    settings = _adopt_index(previous, settings)
    return replace(settings, style=model_version_of(settings.style, [previous]))


def list_output_styles(style: str, settings: StylizeSettings) -> tuple[str, ...]:
    """The styles after which any release has named an output that is named after `style` today."""
    is_default = settings.look.is_default and style == settings.style
    return (style, SCENE_STYLE, PLAIN_STYLE) if is_default else (style,)


def keep_batch_style(
    jobs: Sequence[tuple[StylizeSettings, Fingerprint | None]], stylizer: Stylizer | None
) -> list[StylizeSettings]:
    """Give all jobs the default style and the model version with which their batch began.

    Args:
        jobs: each job's settings, and the fingerprint of the earlier work that it keeps, if any.
    """
    earlier = [previous for _, previous in jobs if previous]
    first_default = next(filter(None, map(former_default, earlier)), None)
    model_version = cache(partial(model_version_of, runs=earlier))
    kept = []
    former_styles = set()
    for given, previous in jobs:
        current = resolve_default(given, stylizer)
        default = former_default(previous) if previous else first_default
        settings = with_default(given, default) if default else current
        settings = replace(settings, style=model_version(settings.style))
        if settings.style != current.style:
            former_styles.add(settings.style)
        kept.append(settings)
    if former_styles:
        _log.warning(
            "this batch started with another style or model version, and continues with it (%s): "
            "for the current one, pass --overwrite without --resume, or choose another folder",
            ", ".join(sorted(former_styles)),
        )
    return kept


def is_earlier_drawing(done: Fingerprint, current: Fingerprint, settings: StylizeSettings) -> bool:
    """Whether a finished output differs from `current` only in how its release defined the style."""
    if "flats" not in changed_features(done) or done.settings.get("style") != settings.style:
        return False
    unchanged = (name for name, value in settings.look.options.items() if getattr(settings, name) == value)
    of_style = {"network", "grade", "textures", *unchanged}
    updated = {name: value for name, value in current.settings.items() if name in of_style}
    done = replace(done, settings={**done.settings, **updated})
    return bool(current.flats) and not done.differences(current)


def former_default(previous: Fingerprint) -> str | None:
    """The style of a run, if that was an earlier release's default. No record says whether it was named."""
    style = previous.settings.get("style")
    if style in (PLAIN_STYLE, *earlier_versions(PLAIN_STYLE)):
        return PLAIN_STYLE
    return SCENE_STYLE if style in (SCENE_STYLE, unshadow_preset(SCENE_STYLE)) else None


def model_version_of(style: str, runs: Iterable[Fingerprint]) -> str:
    """Return the name of the earlier model version of `style` that one of `runs` used, or else `style`."""
    recorded = {run.settings.get("network") for run in runs} - {None}
    return next((name for name in earlier_versions(style) if weights_digest(name) in recorded), style)


def find_outdated_feature(
    previous: Fingerprint, current: Fingerprint, stylizer: Stylizer | None = None
) -> str | None:
    """Complete "an earlier release, which … differently" for a stopped run; None if it can continue.

    Only what both runs use counts, so that a mistyped command is refused and costs no work.

    Args:
        stylizer: the caller's own model, which replaces the style.
    """
    before = previous.settings
    now = current.settings
    if _has_lost_its_index(previous, current):
        return "propagated keyframes"
    changed = changed_features(previous)
    has_same_model = previous.has_weights(now.get("network"))
    both_have_flats = current.flats and (has_same_model or previous.flats)
    has_flats = stylizer.card.flats if stylizer else both_have_flats
    if "flats" in changed and has_flats:
        return "drew this style"
    effects = {name for name in changed if before.get(name) and now.get(name)}
    if effects & {"faces", "only"}:
        return "found and drew people"
    if "object" in effects:
        return "followed and masked objects"
    if "carried" in effects and has_flats:  # it had no inbetweens
        return "laid painted keyframes over this style"
    if "carried" in effects and before.get("shots") and now.get("shots"):
        return "combined painted keyframes with --shots"
    if "sky" in effects:
        return "painted skies"
    if "textures" in effects and probe(current.source).sample_aspect != 1:
        return "drew on non-square pixels"
    if "onnx" in effects and has_same_model and _was_misread(str(now["style"]), previous):
        return "ran this ONNX model"
    return None


def changed_features(run: Fingerprint) -> set[str]:
    """The features that the release of a run drew differently."""
    return {name for name, since in _UNCHANGED_SINCE.items() if run.drawing < since}


def _former_order(drawing: int) -> str:
    if drawing < _DATES_READ_SINCE:
        return "name"
    return "time or name" if drawing == _DATES_READ_SINCE else DEFAULT_READING


def _was_misread(style: str, previous: Fingerprint) -> bool:
    """Whether this is an ONNX model whose border was stretched, or whose output was read in another range."""
    if (path := find_local(style)) is None or path.suffix.lower() != ".onnx":
        return False
    from scenivid.styles.onnx.geometry import Border
    from scenivid.styles.onnx.loading import open_onnx
    from scenivid.styles.onnx.options import OnnxOptions
    from scenivid.styles.onnx.probing import draw_chart
    from scenivid.styles.onnx.ranges import SIGNED_BELOW

    try:
        if previous.drawing >= _TWO_RANGES_SINCE:  # a stated -1..1 was overruled for a pale output
            stated = previous.settings
            if "value_range='signed'" not in str(stated.get("onnx")) or "onnx_output_range" in stated:
                return False
            model = open_onnx(path, "cpu", OnnxOptions(value_range="signed"))
            chart = model.paint(draw_chart(*model.geometry.probe_size)[0], True, None)[0]
            return model.options.output_range == "signed" and 2 * float(chart.min()) - 1 >= SIGNED_BELOW
        model = open_onnx(path, "cpu", OnnxOptions())
    except ScenividError:  # it needs a style image, or the run reports the error
        return False
    return model.geometry.border != Border() or model.options.output_range != model.options.value_range


def _has_lost_its_index(previous: Fingerprint, current: Fingerprint) -> bool:
    """Whether an earlier release's keyframe index has left the cache, or can't be used any more."""
    indexes = {run.settings.get("carried") for run in (previous, current)} - {None}
    if previous.drawing == DRAWING_VERSION or len(indexes) < 2:
        return False
    before, now = (Path(str(run.settings.get("style"))).name for run in (previous, current))
    has_same_keyframes = before.endswith(".npz") and before.partition(".")[0] == now.partition(".")[0]
    return has_same_keyframes or bool(_LEARNED_KEYFRAMES.fullmatch(before))


def _adopt_index(previous: Fingerprint, settings: StylizeSettings) -> StylizeSettings:
    """Return to the index of the same keyframes that was built by another release, method or face model."""
    if not isinstance(source := find_style_source(settings), KeyframeSource):
        return settings
    index = source.cache
    for file in (index, *sorted(index.parent.glob(f"{index.name.partition('.')[0]}*.npz"))):
        if file.is_file() and file_digest(file) == previous.settings.get("carried"):
            return with_keyframes(settings, file, source.background.style if source.background else None)
    return settings


def _migrate_stage(name: str, state: Any) -> Any:
    """Convert the state of one stage; a current one is returned as it is."""
    match name, state:
        case "analyse", motion if not isinstance(motion, tuple):  # effects had no flow of their own
            return motion, None
        case "interpolate", (rgb, stylized):  # without the key frame's source
            return rgb, stylized, None
        case "composite", (previous_frame, layers) if not isinstance(previous_frame, bool):
            return previous_frame is not None, layers
        case _:
            return _migrate_palette(state)


def _migrate_palette(state: Any) -> Any:
    """Convert the tensors that the state of `--like` held to arrays."""
    if isinstance(state, tuple):
        return tuple(map(_migrate_palette, state))
    if not isinstance(state, PaletteState | ToneMap):
        return state
    arrays = {}
    for name in (item.name for item in fields(state) if item.name != "inner"):
        value = getattr(state, name)
        is_tensor = not isinstance(value, ToneMap | np.ndarray | float | None)
        arrays[name] = value.cpu().numpy() if is_tensor else _migrate_palette(value)
    return replace(state, **arrays)
