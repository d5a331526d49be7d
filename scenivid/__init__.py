"""Video stylization with temporal coherence.

    from pathlib import Path
    import scenivid

    report = scenivid.stylize(Path("in.mp4"), Path("out.mp4"), scenivid.StylizeSettings(strength=0.8))

    for pixels, pts in scenivid.frames("in.mp4"):  # numpy, [H, W, 3]
        ...

The names below are the public API, and every other module and name is private. They load on first use, so
that importing the package is quick.
"""

from __future__ import annotations

import os
from pkgutil import resolve_name
from typing import TYPE_CHECKING, Any

# OpenVINO, Ray and Hugging Face's libraries tell their makers that they are used, unless these are set.
for _variable, _no in (
    ("OPENVINO_TELEMETRY_OPTOUT", "1"),
    ("RAY_USAGE_STATS_ENABLED", "0"),
    ("HF_HUB_DISABLE_TELEMETRY", "1"),
):
    os.environ.setdefault(_variable, _no)

if TYPE_CHECKING:  # `as` marks a name as exported for type checkers
    from scenivid.batch.jobs import Job as Job
    from scenivid.batch.jobs import Result as Result
    from scenivid.batch.jobs import find_jobs as find_jobs
    from scenivid.batch.jobs import run_jobs as run_jobs
    from scenivid.batch.sources import SkippedPath as SkippedPath
    from scenivid.effects.settings import Effects as Effects
    from scenivid.effects.textures.parameters import Film as Film
    from scenivid.effects.textures.parameters import Paper as Paper
    from scenivid.effects.textures.parameters import Pen as Pen
    from scenivid.effects.textures.parameters import Posterize as Posterize
    from scenivid.effects.textures.parameters import Screentone as Screentone
    from scenivid.effects.textures.parameters import Textures as Textures
    from scenivid.effects.textures.parameters import Wash as Wash
    from scenivid.engine import Report as Report
    from scenivid.engine import StylizeSettings as StylizeSettings
    from scenivid.engine import stylize as stylize
    from scenivid.engine.prestylized.deflicker import deflicker_video as deflicker_video
    from scenivid.engine.stream import FrameStylizer as FrameStylizer
    from scenivid.engine.stream import StyledFrame as StyledFrame
    from scenivid.engine.stream import frames as frames
    from scenivid.errors import ArgumentTypeError as ArgumentTypeError
    from scenivid.errors import Cancelled as Cancelled
    from scenivid.errors import CheckpointError as CheckpointError
    from scenivid.errors import ConfigError as ConfigError
    from scenivid.errors import DataError as DataError
    from scenivid.errors import DependencyError as DependencyError
    from scenivid.errors import DivergedError as DivergedError
    from scenivid.errors import InputError as InputError
    from scenivid.errors import OutputError as OutputError
    from scenivid.errors import ScenividError as ScenividError
    from scenivid.evaluation.flicker import FlickerSettings as FlickerSettings
    from scenivid.evaluation.flicker import evaluate_flicker as evaluate_flicker
    from scenivid.evaluation.hotspots import Hotspot as Hotspot
    from scenivid.evaluation.images import ImagesReport as ImagesReport
    from scenivid.evaluation.images import ImagesSettings as ImagesSettings
    from scenivid.evaluation.images import evaluate_images as evaluate_images
    from scenivid.evaluation.lockstep import Window as Window
    from scenivid.evaluation.results import FlickerReport as FlickerReport
    from scenivid.evaluation.results import Row as Row
    from scenivid.evaluation.sync import SyncFault as SyncFault
    from scenivid.imaging.colour import Matrix as Matrix
    from scenivid.keyframe_rendering.coverage import Keyframe as Keyframe
    from scenivid.keyframe_rendering.coverage import Keyframes as Keyframes
    from scenivid.keyframe_rendering.coverage import UncertainFrame as UncertainFrame
    from scenivid.keyframes.files import PaintedImage as PaintedImage
    from scenivid.keyframes.prepare import keyframe_settings as keyframe_settings
    from scenivid.keyframes.review import LocatedKeyframe as LocatedKeyframe
    from scenivid.keyframes.review import locate_keyframes as locate_keyframes
    from scenivid.keyframes.sheets.export import KeyframeSheet as KeyframeSheet
    from scenivid.keyframes.sheets.export import save_sheets as save_sheets
    from scenivid.keyframes.sheets.prompts import SHEET_PROMPTS as SHEET_PROMPTS
    from scenivid.machine.cores import Threads as Threads
    from scenivid.motion.consistency import Motion as Motion
    from scenivid.motion.consistency import estimate_motion as estimate_motion
    from scenivid.motion.estimators import FlowEstimator as FlowEstimator
    from scenivid.motion.estimators import open_estimator as open_estimator
    from scenivid.pixels import Clip as Clip
    from scenivid.pixels import Layout as Layout
    from scenivid.pixels import StoredClip as StoredClip
    from scenivid.stages.deflicker.tensors import DeflickerState as DeflickerState
    from scenivid.stages.deflicker.tensors import deflicker as deflicker
    from scenivid.styles.card import ModelCard as ModelCard
    from scenivid.styles.card import read_card as read_card
    from scenivid.styles.checkpoint import load_checkpoint as load_checkpoint
    from scenivid.styles.checkpoint import save_checkpoint as save_checkpoint
    from scenivid.styles.interface import Stylizer as Stylizer
    from scenivid.styles.onnx.options import OnnxOptions as OnnxOptions
    from scenivid.styles.zoo import load_style as load_style
    from scenivid.video.info import AudioInfo as AudioInfo
    from scenivid.video.info import ColorInfo as ColorInfo
    from scenivid.video.info import VideoInfo as VideoInfo
    from scenivid.video.open import open_video as open_video
    from scenivid.video.open import probe as probe
    from scenivid.video.reading.reader import VideoReader as VideoReader
    from scenivid.video.reading.settings import ReadSettings as ReadSettings
    from scenivid.video.side_data import HdrLevels as HdrLevels
    from scenivid.video.side_data import SideData as SideData
    from scenivid.video.side_data import SphericalMapping as SphericalMapping
    from scenivid.video.writing.video_track.segments import Segment as Segment
    from scenivid.video.writing.video_track.segments import WorkDirectory as WorkDirectory
    from scenivid.video.writing.writer import VideoWriter as VideoWriter
    from scenivid.video.writing.writer import WriterSettings as WriterSettings
    from scenivid.video.writing.writer import open_writer as open_writer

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
        "ArgumentTypeError",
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
    "scenivid.evaluation.hotspots": ["Hotspot"],
    "scenivid.evaluation.results": ["FlickerReport", "Row"],
    "scenivid.evaluation.sync": ["SyncFault"],
    "scenivid.imaging.colour": ["Matrix"],
    "scenivid.keyframes.files": ["PaintedImage"],
    "scenivid.keyframes.prepare": ["keyframe_settings"],
    "scenivid.keyframes.review": ["LocatedKeyframe", "locate_keyframes"],
    "scenivid.keyframes.sheets.export": ["KeyframeSheet", "save_sheets"],
    "scenivid.keyframes.sheets.prompts": ["SHEET_PROMPTS"],
    "scenivid.keyframe_rendering.coverage": ["Keyframe", "Keyframes", "UncertainFrame"],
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
_HOME = {name: f"{module}:{name}" for module, names in _PUBLIC.items() for name in names}
if not TYPE_CHECKING:  # to a type checker, a computed list would export nothing
    __all__ = sorted(_HOME)


def __getattr__(name: str) -> Any:
    if name not in _HOME:
        raise AttributeError(f"module 'scenivid' has no attribute {name!r}")
    try:
        return resolve_name(_HOME[name])
    except ModuleNotFoundError as error:
        from scenivid.machine.lazy import explain_import_error

        raise explain_import_error(
            error, "eval" if ".evaluation.images:" in _HOME[name] else "torch"
        ) from error


def __dir__() -> list[str]:
    return sorted(_HOME)
