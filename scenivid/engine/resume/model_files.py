"""Identifies the models that a run loads besides its style, so that it resumes only with the same ones."""

from __future__ import annotations

from collections.abc import Container, Mapping
from pathlib import Path
from typing import Any

from scenivid.engine.settings import StylizeSettings
from scenivid.styles.interface import Stylizer
from scenivid.video.digests import file_digest
from scenivid.weights.extras import DINO, FACE_EMBEDDING


def identify_models(
    settings: StylizeSettings,
    style: Stylizer,
    resolved: Mapping[str, Any],
    has_matte: bool,
    first_models: Container[str] | None = None,
) -> dict[str, str]:
    """Return a digest of each model by its name. Files that the settings name are in the `Fingerprint`.

    Args:
        resolved: `Chain.resolved`, after all models have been loaded.
        has_matte: as `Plan.matte`.
        first_models: as in `Request`.
    """
    files = {path.name: path for path in style.companions}
    if (flow := resolved["flow"]).startswith("raft") and settings.flow_weights is None:
        from scenivid.motion.raft import built_in_weights, cached_weights

        if path := cached_weights(flow) or built_in_weights(flow):
            files[flow] = path
    if settings.effects.sky is not None:
        from scenivid.perception import sky

        files["sky-segmenter"] = sky.WEIGHTS
    has_cels = has_matte and settings.layers == "on" and style.card.flats
    if settings.captions == "keep" or settings.effects.sky is not None or has_cels:
        from scenivid.perception import overlays

        files["overlay-matte"] = overlays.WEIGHTS
    has_faces = resolved.get("face_models") == "loaded"
    if has_matte or has_faces:
        from scenivid.perception import people_parser

        files["people-parser"] = people_parser.WEIGHTS
    if has_matte and has_faces and settings.layers == "on":  # journals list it even without a drawing
        from scenivid.perception.faces import colours

        files["person-colours"] = colours.WEIGHTS
    packages = {}
    if has_faces:
        from scenivid.perception.faces import accessory_model
        from scenivid.weights.wheel import FACES, find_extras, find_optional

        files["accessories"] = accessory_model.WEIGHTS
        packages[FACES.name] = FACES.package  # loading verifies the checksums of its files
        allowed = allow_face_models(settings, first_models)
        files |= find_extras(FACES, allowed) | find_optional(FACES, allowed)
    if DINO.name in files:
        from scenivid.perception import scene_model

        files["scene-model"] = scene_model.WEIGHTS
        files["pet-features"] = scene_model.PET_WEIGHTS
        files["sky-decoder"] = scene_model.SKY_WEIGHTS
    return packages | {name: file_digest(path) for name, path in files.items()}


def allow_face_models(settings: StylizeSettings, first_models: Container[str] | None = None) -> set[str]:
    """The names of the optional face models that a run may use. `first_models` is as in `Request`."""
    from scenivid.weights.wheel import FACES

    names = {*FACES.extras, *(Path(name).stem for name in FACES.optional)}
    if settings.face_recognition == "off":
        names -= {file.name for file in FACE_EMBEDDING}
    return {name for name in names if first_models is None or name in first_models}


def describe_model_changes(before: Mapping[str, str], now: Mapping[str, str]) -> list[str]:
    """Describe for the user how two results of `identify_models` differ."""
    changes = []
    for name in sorted(before.keys() | now.keys()):
        if name not in before:
            changes.append(f"the run began without the model {name}, which is installed now")
        elif name not in now:
            changes.append(f"the model {name} is missing now")
        elif before[name] != now[name]:
            changes.append(f"the model {name} has changed")
    return changes
