"""Keeps a survey in the source's analysis, without anything by which a face could be recognized.

The landmarks of the roster's views are stored instead, and the faces are read and embedded again.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Mapping
from contextlib import closing
from dataclasses import dataclass, replace

from scenivid.anime.survey import Survey
from scenivid.engine.analysis.source import SourceAnalysis
from scenivid.engine.people.face_paths import tracking_size
from scenivid.imaging.canvas import Canvas
from scenivid.perception.faces.appearance import Appearance
from scenivid.perception.faces.face import Face
from scenivid.perception.people import PeopleModels

Origin = tuple[int, Face]
"""The index of the frame of a view, and the face in it."""


@dataclass(frozen=True)
class StoredSurvey:
    """The entry of one source for one set of models."""

    source: SourceAnalysis
    models: PeopleModels
    networks: Hashable
    """Identifies the other networks of the survey."""

    def save(self, survey: Survey, origins: Mapping[Appearance, Origin]) -> None:
        anonymous = _map_views(survey, Appearance.without_face)
        self.source.save((anonymous, list(map(origins.get, _list_views(survey)))), *self._key)

    def load(self) -> Survey | None:
        """None if it isn't stored, or if one of its frames can't be read."""
        if (stored := self.source.load(*self._key)) is None:
            return None
        survey, listed = stored
        origins = {view: origin for view, origin in zip(_list_views(survey), listed, strict=True) if origin}
        frames = sorted({frame for frame, _ in origins.values()})
        whole = {}
        with closing(self.source.read(frames, tracking_size(self.source.reader.info))) as clips:
            for index, clip in clips:
                canvas = Canvas.of(clip)
                for view, (frame, face) in origins.items():
                    if frame == index:
                        whole[view] = view.with_face(self.models, face, canvas)
        return _map_views(survey, lambda view: whole.get(view, view)) if len(whole) == len(origins) else None

    @property
    def _key(self) -> tuple[object, ...]:
        return "survey", sorted(self.models.files), self.networks


def _list_views(survey: Survey) -> list[Appearance]:
    return [view for person in survey.roster for view in person.appearances]


def _map_views(survey: Survey, convert: Callable[[Appearance], Appearance]) -> Survey:
    roster = (replace(one, appearances=tuple(map(convert, one.appearances))) for one in survey.roster)
    return replace(survey, roster=tuple(roster))
