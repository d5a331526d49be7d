"""The matte stage. It tracks on the host, for single frames and for CUDA batches alike."""

from __future__ import annotations

from dataclasses import dataclass, replace

import cv2
import numpy as np

from scenivid.imaging.filters import square_kernel
from scenivid.imaging.geometry import lerp
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.reduced_rgb import read_rgb
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.handover import Handover
from scenivid.perception import people_parser
from scenivid.perception.matte import Matte, matte_planes, parser_input_size
from scenivid.perception.scene_map import SceneMap, map_size
from scenivid.perception.scene_model import SceneModel
from scenivid.pixels import Clip, StoredClip
from scenivid.stages.frame import Frame, Part, with_state
from scenivid.stages.matte.limbs import LimbTrack
from scenivid.stages.matte.scene_tracking import SceneTrack, SurveyedMaps
from scenivid.stages.matte.tracking import INTERVAL, PRECISE_INTERVAL, MatteTrack, advance, start, update
from scenivid.stages.pipeline import Stage

_FACES_WEIGHT = 0.3
"""The weight of an observation in `Matte.faces`."""
_PRESENT = 0.5
_LEAST_SUBJECTS = 0.005
"""The share of the frame that the parser's subjects must cover for the scene model to run."""
_PLAIN = 1.5 / 255
"""The most by which a margin varies between adjacent pixels."""
_COVERED = 12 / 255
"""The least by which an inset differs from it."""
_SMALLEST_INSET = square_kernel(3)


@dataclass(frozen=True, eq=False)
class _Observation:
    planes: Plane
    """As from `matte_planes`."""
    faces: Plane
    scene: SceneTrack | None
    limbs: LimbTrack | None


class EstimateMatte(Stage):
    """Give each frame its `Matte`. The people parser sees the whole frame, at cuts and every few frames."""

    name = "matte"
    provides = "matte"
    needs = ("analysis",)
    _state: MatteTrack | None = None

    def __init__(
        self,
        size: tuple[int, int],
        pixel_aspect: float = 1.0,
        precise: bool = False,
        allow_bf16: bool = False,
        holds: bool = False,
        parser: people_parser.Parser | None = None,
        is_painted: bool = False,
        marks_faces: bool = False,
        scene_model: SceneModel | None = None,
        surveyed: SurveyedMaps = (),
    ) -> None:
        """`size` is the frames' height and width, and `pixel_aspect` is as in `Scene`.

        With `precise`, the parser runs twice as often, so the matte lags less behind fast limbs.
        `allow_bf16` is as in `Segmenter`. `holds` keeps unsure decisions until the footage changes.
        `parser` replaces the one that runs on the CPU.
        `is_painted` says that the skin gets a paint, so that the parser also runs whenever a hand is fast.
        `marks_faces` adds `Matte.faces`. `scene_model` overrules the parser, and so do its `surveyed` maps.

        Raises:
            CheckpointError, DependencyError: the parser can't be loaded.
        """
        self._parser = parser or people_parser.people_parser(allow_bf16)
        self._scene_model = scene_model
        self._surveyed = surveyed
        self._holds = holds
        self._is_painted = is_painted
        self._marks_faces = marks_faces
        self._interval = PRECISE_INTERVAL if precise else INTERVAL
        self._input_size = parser_input_size(size[0], size[1] * pixel_aspect)
        self._matte_size = self._input_size[0] // 2, self._input_size[1] // 2

    def __call__(self, part: Part) -> Part:
        if not isinstance(part, Frame):
            sources = (part.source.part(index, index + 1) for index in range(len(part.cuts)))
            mattes = tuple(map(self.step, sources, part.cuts, part.download_motion(), part.handovers))
        elif part.skipped and part.step_motion is None:
            mattes = (self._hold(ages=bool(part.choice and part.choice.camera)),)
        else:
            mattes = (self.step(part.source, part.cut, part.tracking_motion, part.handover),)
        return with_state(replace(part, mattes=mattes), self)

    def step(
        self,
        source: Clip | StoredClip,
        cut: bool,
        motion: PlaneMotion | None,
        handover: Handover | None = None,
    ) -> Matte:
        """Return the matte of the next frame. `motion` leads to the frame of the previous call."""
        image = read_rgb(source, self._matte_size)
        seen, has_inset = None, False
        if cut or motion is None or self._state is None:
            # There is no history to average with, so the parser also sees the mirror image.
            seen = self._observe(source, image, None, None, with_mirror_image=True)
            track = start(image, seen.planes, self._holds)
            faces = seen.faces if self._marks_faces else None
            self._state = replace(track, faces=faces, scene=seen.scene, limbs=seen.limbs)
        elif not (handover and handover.flash):
            track = advance(self._state, image, motion)
            has_inset = self._marks_faces and _has_new_inset(self._state.image, track)
            # A dissolve changes too little in each frame for the flow to fail.
            replaced = handover.content if handover else 0.0
            if replaced:
                track = replace(track, stale=np.maximum(track.stale, np.float32(replaced)))
            if replaced or (handover and handover.light):  # anything may now have the colour of skin
                track = replace(track, limbs=None)
            renews_scene = False
            if track.scene:
                time_s = float(source.pts[0])
                recalled = track.scene.recall(self._surveyed, time_s, motion)
                scene = track.scene.advance(self._read_small(source), time_s, motion, replaced)
                track = replace(track, scene=scene.update(recalled) if recalled else scene)
                renews_scene = recalled is not None or scene.is_old(self._surveyed)
            if renews_scene or track.needs_observation(self._interval, self._is_painted):
                seen = self._observe(source, image, track.scene, track.limbs)
                faces = seen.faces if self._marks_faces else None
                if faces is not None and track.faces is not None:
                    faces = lerp(track.faces, faces, _FACES_WEIGHT)
                track = replace(track, faces=faces, scene=seen.scene, limbs=seen.limbs)
                self._state = update(track, seen.planes, self._interval, self._is_painted)
            else:
                self._state = update(track, None, self._interval)
        return replace(self._state.matte, observed_faces=seen.faces if seen else None, has_inset=has_inset)

    def _hold(self, ages: bool) -> Matte:
        """Repeat the matte of the last drawing. It ages with `--twos`, which holds fast motion too."""
        assert self._state is not None
        self._state = replace(self._state, age=self._state.age + (ages or self._state.is_early))
        return self._state.matte

    def _observe(
        self,
        source: Clip | StoredClip,
        image: Plane,
        scene: SceneTrack | None,
        limbs: LimbTrack | None,
        with_mirror_image: bool = False,
    ) -> _Observation:
        """Run the parser. `image` has the size of the matte, and the tracks were carried to this frame."""
        rgb = cv.merge(list(read_rgb(source, self._input_size)))
        classes = self._parser(rgb)
        faces = classes[people_parser.FACE].copy()
        if with_mirror_image:
            classes = (classes + self._parser(cv.flip(rgb, 1))[..., ::-1]) / 2
        scene = self._renew_scene(source, scene, classes)
        if scene:
            if self._is_painted and scene.observed_s == scene.time_s:
                limbs = LimbTrack.observe(limbs, image, scene.map, classes)
            elif limbs:
                limbs = replace(limbs, parsed=classes[people_parser.SKIN].copy())
            scene = scene.compare(classes)
            classes = scene.map.restore_tattoos(scene.map.overrule(classes), image)
        return _Observation(matte_planes(classes), faces, scene, limbs)

    def _renew_scene(
        self, source: Clip | StoredClip, scene: SceneTrack | None, classes: Plane
    ) -> SceneTrack | None:
        """Run the scene model if that is due, and if there is something to overrule."""
        time_s = float(source.pts[0])
        if self._scene_model is None or (scene and not scene.is_due(self._surveyed, classes)):
            return scene
        if (classes[people_parser.BACKGROUND] < _PRESENT).mean() < _LEAST_SUBJECTS:
            return None
        seen = SceneMap.observe(self._scene_model, source, self._matte_size)
        return scene.update(seen) if scene else SceneTrack(seen, self._read_small(source), time_s, time_s)

    def _read_small(self, source: Clip | StoredClip) -> Plane:
        return read_rgb(source, map_size(self._matte_size))


def _has_new_inset(before: Plane, track: MatteTrack) -> bool:
    """Whether something that the flow can't explain covers a plain part of the previous RGB image."""
    was_plain = cv.morphologyEx(before.mean(0), cv2.MORPH_GRADIENT, square_kernel(1)) < _PLAIN
    is_new = was_plain & (np.abs(track.image - before).max(0) > _COVERED) & (track.stale > _PRESENT)
    return bool(cv.erode(is_new.view(np.uint8), _SMALLEST_INSET, borderValue=0).any())
