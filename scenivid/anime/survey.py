"""Decides once how each person of a video is drawn, from views that are spread over all of it.

Each view is measured by the estimators that a shot's first frame uses. The best views count most.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import combinations, permutations
from math import inf

import numpy as np

from scenivid.anime.character_choices import CharacterChoices
from scenivid.anime.dissolves import drop_mixed_views
from scenivid.anime.faces.cast import NO_ROLE, Role
from scenivid.anime.faces.design_choice import choose_design
from scenivid.anime.faces.looks import Looks, group_looks, wear_looks
from scenivid.anime.faces.palette import iris_colour
from scenivid.anime.paints.heads import measure_head
from scenivid.anime.paints.painting import SourceFrame
from scenivid.anime.paints.palette import ColourView, decide_complexion
from scenivid.imaging.fields import average_areas
from scenivid.imaging.geometry import Array, lerp
from scenivid.imaging.planes import Plane
from scenivid.imaging.ramps import ramp
from scenivid.perception.faces.accessories import Accessories
from scenivid.perception.faces.appearance import CUES, Appearance
from scenivid.perception.faces.colours import colour_estimator
from scenivid.perception.faces.facial_hair import FacialHair, average_facial_hair, update_facial_hair
from scenivid.perception.faces.glasses import PLAIN_RIMS, Rims, average_rims, update_rims
from scenivid.perception.faces.look_cues import TRAITS, read_cues
from scenivid.perception.faces.roster import RosterEntry, group_views, match_person
from scenivid.perception.faces.traits import FaceTraits, average_traits, rate_view
from scenivid.perception.people import PeopleModels
from scenivid.perception.people_tracker import People
from scenivid.perception.person import HeadPlace

_LARGE = (0, 42)
"""A ramp of `Face.unit`, up to the size at which creases show."""
_WHOLE = (1.2, 2.4)
"""A ramp of head units between a face and the frame's border. The colour model misjudges a cropped head."""
_UNCLEAR = 0.2
"""The quality below which a view may differ much from the others of its person, as a profile does."""
_TURNED = 0.5
"""The `Appearance.distance` within which it is the head that was in its place."""
_FADED = 0.75
_FADE_S = 2.5
"""A frame that has this share of another's brightness, within this time, is in a fade."""
_SAME_PLACE = 3.0
"""Head units that a head may move between two surveyed frames."""
_SETTING_SIZE = (18, 32)
_SAME_SETTING = 0.12
"""The median difference between two such images of one take."""
_OF_FACE = ["face" in name for name in CUES]
_SAME_FACE = 0.25
"""Two views show one person if all those `CUES` are below this. The most alike strangers in the test clips
reach 0.39."""
_LIPSTICK = 0.6
"""The share of somebody's views that must show it. Food and coloured light redden lips in single ones."""
_POOR = 0.02
"""Added to each view's weight, so that somebody who is seen only in profile gets a character too."""
_COVERED = (0.04, 0.12)
_COVERED_WEIGHT = 0.05
"""A ramp of `Cover.share`, and the factor of a view's weight for the skin at its end."""


@dataclass(frozen=True, eq=False)
class FaceView:
    """One face in one surveyed frame."""

    time_s: float
    """Seconds after the source's first frame."""
    place: HeadPlace
    appearance: Appearance
    quality: float
    """1 for a large, whole, frontal and uncovered face, and 0 for one without landmarks."""
    is_confirmed: bool
    """Whether it has landmarks or an eye. Otherwise, it might be hair or a hand."""
    colours: ColourView
    accessories: Accessories
    shapes: tuple[FaceTraits, FacialHair, Rims] | None
    """What its landmarks show, if it has any."""
    setting: Plane
    """The frame as a few pixels of RGB, [3, h, w]."""
    covered: float
    """`Cover.share`."""
    pts_s: float
    """The presentation time."""
    cues: Mapping[str, Array]
    """The result of `read_cues`."""


@dataclass(frozen=True, eq=False)
class Survey:
    """The people of a video. The tuples have an entry for each, at the index that is `Person.role`."""

    roster: tuple[RosterEntry, ...] = ()
    roles: tuple[Role, ...] = ()
    portraits: tuple[tuple[float, HeadPlace], ...] = ()
    """The time and the place of the best view of each, except for those that `include` has added."""
    looks: Mapping[int, Mapping[str, Looks]] = field(default_factory=dict)
    """By the index of each person whose look changes, and by the traits that do."""
    names: tuple[str, ...] = ()
    """Their `Character.name`, if several videos share one cast. Those that `include` has added have none."""
    scenes: tuple[tuple[float, Plane, Plane | None], ...] = ()
    """For the render: the time, `SceneMap.classes` and `observed_sky` of each surveyed frame with people."""
    other_views: Mapping[int, tuple[tuple[float, HeadPlace], ...]] = field(default_factory=dict)
    """As `portraits`, by the index of each person: their further views with landmarks, the best first."""

    @classmethod
    def of(cls, views: Sequence[FaceView]) -> Survey:
        return cls.of_people(find_people(views))

    @classmethod
    def of_people(cls, groups: Sequence[Sequence[FaceView]]) -> Survey:
        """Decide each person's role from their views."""
        best = [max(group, key=weigh_view) for group in groups]
        looks = list(map(_find_looks, groups))
        return cls(
            tuple(map(_enrol, groups)),
            tuple(map(_decide_role, groups, looks, best)),
            tuple((view.time_s, view.place) for view in best),
            {index: one for index, one in enumerate(looks) if one},
            other_views=dict(enumerate(map(_list_other_views, groups))),
        )

    def include(self, face: Appearance) -> tuple[Survey, int]:
        """The survey with one more view, and the index of its person. Nothing is decided from that view."""
        if (index := match_person(self.roster, face).person) is None:
            return self.add_stranger(face)
        known = replace(self.roster[index], appearances=(*self.roster[index].appearances, face))
        return replace(self, roster=(*self.roster[:index], known, *self.roster[index + 1 :])), index

    def add_stranger(self, *views: Appearance) -> tuple[Survey, int]:
        """The survey with one more person, and their index. Without views, no face is matched to them."""
        roster = (*self.roster, RosterEntry(views))
        return replace(self, roster=roster, roles=(*self.roles, NO_ROLE)), len(self.roles)

    def describe(self, index: int, has_paints: bool) -> CharacterChoices:
        """The choices that draw a person much as their role does. Glasses may be taken off."""
        role = self.roles[index]
        worn = self.roster[index].accessories
        assert role.complexion is not None and worn is not None
        has_beard = worn.beard.on if role.has_beard is None else role.has_beard
        choices = CharacterChoices(beard=None if has_beard else "none")
        if has_paints:
            hair = role.complexion.hair
            choices |= CharacterChoices(tuple(role.complexion.skin), None if hair is None else tuple(hair))
        if role.traits and role.facial_hair:
            has_lipstick = role.traits.lipstick and not has_beard
            choices |= CharacterChoices(
                eyes=tuple(iris_colour(role.traits.iris, worn.glasses.level - worn.dark_lenses.level)),
                design=choose_design(role.traits),
                beard=role.facial_hair.cut if has_beard else None,
                lips=tuple(role.complexion.skin * role.traits.lips) if has_lipstick else "none",
            )
        return choices


def view_faces(models: PeopleModels, people: People, frame: SourceFrame, time_s: float) -> list[FaceView]:
    """Measure the faces that were found in a frame."""
    views = []
    for person, seen in people.with_faces:
        head = people.head(seen.track.number, frame.canvas)
        if (filmed := measure_head(head, frame.matte)) is None:
            continue
        has_mesh = seen.visibility.mesh.on
        shapes = None
        if seen.traits is not None:
            facial_hair = update_facial_hair(None, head, has_mesh, None, 0.0)
            rims = update_rims(None, head, 0.0) if person.accessories.may_wear_glasses else PLAIN_RIMS
            shapes = seen.traits, facial_hair, rims
        colours = frame.add_lit_skin(filmed, person, people.persons).estimate_colours(colour_estimator())
        place = person.place
        to_border = (np.minimum(place.centre, 1 - place.centre) / place.unit).min()
        view = FaceView(
            time_s=time_s,
            place=place,
            appearance=Appearance.read(models, head, has_mesh),
            quality=has_mesh * rate_view(head) * ramp(head.face.unit, *_LARGE) * ramp(to_border, *_WHOLE),
            is_confirmed=has_mesh or seen.visibility.shows_eye,
            colours=ColourView(filmed.filmed, colours, frame.light, filmed.hair_shows),
            accessories=replace(person.accessories, time_s=float(frame.clip.pts[0])),
            shapes=shapes,
            setting=average_areas(frame.coarse, _SETTING_SIZE),
            covered=filmed.covered,
            pts_s=float(frame.clip.pts[0]),
            cues=read_cues(head, list(TRAITS)) if seen.traits else {},
        )
        views.append(view)
    return views


def find_people(views: Sequence[FaceView]) -> list[list[FaceView]]:
    """Group the views of one video into people, of whom the most prominent come first."""
    views = drop_mixed_views(views)
    reaches, faded = _follow_heads(views)
    views = [replace(view, quality=0.0) if index in faded else view for index, view in enumerate(views)]
    reaches |= dict.fromkeys(_pair_makeovers(views), inf)
    indices = group_views([view.appearance for view in views], [view.time_s for view in views], reaches)
    groups = [[views[index] for index in group] for group in _drop_obscured(indices, views, reaches)]
    groups = [group for group in groups if any(view.is_confirmed for view in group)]
    return sorted(groups, key=lambda group: -sum(map(weigh_view, group)))


def _follow_heads(views: Sequence[FaceView]) -> tuple[dict[tuple[int, int], float], set[int]]:
    """Pair successive views of one place in one setting, where a turn or a fade has changed the head.

    Returns:
        The `reaches` of `group_views`, and the views that a fade has dimmed.
    """
    times = sorted({view.time_s for view in views})
    reaches = {}
    faded = set()
    for first, second in combinations(range(len(views)), 2):
        darker, lighter = sorted((first, second), key=lambda index: views[index].setting.mean())
        dim, lit = views[darker], views[lighter]
        gain = (dim.setting.mean() + 1e-3) / (lit.setting.mean() + 1e-3)
        if (
            abs(times.index(dim.time_s) - times.index(lit.time_s)) != 1
            or dim.place.distance(lit.place) > _SAME_PLACE
            or np.median(abs(dim.setting / gain - lit.setting).max(0)) > _SAME_SETTING
        ):
            continue
        if gain < _FADED and abs(dim.time_s - lit.time_s) < _FADE_S:
            reaches[first, second] = inf
            faded.add(darker)
        elif min(dim.quality, lit.quality) < _UNCLEAR:
            reaches[first, second] = _TURNED
    return reaches, faded


def _pair_makeovers(views: Sequence[FaceView]) -> Iterator[tuple[int, int]]:
    """Pair views whose faces are nearly identical. By all their colours, dyed hair would keep them apart."""
    for (first, one), (second, other) in combinations(enumerate(views), 2):
        cues = one.appearance.differences(other.appearance) / list(CUES.values())
        if (cues[_OF_FACE] < _SAME_FACE).all():
            yield first, second


def _drop_obscured(
    groups: Sequence[list[int]], views: Sequence[FaceView], pairs: Collection[tuple[int, int]]
) -> list[list[int]]:
    """Leave out an unclear head that appears only in somebody's place. It may be theirs, behind a hand."""
    owners = {index: number for number, group in enumerate(groups) for index in group}
    best = [max(views[index].quality for index in group) for group in groups]
    times = [{views[index].time_s for index in group} for group in groups]
    obscured = {
        one
        for pair in pairs
        for one, other in permutations(owners[index] for index in pair)
        if best[one] < _UNCLEAR <= best[other] and times[one].isdisjoint(times[other])
    }
    return [group for number, group in enumerate(groups) if number not in obscured]


def weigh_view(view: FaceView) -> float:
    """How much a view counts among those of its person."""
    return (view.quality + _POOR) * view.colours.lighting


def _list_other_views(views: Sequence[FaceView]) -> tuple[tuple[float, HeadPlace], ...]:
    _, *others = sorted(views, key=weigh_view, reverse=True)
    return tuple((view.time_s, view.place) for view in others if view.quality > 0)


def _combine_accessories(views: Sequence[FaceView]) -> Accessories:
    return Accessories.combine([view.accessories for view in views], list(map(weigh_view, views)))


def _enrol(views: Sequence[FaceView]) -> RosterEntry:
    is_shown_twice = len({view.time_s for view in views}) < len(views)
    return RosterEntry(tuple(view.appearance for view in views), _combine_accessories(views), is_shown_twice)


def _find_looks(views: Sequence[FaceView]) -> dict[str, Looks]:
    """The looks of each trait that clearly changes among one person's views."""
    found = {}
    for trait in TRAITS:
        clear = [view for view in views if trait in view.cues]
        cues = [view.cues[trait] for view in clear]
        if len(groups := group_looks(cues)) < 2:
            continue
        members = [[clear[index] for index in group] for group in groups]
        roles = (replace(_average(own), has_beard=_combine_accessories(own).beard.on) for own in members)
        labelled = sorted((index, look) for look, group in enumerate(groups) for index in group)
        indices, looks = np.transpose(labelled)
        times_s = np.array([view.pts_s for view in clear])
        found[trait] = Looks(tuple(roles), times_s[indices], np.array(cues)[indices], looks)
    return found


def _decide_role(views: Sequence[FaceView], looks: Mapping[str, Looks], portrait: FaceView) -> Role:
    """The role with the look of its portrait."""
    worn = {trait: one.expect(portrait.pts_s) for trait, one in looks.items()}
    return wear_looks(_average(views), looks, worn)


def _average(views: Sequence[FaceView]) -> Role:
    bareness = lerp(1, _COVERED_WEIGHT, ramp(np.array([view.covered for view in views]), *_COVERED))
    complexion = decide_complexion(
        [view.colours for view in views],
        list(bareness * list(map(weigh_view, views))),
        [view.quality for view in views],
    )
    if not (shaped := [view for view in views if view.shapes]):
        return Role(complexion)
    traits, facial_hair, rims = zip(*(view.shapes for view in shaped if view.shapes), strict=True)
    weights = np.array([weigh_view(view) for view in shaped])
    worn = [(view.accessories.evidence + _POOR) * view.accessories.views for view in shaped]
    bearded, bespectacled, darkness = np.transpose(worn)
    mean = average_traits(traits, weights)
    return Role(
        complexion,
        replace(mean, lipstick=float(mean.lipstick > _LIPSTICK)),
        average_facial_hair(facial_hair, weights * bearded),
        average_rims(rims, weights * bespectacled, darkness),
    )
