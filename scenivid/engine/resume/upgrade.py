"""Upgrades the journals, stage states and batch records of earlier releases to the current format.

A stopped run continues with the look in which it began. Old drawing code isn't kept, so if a feature of that
run is drawn differently now, `find_outdated_feature` names it, and the run begins again.

What a release never measured can't be converted, so it is optional in the current format: the black bars and
the transitions of `ShotTracker`, the previous source frame of textures and of interpolation, and
`Boundary.outcomes`.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import fields, replace
from pathlib import Path
from typing import Any

import numpy as np

from scenivid.engine.default_style import with_default
from scenivid.engine.inference_sizes import VIDEO_SIDE
from scenivid.engine.plan import COLOUR_MEMORY
from scenivid.engine.resume.fingerprint import DRAWING_VERSION, Fingerprint, file_digest, weights_digest
from scenivid.engine.settings import StylizeSettings, with_keyframes
from scenivid.engine.style_source import KeyframeSource
from scenivid.errors import ScenividError
from scenivid.options import PLAIN_STYLE, SCENE_STYLE
from scenivid.renamed import rename_keys
from scenivid.stages.shots import States
from scenivid.stages.stylize.palette_transfer import PaletteState, ToneMap
from scenivid.styles.interface import Stylizer
from scenivid.styles.paths import earlier_versions, find_local, unshadow_preset
from scenivid.styles.zoo import card_of
from scenivid.video.container import is_pipe
from scenivid.video.image_order import DEFAULT_READING
from scenivid.video.open import probe
from scenivid.video.reading.settings import ReadSettings

CONVERTED_TO = "converted_to"
"""The resolved setting of a run whose stages get converted frames as planes."""
_UNCHANGED_SINCE = {
    "cels": 13,
    "flats": 13,
    "faces": 13,
    "only": 7,
    "onnx": 6,
    "sky": 13,
    "textures": 3,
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
_DATES_READ_SINCE = 11
"""The `DRAWING_VERSION` of release 1.8, which ordered images by the times in their names."""
_FORMER_ORDERS = {
    "as in 1.7": ("name",),
    "as in 1.8": ("time", "name"),
    "as in 1.9": (DEFAULT_READING,),
}
"""How the releases without `--order` read the names of each image sequence."""
_STAGE_NAMES = {"flow": "analyse", "translate": "stylize", "steady": "deflicker", "between": "interpolate"}
"""The names under which earlier releases stored the states of stages, and today's."""
_UNVERSIONED_RECORDS = 4
"""The last `DRAWING_VERSION` that batch records didn't state."""
_RELEASED_DIGESTS = {
    "ceb99d7e915959272198": "458c63e11390a00f566a",  # cel
    "5ec60abc73bf80f5f785": "649fc079befbddb09233",  # cel-5
    "d077db27ece66a7403c2": "7051f25271cfade073d3",  # aozora
    "5d2e7dae0a51069d8852": "a5b97b92555991d8ad38",  # aozora-5
    "82a2e1f36a80f95c2e41": "c73328a6d1fa20e23ab7",  # gouache
    "5401c0673d52ad955989": "348e8605bbca4e17d3f7",  # gouache-5
}
"""Maps the digests of built-in models whose cards were corrected to those that earlier runs recorded."""
_KEYFRAME_CACHE = re.compile(r"[0-9a-f]{16,}\.(?:safetensors|npz)")
"""The style in journals of earlier releases' `--painted` runs: a digest of the video and its keyframes. The
.npz files can still be used, unlike the .safetensors networks. Current names add a version to the digest."""
_FLOW_INDEX = re.compile(r"[0-9a-f]{24}\.v8(?:\.[0-9a-f]{8})?\.npz")
"""The same for releases that had only optical flow, with or without face models."""
_METHOD_INDEX = re.compile(r"[0-9a-f]{24}\.v8\.method-[0-9a-f]{8}\.npz")
"""The same for releases that choose between optical flow and cels."""


def upgrade_journal(values: Mapping[str, Any]) -> dict[str, Any]:
    """Convert the contents of a journal.json."""
    fingerprint = {"drawing": values.get("drawing", 1), **values["made"]}
    resolved = dict(values["settled"])
    if resolved.get("engine") == "onnx":  # lite models ran on this engine
        resolved["engine"] = "openvino"
    if resolved and fingerprint["drawing"] < _MODELS_RECORDED_SINCE:
        resolved["models"] = None
    if resolved and "order" not in fingerprint["settings"]:
        resolved["order"] = _name_former_order(fingerprint["drawing"])
    fingerprint["settings"] = rename_keys(fingerprint["settings"])
    return {**values, "made": fingerprint, "settled": rename_keys(resolved)}


def began_in_rgb(resolved: Mapping[str, Any]) -> bool:
    """Whether a stopped run got converted frames as RGB, as up to 1.4. Its saved states then need RGB too."""
    return bool(resolved) and CONVERTED_TO not in resolved


def began_as_two_videos(resolved: Mapping[str, Any]) -> bool:
    """Whether a stopped run deflickers a single video as two, as up to 1.6. Only then has it an engine."""
    return "engine" in resolved


def began_at_source_size(resolved: Mapping[str, Any]) -> bool:
    """Whether a stopped run has its source's size, as up to 1.6 even with a larger stylized video."""
    return bool(resolved) and "output_size" not in resolved


def began_without_colour_memory(resolved: Mapping[str, Any]) -> bool:
    return bool(resolved) and COLOUR_MEMORY not in resolved


def kept_orders(resolved: Mapping[str, Any]) -> tuple[str, ...]:
    """The `ReadSettings.known_orders` with which a stopped run keeps the order of its images."""
    order = resolved.get("order")
    return () if order is None else _FORMER_ORDERS.get(order, (order,))


def kept_inference_size(resolved: Mapping[str, Any]) -> int | str:
    """`--inference-size` for a stopped drawing with a painted sky, which had more pixels up to 1.6."""
    side = min(map(int, re.findall(r"\d+", resolved.get("inference_size", ""))), default=0)
    return side if side > VIDEO_SIDE else "auto"


def upgrade_states(states: States) -> States:
    """Convert the saved state of the stages."""
    renamed = {_STAGE_NAMES.get(name, name): state for name, state in states}
    upgraded = {name: _upgrade_stage(name, state) for name, state in renamed.items()}
    if (selector := upgraded.pop("select", None)) is not None:
        # A run that reused tiles kept the deflickering's weights in their selector.
        stored = upgraded["deflicker"]
        history = stored if isinstance(stored, Mapping) else stored[1]
        upgraded["deflicker"] = not history, {**selector, **history} if history else {}
    return tuple(upgraded.items())


def read_recorded_fingerprint(values: Mapping[str, Any]) -> Fingerprint:
    """Read a fingerprint from a batch record."""
    return Fingerprint(
        **{"drawing": _UNVERSIONED_RECORDS, **values, "settings": rename_keys(values["settings"])}
    )


def upgrade_fingerprint(previous: Fingerprint, current: Fingerprint) -> Fingerprint:
    """Restate a stored fingerprint, so that it differs from `current` only where the result would."""
    settings = dict(previous.settings)
    # Before `--quality`, results had the best quality, which satisfies the standard one too.
    quality = current.settings.get("quality", "standard")
    settings.setdefault("quality", "best" if quality == "draft" else quality)
    # Before `--audio`, it was always copied, which is no reason to render a finished output again.
    settings.setdefault("audio", current.settings.get("audio", "auto"))
    # Before `--strip-location`, the location was kept, which suits either value; see `_is_unused`.
    settings.setdefault("strip_location", current.settings.get("strip_location", True))
    may_follow_clouds = previous.drawing < _DEFAULT_DRIFT_SINCE and settings.get("sky_drift", 1) == 1
    if may_follow_clouds and current.settings.get("sky_drift", 1) is None:
        settings["sky_drift"] = None
    for name, value in current.settings.items():
        recorded = settings.get(name, getattr(StylizeSettings, name, None))
        if recorded != value and _is_unused(name, previous, current):
            settings[name] = value
    if _has_weights(previous, weights := current.settings.get("network")):
        settings["network"] = weights
    return replace(previous, settings=settings)


def adopt_settings(previous: Fingerprint, settings: StylizeSettings) -> StylizeSettings:
    """Adopt the default style, model version, quality and keyframe cache with which a stopped run began."""
    if former := former_default(previous):
        settings = with_default(settings, former)
    if settings.quality == "standard" and previous.settings.get("quality", "best") == "best":
        settings = replace(settings, quality="best")
    file, usable = _keyframe_cache(previous)
    index = settings.carried
    if file and usable and index and file.stem == index.name.partition(".")[0]:
        return with_keyframes(settings, file)  # it was made from the same keyframes
    settings = _adopt_index(previous, settings)
    return replace(settings, style=model_version_of(settings.style, previous))


def former_default(previous: Fingerprint) -> str | None:
    """The style of a run, if that was an earlier release's default. No record says whether it was named."""
    style = previous.settings.get("style")
    if style in (PLAIN_STYLE, *earlier_versions(PLAIN_STYLE)):
        return PLAIN_STYLE
    return SCENE_STYLE if style in (SCENE_STYLE, unshadow_preset(SCENE_STYLE)) else None


def model_version_of(style: str, previous: Fingerprint) -> str:
    """Return the name of the earlier model version of `style` that a previous run used, or else `style`."""
    used = (name for name in earlier_versions(style) if _has_weights(previous, weights_digest(name)))
    return next(used, style)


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
    cache_file, usable = _keyframe_cache(previous)
    if cache_file and not usable and now.get("carried") and before.get("network") != now.get("network"):
        return "propagated keyframes"
    if _has_lost_its_index(previous, current):
        return "propagated keyframes"
    changed = _changed_features(previous)
    if "flats" in changed and (stylizer.card.flats if stylizer else _both_have_flats(previous, current)):
        return "drew this style"
    effects = {name for name in changed if before.get(name) and now.get(name)}
    if effects & {"faces", "only"}:
        return "found and drew people"
    if "sky" in effects:
        return "painted skies"
    if "textures" in effects and probe(current.source).sample_aspect != 1:
        return "drew on non-square pixels"
    if (
        "onnx" in effects
        and _has_weights(previous, now.get("network"))
        and _was_misread(str(now["style"]), previous)
    ):
        return "ran this ONNX model"
    return None


def is_earlier_drawing(done: Fingerprint, current: Fingerprint, settings: StylizeSettings) -> bool:
    """Whether a finished output differs from `current` only in how its release defined the style."""
    if "flats" not in _changed_features(done) or done.settings.get("style") != settings.style:
        return False
    unchanged = (name for name, value in settings.look.options.items() if getattr(settings, name) == value)
    of_style = {"network", "grade", "textures", *unchanged}
    updated = {name: value for name, value in current.settings.items() if name in of_style}
    done = upgrade_fingerprint(replace(done, settings={**done.settings, **updated}), current)
    return _has_flats(current) and not done.differences(current)


def _name_former_order(drawing: int) -> str:
    if drawing < _DATES_READ_SINCE:
        return "as in 1.7"
    return "as in 1.8" if drawing == _DATES_READ_SINCE else "as in 1.9"


def _is_unused(name: str, previous: Fingerprint, current: Fingerprint) -> bool:
    """Whether a setting had no effect on a recorded run, so that its current value is no change."""
    before = previous.settings
    now = current.settings
    source = Path(current.source)
    has_only_source = not (before.get("painted_film") or before.get("mask"))
    is_unfiltered = previous.drawing < _DEFAULTS_FILTERED_SINCE
    match name:
        case "face_recognition":  # a release without the option recognized nobody
            return not before.get("faces") or name not in before or not _has_face_embedding()
        case "character" | "keep_face":
            return not before.get("faces")
        case "sky_seed" | "sky_drift" | "sky_detect":
            return not before.get("sky")
        case "line_width" | "auto_exposure" | "layers":
            return not before.get("faces") and _lacks_flats(current)
        case "strip_location":  # a stopped run removes it at its end, and a batch reports it
            return bool(now[name])
        case "tone_map":
            return has_only_source and _is_sdr(source)
        case "order":
            return has_only_source and _has_same_order(previous, current)
        case "hdr":
            return is_unfiltered and now[name] != "keep" and _is_sdr(source)
        case "flow_weights":
            return is_unfiltered and not str(before.get("flow")).startswith("raft")
        case "start":
            return is_unfiltered and before.get(name) == "0" and now[name] is None
    return False


def _has_face_embedding() -> bool:
    from scenivid.weights.extras import EMBEDDING_GRAPH
    from scenivid.weights.wheel import FACES, find_extras  # slow to import

    return bool(find_extras(FACES, [EMBEDDING_GRAPH.name]))


def _has_same_order(previous: Fingerprint, current: Fingerprint) -> bool:
    """Whether both runs put the images of their source in the same order."""
    if "order" in previous.settings:
        before = ReadSettings(order=previous.settings["order"])
    else:
        before = ReadSettings(known_orders=_FORMER_ORDERS[_name_former_order(previous.drawing)])
    now = ReadSettings(order=current.settings["order"])
    try:
        return probe(current.source, before).names == probe(current.source, now).names
    except ScenividError:  # the run reports it
        return False


def _is_sdr(source: Path) -> bool:
    try:
        return not is_pipe(source) and not probe(source).color.hdr
    except ScenividError:  # the run reports it
        return False


def _changed_features(previous: Fingerprint) -> set[str]:
    return {
        name for name, since in _UNCHANGED_SINCE.items() if not since <= previous.drawing <= DRAWING_VERSION
    }


def _has_weights(previous: Fingerprint, digest: str | None) -> bool:
    class_name = digest and digest.partition(" ")[0]  # all that releases up to 1.4 stored of a caller's model
    return previous.settings.get("network") in (
        digest,
        class_name,
        _RELEASED_DIGESTS.get(str(digest), digest),
    )


def _both_have_flats(previous: Fingerprint, current: Fingerprint) -> bool:
    is_renamed = _has_weights(previous, current.settings.get("network"))
    return _has_flats(current) and (is_renamed or _has_flats(previous))


def _has_flats(run: Fingerprint) -> bool:
    """Whether the run's style has flats today. That includes `anime` from before it was based on `ink`."""
    try:
        return card_of(str(run.settings.get("style"))).flats > 0
    except ScenividError:  # it has no model card, or no longer exists
        return False


def _lacks_flats(run: Fingerprint) -> bool:
    """Whether the run uses its style's own model, and that is known to have no flats."""
    style = str(run.settings.get("style"))
    try:
        return _has_weights(run, weights_digest(style)) and card_of(style).flats == 0
    except ScenividError:
        return False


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


def _keyframe_cache(previous: Fingerprint) -> tuple[Path | None, bool]:
    """Return the keyframe cache file of an earlier release's run, if any, and whether it is still usable."""
    file = Path(str(previous.settings.get("style")))
    if not (previous.settings.get("carried") and _KEYFRAME_CACHE.fullmatch(file.name)):
        return None, False
    exists = file.suffix == ".npz" and file.is_file()
    return file, exists and _has_weights(previous, weights_digest(str(file)))


def _has_lost_its_index(previous: Fingerprint, current: Fingerprint) -> bool:
    """Whether a run's keyframe index has left the cache, and this release can't rebuild it."""
    before, now = (Path(str(run.settings.get("style"))).name for run in (previous, current))
    if before == now or before.partition(".")[0] != now.partition(".")[0]:
        return False
    if _METHOD_INDEX.fullmatch(before) and "cels" in _changed_features(previous):
        return previous.settings.get("carried") != current.settings.get("carried")
    return bool(_FLOW_INDEX.fullmatch(before))


def _adopt_index(previous: Fingerprint, settings: StylizeSettings) -> StylizeSettings:
    """Return to the index of the same keyframes that was built by another method or other face models."""
    if not isinstance(source := settings.style_source, KeyframeSource):
        return settings
    index = source.cache
    for file in (index, *sorted(index.parent.glob(f"{index.name.partition('.')[0]}.*.npz"))):
        if file.is_file() and file_digest(file) == previous.settings.get("carried"):
            return with_keyframes(settings, file, source.background.style if source.background else None)
    return settings


def _upgrade_stage(name: str, state: Any) -> Any:
    """Convert the state of one stage; a current one is returned as it is."""
    match name, state:
        case "analyse", motion if not isinstance(motion, tuple):  # effects had no flow of their own
            return motion, None
        case "interpolate", (rgb, stylized):  # without the key frame's source
            return rgb, stylized, None
        case "composite", (previous_frame, layers) if not isinstance(previous_frame, bool):
            return previous_frame is not None, layers
        case _:
            return _upgrade_palette(state)


def _upgrade_palette(state: Any) -> Any:
    """Convert the tensors that the state of `--like` held to arrays."""
    if isinstance(state, tuple):
        return tuple(map(_upgrade_palette, state))
    if not isinstance(state, PaletteState | ToneMap):
        return state
    arrays = {}
    for name in (item.name for item in fields(state) if item.name != "inner"):
        value = getattr(state, name)
        is_tensor = not isinstance(value, ToneMap | np.ndarray | float | None)
        arrays[name] = value.cpu().numpy() if is_tensor else _upgrade_palette(value)
    return replace(state, **arrays)
