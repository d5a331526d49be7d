"""The scene model says what a region is, and the people parser says where it ends.

The scene model's borders are too coarse to move a hairline. So it only overrules a class of the parser where
it sees none of that class nearby. What the class loses goes to those that it does see there, except
skin. It only doubts the parser's background, so that a map that trails behind a figure invents none.
Only a tattoo becomes skin against a parser that is certain.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property

import cv2
import numpy as np

from scenivid.imaging.filters import square_kernel
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.ramps import ramp
from scenivid.imaging.reduced_rgb import read_rgb
from scenivid.imaging.resampling import resize_linear
from scenivid.perception import people_parser as parser
from scenivid.perception.scene_model import PARSER_CLASSES, SKY_MAPS, SceneClass, SceneModel, network_size
from scenivid.perception.tattoos import rate_tattooed
from scenivid.pixels import Clip, StoredClip

_STEP = 2
"""Pixels of the matte for each pixel of a map, so that a patch of the model is about four of these wide."""
_REACH = 2
"""The pixels around a class where it is allowed too."""
_HOLE = 8
"""Half the width of the largest hole that the model may wrongly leave in a plain garment or at a tattoo."""
_ALLOWED = (0.15, 0.5)
"""A ramp of its probability."""
_NO_SKIN = (0.4, 0.7)
"""The same for a thing, over which no skin is allowed even beside a hand, since it holds that thing."""
_ONLY_HAIR = (0.7, 0.9)
"""The same inside hair, since all of a strand is near the skin or the clothes on which it lies."""
_TRUSTED = (0.25, 0.8)
"""A ramp of the trust. A map that the flow has only jolted still decides."""
_AGREED = (0.6, 0.3)
"""The same for the difference between two models' probabilities."""
_LEAD = (-0.2, 0.3)
"""The same for the lead of clothes over skin. Doubtful skin is better left unpainted."""
_MOST_DOUBT = 0.92
"""The share of its odds that a doubted class loses."""
_SURE_SKIN = (0.5, 0.8)
"""The probability of skin over which it replaces doubtful clothes. Below that, they may be a wall."""
_INKED_SKIN = (0.25, 0.55)
"""The same for a tattoo, which makes the scene model less sure too."""
_MISTAKEN = [parser.CLOTHES, parser.ANIMAL]
"""What the parser takes tattoos for. Its held things are left out, since brass keys look like ink."""
_PEOPLE = [SceneClass.SKIN, SceneClass.HAIR, SceneClass.CLOTHES]
_PRESENT = 0.5
_SMALL_FIGURE = (0.035, 0.015)
"""The share of the frame over which a figure becomes too small for the scene model."""
_DRESSED = (0.0005, 0.0015)
"""The same for its clothes, which tell it from a speck and from false skin."""


@dataclass(frozen=True, eq=False)
class SceneMap:
    """What the regions of a frame are. All planes are float32 in 0..1, at half the size of the matte."""

    classes: Plane
    """The probability of each `SceneClass`, [6, h, w]."""
    trust: Plane
    """How far that holds for this frame, [h, w]. At 0, the parser decides alone."""
    observed_sky: Plane | None = None
    """`SKY_MAPS` at the model's own resolution, if it saw this very frame. The sky layer carries them on."""

    @classmethod
    def observe(cls, model: SceneModel, source: Clip | StoredClip, matte_size: tuple[int, int]) -> SceneMap:
        """Run the model on a whole frame."""
        maps = model(cv.merge(list(read_rgb(source, network_size(*matte_size)))))
        size = map_size(matte_size)
        classes = np.array([resize_linear(one, size) for one in maps[: len(SceneClass)]])
        return cls(classes, np.ones(size, np.float32), maps[SKY_MAPS])

    @property
    def people(self) -> Plane:
        """The probability of skin, hair or clothes, [h, w]."""
        return np.asarray(self.classes[_PEOPLE].sum(0))

    @cached_property
    def denied(self) -> Plane:
        """How certain it is that a pixel isn't of each `SceneClass`, [6, h, w]."""
        classes = self.classes.copy()
        lifeless = [SceneClass.BACKGROUND, SceneClass.THING]
        classes[lifeless] = classes[lifeless].sum(0)  # only the parser knows what somebody holds
        clothes = classes[SceneClass.CLOTHES]
        closed = cv.morphologyEx(clothes, cv2.MORPH_CLOSE, square_kernel(_HOLE))
        clothes[:] = np.minimum(closed, clothes + self.classes[SceneClass.BACKGROUND])
        allowed = ramp(np.array([cv.dilate(one, square_kernel(_REACH)) for one in classes]), *_ALLOWED)
        allowed[SceneClass.SKIN] *= 1 - ramp(self.classes[SceneClass.THING], *_NO_SKIN)
        hair = cv.erode(self.classes[SceneClass.HAIR], square_kernel(1))
        allowed[[SceneClass.SKIN, SceneClass.CLOTHES]] *= 1 - ramp(hair, *_ONLY_HAIR)
        return np.asarray(ramp(self.trust, *_TRUSTED) * (1 - allowed))

    def confirm(self, kind: SceneClass, mask: Plane) -> Plane:
        """1 where the map agrees with another model's mask of a class, at the size of that."""
        own, trust = (resize_linear(one, mask.shape) for one in (self.classes[kind], self.trust))
        return np.asarray(ramp(trust, *_TRUSTED) * ramp(abs(own - mask), *_AGREED))

    def overrule(self, parts: Plane) -> Plane:
        """Correct the parser's probabilities for the whole frame, [K, H, W]."""
        size = parts.shape[1:]
        in_charge = 1 - _find_small_figures(parts)
        denied = in_charge * np.array([resize_linear(one, size) for one in self.denied])
        claims = self.classes**2 * (1 - self.denied) + np.float32(1e-6)
        shares = np.array([resize_linear(one, size) for one in claims / claims.sum(0)])
        shares[SceneClass.SKIN] = 0  # the model takes gloves for hands
        inherited = shares.sum(0)
        corrected = parts.copy()
        lost = np.zeros(size, np.float32)
        for kind in list(SceneClass)[1:]:
            lost += denied[kind] * parts[PARSER_CLASSES[kind]].sum(0)
            kept = 1 - inherited * denied[kind]
            for member in PARSER_CLASSES[kind]:  # a list as the index would copy the planes twice
                corrected[member] *= kept
        for (first, *_), share in zip(PARSER_CLASSES.values(), shares, strict=True):
            corrected[first] += lost * share
        rivals = [parser.SKIN, parser.CLOTHES]
        dressed = in_charge * resize_linear(self._rate_dressed(), size)
        corrected[rivals] = _doubt(corrected[rivals], dressed)
        bare = denied[SceneClass.CLOTHES] * resize_linear(self._rate_skin(_SURE_SKIN), size)
        corrected[rivals[::-1]] = _doubt(corrected[rivals[::-1]], bare)
        return _doubt(corrected, denied[SceneClass.BACKGROUND])

    def restore_tattoos(self, parts: Plane, image: Plane) -> Plane:
        """Give tattooed skin back to the parser's class of skin. `image` is RGB at the size of `parts`."""
        closed = cv.morphologyEx(self._rate_skin(_INKED_SKIN), cv2.MORPH_CLOSE, square_kernel(_HOLE))
        possible = resize_linear(closed, parts.shape[1:])
        mistaken = parts[_MISTAKEN].sum(0)
        missed = possible * mistaken
        broad = cv.erode((missed > _PRESENT).view(np.uint8), square_kernel(_REACH), borderValue=0)
        if not broad.any():  # a narrow strip is only the map's coarse border
            return parts
        bare = possible * (parts[parser.SKIN] + parts[parser.FACE])
        tattoos = possible * cv.dilate(broad, square_kernel(_HOLE)) * rate_tattooed(image, missed, bare)
        restored = parts.copy()
        restored[_MISTAKEN] *= 1 - tattoos
        restored[parser.SKIN] += tattoos * mistaken
        return restored

    def _rate_skin(self, probabilities: tuple[float, float]) -> Plane:
        """A ramp of the probability of skin, where the map is trusted."""
        return np.asarray(ramp(self.trust, *_TRUSTED) * ramp(self.classes[SceneClass.SKIN], *probabilities))

    def _rate_dressed(self) -> Plane:
        """1 where clothes are more likely than skin."""
        skin, clothes = self.classes[[SceneClass.SKIN, SceneClass.CLOTHES]]
        return np.asarray(ramp(self.trust, *_TRUSTED) * ramp(clothes - skin, *_LEAD))


def map_size(matte_size: tuple[int, ...]) -> tuple[int, int]:
    """The height and width of the map that belongs to a matte."""
    return matte_size[0] // _STEP, matte_size[1] // _STEP


def _doubt(parts: Plane, doubt: Plane) -> Plane:
    """Lower the odds of the first class against the others, in place. A certain parser still prevails."""
    withdrawn = _MOST_DOUBT * doubt * parts[0]
    total = parts.sum(0) + np.float32(1e-6)
    parts[0] -= withdrawn
    return np.asarray(np.multiply(parts, total / (total - withdrawn), out=parts))


def _find_small_figures(parts: Plane) -> Plane:
    """1 on and around the people that are small and apart from larger ones."""
    people = parts[parser.SKIN : parser.ANIMAL].sum(0)
    count, labels = cv.connectedComponents((people > _PRESENT).view(np.uint8))
    areas, clothes = (
        np.bincount(labels.ravel(), plane.ravel(), count) / labels.size
        for plane in (people, parts[parser.CLOTHES])
    )
    is_small = ramp(areas, *_SMALL_FIGURE) * ramp(clothes, *_DRESSED)
    is_small[0] = 0
    return np.asarray(cv.dilate(is_small.astype(np.float32)[labels], square_kernel(_REACH)))
