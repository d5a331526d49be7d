"""Where the subjects of a frame are, from the people parser's classes."""

from __future__ import annotations

import math
from collections.abc import Mapping
from dataclasses import dataclass, field

import numpy as np

from scenivid.imaging.planes import Plane
from scenivid.imaging.resampling import resize_linear
from scenivid.perception.people_parser import ANIMAL, FACE, FACIAL_HAIR, HAIR, OBJECT, SKIN
from scenivid.perception.scene_map import SceneMap
from scenivid.perception.scene_model import SceneClass
from scenivid.perception.segmenter_network import STRIDE

_INPUT_AREA = 512 * 288
"""Pixels in which the parser sees a whole frame. Its time is proportional to this."""
_MAX_UPSCALE = 1.5
"""Factor by which a small frame is enlarged for the parser, at most; more would add no detail."""
_SURE = 0.8
_SMALLEST_FACE = 20
"""A probability, and the pixels of a matte that must have it."""


@dataclass(frozen=True, eq=False)
class PaintedThing:
    """The paint of a thing in one frame."""

    planes: Plane
    """Its matte, and those of the parts and of the letters that keep their colours, at the inference size."""
    colour: tuple[float, float, float]


@dataclass(frozen=True, eq=False)
class SelectedThings:
    """What `--object` has entered in a matte."""

    cels: Plane
    """1 on what is never skin, hair or sky. These planes are larger than the matte's own."""
    paints: Mapping[int, PaintedThing] = field(default_factory=dict)
    """By each thing's place among the run's."""


@dataclass(frozen=True, eq=False)
class Matte:
    """Soft masks that cover the whole frame at a low resolution: float32 on the host, 0..1, [h, w]."""

    subjects: Plane
    """People, animals, what people hold or ride, and an object that is shown in close-up."""
    people: Plane
    skin: Plane
    """Faces included."""
    hair: Plane
    """Facial hair included."""
    face_headroom: float | None = None
    """The gain that the main face allows (`faces.headroom`); None if it wasn't measured."""
    faces: Plane | None = None
    """The parser's faces, including those that no detector finds. None unless faces are redrawn."""
    observed_faces: Plane | None = None
    """The same as the parser saw them in this very frame, in any run. None if it didn't see the frame."""
    overlays: Plane | None = None
    """Captions and logos, which no measurement may count; below 0.5 if doubtful. None if none is known."""
    observed_print: Plane | None = None
    """`Lettering.printed`; None if the overlay network didn't see this frame."""
    printed: Plane | None = None
    """The steady matte of the print on cels, at that size, and 0 near drawn faces. None if there is none."""
    scene: SceneMap | None = None
    """What has corrected these masks. None without the scene model, and until a shot has a subject."""
    has_inset: bool = False
    """Whether a picture has just appeared on a plain area, such as a coloured margin. Only with `faces`."""
    selected: SelectedThings | None = None
    """None if the frame shows nothing that the user has selected."""

    @property
    def animals(self) -> Plane:
        """The subjects that the scene model takes for animals."""
        if self.scene is None:
            return np.zeros_like(self.subjects)
        animals = resize_linear(self.scene.classes[SceneClass.ANIMAL], self.size)
        return np.asarray(np.minimum(self.subjects - self.people, 2 * animals).clip(0))

    @property
    def clothes(self) -> Plane:
        """Hats and glasses included."""
        return np.asarray(self.people - self.skin - self.hair)

    @property
    def shows_face(self) -> bool:
        """Whether `faces` has one that is large enough to be redrawn."""
        return self.faces is not None and int(np.count_nonzero(self.faces > _SURE)) >= _SMALLEST_FACE

    @property
    def size(self) -> tuple[int, int]:
        """Height and width of the masks."""
        return self.skin.shape[0], self.skin.shape[1]


def matte_planes(classes: Plane) -> Plane:
    """Sum the parser's probabilities, [K, h, w], to the fields of `Matte` in their order, [4, h, w]."""
    people = classes[SKIN:ANIMAL].sum(0)
    subjects = people + classes[ANIMAL] + classes[OBJECT]
    skin = classes[SKIN] + classes[FACE]
    return np.array([subjects, people, skin, classes[HAIR] + classes[FACIAL_HAIR]], np.float32)


def parser_input_size(height: float, width: float) -> tuple[int, int]:
    """The height and width at which the parser sees a whole frame of this displayed size."""
    scale = min(math.sqrt(_INPUT_AREA / (height * width)), _MAX_UPSCALE)
    rows, columns = (STRIDE * max(round(side * scale / STRIDE), 1) for side in (height, width))
    return rows, columns
