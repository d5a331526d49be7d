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
from typing import TYPE_CHECKING, Any

from scenivid import aliases

# OpenVINO, Ray and Hugging Face's libraries tell their makers that they are used, unless these are set.
for _variable, _no in (
    ("OPENVINO_TELEMETRY_OPTOUT", "1"),
    ("RAY_USAGE_STATS_ENABLED", "0"),
    ("HF_HUB_DISABLE_TELEMETRY", "1"),
):
    os.environ.setdefault(_variable, _no)

if TYPE_CHECKING:
    from scenivid.batch.jobs import Job, Result, find_jobs, run_jobs
    from scenivid.batch.sources import SkippedPath
    from scenivid.effects.settings import Effects
    from scenivid.effects.textures.parameters import (
        Film,
        Paper,
        Pen,
        Posterize,
        Screentone,
        Textures,
        Wash,
    )
    from scenivid.engine import Report, StylizeSettings, stylize
    from scenivid.engine.prestylized.deflicker import deflicker_video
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
    from scenivid.imaging.colour import Matrix
    from scenivid.keyframes.prepare import keyframe_settings
    from scenivid.machine.cores import Threads
    from scenivid.motion.consistency import Motion, estimate_motion
    from scenivid.motion.estimators import FlowEstimator, open_estimator
    from scenivid.pixels import Clip, Layout, StoredClip
    from scenivid.stages.deflicker.tensors import DeflickerState, deflicker
    from scenivid.stages.propagate.coverage import Keyframe, Keyframes, UncertainFrame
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
    from scenivid.video.writing.video_track.segments import Segment, WorkDirectory
    from scenivid.video.writing.writer import VideoWriter, WriterSettings, open_writer

_PUBLIC = {
    "scenivid.batch.jobs": ["Job", "Result", "find_jobs", "run_jobs"],
    "scenivid.batch.sources": ["SkippedPath"],
    "scenivid.effects.settings": ["Effects"],
    "scenivid.effects.textures.parameters": [
        "Film",
        "Paper",
        "Pen",
        "Posterize",
        "Screentone",
        "Textures",
        "Wash",
    ],
    "scenivid.engine": ["Report", "StylizeSettings", "stylize"],
    "scenivid.engine.prestylized.deflicker": ["deflicker_video"],
    "scenivid.engine.stream": ["FrameStylizer", "StyledFrame", "frames"],
    "scenivid.errors": [
        "Cancelled",
        "CheckpointError",
        "ConfigError",
        "DataError",
        "DependencyError",
        "DivergedError",
        "InputError",
        "OutputError",
        "ScenividError",
    ],
    "scenivid.evaluation.flicker": ["FlickerSettings", "evaluate_flicker"],
    "scenivid.evaluation.images": ["ImagesReport", "ImagesSettings", "evaluate_images"],
    "scenivid.evaluation.lockstep": ["Window"],
    "scenivid.evaluation.results": ["FlickerReport", "Row"],
    "scenivid.imaging.colour": ["Matrix"],
    "scenivid.keyframes.prepare": ["keyframe_settings"],
    "scenivid.stages.propagate.coverage": ["Keyframe", "Keyframes", "UncertainFrame"],
    "scenivid.machine.cores": ["Threads"],
    "scenivid.motion.consistency": ["Motion", "estimate_motion"],
    "scenivid.motion.estimators": ["FlowEstimator", "open_estimator"],
    "scenivid.pixels": ["Clip", "Layout", "StoredClip"],
    "scenivid.stages.deflicker.tensors": ["DeflickerState", "deflicker"],
    "scenivid.styles.card": ["ModelCard", "read_card"],
    "scenivid.styles.checkpoint": ["load_checkpoint", "save_checkpoint"],
    "scenivid.styles.interface": ["Stylizer"],
    "scenivid.styles.onnx.options": ["OnnxOptions"],
    "scenivid.styles.zoo": ["load_style"],
    "scenivid.video.info": ["AudioInfo", "ColorInfo", "VideoInfo"],
    "scenivid.video.open": ["open_video", "probe"],
    "scenivid.video.reading.reader": ["VideoReader"],
    "scenivid.video.reading.settings": ["ReadSettings"],
    "scenivid.video.side_data": ["HdrLevels", "SideData", "SphericalMapping"],
    "scenivid.video.writing.video_track.segments": ["Segment", "WorkDirectory"],
    "scenivid.video.writing.writer": ["VideoWriter", "WriterSettings", "open_writer"],
}
_HOME = {name: f"{module}.{name}" for module, names in _PUBLIC.items() for name in names}

__all__ = [
    "AudioInfo",
    "Cancelled",
    "CheckpointError",
    "Clip",
    "ColorInfo",
    "ConfigError",
    "DataError",
    "DeflickerState",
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
    "Segment",
    "SideData",
    "SkippedPath",
    "SphericalMapping",
    "StoredClip",
    "StyledFrame",
    "StylizeSettings",
    "Stylizer",
    "Textures",
    "Threads",
    "UncertainFrame",
    "VideoInfo",
    "VideoReader",
    "VideoWriter",
    "Wash",
    "Window",
    "WorkDirectory",
    "WorkPlace",
    "WriterSettings",
    "deflicker",
    "deflicker_video",
    "estimate_motion",
    "evaluate_flicker",
    "evaluate_images",
    "find_jobs",
    "frames",
    "keyframe_settings",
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
_HOME |= {
    old.partition(":")[2]: _HOME[new]
    for old, new in aliases.ALIASES.items()
    if old.partition(":")[2] in __all__ and new in _HOME
}


def __getattr__(name: str) -> Any:
    if name not in _HOME:
        raise AttributeError(f"module 'scenivid' has no attribute {name!r}")
    try:
        return aliases.load(_HOME[name])
    except ModuleNotFoundError as error:
        from scenivid.machine.lazy import explain_import_error

        raise explain_import_error(
            error, "eval" if ".evaluation.images." in _HOME[name] else "torch"
        ) from error


def __dir__() -> list[str]:
    return __all__
