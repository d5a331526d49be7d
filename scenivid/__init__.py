"""Video stylization with temporal coherence.

    from pathlib import Path
    import scenivid

    report = scenivid.stylize(Path("in.mp4"), Path("out.mp4"), scenivid.StylizeSettings(strength=0.8))

    for pixels, pts in scenivid.frames("in.mp4"):  # numpy, [H, W, 3]
        ...

The names below are the public API; they load on first use, so that importing the package is quick.
"""

from __future__ import annotations

import os
from importlib import import_module
from typing import TYPE_CHECKING, Any

from scenivid import moved as moved  # so that former names of modules are found

# OpenVINO, Ray and Hugging Face's libraries tell their makers that they are used, unless these are set.
for _variable, _no in (
    ("OPENVINO_TELEMETRY_OPTOUT", "1"),
    ("RAY_USAGE_STATS_ENABLED", "0"),
    ("HF_HUB_DISABLE_TELEMETRY", "1"),
):
    os.environ.setdefault(_variable, _no)

if TYPE_CHECKING:
    from scenivid.batch.jobs import Job, Result, find_jobs, run_jobs
    from scenivid.batch.sources import PassedOver
    from scenivid.colour import Matrix
    from scenivid.engine import Report, StylizeSettings, stylize
    from scenivid.engine.painted_film.film import steady_film
    from scenivid.engine.stream import FrameStylizer, StyledFrame, frames
    from scenivid.errors import (
        Cancelled,
        CheckpointError,
        ConfigError,
        DataError,
        DependencyError,
        DivergedError,
        InputError,
        OutputError,
        ScenividError,
    )
    from scenivid.evaluation.flicker import FlickerSettings, evaluate_flicker
    from scenivid.evaluation.images import ImagesReport, ImagesSettings, evaluate_images
    from scenivid.evaluation.lockstep import Window
    from scenivid.evaluation.results import FlickerReport, Row
    from scenivid.flow.consistency import Motion, estimate_motion
    from scenivid.flow.estimators import FlowEstimator, open_estimator
    from scenivid.machine.cores import Threads
    from scenivid.painted.film import painted_settings
    from scenivid.pixels import Clip, Layout, StoredClip
    from scenivid.stages.composite.effects import Effects
    from scenivid.stages.composite.textures.parameters import (
        Film,
        Paper,
        Pen,
        Posterize,
        Screentone,
        Textures,
        Wash,
    )
    from scenivid.stages.deflicker.tensors import Memory, steady
    from scenivid.stages.stylize.keyframes import Doubt, Keyframe, Keyframes
    from scenivid.styles.card import ModelCard, read_card
    from scenivid.styles.checkpoint import load_checkpoint, save_checkpoint
    from scenivid.styles.interface import Stylizer
    from scenivid.styles.onnx.options import OnnxOptions
    from scenivid.styles.zoo import load_style
    from scenivid.video.info import AudioInfo, ColorInfo, VideoInfo
    from scenivid.video.open import open_video, probe
    from scenivid.video.reading.reader import VideoReader
    from scenivid.video.reading.settings import ReadSettings
    from scenivid.video.side_data import HdrLevels, SideData, SphericalMapping
    from scenivid.video.writing.picture.pieces import Piece, WorkPlace
    from scenivid.video.writing.writer import VideoWriter, WriterSettings, open_writer

_NAMES = {
    "colour": "Matrix",
    "engine": "Report StylizeSettings stylize",
    "engine.painted_film.film": "steady_film",
    "engine.stream": "FrameStylizer StyledFrame frames",
    "errors": "Cancelled CheckpointError ConfigError DataError DependencyError DivergedError InputError"
    " OutputError ScenividError",
    "evaluation.flicker": "FlickerSettings evaluate_flicker",
    "evaluation.images": "ImagesReport ImagesSettings evaluate_images",
    "evaluation.lockstep": "Window",
    "evaluation.results": "FlickerReport Row",
    "flow.consistency": "Motion estimate_motion",
    "flow.estimators": "FlowEstimator open_estimator",
    "batch.jobs": "Job Result find_jobs run_jobs",
    "batch.sources": "PassedOver",
    "machine.cores": "Threads",
    "painted.film": "painted_settings",
    "pixels": "Clip Layout StoredClip",
    "stages.composite.effects": "Effects",
    "stages.composite.textures.parameters": "Film Paper Pen Posterize Screentone Textures Wash",
    "stages.stylize.keyframes": "Doubt Keyframe Keyframes",
    "stages.deflicker.tensors": "Memory steady",
    "styles.card": "ModelCard read_card",
    "styles.checkpoint": "load_checkpoint save_checkpoint",
    "styles.onnx.options": "OnnxOptions",
    "styles.interface": "Stylizer",
    "styles.zoo": "load_style",
    "video.info": "AudioInfo ColorInfo VideoInfo",
    "video.open": "open_video probe",
    "video.reading.reader": "VideoReader",
    "video.reading.settings": "ReadSettings",
    "video.side_data": "HdrLevels SideData SphericalMapping",
    "video.writing.picture.pieces": "Piece WorkPlace",
    "video.writing.writer": "VideoWriter WriterSettings open_writer",
}
"""Public names by the module they live in."""
_HOME = {name: module for module, names in _NAMES.items() for name in names.split()}

__all__ = [
    "AudioInfo",
    "Cancelled",
    "CheckpointError",
    "Clip",
    "ColorInfo",
    "ConfigError",
    "DataError",
    "DependencyError",
    "DivergedError",
    "Doubt",
    "Effects",
    "Film",
    "FlickerReport",
    "FlickerSettings",
    "FlowEstimator",
    "FrameStylizer",
    "HdrLevels",
    "ImagesReport",
    "ImagesSettings",
    "InputError",
    "Job",
    "Keyframe",
    "Keyframes",
    "Layout",
    "Matrix",
    "Memory",
    "ModelCard",
    "Motion",
    "OnnxOptions",
    "OutputError",
    "Paper",
    "PassedOver",
    "Pen",
    "Piece",
    "Posterize",
    "ReadSettings",
    "Report",
    "Result",
    "Row",
    "ScenividError",
    "Screentone",
    "SideData",
    "SphericalMapping",
    "StoredClip",
    "StyledFrame",
    "StylizeSettings",
    "Stylizer",
    "Textures",
    "Threads",
    "VideoInfo",
    "VideoReader",
    "VideoWriter",
    "Wash",
    "Window",
    "WorkPlace",
    "WriterSettings",
    "estimate_motion",
    "evaluate_flicker",
    "evaluate_images",
    "find_jobs",
    "frames",
    "load_checkpoint",
    "load_style",
    "open_estimator",
    "open_video",
    "open_writer",
    "painted_settings",
    "probe",
    "read_card",
    "run_jobs",
    "save_checkpoint",
    "steady",
    "steady_film",
    "stylize",
]


def __getattr__(name: str) -> Any:
    if name not in _HOME:
        raise AttributeError(f"module 'scenivid' has no attribute {name!r}")
    try:
        return getattr(import_module(f"scenivid.{_HOME[name]}"), name)
    except ModuleNotFoundError as error:
        from scenivid.machine.lazy import understood

        raise understood(error, "eval" if _HOME[name] == "evaluation.images" else "torch") from error


def __dir__() -> list[str]:
    return __all__
