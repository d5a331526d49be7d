"""The matte of a selection in the frame in which it was made."""

from __future__ import annotations

import threading
from collections.abc import Sequence
from contextlib import closing

import numpy as np

from scenivid.engine.analysis.source import SourceAnalysis
from scenivid.errors import ConfigError, InputError
from scenivid.imaging.filters import to_uint8
from scenivid.imaging.planes import Grey
from scenivid.imaging.reduced_rgb import read_rgb
from scenivid.motion.consistency import working_size
from scenivid.objects import sam
from scenivid.objects.carry import fit_matte, read_logits
from scenivid.objects.footage import Footage
from scenivid.objects.grid import Grid
from scenivid.objects.readings import read_selection
from scenivid.objects.sam import Features, Image
from scenivid.objects.selection import Selection

NEEDS_FILE = "--object needs a file or an image sequence as the source, because it reads the frames twice"
_MATTE_SIDE = 640
"""The longer side of the frames that are tracked, and so of the mattes."""
_LEAST_PIXELS = 12
"""Of a matte that isn't empty."""


class ObjectPicker:
    """Answers clicks on one source. Further clicks in the same frame are quick. It is thread-safe."""

    def __init__(self, source: SourceAnalysis | None, device: str = "cpu") -> None:
        """Raises `ConfigError` if the frames come from a pipe, a camera or arrays."""
        if source is None or not source.is_rereadable:
            raise ConfigError(NEEDS_FILE)
        self.source, self.device = source, device
        self.size = working_size(source.reader.info.height, source.reader.info.width, _MATTE_SIDE)
        """Height and width of the mattes."""
        grid = Grid.of(float(source.reader.info.rate_hz), is_dense=device.startswith("cuda"))
        self.footage = Footage(self.read, self.size, grid)
        self.lock = threading.RLock()
        """It guards `footage`, and the tracks that share it."""

    def matte(self, selection: Selection) -> Grey:
        """The opacity of the thing in 0..255, at `size`. Tracking begins with exactly this matte.

        Raises:
            ConfigError: the time is beyond the end, or nothing is selected.
            DependencyError, CheckpointError: as `load_sam`.
        """
        image, features = self.encode(self.source.frame_at(selection.time_s))
        logits = read_selection(sam.load_sam(self.device), image, features, selection)
        matte = fit_matte(read_logits(logits, self.size), image)
        if np.count_nonzero(matte > 127) < _LEAST_PIXELS:
            raise ConfigError("nothing is selected there: move the points, or draw a box around the thing")
        return matte

    def read(self, frames: Sequence[int]) -> list[Image]:
        """Read frames in any order. A damaged one is replaced by the nearest of the others.

        Raises:
            InputError: none can be read, or the source has been replaced.
        """
        source, path = self.source, self.source.reader.info.path
        with closing(source.read(sorted(set(frames)), self.size)) as clips:
            images = {index: to_uint8(np.dstack(list(read_rgb(clip, self.size)))) for index, clip in clips}
        if not source.is_unchanged:
            raise InputError(f"{path} or its LUT was changed while --object read it: run the command again")
        if not images:
            raise InputError(f"{path}: --object can't read the frames at {source.seconds(frames[0]):.3f} s")
        return [images[one if one in images else min(images, key=lambda at: abs(at - one))] for one in frames]

    def encode(self, frame: int) -> tuple[Image, Features]:
        """A frame with its features. Those of the last few frames are kept."""
        with self.lock:
            model = sam.load_sam(self.device)
            self.footage.move_to(frame)
            return self.footage.peek(frame), self.footage.encode(model, frame)
