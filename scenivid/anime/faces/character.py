"""How one tracked face looks in the current frame."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace

from scenivid.anime.character_choices import CharacterChoices, Design
from scenivid.anime.faces.attire import Attire
from scenivid.anime.faces.cast import Role
from scenivid.anime.faces.coverage import redrawn_share
from scenivid.anime.faces.design_choice import cast_design
from scenivid.anime.faces.jaw import Jaw
from scenivid.anime.faces.matte import SkinMatte, measure_matte
from scenivid.anime.faces.neck import Neck, update_neck
from scenivid.imaging.trees import blend_leaves
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.perception.faces.accessories import Accessories
from scenivid.perception.faces.expression import Expression
from scenivid.perception.faces.eye_places import EyePlaces
from scenivid.perception.faces.fader import Fader
from scenivid.perception.faces.head import Head
from scenivid.perception.faces.observation import Observation
from scenivid.perception.faces.tracking import FaceTrack
from scenivid.perception.faces.traits import PLAIN_TRAITS, FaceTraits, complete_traits
from scenivid.perception.faces.visibility import Visibility
from scenivid.perception.labels.label_map import LabelMap

_CLOSE_UP_FROM = 110  # `Face.unit`
_CLOSE_UP_UNTIL = 90
_MATTE_FRAMES = 4  # the age at which a matte is measured again
_MATTE_SLACK = 0.04  # or when a landmark has moved this far on its grid, in head units


@dataclass(frozen=True, eq=False)
class Character:
    """Everything from which a face is drawn, apart from the landmarks."""

    visibility: Visibility
    """Without what the user keeps, and without the skin of a head that keeps its filmed features."""
    redrawn: Fader
    """Off for `--keep-face`."""
    traits: FaceTraits
    known: Fader
    """The share of the person's own in `traits`. Until those are measured, the face has plain ones."""
    attire: Attire
    expression: Expression
    eyes: EyePlaces
    matte: SkinMatte
    matte_age: int
    """Frames since the matte was measured."""
    jaw: Jaw
    """The one that is drawn. It follows that of the matte."""
    neck: Neck
    prominence: float
    """As in `Cel`."""
    close_up: bool
    """Whether the face is so large that the masks of its skin are computed at half size."""
    designs: Mapping[Design, float]
    """The result of `cast_design`."""
    choices: CharacterChoices
    undrawn: float = 0.0
    """How far this is a head that keeps its filmed features, although the user hasn't kept it."""


def update_character(
    before: Character | None,
    seen: Observation,
    accessories: Accessories,
    choices: CharacterChoices | None,
    head: Head,
    labels: LabelMap,
    motion: PlaneMotion | None,
    step: float,
    role: Role,
) -> Character:
    """The character after one more frame.

    Args:
        choices: as in `Cast`.
        step: how far a `Fader` moves in this frame.
    """
    track = seen.track
    is_kept = choices is None  # once it isn't, the face may be a stranger's, and is covered at once
    redrawn = (before.redrawn if before else Fader()).follow(not is_kept, step if before and is_kept else 1)
    own = complete_traits(role.traits, seen.traits) if role.traits else seen.traits
    known = (before.known if before else Fader()).follow(own is not None, step if before else 1)
    choices = choices or CharacterChoices()
    attire = Attire.of(accessories, choices, role)
    visibility = seen.visibility.limit(redrawn.level)
    presence = visibility.skin.level
    painted = min(presence, redrawn_share(seen))
    visibility = replace(visibility, skin=replace(visibility.skin, level=painted))
    traits = own or PLAIN_TRAITS
    is_changing = bool(role.traits or seen.replaced or (before and before.known.on != known.on))
    if before and role.traits:  # the person may have been matched late in the shot
        shown = blend_leaves(before.traits, traits, step)
    else:
        shown = traits if known.is_settled else blend_leaves(PLAIN_TRAITS, traits, known.level)

    is_settled = before and (before.visibility, before.attire) == (visibility, attire) and not seen.replaced
    if before and is_settled and (track.is_unchanged or _matte_still_fits(before, track, head)):
        matte = before.matte
        matte_age = before.matte_age + (not track.held)
    else:
        previous = before.matte.moved(head.grid, track.slip) if before else None
        matte = measure_matte(head, labels, seen, visibility, attire, previous)
        matte_age = 0
    jaw = matte.jaw
    if before and before.visibility.jaw_level:
        jaw = before.jaw if track.held else before.jaw.approach(jaw)
    neck = before.neck if before else None
    if neck is None or not track.held:
        neck = update_neck(neck, head, motion, step)
    return Character(
        visibility=visibility,
        redrawn=redrawn,
        traits=shown,
        known=known,
        attire=attire,
        expression=seen.expression,
        eyes=seen.eyes,
        matte=matte,
        matte_age=matte_age,
        jaw=jaw,
        neck=neck,
        prominence=track.precise.level,
        close_up=head.face.unit > (_CLOSE_UP_UNTIL if before and before.close_up else _CLOSE_UP_FROM),
        designs=cast_design(before.designs if before else {}, traits, is_changing, step),
        choices=choices,
        undrawn=presence - painted,
    )


def _matte_still_fits(before: Character, track: FaceTrack, head: Head) -> bool:
    """Whether the previous matte serves for one more frame. It moves with the head."""
    is_recent = before.matte_age + 1 < _MATTE_FRAMES and not track.needs_parsing
    is_same_grid = (
        track.slip is None and before.matte.grid == head.grid and before.prominence == track.precise.level
    )
    has_moved = abs(head.face.mesh - before.matte.mesh).max() > _MATTE_SLACK
    return is_recent and is_same_grid and not has_moved and not head.thin_objects.any()
